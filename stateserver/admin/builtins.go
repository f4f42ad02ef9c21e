package admin

import (
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/engine/builtin"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// completeBuiltIns fills in the states and definitions of built-in operators, which the nodes run instead of the program.
func completeBuiltIns(spec *holdfastv1.JobSpec) *holdfastv1.Error {
	for _, o := range spec.GetOperators() {
		if o.GetBuiltIn() == nil {
			continue
		}
		if err := builtin.Complete(o); err != nil {
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, fmt.Sprintf("operator %s: %v", coordinator.Quote(o.Uid), err),
				"field", fmt.Sprintf("operators[%s].built_in", coordinator.Quote(o.Uid)))
		}
	}
	return nil
}
