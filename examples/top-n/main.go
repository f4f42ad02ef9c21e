// Top-n finds the three best-selling products of each hour.
package main

import (
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type sale struct {
	Product  string
	Quantity int64
	At       time.Time
}

type total = holdfast.WindowResult[string, int64]

func sold(t total) int64 { return t.Value }

func product(t total) string { return t.Key }

func describe(r holdfast.Ranked[total]) (string, error) {
	return fmt.Sprintf("%s #%d %s: %d", r.Window.StartTime().Format("15:04"), r.Rank, product(r.Value), sold(r.Value)), nil
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource("sales.csv", format.CSV()).WithEventTime("at")
	sales := holdfast.FromSource(env, "sales", source, holdfast.FromRow[sale])

	hours := holdfast.TumblingEventTimeWindows(time.Hour)
	windows := holdfast.Window(holdfast.KeyBy(sales, func(s sale) string { return s.Product }), hours)
	totals := holdfast.AggregateWindow(windows, "totals", holdfast.SumOf(func(s sale) int64 { return s.Quantity }))
	best := holdfast.Top(holdfast.WindowAll(totals, hours), "best", 3, holdfast.Descending(sold), holdfast.Ascending(product))
	holdfast.Map(best, "describe", holdfast.MapOf(describe)).Print()
	env.Main("top-n")
}
