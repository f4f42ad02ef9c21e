//go:build full

package console

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// fragile counts the values of each hour in a chain that forks, and fails on the value "broken". A value is its own time, in
// seconds after 22:14.
func (r *rig) fragile(env *holdfast.StreamExecutionEnvironment) {
	env.SetRestartStrategy(holdfast.FixedDelayRestart(1000, 2*time.Second))
	type result = holdfast.WindowResult[string, int64]
	times := holdfast.ForBoundedOutOfOrderness[string](0).WithTimestampAssigner(func(s string, _ int64) int64 {
		seconds, _ := strconv.ParseInt(s, 10, 64) // "broken" gets no further
		return 1_700_000_040_000 + 1000*seconds
	})
	checked := holdfast.Map(r.read(env, "words"), "check", holdfast.MapOf(func(s string) (string, error) {
		if s == "broken" {
			return "", errors.New("the value is broken")
		}
		return s, nil
	}))
	keyed := holdfast.KeyBy(holdfast.AssignTimestampsAndWatermarks(checked, times), func(string) string { return "all" })
	hours := holdfast.Window(keyed, holdfast.TumblingEventTimeWindows(time.Hour)).AllowedLateness(time.Hour)
	counts := holdfast.Map(holdfast.AggregateWindow(hours, "hours", holdfast.Count[string]()), "format", holdfast.MapOf(func(w result) (string, error) {
		return fmt.Sprint(w), nil
	}))
	r.write(counts, "balances")
	r.write(holdfast.Map(counts, "shout", holdfast.MapOf(func(s string) (string, error) { return strings.ToUpper(s), nil })), "payments")
}

// TestConsole_BurstsAndACrashLoop watches a job in each engine that reads a burst, and then fails on one record again and again.
func TestConsole_BurstsAndACrashLoop(t *testing.T) {
	r := startRig(t, harness.Options{Size: 1})
	r.run("go", r.fragile)
	r.runPython("python", "fragile.py")
	r.WaitCheckpoint("python", 0)
	topics := map[string]string{"go": "words", "python": "other"}
	for _, topic := range topics {
		r.produce(topic, "10", "11", "12", "13", "2770", "2771", "2772", "2773", "2774", "2775")
	}
	b := startBrowser(t)
	b.open(r.console(0) + "/jobs/go/state")
	b.shows("all\tCLOSED\t2023-11-14 22:00:00\t2023-11-14 23:00:00\t4", "all\tOPEN\t2023-11-14 23:00:00")
	b.inspect("closed-windows")
	for job, topic := range topics {
		b.open(r.console(0) + "/jobs/" + job)
		b.until("figcaption", "the burst", regexp.MustCompile(`Records read a second\s+peak`).MatchString)
		r.produce(topic, slices.Repeat([]string{"broken"}, 20)...)
	}
	for job, topic := range topics {
		b.open(r.console(0) + "/jobs/" + job)
		b.until(".tiles", "a crash loop with its lag", regexp.MustCompile(`(?s)Lag\s+20\s.*\b([2-9]|\d\d+) restarts`).MatchString)
		r.produce(topic, slices.Repeat([]string{"broken"}, 5)...)
	}
	for job := range topics {
		b.open(r.console(0) + "/jobs/" + job)
		b.until(".tiles", "that the lag grows", regexp.MustCompile(`Lag\s+25\s`).MatchString)
		b.until("figcaption", "the lag", regexp.MustCompile(`Lag in records\s+peak 2[05] `).MatchString)
		r.Until("describe to show the lag", func() error {
			if out := r.CommandLine().Must("describe", job); !regexp.MustCompile(`(?m)^lag\s+25$`).MatchString(out) {
				return errors.New(out)
			}
			return nil
		})
		b.inspect("crash-loop-" + job)
	}
	b.open(r.console(0) + "/jobs/go")
	b.until(".graph", "both branches and their sinks", regexp.MustCompile(`(?s)sink.*balances.*shout.*sink.*payments`).MatchString)
}
