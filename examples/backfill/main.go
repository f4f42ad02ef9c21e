// Backfill computes each shop's daily revenue from an archive, and continues with a topic.
package main

import (
	"fmt"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

var cutover = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC) // a time that both sources cover

type order struct {
	Shop  string
	Cents int64
	At    time.Time
}

func isOld(o order) (bool, error)  { return o.At.Before(cutover), nil }
func isLive(o order) (bool, error) { return !o.At.Before(cutover), nil }

func describe(day holdfast.WindowResult[string, int64]) (string, error) {
	return fmt.Sprintf("%s %s: %d", day.Window.StartTime().Format(time.DateOnly), day.Key, day.Value), nil
}

func main() {
	properties := kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}
	topic := kafka.NewSource("orders", properties).WithFormat(format.JSON().With("event-time", "at"))
	archive := filesystem.NewSource("archive", format.CSV()).WithEventTime("at")

	env := holdfast.GetExecutionEnvironment()
	env.EnableStrictTime()
	old := holdfast.FromSource(env, "archive", archive, holdfast.FromRow[order])
	live := holdfast.FromSource(env, "topic", topic, holdfast.FromRow[order])
	orders := holdfast.Union(
		holdfast.Filter(old, "old", holdfast.FilterOf(isOld)),
		holdfast.Filter(live, "live", holdfast.FilterOf(isLive)),
	)

	byShop := holdfast.KeyBy(orders, func(o order) string { return o.Shop })
	days := holdfast.Window(byShop, holdfast.TumblingEventTimeWindows(24*time.Hour))
	revenue := holdfast.AggregateWindow(days, "daily", holdfast.SumOf(func(o order) int64 { return o.Cents }))
	holdfast.Map(revenue, "describe", holdfast.MapOf(describe)).Print()
	env.Main("backfill")
}
