package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

type order struct {
	SKU    string `json:"sku"`
	ID     string `json:"id"`
	Serial any    `json:"serial"`
}

// runEditions shows whether a job behaves as in 0.3.0 or as in 0.4.0.
func runEditions(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: go editions BROKERS")
	}
	env := holdfast.GetExecutionEnvironment()
	source := kafka.NewSource("orders", kafka.Properties{"bootstrap.servers": args[0]}).WithStartingOffsets(kafka.Earliest())
	strategy := holdfast.ForBoundedOutOfOrderness[order](time.Second).WithQuiet(time.Second)
	orders := holdfast.AssignTimestampsAndWatermarks(holdfast.FromSource(env, "orders", source, holdfast.JSON[order]), strategy)
	read := holdfast.Map(orders, "read", holdfast.MapOf(func(o order) (string, error) {
		lines := o.SKU + " id=" + cmp.Or(o.ID, "none")
		if _, isFloat := o.Serial.(float64); isFloat {
			lines += "\n" + o.SKU + " float"
		}
		return lines, nil
	}))
	windows := holdfast.Window(holdfast.KeyBy(orders, func(o order) string { return o.SKU }), holdfast.TumblingEventTimeWindows(time.Second))
	closed := holdfast.AggregateWindow(windows, "windows", holdfast.Count[order]())
	say := func(word string) holdfast.MapFunc[windowSum, string] {
		return func(w windowSum) (string, error) { return w.Key + " " + word, nil }
	}
	alerts := holdfast.Map(holdfast.KeyBy(closed, func(w windowSum) string { return w.Key }), "alerts", say("alert"))
	holdfast.Union(read, holdfast.Map(closed, "closed", say("window")), alerts).Print()
	return env.Execute(ctx, "editions")
}
