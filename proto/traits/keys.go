package traits

import (
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SortedKeys is the entry of Operator.schemas which says that the program sorts the fields of the operator's keys
// (docs/internals/simple-mode.md, S35). Its value describes nothing.
const SortedKeys = "sorted-keys"

// SortsKeys reports whether any operator of a job has sorted keys. The job may be nil.
func SortsKeys(job *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(job.GetOperators(), func(o *holdfastv1.Operator) bool { return o.GetSchemas()[SortedKeys] != "" })
}
