package main

import (
	"context"
	"log"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

type sale struct {
	ID       int64  `json:"id"`
	Product  string `json:"product"`
	Quantity int64  `json:"quantity"`
}

type bestseller struct {
	Start   int64  `json:"start"`
	Rank    int    `json:"rank"`
	Product string `json:"product"`
	Sold    int64  `json:"sold"`
}

// rankBestsellers is the job of bestsellers_test.go. Only odd totals are ranked, so that further sales can shrink a ranking.
func rankBestsellers() {
	type total = holdfast.WindowResult[string, int64]
	env := holdfast.GetExecutionEnvironment()
	topic := kafka.NewSource(os.Getenv("SALES"), kafka.Properties{"bootstrap.servers": os.Getenv("KAFKA")}).
		WithStartingOffsets(kafka.Earliest()).WithFormat(format.JSON())
	watermarks := holdfast.ForBoundedOutOfOrderness[sale](time.Second).WithIdleness(100 * time.Millisecond).WithQuiet(100 * time.Millisecond)
	sales := holdfast.AssignTimestampsAndWatermarks(holdfast.FromSource(env, "sales", topic, holdfast.FromRow[sale]), watermarks)
	unique := holdfast.Distinct(holdfast.KeyBy(sales, func(s sale) int64 { return s.ID }), "unique", 200*time.Millisecond)

	windows := holdfast.TumblingEventTimeWindows(500 * time.Millisecond)
	byProduct := holdfast.Window(holdfast.KeyBy(unique, func(s sale) string { return s.Product }), windows)
	totals := holdfast.AggregateWindow(byProduct, "totals", holdfast.SumOf(func(s sale) int64 { return s.Quantity }))
	odd := holdfast.Filter(totals, "odd", holdfast.FilterFunc[total](func(t total) (bool, error) { return t.Value%2 == 1, nil }))
	best := holdfast.Top(holdfast.WindowAll(odd, windows), "best", 3,
		holdfast.Descending(func(t total) int64 { return t.Value }), holdfast.Ascending(func(t total) string { return t.Key }))

	rows := holdfast.Map(best, "rows", holdfast.MapFunc[holdfast.Ranked[total], bestseller](func(r holdfast.Ranked[total]) (bestseller, error) {
		return bestseller{r.Window.Start, r.Rank, r.Value.Key, r.Value.Value}, nil
	}))
	table := postgres.NewSink(os.Getenv("DATABASE"), os.Getenv("TABLE")).WithKey("start", "rank").WithPassword("${env:HOLDFAST_SECRET_PG}")
	holdfast.SinkTo(rows, "table", table, holdfast.ToRow[bestseller])
	log.Fatal(env.Execute(context.Background(), "bestsellers"))
}
