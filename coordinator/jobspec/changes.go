package jobspec

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// checkChanges refuses a job in which changes of rows would be counted as records, or would lose their order. A function with keyed
// state can apply changes, so its results no longer count as changes. Nor do the results of a join whose table they are.
func checkChanges(s *holdfastv1.JobSpec) *holdfastv1.Error {
	origins := map[string]string{} // for each operator whose output has changes, their source
	for _, o := range s.Operators {
		if o.Sql.GetEmitsChanges() {
			origins[o.Uid] = o.Sql.Query
		}
		if o.Sql != nil { // a query applies the changes of its inputs
			continue
		}
		if traits.OfSource(o.Source).GetChanges() {
			origins[o.Uid] = o.Uid
		}
		for _, in := range o.Inputs {
			origin, field := origins[in.OperatorUid], fmt.Sprintf("operators[%q].inputs", o.Uid)
			switch kind := o.Definition.GetKind(); {
			case origin == "" || hasEvents(in):
			case in.Partitioning == holdfastv1.Partitioning_PARTITIONING_REBALANCE && (o.Parallelism > 1 || o.AutoParallelism):
				return invalid(field, fmt.Sprintf("the changes of source %q would be dealt out to the subtasks of operator %q, so that an older change of a row could "+
					"overwrite a newer one; key the changes by the row's key, or give that operator the parallelism of its input", origin, o.Uid))
			case o.Definition.GetWindows() != nil || kind == holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN:
				return invalid(field, fmt.Sprintf("operator %q is %s, which would count the updates and deletes of source %q as new records; let the source emit "+
					"only inserts (the property emit=inserts), or apply the changes in a function with keyed state%s", o.Uid, kindNames[kind], origin, orEvents))
			case !in.Table && !appliesChanges(o):
				origins[o.Uid] = origin
			}
		}
	}
	return nil
}

// appliesChanges reports whether an operator is a function with keyed state.
func appliesChanges(o *holdfastv1.Operator) bool {
	return len(o.States) > 0 && o.Definition.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_UNSPECIFIED
}

// hasEvents reports whether the program has just declared that the records of an input are events.
func hasEvents(in *holdfastv1.OperatorInput) bool {
	return slices.Contains(in.Functions, holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS)
}
