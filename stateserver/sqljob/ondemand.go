package sqljob

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A served job that asks for no checkpoint has one in restInterval, or in clockInterval if time alone can change a view (rule Q87).
const restInterval, clockInterval = time.Minute, 5 * time.Second

func idleInterval(s *stored) time.Duration {
	hasClock := slices.ContainsFunc(s.plan.Operators, func(o *planv1.Operator) bool { return o.GetClock() != nil })
	if hasClock || slices.ContainsFunc(plan.Views(s.plan), func(v plan.View) bool { return v.Query.GetPeriodic() != "" }) {
		return clockInterval
	}
	return restInterval
}

// askForCheckpoints begins a checkpoint after all news, but only one in each interval. It returns when ctx ends.
func (s *slots) askForCheckpoints(ctx context.Context, news <-chan struct{}, interval time.Duration) {
	for {
		select {
		case <-news:
		case <-ctx.Done():
			return
		}
		for pause := backoff.New(20*time.Millisecond, 200*time.Millisecond); !s.node.Planned().RequestCheckpoint(ctx, s.jobID); {
			if pause.Wait(ctx) != nil {
				return
			}
		}
		_ = backoff.Sleep(ctx, interval) // the loop ends with ctx
	}
}
