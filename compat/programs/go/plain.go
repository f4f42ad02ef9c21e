package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

// runPlain runs one of three jobs that leave their guarantees to the defaults. The programs of the same name in the other languages
// give the same results.
func runPlain(ctx context.Context, args []string) error {
	if len(args) != 4 {
		return errors.New("usage: go plain counter|join|holds BROKERS DATABASE SCHEMA")
	}
	env, brokers := holdfast.GetExecutionEnvironment(), kafka.Properties{"bootstrap.servers": args[1]}
	fromStart := func(topic string) *holdfast.DataStream[event] {
		return holdfast.FromSource(env, topic, kafka.NewSource(topic, brokers).WithStartingOffsets(kafka.Earliest()), parseEvent)
	}
	table := func(name string) *postgres.Sink {
		return postgres.NewSink(args[2], args[3]+"."+name).WithPassword(password)
	}
	add := holdfast.ReduceFunc[event](func(a, b event) (event, error) { return event{a.Key, a.Amount + b.Amount}, nil })
	switch args[0] {
	case "counter":
		sums := holdfast.Reduce(byKey(holdfast.FromSource(env, "words", kafka.NewSource("words", brokers), parseEvent)), "sums", add)
		show(sums, "sums", func(e event) string { return fmt.Sprint(e.Key, " ", e.Amount) })
	case "join":
		prices := holdfast.Map(fromStart("prices"), "rows", holdfast.MapOf(func(e event) (holdfast.TableRow[string, event], error) {
			return holdfast.TableRow[string, event]{Key: e.Key, Value: &e}, nil
		}))
		priced := holdfast.TableJoin(byKey(fromStart("orders")), prices, "join", holdfast.InnerJoin(func(order, price event) (result, error) {
			return result{order.Key, fmt.Sprint(order.Amount * price.Amount)}, nil
		}))
		holdfast.SinkTo(priced, "priced", table("priced"), holdfast.ToRow[result])
	case "holds":
		strategy := holdfast.ForBoundedOutOfOrderness[event](10 * time.Second).WithIdleness(time.Second).WithQuiet(time.Second)
		sales := byKey(holdfast.AssignTimestampsAndWatermarks(fromStart("sales"), strategy))
		windows := holdfast.AggregateWindow(holdfast.Window(sales, holdfast.TumblingEventTimeWindows(10*time.Second)), "totals", holdfast.SumOf(amountOf))
		totals := rows(windows, "total", func(t windowSum) (string, any) { return fmt.Sprint(t.Key, " ", t.Window.Start), t.Value })
		alerts := holdfast.Map(holdfast.KeyBy(totals, func(r result) string { return r.Name }), "alert",
			holdfast.MapOf(func(r result) (result, error) { return r, nil }))
		holdfast.SinkTo(totals, "newest", table("newest").WithKey("name"), holdfast.ToRow[result])
		holdfast.SinkTo(totals, "settled", table("settled"), holdfast.ToRow[result])
		holdfast.SinkTo(alerts, "alerts", table("alerts"), holdfast.ToRow[result])
	}
	return env.Execute(ctx, args[0])
}
