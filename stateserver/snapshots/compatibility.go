package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// CheckFits returns an error if a job cannot start from the snapshot. If `allow` is set, the snapshot may contain state that the
// job lacks. The specification must be normalized.
func (r *Reader) CheckFits(spec *holdfastv1.JobSpec, allow bool) *holdfastv1.Error {
	for _, o := range spec.Operators {
		if e := r.CheckDefinition(o); e != nil && !allow {
			return e
		}
	}
	if err := migration.CheckKept(r.operators(), spec); err != nil {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, err.Error())
	}
	heads := coordinator.ChainHeads(spec.Operators)
	for _, o := range r.snap.Metadata.Operators {
		uid := o.Operator.GetUid()
		i := slices.IndexFunc(spec.Operators, func(x *holdfastv1.Operator) bool { return x.Uid == uid })
		if i < 0 {
			if !allow && (len(o.Positions) > 0 || hasState(o) || hasOperatorState(o)) {
				return nonRestored(fmt.Sprintf("the snapshot has state of operator %q, which the job does not have", uid), "operator_uid", uid)
			}
			continue
		}
		if r.CheckDefinition(spec.Operators[i]) != nil {
			continue // the operator's keyed state is not restored
		}
		restored, e := checkOperator(o, spec.Operators[i], allow)
		if e == nil && restored {
			e = jobspec.CheckKeyType(keyTypeOf(o), spec.Operators[i])
		}
		if e == nil && restored {
			e = checkKeyGroups(o.Operator, spec.Operators[i], r.ByPartition(uid), chainByPartition(spec.Operators, heads, uid))
		}
		if e != nil {
			return e
		}
	}
	return nil
}

// CheckFields returns an error if a job would lose or misread a field of a state in the snapshot. If `allow` is set, the job may lose
// any field. `dropped` is as in [CheckContinues].
func (r *Reader) CheckFields(spec *holdfastv1.JobSpec, allow bool, dropped []string) *holdfastv1.Error {
	return jobspec.CheckKeptStates(r.operators(), spec, jobspec.Accepted{Drops: dropped, AllLosses: allow})
}

func (r *Reader) operators() (operators []*holdfastv1.Operator) {
	for _, o := range r.snap.Metadata.Operators {
		operators = append(operators, o.Operator)
	}
	return operators
}

// CheckDefinition refuses an operator whose windows or joins differ from those that the snapshot stores under the same uid. A job
// with such an operator was admitted only because the job asked to drop the old state, so that state must not be restored.
func (r *Reader) CheckDefinition(now *holdfastv1.Operator) *holdfastv1.Error {
	return jobspec.CheckDefinition(r.Operator(now.GetUid()).GetOperator(), now)
}

// keyTypeOf returns the key type of an operator's state, or "" if the type is unknown.
func keyTypeOf(o *holdfastv1.OperatorSnapshot) string {
	return cmp.Or(jobspec.KeyType(o.GetOperator()), o.GetKeyType())
}

func hasState(o *holdfastv1.OperatorSnapshot) bool {
	return slices.ContainsFunc(o.Subtasks, func(s *holdfastv1.SubtaskSnapshot) bool { return len(s.Snapshots) > 0 })
}

func hasOperatorState(o *holdfastv1.OperatorSnapshot) bool {
	return slices.ContainsFunc(o.Subtasks, func(s *holdfastv1.SubtaskSnapshot) bool { return s.OperatorState != nil })
}

// checkOperatorStates compares an operator's declared operator states with those in the snapshot.
func checkOperatorStates(old *holdfastv1.OperatorSnapshot, now *holdfastv1.Operator, allow bool) *holdfastv1.Error {
	if e := jobspec.CheckOperatorStateKind(old.Operator, now); e != nil {
		return e
	}
	for _, d := range old.Operator.GetOperatorStates() {
		i := slices.IndexFunc(now.OperatorStates, func(x *holdfastv1.OperatorStateDescriptor) bool { return x.Name == d.GetName() })
		switch {
		case i >= 0:
			if e := jobspec.CheckOperatorStateRestorable(now.Uid, d, now.OperatorStates[i]); e != nil {
				return e
			}
		case !allow && hasOperatorState(old):
			return nonRestored(fmt.Sprintf("the snapshot has the operator state %q of operator %q, which the job does not declare", d.GetName(), now.Uid), "operator_uid", now.Uid, "state_name", d.GetName())
		}
	}
	var declared []coordinator.DeclaredOperatorState
	for _, d := range now.OperatorStates {
		declared = append(declared, coordinator.DeclaredOperatorState{OperatorUID: now.Uid, Descriptor: d})
	}
	return coordinator.CheckRestoredOperatorState(declared, operatorStateBytes(old), old.Operator.GetParallelism(), now.Parallelism)
}

func nonRestored(what string, kv ...string) *holdfastv1.Error {
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE,
		what+"; keep it in the program, or leave its state behind with --allow-non-restored-state (execution.state-recovery.ignore-unclaimed-state)", kv...)
}

