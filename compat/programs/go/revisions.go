package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

const password = "${env:HOLDFAST_SECRET_PG}"

// result is a row of the tables that runRevisions writes.
type result struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type windowSum = holdfast.WindowResult[string, int64]

// runRevisions lets the clock close windows, and writes their results to two tables of a schema: each version to "newest", and the
// last one to "settled". The programs of the same name in the other languages write the same rows.
func runRevisions(ctx context.Context, args []string) error {
	if len(args) != 4 {
		return errors.New("usage: go revisions BROKERS END DATABASE SCHEMA")
	}
	end, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return err
	}
	env := holdfast.GetExecutionEnvironment()
	source := kafka.NewSource("sales", kafka.Properties{"bootstrap.servers": args[0]}).WithStartingOffsets(kafka.Earliest()).
		WithBounded(kafka.Offsets(map[kafka.TopicPartition]int64{{Topic: "sales"}: end}))
	strategy := holdfast.ForBoundedOutOfOrderness[event](10 * time.Second).WithIdleness(time.Second).WithQuiet(time.Second)
	results := resultsOf(byKey(holdfast.AssignTimestampsAndWatermarks(holdfast.FromSource(env, "sales", source, parseEvent), strategy)))

	table := func(name string) *postgres.Sink {
		return postgres.NewSink(args[2], args[3]+"."+name).WithPassword(password)
	}
	holdfast.SinkTo(results, "newest", table("newest").WithKey("name"), holdfast.ToRow[result])
	holdfast.SinkTo(holdfast.Final(results, "final"), "settled", table("settled"), holdfast.ToRow[result])
	return env.Execute(ctx, "revisions")
}

func resultsOf(sales *events) *holdfast.DataStream[result] {
	tens := holdfast.TumblingEventTimeWindows(10 * time.Second)
	totals := holdfast.AggregateWindow(holdfast.Window(sales, tens), "totals", holdfast.SumOf(amountOf))
	small := holdfast.Filter(totals, "small", holdfast.FilterOf(func(t windowSum) (bool, error) { return t.Value < 100, nil }))
	sessions := holdfast.AggregateWindow(holdfast.Window(sales, holdfast.EventTimeSessionWindows(4*time.Second)), "sessions", holdfast.SumOf(amountOf))
	best := holdfast.Top(holdfast.WindowAll(totals, tens), "best", 2, holdfast.Descending(func(t windowSum) int64 { return t.Value }))
	largest := holdfast.Top(holdfast.Window(sales, holdfast.TumblingEventTimeWindows(time.Hour)), "largest", 2, holdfast.Descending(amountOf))
	return holdfast.Union(
		rows(small, "small", func(t windowSum) (string, any) { return fmt.Sprint(t.Key, " ", t.Window.Start), t.Value }),
		rows(sessions, "session", func(t windowSum) (string, any) { return fmt.Sprint(t.Key, " ", t.Window.Start), t.Value }),
		rows(best, "best", func(r holdfast.Ranked[windowSum]) (string, any) {
			return fmt.Sprint(r.Window.Start, " ", r.Rank), fmt.Sprint(r.Value.Key, " ", r.Value.Value)
		}),
		rows(largest, "largest", func(r holdfast.Ranked[event]) (string, any) {
			return fmt.Sprint(r.Value.Key, " ", r.Rank), r.Value.Amount
		}),
		rows(holdfast.Distinct(sales, "distinct", 7*time.Second), "distinct", func(e event) (string, any) {
			return fmt.Sprint(e.Key, " ", e.Amount), e.Amount
		}),
	)
}

// rows makes a result of each value, with a name that starts with the kind.
func rows[T any](s *holdfast.DataStream[T], kind string, describe func(T) (name string, value any)) *holdfast.DataStream[result] {
	return holdfast.Map(s, kind+"-rows", holdfast.MapOf(func(v T) (result, error) {
		name, value := describe(v)
		return result{kind + " " + name, fmt.Sprint(value)}, nil
	}))
}
