// Sessions groups each user's clicks into sessions that end after 30 minutes without a click.
package main

import (
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

const gap = 30 * time.Minute

type click struct {
	User string
	At   time.Time
}

func describe(s holdfast.WindowResult[string, int64]) (string, error) {
	first, last := s.Window.StartTime().Format("15:04"), s.Window.EndTime().Add(-gap).Format("15:04")
	return fmt.Sprintf("%s from %s to %s, clicks: %d", s.Key, first, last, s.Value), nil
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource("clicks.csv", format.CSV()).WithEventTime("at")
	clicks := holdfast.FromSource(env, "clicks", source, holdfast.FromRow[click])
	byUser := holdfast.KeyBy(clicks, func(c click) string { return c.User })
	windows := holdfast.Window(byUser, holdfast.EventTimeSessionWindows(gap))
	sessions := holdfast.AggregateWindow(windows, "sessions", holdfast.Count[click]())
	holdfast.Map(sessions, "describe", holdfast.MapOf(describe)).Print()
	env.Main("sessions")
}
