package failure

import (
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// NoMemory returns the error that suspends a job for which a node has no memory.
func NoMemory(e *budget.Excess) *holdfastv1.Error {
	f := coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, e.Error())
	f.Metadata = e.Metadata()
	return f
}
