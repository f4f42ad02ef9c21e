package jobspec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Running holds the facts about a running job that a rescale needs.
type Running struct {
	Spec      *holdfastv1.JobSpec
	Overrides []*holdfastv1.ParallelismOverride
	// Own lists the operators whose parallelism the program sets explicitly.
	Own []string
	// Splits holds the number of splits of each source.
	Splits map[string]uint32
}

// Rescale sets the parallelism of an operator and of the operators chained to it. If no operator is named, the change applies to
// all operators that use the program's default parallelism. A parallelism of 0 restores the declared value. Rescale returns all
// overrides that the job has afterwards.
func Rescale(j Running, uid string, parallelism uint32) ([]*holdfastv1.ParallelismOverride, *holdfastv1.Error) {
	declared := coordinator.Declared(j.Spec, j.Overrides)
	wanted, e := j.wanted(declared, uid)
	if e != nil {
		return nil, e
	}
	var out []*holdfastv1.ParallelismOverride
	for i, o := range declared.Operators {
		to, found := j.Spec.Operators[i].Parallelism, false // by the cluster
		for _, x := range j.Overrides {
			found = found || x.OperatorUid == o.Uid && x.Auto
		}
		if wanted[o.Uid] {
			found = false
			to = parallelism
			if to == 0 {
				to = o.Parallelism
			}
			if e := j.mayHave(declared, o, to); e != nil {
				return nil, e
			}
		}
		if to != o.Parallelism || o.AutoParallelism && wanted[o.Uid] && parallelism != 0 {
			out = append(out, &holdfastv1.ParallelismOverride{OperatorUid: o.Uid, Parallelism: to, Declared: o.Parallelism, Auto: found})
		}
	}
	if e := checkChanges(coordinator.ScaledSpec(declared, out)); e != nil {
		return nil, e
	}
	return out, nil
}

// `wanted` returns the operators that a rescale applies to.
func (j Running) wanted(declared *holdfastv1.JobSpec, uid string) (map[string]bool, *holdfastv1.Error) {
	groups, wanted := coordinator.ScaleGroups(declared.Operators), map[string]bool{}
	var uids []string
	common := uint32(0) // older clients do not mark an explicit parallelism, so treat any that differs from the common one as explicit
	for _, o := range declared.Operators {
		uids = append(uids, o.Uid)
		own := slices.Contains(j.Own, o.Uid)
		if common == 0 && !own {
			common = o.Parallelism
		}
		wanted[o.Uid] = uid == "" && !own && o.Parallelism == common || uid != "" && groups[o.Uid] == groups[uid]
	}
	switch {
	case uid != "" && !slices.Contains(uids, uid):
		return nil, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
			fmt.Sprintf("job %q has no operator %s; it has: %s", j.Spec.Name, coordinator.Quote(uid), strings.Join(uids, ", ")), "field", "operator_uid")
	case common == 0 && uid == "":
		return nil, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
			fmt.Sprintf("the program of job %q sets the parallelism of each operator by itself; name one of them: %s", j.Spec.Name, strings.Join(uids, ", ")), "field", "operator_uid")
	}
	return wanted, nil
}

// mayHave refuses a parallelism that an operator cannot have.
func (j Running) mayHave(declared *holdfastv1.JobSpec, o *holdfastv1.Operator, parallelism uint32) *holdfastv1.Error {
	if o.Sql != nil && parallelism > 1 && slices.Contains(j.Own, o.Uid) {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
			fmt.Sprintf("operator %q needs all its rows in one subtask; rescale the whole job instead", o.Uid), "field", "parallelism")
	}
	if parallelism > o.MaxParallelism {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
			fmt.Sprintf("operator %q cannot have %d subtasks: its max parallelism, by which its state is divided, is %d", o.Uid, parallelism, o.MaxParallelism), "field", "parallelism")
	}
	for _, in := range o.Inputs {
		source := coordinator.ChainHeads(declared.Operators)[o.Uid]
		if splits := j.Splits[source]; in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED && splits > 0 && parallelism > splits {
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
				fmt.Sprintf("operator %q cannot have %d subtasks: it is co-partitioned with the source %q, which has %d partitions; use "+
					"KeyBy (key_by) for a higher parallelism", o.Uid, parallelism, source, splits), "field", "parallelism")
		}
	}
	return nil
}

// KeepMaxParallelism gives each operator without a declared max parallelism the max parallelism that the operator's state has in
// the running job.
func KeepMaxParallelism(spec, submitted, running *holdfastv1.JobSpec) *holdfastv1.Error {
	was := map[string]*holdfastv1.Operator{}
	for _, o := range running.GetOperators() {
		was[o.Uid] = o
	}
	for i, o := range spec.Operators {
		before := was[o.Uid]
		if submitted.Operators[i].MaxParallelism != 0 || before == nil || before.MaxParallelism == o.MaxParallelism {
			continue
		}
		if o.Parallelism > before.MaxParallelism {
			return invalid("operators["+coordinator.Quote(o.Uid)+"].parallelism", fmt.Sprintf(
				"operator %q cannot have %d subtasks: its max parallelism, by which its state is divided, is %d", o.Uid, o.Parallelism, before.MaxParallelism))
		}
		o.MaxParallelism = before.MaxParallelism
	}
	return nil
}
