package operator

import (
	"context"
	"errors"
	"log/slog"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
)

// timersAt is when all timers are due, and none of the records is so new.
const timersAt = 1_000_000

// alarm sets a timer for each record, which is the only one of its key.
type alarm struct {
	timers *holdfast.TimerService
	span   *span
	all    int64 // that there are

	set, fired, sum int64
}

// Open implements holdfast.RichFunction.
func (a *alarm) Open(ctx holdfast.RuntimeContext) error {
	a.timers = ctx.TimerService()
	return nil
}

// ProcessElement implements holdfast.KeyedProcessFunction.
func (a *alarm) ProcessElement(_, _ int64, _ holdfast.Collector[string]) error {
	if err := a.timers.RegisterEventTimeTimer(timersAt); err != nil {
		return err
	}
	a.set++
	if a.set < a.all {
		return nil
	}
	return a.span.begin()
}

// OnTimer implements holdfast.TimerFunction.
func (a *alarm) OnTimer(_ holdfast.Timer, key int64, _ holdfast.Collector[string]) error {
	a.fired, a.sum = a.fired+1, a.sum+key
	if a.fired < a.all {
		return nil
	}
	if a.sum != a.all*(a.all-1)/2 {
		return errors.New("some timers fired twice, and others did not")
	}
	a.span.records = a.fired
	return a.span.end()
}

// runTimers sets timers that are due when its generated input is at its end.
func (c *counting) runTimers(ctx context.Context, log *slog.Logger) error {
	env := c.environment(log)
	numbers := holdfast.FromSource(env, "input", datagen.NewSource(datagen.Options{Records: c.span.to}), func(r holdfast.Record) (int64, error) { return r.Offset, nil })
	numbers = holdfast.AssignTimestampsAndWatermarks(numbers, holdfast.ForBoundedOutOfOrderness[int64](time.Second).
		WithTimestampAssigner(func(int64, int64) int64 { return 0 }))
	holdfast.Process(holdfast.KeyBy(numbers, func(n int64) int64 { return n }), "timers", &alarm{span: &c.span, all: c.span.to}).Print()
	return env.Execute(ctx, c.job)
}
