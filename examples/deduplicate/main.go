// Deduplicate drops events whose id was seen in the last 24 hours.
package main

import (
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type event struct{ ID, Action string }

func (e event) String() string { return e.ID + ": " + e.Action }

// isFirst keeps the first event of each key.
type isFirst struct{ seen *holdfast.ValueState[bool] }

func (f *isFirst) Open(ctx holdfast.RuntimeContext) (err error) {
	ttl := holdfast.NewStateTTLConfig(24 * time.Hour)
	f.seen, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[bool]{Name: "seen", TTL: ttl})
	return err
}

func (f *isFirst) Filter(event) (bool, error) {
	if seen, err := f.seen.Value(); seen || err != nil {
		return false, err
	}
	return true, f.seen.Update(true)
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource("events.csv", format.CSV())
	events := holdfast.FromSource(env, "events", source, holdfast.FromRow[event])
	byID := holdfast.KeyBy(events, func(e event) string { return e.ID })
	holdfast.Filter(byID, "first", &isFirst{}).Print()
	env.Main("deduplicate")
}
