// Broadcast-rules checks each payment against the rules that were in force at its time.
package main

import (
	"errors"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type payment struct {
	ID, Country string
	Amount      int64
	At          time.Time
}

type rule struct {
	Name, Country string
	Limit         int64
	At, Until     time.Time
}

func (r rule) forbids(p payment) bool {
	return !p.At.Before(r.At) && p.At.Before(r.Until) && p.Country == r.Country && p.Amount > r.Limit
}

// check holds each payment until the watermark shows that the rules of its time have arrived.
type check struct {
	rules   *holdfast.BroadcastState[string, rule]
	waiting *holdfast.ListState[payment]
	timers  *holdfast.TimerService
}

func (c *check) Open(ctx holdfast.RuntimeContext) (err error) {
	c.timers = ctx.TimerService()
	c.rules, err = holdfast.GetBroadcastState(ctx, holdfast.BroadcastStateDescriptor[string, rule]{Name: "rules"})
	if err == nil {
		c.waiting, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[payment]{Name: "waiting"})
	}
	return err
}

func (c *check) ProcessElement(p payment, _ string, _ holdfast.Collector[string]) error {
	return errors.Join(c.waiting.Add(p), c.timers.RegisterEventTimeTimer(p.At.UnixMilli()))
}

func (c *check) ProcessBroadcastElement(r rule, _ holdfast.Collector[string]) error {
	return c.rules.Put(r.Name, r)
}

func (c *check) OnTimer(_ holdfast.Timer, _ string, out holdfast.Collector[string]) error {
	payments, err := c.waiting.Get()
	if err != nil {
		return err
	}
	rules, err := c.rules.Entries()
	if err != nil {
		return err
	}
	for name, r := range rules {
		for _, p := range payments {
			if r.forbids(p) {
				out.Collect(p.ID + " breaks " + name)
			}
		}
	}
	return c.waiting.Clear()
}

func read[T any](env *holdfast.StreamExecutionEnvironment, name string) *holdfast.DataStream[T] {
	source := filesystem.NewSource(name+".csv", format.CSV()).WithEventTime("at")
	return holdfast.FromSource(env, name, source, holdfast.FromRow[T])
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	payments := read[payment](env, "payments")
	byID := holdfast.KeyBy(payments, func(p payment) string { return p.ID })
	holdfast.BroadcastProcess(byID, read[rule](env, "rules"), "check", &check{}).Print()
	env.Main("broadcast-rules")
}
