package jobspec

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// settleWaitingJoins lets each join that may wait for its table do so, unless it cannot or the table ends. Nodes below cluster version 15
// would not. It refuses a join that is asked to wait and could not keep that promise, and one whose table would always be late.
func settleWaitingJoins(s *holdfastv1.JobSpec, version uint32) *holdfastv1.Error {
	grows := func(o *holdfastv1.Operator) bool { return o.Source != nil && !traits.OfSource(o.Source).GetBounded() }
	for _, o := range s.Operators {
		d := o.Definition
		if !d.GetWaitsForTable() && !d.GetMayWaitForTable() {
			continue
		}
		why := obstacleOfJoin(s, o, version)
		if !d.WaitsForTable && feature.MigratedJobs.EnabledAt(version) && slices.ContainsFunc(feedersOfTable(s, o), grows) {
			d.WaitsForTable = why == tableOfQuery || why == "" && !isCoPartitioned(o)
		}
		d.MayWaitForTable = false
		if d.WaitsForTable && why != "" {
			return cannotWait(o, why)
		}
	}
	return nil
}

// isCoPartitioned reports whether an operator must stay in the chain of its source.
func isCoPartitioned(o *holdfastv1.Operator) bool {
	return slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool {
		return in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	})
}

// inheritWaits gives the joins that `submitted` leaves to the cluster the setting that they have in `other`.
func inheritWaits(spec, submitted, other *holdfastv1.JobSpec) {
	definitionIn := func(s *holdfastv1.JobSpec, uid string) *holdfastv1.OperatorDefinition {
		if i := slices.IndexFunc(s.Operators, func(o *holdfastv1.Operator) bool { return o.GetUid() == uid }); i >= 0 {
			return s.Operators[i].GetDefinition()
		}
		return nil
	}
	for _, o := range spec.Operators {
		if o.Definition != nil && definitionIn(submitted, o.Uid).GetMayWaitForTable() {
			o.Definition.WaitsForTable = definitionIn(other, o.Uid).GetWaitsForTable()
		}
	}
}

// feedersOfTable returns the operators whose records reach the table of a join.
func feedersOfTable(s *holdfastv1.JobSpec, join *holdfastv1.Operator) (feeders []*holdfastv1.Operator) {
	feeds := map[string]bool{}
	for _, o := range slices.Backward(s.Operators) {
		if feeds[o.Uid] {
			feeders, feeds[o.Watermarks.GetFollowsSink()] = append(feeders, o), true
		}
		for _, in := range o.Inputs {
			feeds[in.OperatorUid] = feeds[in.OperatorUid] || feeds[o.Uid] || o == join && in.Table
		}
	}
	return feeders
}

const tableOfQuery = "the table comes from a SQL query, which emits its rows only at checkpoints. Join inside the query, with lookup(). " +
	"If values may miss recent rows, pass wait_for_table=False (waitForTable in Java and TypeScript, TableJoinWithoutWaiting in Go)"

// obstacleOfJoin returns why a join cannot wait, or "".
func obstacleOfJoin(s *holdfastv1.JobSpec, join *holdfastv1.Operator, version uint32) string {
	feeders := feedersOfTable(s, join)
	follows := func(o *holdfastv1.Operator) bool { return o.Watermarks.GetFollowsSink() != "" }
	provisional := func(in resultflow.Input) bool { return in.Provisional && !in.Table }
	switch {
	case join.Definition.Kind != holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN:
		return "it is no join with the newest row of a table. Other joins wait for the watermark, so remove the option"
	case slices.ContainsFunc(feeders, func(o *holdfastv1.Operator) bool { return o.Sql != nil }):
		return tableOfQuery
	case slices.ContainsFunc(feeders, follows) && !feature.MigratedJobs.EnabledAt(version):
		return "the table passes through a topic of the job itself. Upgrade all nodes first"
	case s.Checkpoint.IntervalMs == 0:
		return "values wait until a checkpoint has completed, and the job has no checkpoints. Enable them (execution.checkpointing.interval)"
	case !coordinator.EventTime(s):
		return "the job's sources have no watermark strategy"
	case slices.ContainsFunc(resultflow.Of(s)[join.Uid].Inputs, provisional):
		return "its values are results of a window or a join that may still be revised. Put final() before the join"
	}
	return ""
}

func cannotWait(join *holdfastv1.Operator, why string) *holdfastv1.Error {
	return invalid(fmt.Sprintf("operators[%q].definition.waits_for_table", join.Uid), fmt.Sprintf("operator %q cannot wait for its table: %s", join.Uid, why))
}
