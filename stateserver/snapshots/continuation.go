package snapshots

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// CheckContinues returns an error if a new version of a program cannot take over the state of the running one. Every declared state
// counts, even if it is empty. `dropped` lists the states that may be left behind: UID/NAME, UID/* for all states of an
// operator, or UID/NAME/FIELD.
func CheckContinues(running, submitted *holdfastv1.JobSpec, dropped []string) *holdfastv1.Error {
	kept := jobspec.CheckKeptStates(running.GetOperators(), submitted, jobspec.Accepted{Drops: dropped})
	if kept.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE {
		return kept // a rollback accepts any loss of state, so a loss must not hide this error
	}
	m := &holdfastv1.CheckpointMetadata{}
	var operators []*holdfastv1.Operator
	for _, o := range migration.Job(running).GetOperators() { // below cluster version 15, the stored job is not migrated yet
		operators = append(operators, o)
		if !slices.Contains(dropped, o.Uid+"/*") {
			m.Operators = append(m.Operators, assumed(o, dropped))
		}
	}
	r := &Reader{snap: &metadata.Snapshot{Metadata: m}, heads: coordinator.ChainHeads(operators)}
	if e := r.CheckFits(submitted, false); e != nil {
		return wouldDrop(e)
	}
	return cmp.Or(checkTopics(running, submitted, dropped), kept)
}

// `assumed` returns the states that an operator may have, excluding those in `dropped`.
func assumed(o *holdfastv1.Operator, dropped []string) *holdfastv1.OperatorSnapshot {
	o = proto.CloneOf(o)
	o.States = slices.DeleteFunc(o.States, func(d *holdfastv1.StateDescriptor) bool { return slices.Contains(dropped, o.Uid+"/"+d.Name) })
	o.OperatorStates = slices.DeleteFunc(o.OperatorStates, func(d *holdfastv1.OperatorStateDescriptor) bool { return slices.Contains(dropped, o.Uid+"/"+d.Name) })
	s := &holdfastv1.SubtaskSnapshot{KeyGroupEnd: o.MaxParallelism}
	if len(o.States) > 0 {
		s.Snapshots = []*holdfastv1.StateSnapshot{{}}
	}
	if len(o.OperatorStates) > 0 {
		s.OperatorState = &holdfastv1.Content{}
	}
	out := &holdfastv1.OperatorSnapshot{Operator: o, Subtasks: []*holdfastv1.SubtaskSnapshot{s}}
	if o.Source != nil {
		out.Positions = []*holdfastv1.Position{{}}
	}
	return out
}

// wouldDrop extends the error e with instructions on how a program can drop the state.
func wouldDrop(e *holdfastv1.Error) *holdfastv1.Error {
	if e.Reason != holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE {
		return e
	}
	uid, name := e.Metadata["operator_uid"], e.Metadata["state_name"]
	what, same, state := fmt.Sprintf("the job has the state %q of operator %q, which the new version does not declare", name, uid), "this name", uid+"/"+name
	if name == "" {
		what, same, state = fmt.Sprintf("the job has the operator %q with state or positions, and the new version does not", uid), "this uid", uid+"/*"
	}
	return coordinator.Failure(e.Reason, fmt.Sprintf("%s. Keep it in the program, with %s, or leave it behind with HOLDFAST_DROP_STATES=%s (`holdfast run --allow-drop '%s'`)", what, same, state, state),
		"operator_uid", uid, "state_name", name, "drop", state)
}

// checkTopics refuses a source that drops topics, because the source's positions in those topics would be lost.
func checkTopics(running, submitted *holdfastv1.JobSpec, dropped []string) *holdfastv1.Error {
	for _, o := range running.GetOperators() {
		i := slices.IndexFunc(submitted.GetOperators(), func(x *holdfastv1.Operator) bool { return x.Uid == o.Uid })
		if i < 0 || o.Source == nil || o.Sql != nil || slices.Contains(dropped, o.Uid+"/*") || submitted.Operators[i].GetSource().GetTopicPattern() != "" {
			continue
		}
		for _, topic := range o.Source.Topics {
			if slices.Contains(submitted.Operators[i].GetSource().GetTopics(), topic) {
				continue
			}
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, fmt.Sprintf(
				"the source %[1]q reads the %[2]s %[3]q in the running job but not in the new version, which would forget how far it has read. "+
					"Keep the %[2]s, or leave it behind with HOLDFAST_DROP_STATES=%[1]s/* (`holdfast run --allow-drop '%[1]s/*'`)",
				o.Uid, jobspec.PlaceKind(o.Source.Connector), topic), "operator_uid", o.Uid, "topic", topic, "drop", o.Uid+"/*")
		}
	}
	return nil
}

// ForgetUnread removes the topics, paths and tables from the sources of `spec` that have never read anything, so that a new version
// may correct them. `d` describes the job that has the specification.
func ForgetUnread(spec *holdfastv1.JobSpec, d *holdfastv1.JobDescription) {
	read := map[string]bool{}
	for _, t := range d.GetTotals() {
		read[t.OperatorUid] = read[t.OperatorUid] || t.RecordsIn > 0
	}
	for _, s := range d.GetSubtasks() {
		moved := slices.ContainsFunc(s.Positions, func(p *holdfastv1.Position) bool { return p.NextOffset > 0 })
		read[s.OperatorUid] = read[s.OperatorUid] || moved
	}
	for _, o := range spec.GetOperators() {
		if o.Source != nil && !read[o.Uid] {
			o.Source.Topics = nil
		}
	}
}
