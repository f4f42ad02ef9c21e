package admin

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// withUnsortedKeys returns a copy of a specification whose keys keep the order in which the program writes their fields.
func withUnsortedKeys(spec *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	spec = proto.CloneOf(spec)
	for _, o := range spec.Operators {
		delete(o.Schemas, traits.SortedKeys)
	}
	return spec
}

// continuesUnsortedKeys reports whether a submission offers to sort keys whose state was stored unsorted. `restored` describes the
// snapshot that the submission names.
func continuesUnsortedKeys(view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, restore *internalv1.Restore, restored *holdfastv1.JobSpec) bool {
	if id, unknown := view.JobID(spec.Name); unknown == nil {
		switch d := view.Describe(id); {
		case knownVersion(view, spec, r, d) != nil:
			return false
		case knownVersion(view, withUnsortedKeys(spec), r, d) != nil: // it stays that version, also after one with sorted keys has replaced it
			return true
		}
	}
	before := continuedJob(view, withUnsortedKeys(spec), r, restore, restored)
	return !traits.SortsKeys(before) && slices.ContainsFunc(spec.Operators, func(o *holdfastv1.Operator) bool {
		isSame := func(was *holdfastv1.Operator) bool { return was.GetUid() == o.GetUid() }
		return o.Schemas[traits.SortedKeys] != "" && slices.ContainsFunc(before.GetOperators(), isSame)
	})
}
