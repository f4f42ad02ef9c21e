//go:build full

package console

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// held has windows and joins that hold their values for an hour. A value is its own time, in seconds after 22:14.
func (r *rig) held(env *holdfast.StreamExecutionEnvironment) {
	seconds := func(topic string) *holdfast.DataStream[int64] {
		times := holdfast.ForBoundedOutOfOrderness[int64](time.Hour).WithTimestampAssigner(func(n, _ int64) int64 { return 1_700_000_040_000 + 1000*n })
		return holdfast.AssignTimestampsAndWatermarks(holdfast.FromSource(env, topic, r.source(topic), func(x holdfast.Record) (int64, error) {
			return strconv.ParseInt(string(x.Value), 10, 64)
		}), times)
	}
	seven, same := func(int64) int64 { return 7 }, func(n int64) int64 { return n }
	add := holdfast.InnerJoin(func(a, b int64) (int64, error) { return a + b, nil })
	left, right := holdfast.KeyBy(seconds("words"), seven), holdfast.KeyBy(seconds("payments"), seven)
	holdfast.AggregateWindow(holdfast.Window(left, holdfast.EventTimeSessionWindows(time.Minute)), "sessions", holdfast.AverageOf(same)).PrintTo(io.Discard)
	holdfast.AggregateWindow(holdfast.Window(left, holdfast.SlidingEventTimeWindows(2*time.Minute, time.Minute)), "sliding", holdfast.SumOf(same)).PrintTo(io.Discard)
	holdfast.AggregateWindow(holdfast.Window(left, holdfast.CountWindows(10)), "counted", holdfast.Count[int64]()).PrintTo(io.Discard)
	holdfast.IntervalJoin(left, right, "interval", holdfast.Interval{Upper: time.Minute}, add).PrintTo(io.Discard)
	type row = holdfast.TableRow[int64, int64]
	table := holdfast.Map(seconds("other"), "rows", holdfast.MapOf(func(n int64) (row, error) { return row{Key: 7, Value: &n}, nil }))
	holdfast.TableJoinAsOf(left, table, "as-of", add).PrintTo(io.Discard)
}

// TestState_OfBothEnginesIsReadable reads what real operators have stored.
func TestState_OfBothEnginesIsReadable(t *testing.T) {
	r := startRig(t, harness.Options{Size: 1})
	r.produce("words", "10", "25")
	r.produce("payments", "30")
	r.produce("other", "5")
	r.runPython("python", "held.py")
	r.run("go", r.held)
	for state, want := range map[string]string{
		"sessions":                      "KEY START END AVERAGE 7 22:14:10Z 22:15:25Z 17.5",
		"sliding":                       "KEY SLICE START SLICE END SUM 7 22:14:00Z 22:15:00Z 35",
		"sliding --state $event-time":   "22:14:59.999Z 7 the watermark, to close a window",
		"counted":                       "KEY FIRST VALUE LAST VALUE COUNT 7 1 2 2",
		"interval --state left-values":  "7 22:14:25Z 25 right values from 22:14:25Z to 22:15:25Z",
		"interval --state right-values": "7 22:14:30Z 30 left values from 22:13:30Z to 22:14:30Z",
		"as-of --state left-values":     "7 22:14:10Z 10 the watermark to reach 22:14:10Z",
		"as-of --state right-values":    "KEY VALID FROM ROW 7 22:14:05Z 5",
	} {
		for _, job := range []string{"go", "python"} {
			r.Until(job+" to show "+want, func() error {
				stdout, stderr, _ := r.CommandLine().Run(strings.Fields("state list " + job + " --uid " + state)...)
				if got := strings.ReplaceAll(strings.Join(strings.Fields(stdout), " "), "2023-11-14T", ""); !strings.Contains(got, want) {
					return errors.New(stdout + stderr)
				}
				return nil
			})
		}
	}
}
