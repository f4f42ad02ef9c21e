package runner

import (
	"log/slog"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/config"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// impliedInterval is the time between checkpoints in a job that needs checkpoints but has set no interval.
const impliedInterval = "10 s"

// configure reads the settings of a program. Flink runs at-least-once sinks and operator state without checkpoints, and loses
// records and state at a failure. Holdfast enables checkpoints for such a job instead.
func configure(from config.Sources, plan *simplev1.Plan, log *slog.Logger) *config.Result {
	given := config.Load(from)
	hasInterval := given.Config.Job.Checkpointing.Interval > 0 || given.Config.Job.ExactlyOnce
	if hasInterval || len(given.Problems) > 0 || !slices.ContainsFunc(plan.GetSteps(), needsCheckpoints) {
		return given
	}
	log.Warn("the job has operator state or an at-least-once sink, which need checkpoints, so it takes one every " + impliedInterval +
		"; set execution.checkpointing.interval to choose the time")
	from.Program = map[string]string{}
	maps.Copy(from.Program, plan.GetSettings())
	from.Program["execution.checkpointing.interval"] = impliedInterval
	return config.Load(from)
}

func needsCheckpoints(s *simplev1.Step) bool {
	return len(s.GetFunction().GetOperatorStates()) > 0 || s.GetKafkaSink().GetGuarantee() == "at-least-once"
}
