// Deduplicate drops events whose id was seen in the 24 hours before them.
package main

import (
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type event struct {
	ID, Action string
	At         time.Time
}

func (e event) String() string { return e.ID + ": " + e.Action }

func main() {
	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource("events.csv", format.CSV()).WithEventTime("at")
	events := holdfast.FromSource(env, "events", source, holdfast.FromRow[event])
	byID := holdfast.KeyBy(events, func(e event) string { return e.ID })
	holdfast.Distinct(byID, "unique", 24*time.Hour).Print()
	env.Main("deduplicate")
}
