package main

import (
	"fmt"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

// windowed counts the records of each second.
func windowed(keyed *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
	count := func(key string, w holdfast.TimeWindow, records []string, out holdfast.Collector[string]) error {
		out.Collect(fmt.Sprintf("%s@%d=%d", key, w.Start, len(records)))
		return nil
	}
	return holdfast.ProcessWindow(holdfast.Window(keyed, holdfast.TumblingEventTimeWindows(time.Second)), "counter", holdfast.ProcessWindowFunc[string, string, string](count))
}

// folded counts the records of each session in an accumulator.
func folded(keyed *holdfast.KeyedStream[string, string], control string) *holdfast.DataStream[string] {
	type count = holdfast.WindowResult[string, int64]
	sessions := holdfast.Window(keyed, holdfast.EventTimeSessionWindows(10*time.Minute))
	counts := holdfast.AggregateWindow(sessions, "counter", holdfast.AggregateFunction[string, int64, int64](fold{holdfast.Count[string](), control}))
	return holdfast.Map(counts, "line", holdfast.MapFunc[count, string](func(c count) (string, error) {
		return fmt.Sprintf("%s@%d=%d", c.Key, c.Window.Start, c.Value), nil
	}))
}

// fold counts, and does what hold:X asks for.
type fold struct {
	holdfast.AggregateFunction[string, int64, int64]
	control string
}

// Add implements holdfast.AggregateFunction.
func (f fold) Add(record string, n int64) int64 {
	if err := (&counter{control: f.control}).obey(record); err != nil {
		panic(err) // Add has no other way to fail
	}
	return n + 1
}

// joined pairs left records with right ones of the next second.
func joined(records *holdfast.DataStream[string]) *holdfast.DataStream[string] {
	side := func(name string) *holdfast.KeyedStream[string, string] {
		own := holdfast.Filter(records, name, holdfast.FilterFunc[string](func(r string) (bool, error) { return strings.HasPrefix(r, name+":"), nil }))
		return holdfast.KeyBy(own, func(r string) string { return strings.Split(r, ":")[1] })
	}
	pair := holdfast.InnerJoin(func(left, right string) (string, error) { return left + "=" + right, nil })
	return holdfast.IntervalJoin(side("left"), side("right"), "counter", holdfast.Interval{Upper: time.Second}, pair)
}

// benchKey is how many characters of a record are its key in the benchmark.
const benchKey = 12

func benched(records *holdfast.DataStream[string], n int) *holdfast.DataStream[string] {
	keyed := holdfast.KeyBy(records, func(r string) string { return r[:min(len(r), benchKey)] })
	return holdfast.FlatMap(keyed, "counter", &bench{records: n})
}

// bench counts, and says when half of its records have come, and when all.
type bench struct {
	records, seen int
	count         *holdfast.ValueState[int64]
}

// Open declares the state.
func (b *bench) Open(ctx holdfast.RuntimeContext) (err error) {
	b.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: stateName})
	return err
}

// FlatMap counts a record.
func (b *bench) FlatMap(_ string, out holdfast.Collector[string]) error {
	n, err := b.count.Value()
	if err != nil {
		return err
	}
	b.seen++
	if b.seen == b.records/2 || b.seen == b.records {
		out.Collect("{}")
	}
	return b.count.Update(n + 1)
}
