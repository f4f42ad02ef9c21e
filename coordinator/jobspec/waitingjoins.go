package jobspec

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// checkWaitingJoins refuses a join that is asked to wait for its table and could not keep that promise.
func checkWaitingJoins(s *holdfastv1.JobSpec) *holdfastv1.Error {
	for _, o := range s.Operators {
		if !o.Definition.GetWaitsForTable() {
			continue
		}
		if why := obstacleOfJoin(s, o); why != "" {
			return cannotWait(o, why)
		}
	}
	awaited := coordinator.AwaitedOperators(s)
	for _, o := range s.Operators {
		switch join := awaited[o.Uid]; {
		case join == nil:
		case o.Sql != nil:
			return cannotWait(join, "the table comes from a SQL query, which emits its rows only at checkpoints. Join inside the query, with lookup()")
		case o.Watermarks.GetFollowsSink() != "":
			return cannotWait(join, fmt.Sprintf("the table passes through a topic of the job itself, which %q reads. Join the stream that is written to that topic", o.Uid))
		}
	}
	return nil
}

// obstacleOfJoin returns why a join cannot wait, whatever its table is, or "".
func obstacleOfJoin(s *holdfastv1.JobSpec, join *holdfastv1.Operator) string {
	provisional := func(in resultflow.Input) bool { return in.Provisional && !in.Table }
	switch {
	case join.Definition.Kind != holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN:
		return "it is no join with the newest row of a table. Other joins wait for the watermark, so remove the option"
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
