//go:build full

package integration

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// expectLines executes a program until it ends, and kills a node once it has put out some lines. Each of them is one of those that are
// wanted, and none is missing; a restart may print some again.
func expectLines(t *testing.T, c *harness.Cluster, env *holdfast.StreamExecutionEnvironment, out *lines, want []string) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), harness.RandomName("windows")) }()
	c.Until("some lines", func() error {
		select {
		case err := <-done:
			t.Fatalf("the program ended: %v", err)
		default:
		}
		if n := len(out.all()); n < len(want)/10 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	victim := c.Followers()[0]
	c.Kill(victim)
	c.Start(victim)
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(2 * time.Minute):
		t.Fatalf("the job did not end; %d lines", len(out.all()))
	}
	got := out.all()
	slices.Sort(got)
	slices.Sort(want)
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Fatalf("got  %q\nwant %q", got, want)
	}
}

func windowsEnv(t *testing.T, c *harness.Cluster, parallelism int) *holdfast.StreamExecutionEnvironment {
	t.Helper()
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.SetParallelism(parallelism)
	env.EnableCheckpointing(100 * time.Millisecond)
	return env
}

// everyTenMs reads events of k0 to k6, one each 10 ms in both of its splits.
func everyTenMs(env *holdfast.StreamExecutionEnvironment, uid string, records int64, rate float64) *holdfast.DataStream[event] {
	source := datagen.NewSource(datagen.Options{Splits: 2, Records: records, RecordsPerSecond: rate})
	events := holdfast.FromSource(env, uid, source, func(r holdfast.Record) (event, error) {
		return event{fmt.Sprintf("k%d", r.Offset%7), time.UnixMilli(r.Offset * 10).UTC()}, nil
	})
	return holdfast.AssignTimestampsAndWatermarks(events, holdfast.ForMonotonousTimestamps[event]().
		WithTimestampAssigner(func(e event, _ int64) int64 { return e.At.UnixMilli() }))
}

func TestGoWindows_CountOnce(t *testing.T) {
	for name, parallelism := range map[string]int{"chained": 1, "exchange": 3} {
		t.Run(name, func(t *testing.T) {
			const records = 4000
			c, out, counts := harness.InProcess(t, harness.Options{}), &lines{}, map[string]int{}
			for offset := range records {
				for end := offset/100 + 1; end <= offset/100+3; end++ { // windows of 3 s by 1 s
					counts[fmt.Sprintf("k%d@%d", offset%7, end)] += 2
				}
			}
			var want []string
			for window, n := range counts {
				want = append(want, fmt.Sprintf("%s=%d", window, n))
			}
			env := windowsEnv(t, c, parallelism)
			keyed := holdfast.KeyBy(everyTenMs(env, "events", records, 1000), func(e event) string { return e.Key })
			windows := holdfast.Window(keyed, holdfast.SlidingEventTimeWindows(3*time.Second, time.Second))
			type count = holdfast.WindowResult[string, int64]
			holdfast.Map(holdfast.AggregateWindow(windows, "counts", holdfast.Count[event]()), "lines", holdfast.MapFunc[count, string](func(c count) (string, error) {
				return fmt.Sprintf("%s@%d=%d", c.Key, c.Window.End/1000, c.Value), nil
			})).PrintTo(out)
			expectLines(t, c, env, out, want)
		})
	}
}

// The table has many more rows than the stream has events, and every event is joined with the newest one nevertheless.
func TestGoTableJoin_ReadsTheTableFirst(t *testing.T) {
	const records, rows = 500, 210_000
	c, out := harness.InProcess(t, harness.Options{}), &lines{}
	env := windowsEnv(t, c, 2)
	type row = holdfast.TableRow[string, int64]
	table := holdfast.Map(everyTenMs(env, "rows", rows, 0), "table", holdfast.MapFunc[event, row](func(e event) (row, error) {
		return row{Key: e.Key, Value: new(e.At.UnixMilli() / 10)}, nil
	}))
	var want []string
	for offset := range records {
		want = append(want, fmt.Sprintf("k%d@%d=%d", offset%7, offset, rows-7+offset%7))
	}
	events := holdfast.KeyBy(everyTenMs(env, "events", records, 0), func(e event) string { return e.Key })
	holdfast.TableJoin(events, table, "join", holdfast.LeftJoin(func(e event, newest *int64) (string, error) {
		if newest == nil {
			return e.Key + "=none", nil
		}
		return fmt.Sprintf("%s@%d=%d", e.Key, e.At.UnixMilli()/10, *newest), nil
	})).PrintTo(out)
	expectLines(t, c, env, out, want)
}

// Values are combined before they are sent, which shows neither in the results nor in the totals.
func TestGoWindows_CombinedValuesCountSingly(t *testing.T) {
	const records = 3000
	c, out, name := harness.InProcess(t, harness.Options{Size: 1}), &lines{}, harness.RandomName("combined")
	env := windowsEnv(t, c, 2)
	keyed := holdfast.KeyBy(everyTenMs(env, "events", records, 0), func(e event) string { return e.Key })
	sums, ofTimes := map[string]int64{}, holdfast.SumOf(func(e event) int64 { return e.At.UnixMilli() })
	for offset := range int64(records) {
		sums[fmt.Sprintf("k%d@%d", offset%7, offset/1000)] += 2 * offset * 10
	}
	type sum = holdfast.WindowResult[string, int64]
	results := holdfast.AggregateWindow(holdfast.Window(keyed, holdfast.TumblingEventTimeWindows(10*time.Second)), "sums", ofTimes)
	holdfast.Map(results, "lines", holdfast.MapFunc[sum, string](func(s sum) (string, error) {
		return fmt.Sprintf("%s@%d=%d", s.Key, s.Window.Start/10_000, s.Value), nil
	})).PrintTo(out)
	require.NoError(t, env.Execute(t.Context(), name))
	var want []string
	for window, n := range sums {
		want = append(want, fmt.Sprintf("%s=%d", window, n))
	}
	if got := slices.Sorted(slices.Values(out.all())); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	d, err := c.Describe(name)
	require.NoError(t, err)
	if !slices.ContainsFunc(d.GetTotals(), func(o *holdfastv1.OperatorTotals) bool {
		return o.GetOperatorUid() == "sums" && o.GetRecordsIn() == 2*records
	}) {
		t.Errorf("the totals are %v, want %d records into sums", d.GetTotals(), 2*records)
	}
}
