package resultflow

import (
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// InputsState is the state in which an operator keeps the inputs that may still be withdrawn.
const InputsState = "provisional-inputs"

// deadLetterSuffix is the uid suffix of the sinks that clients add for dead letters.
const deadLetterSuffix = "-dead-letters"

// Of returns the planned and routed operators of a job, by uid. A specification does not say which edges are side outputs, or which
// functions are asynchronous, so more values may seem provisional than are.
func Of(spec *holdfastv1.JobSpec) map[string]*Operator {
	settings := Settings{StrictTime: spec.GetStrictTime()}
	byUID := make(map[string]*Operator, len(spec.GetOperators()))
	all := make([]*Operator, 0, len(spec.GetOperators()))
	for _, given := range spec.GetOperators() {
		o := &Operator{Role: roleOf(given), Definition: given.Definition, Hold: given.Hold, Follows: byUID[given.Watermarks.GetFollowsSink()]}
		for _, in := range given.Inputs {
			if from := byUID[in.OperatorUid]; from != nil {
				o.Inputs = append(o.Inputs, Input{From: from, Table: in.Table})
			}
		}
		o.Plan(settings)
		byUID[given.Uid] = o
		all = append(all, o)
	}
	Route(all, settings)
	for _, given := range spec.GetOperators() { // only the program knows where it has asked for revisions
		byUID[given.Uid].WaitsForData = given.WaitsForData
	}
	return byUID
}

// Withdraws reports whether a job withdraws provisional results.
func Withdraws(spec *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool { return o.Definition.GetWithdraws() || o.Hold != nil })
}

// HasOwnTimers reports whether an operator is a user function with event-time timers.
func HasOwnTimers(o *holdfastv1.Operator) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(o.States, func(s *holdfastv1.StateDescriptor) bool { return s.Name == name })
	}
	return o.Definition == nil && has("$event-time") && !has("$data-time")
}

func roleOf(o *holdfastv1.Operator) Role {
	switch {
	case o.Sink != nil && strings.HasSuffix(o.Uid, deadLetterSuffix):
		return DeadLetters
	case o.Sink != nil && traits.OfSink(o.Sink).GetUpserts():
		return Upserting
	case o.Definition != nil:
		return Defined
	case o.Hold != nil || slices.ContainsFunc(o.States, func(d *holdfastv1.StateDescriptor) bool { return d.GetName() == InputsState }):
		return Holding
	case o.Sink != nil || o.Source != nil || len(o.States)+len(o.OperatorStates) > 0:
		return Opaque
	case o.Name == PrintName:
		return Printing
	}
	return Stateless
}

// Foreign returns the flow of a built-in operator that the nodes run for a program's own engine. Only that program knows which edges need
// stamps, so all have them. The job may be nil.
func Foreign(job *holdfastv1.JobSpec, given *holdfastv1.Operator, definition *holdfastv1.OperatorDefinition) Operator {
	o := Operator{Role: Defined, Definition: definition, Stamps: true, Lag: int64(min(given.GetDefinition().GetDataTimeLagMs(), MaxLag))}
	o.Inputs = slices.Repeat([]Input{{Provisional: true, Stamped: true}}, len(given.GetInputs()))
	o.planOwnLag(Settings{})
	o.WaitsForData = given.GetWaitsForData()
	if planned := Of(job)[given.GetUid()]; planned != nil {
		o.Revocable = planned.Revocable
	}
	return o
}