// checkOperator checks an operator against its snapshot, and reports whether the operator's keyed state is restored.
func checkOperator(old *holdfastv1.OperatorSnapshot, now *holdfastv1.Operator, allow bool) (restored bool, e *holdfastv1.Error) {
	uid := now.Uid
	if e := checkOperatorStates(old, now, allow); e != nil {
		return false, e
	}
	for _, d := range old.Operator.GetStates() {
		i := slices.IndexFunc(now.States, func(x *holdfastv1.StateDescriptor) bool { return x.Name == d.GetName() })
		switch {
		case i >= 0 && jobspec.IgnoresValues(old.Operator, now, d.GetName()):
		case i >= 0:
			if e := jobspec.CheckRestorable(uid, d, now.States[i]); e != nil {
				return false, e
			}
			restored = true
		case now.Definition != nil && old.Operator.GetDefinition() != nil && d.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS:
			// The job may omit these timers. The operator's windows are unchanged, so there are only two cases: the timers served
			// early results, or the client that took the snapshot declared the timers but never used them.
		case d.GetName() == coordinator.WaitingForTimers && !resultflow.HasOwnTimers(now):
			// This state belongs to the timers, which are checked separately.
		case !allow && hasState(old):
			return false, nonRestored(fmt.Sprintf("the snapshot has the state %q of operator %q, which the job does not declare", d.GetName(), uid), "operator_uid", uid, "state_name", d.GetName())
		}
	}
	return restored, nil
}

// checkKeyGroups refuses a change that would move keys to other key groups. State that was partitioned by source partition can be
// redistributed by key hash ([Reader.EntriesFor]). The reverse is impossible, because only the producers know the partition of a
// key.
func checkKeyGroups(old, now *holdfastv1.Operator, wasByPartition, isByPartition bool) *holdfastv1.Error {
	what := ""
	switch {
	case wasByPartition:
		return nil
	case isByPartition:
		what = "is partitioned by the hash of the key in the snapshot, and by the partition of the source (co-partitioned) in the job; use KeyBy (key_by)"
	case old.GetMaxParallelism() != now.MaxParallelism:
		what = fmt.Sprintf("has the max parallelism %d in the snapshot, and %d in the job; set it to %d", old.GetMaxParallelism(), now.MaxParallelism, old.GetMaxParallelism())
	default:
		return nil
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, fmt.Sprintf("operator %q %s", now.Uid, what), "operator_uid", now.Uid)
}

// HashedOperators returns the snapshot's operators, except for stateful ones that are co-partitioned with a source. For those
// operators, the max parallelism in the snapshot is merely the source's partition count.
func (r *Reader) HashedOperators() (operators []*holdfastv1.Operator) {
	for _, o := range r.snap.Metadata.Operators {
		if len(o.Operator.GetStates()) == 0 || !r.ByPartition(o.Operator.GetUid()) {
			operators = append(operators, o.Operator)
		}
	}
	return operators
}

// Partitions returns how many partitions the given source had in the snapshot. It returns 0 unless the job restores state that is
// co-partitioned with that source, and remains co-partitioned.
func (r *Reader) Partitions(spec *holdfastv1.JobSpec, source string) (n uint32) {
	heads := coordinator.ChainHeads(spec.Operators)
	for _, o := range spec.Operators {
		old := r.Operator(o.Uid)
		if old == nil || heads[o.Uid] != source || !hasState(old) || !r.ByPartition(o.Uid) || !chainByPartition(spec.Operators, heads, o.Uid) {
			continue
		}
		for _, s := range old.Subtasks {
			n = max(n, s.KeyGroupEnd)
		}
	}
	return n
}

// CheckFiles checks that every file exists and has the right size. Contents are checked only when they are read.
func (r *Reader) CheckFiles(ctx context.Context) error {
	return checkFiles(ctx, r.files, r.snap.Metadata)
}

// checkFiles looks for the files of a manifest in the directory that the manifest's paths are relative to.
func checkFiles(ctx context.Context, s storage.Storage, m *holdfastv1.CheckpointMetadata) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(2 * storage.DefaultWorkers)
	for _, f := range metadata.Files(m) {
		g.Go(func() error {
			info, err := s.Stat(ctx, f.Handle.Path)
			if err == nil && info.Size != f.Handle.Size {
				err = &storage.Error{Op: "read", URL: storage.JoinURL(s.URL(), f.Handle.Path), Kind: storage.ErrCorrupt,
					Err: fmt.Errorf("it has %d bytes, but should have %d", info.Size, f.Handle.Size)}
			}
			if err != nil {
				return fmt.Errorf("%s: %w", f.What(), err)
			}
			return nil
		})
	}
	return g.Wait()
}

// CheckFormats refuses a snapshot whose format belongs to a state backend that is not in `known`.
func (r *Reader) CheckFormats(known []string) error {
	for _, o := range r.snap.Metadata.Operators {
		for _, s := range o.Subtasks {
			for _, x := range s.Snapshots {
				if x.Format != CanonicalFormat && !slices.Contains(known, x.Backend) {
					return fmt.Errorf("the state of operator %q is in the format %q of the state backend %q, which this node does not have; take a savepoint of its job, which every backend can read",
						o.Operator.GetUid(), x.Format, x.Backend)
				}
			}
		}
	}
	return nil
}
