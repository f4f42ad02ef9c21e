//go:build full

package integration

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// joinedRecords are in each split of both streams of threeJoins.
const joinedRecords = 1500

// joined returns a line without spaces.
func joined(parts ...any) string { return strings.Join(strings.Fields(fmt.Sprintln(parts...)), ",") }

// threeJoins joins two streams in windows, in an interval, and as a table. The right one is slower, so values wait in the state.
func threeJoins(env *holdfast.StreamExecutionEnvironment, out *lines, rate float64) {
	byKey := func(e event) string { return e.Key }
	offset := func(e event) int64 { return e.At.UnixMilli() / 10 }
	events := everyTenMs(env, "right", joinedRecords, 0.7*rate)
	left, right := holdfast.KeyBy(everyTenMs(env, "left", joinedRecords, rate), byKey), holdfast.KeyBy(events, byKey)
	holdfast.WindowJoin(left, right, "window", holdfast.TumblingEventTimeWindows(time.Second), holdfast.InnerJoin(func(l, r event) (string, error) {
		return joined("window", offset(l), offset(r)), nil
	})).PrintTo(out)
	later := holdfast.Interval{Lower: 70 * time.Millisecond, Upper: 140 * time.Millisecond}
	holdfast.IntervalJoin(left, right, "interval", later, holdfast.LeftJoin(func(l event, r *event) (string, error) {
		if r == nil {
			return joined("alone", offset(l)), nil
		}
		return joined("interval", offset(l), offset(*r)), nil
	})).PrintTo(out)
	type row = holdfast.TableRow[string, int64]
	table := holdfast.Map(everyTenMs(env, "rows", joinedRecords, 0), "table", holdfast.MapFunc[event, row](func(e event) (row, error) {
		return row{Key: e.Key, Value: new(offset(e))}, nil
	}))
	holdfast.TableJoinAsOf(left, table, "as-of", holdfast.InnerJoin(func(l event, row int64) (string, error) {
		return joined("row", offset(l), row), nil
	})).PrintTo(out)
}

// threeJoined returns what threeJoins emits. Each event is in two splits.
func threeJoined() (want []string) {
	add := func(times int, line ...any) { want = append(want, slices.Repeat([]string{joined(line...)}, times)...) }
	for l := range joinedRecords {
		for r := l % 7; r < joinedRecords; r += 7 {
			if l/100 == r/100 {
				add(4, "window", l, r)
			}
			if r == l+7 || r == l+14 {
				add(4, "interval", l, r)
			}
		}
		if l+7 >= joinedRecords {
			add(2, "alone", l)
		}
		add(2, "row", l, l)
	}
	slices.Sort(want)
	return want
}

// TestGoJoins_Rescale: values that wait for their partners and the timers that end their wait move with their keys. Each pair comes once.
func TestGoJoins_Rescale(t *testing.T) {
	c, out, want := harness.InProcess(t, harness.Options{}), &lines{}, threeJoined()
	options := []holdfast.Option{holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil)))}
	var restore []holdfast.Option
	parallelisms := []int{1, 3, 2}
	for i, parallelism := range parallelisms {
		env := holdfast.GetExecutionEnvironment(slices.Concat(options, restore)...)
		env.SetParallelism(parallelism)
		env.EnableCheckpointing(100 * time.Millisecond)
		rate := 1000.0
		if i+1 < len(parallelisms) {
			rate = 50 // so that the input does not end before the stop
		}
		threeJoins(env, out, rate)
		job, before, ended := harness.RandomName("joins"), len(out.all()), make(chan error, 1)
		go func() { ended <- env.Execute(t.Context(), job) }()
		if i+1 < len(parallelisms) {
			c.Until("more pairs", func() error {
				if n := len(out.all()) - before; n < len(want)/20 {
					return fmt.Errorf("%d", n)
				}
				return nil
			})
			path := c.StopWithSavepoint(job, c.CheckpointDir("savepoints"), false)
			restore = []holdfast.Option{holdfast.WithRestore(holdfast.Restore{Path: path})}
		}
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		t.Logf("%d of %d lines after the parallelism %d", len(out.all()), len(want), parallelism)
	}
	got := out.all()
	slices.Sort(got)
	for i := range max(len(got), len(want)) {
		if i >= min(len(got), len(want)) || got[i] != want[i] {
			t.Fatalf("%d lines, want %d; they differ from %q on, want %q", len(got), len(want), got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
		}
	}
}
