//go:build full

package observing

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

// program reads the numbers from 0 on, in two splits. Number 13 fails in parse, every 50th is late, and risk is slow. With faulty, the program has a
// function whose snapshot fails, and after that its close and its open.
func program(faulty bool) error {
	env := holdfast.GetExecutionEnvironment()
	numbers := holdfast.FromCursorSource(env, "numbers", holdfast.CursorSource[int]{
		Read: read, Splits: func(context.Context) ([]string, error) { return []string{"a", "b"}, nil },
	})
	numbers = holdfast.AssignTimestampsAndWatermarks(numbers, holdfast.ForMonotonousTimestamps[int]().WithTimestampAssigner(func(n int, _ int64) int64 {
		if n%50 == 49 {
			return 1000
		}
		return 1_000_000 + 100*int64(n)
	}))
	orders := holdfast.Map(numbers, "parse", holdfast.MapFunc[int, string](func(n int) (string, error) {
		if n == 13 {
			return "", errors.New("unlucky")
		}
		return fmt.Sprint("order ", n), nil
	}))
	if faulty {
		orders = holdfast.Map(orders, "faulty", &faultyFunction{})
	}
	risky := holdfast.Map(holdfast.Map(orders, "enrich", &enrich{}), "risk", holdfast.MapFunc[string, string](func(order string) (string, error) {
		time.Sleep(10 * time.Millisecond)
		return order + " checked", nil
	}))
	windows := holdfast.Window(holdfast.KeyBy(risky, func(string) string { return "all" }), holdfast.TumblingEventTimeWindows(time.Second))
	holdfast.ReduceWindow(windows, "newest", holdfast.ReduceFunc[string](func(_, b string) (string, error) { return b, nil })).Print()
	return env.Execute(context.Background(), "")
}

func read(_ context.Context, _, cursor string, _ int) (page holdfast.Page[int], _ error) {
	from, _ := strconv.Atoi(cursor) // it is empty at first
	for n := range 10 {
		page.Values = append(page.Values, from+n)
	}
	page.Cursor, page.Wait = strconv.Itoa(from+10), 50*time.Millisecond
	return page, nil
}

type enrich struct{ orders holdfast.Counter }

func (e *enrich) Open(ctx holdfast.RuntimeContext) error {
	metrics := ctx.MetricGroup()
	e.orders = metrics.Counter("orders")
	metrics.AddGroup("cache", "eu").Gauge("<size>\x1b", func() float64 { return 1.5 })
	metrics.Gauge("broken", func() float64 { panic("no value") })
	for _, amount := range []float64{5, 10, 500} {
		metrics.Histogram("amount", 10, 100).Update(amount)
	}
	for i := range 300 {
		metrics.AddGroup("many").Counter(strconv.Itoa(i))
	}
	ctx.Logger().Warn("the cache is cold\x1b")
	return nil
}

func (e *enrich) Map(order string) (string, error) {
	e.orders.Inc()
	return order + " enriched", nil
}

type faultyFunction struct{}

var broken atomic.Bool

func (*faultyFunction) Map(order string) (string, error)   { return order, nil }
func (*faultyFunction) Open(holdfast.RuntimeContext) error { return explode("open") }
func (*faultyFunction) Close() error                       { return explode("close") }

func (*faultyFunction) SnapshotState(uint64) error {
	broken.Store(true)
	return explode("snapshot")
}

func explode(hook string) error {
	if broken.Load() {
		panic("no database in " + hook)
	}
	return nil
}
