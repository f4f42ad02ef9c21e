//go:build full

package integration

import (
	"errors"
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

// perSecond counts the events of a key in each second of event time, with a timer for its end.
type perSecond struct {
	timers *holdfast.TimerService
	counts *holdfast.MapState[int64, int64]
}

func (c *perSecond) Open(ctx holdfast.RuntimeContext) (err error) {
	c.timers = ctx.TimerService()
	c.counts, err = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, int64]{Name: "counts"})
	return err
}

func (c *perSecond) ProcessElement(_ event, key string, out holdfast.Collector[string]) error {
	end := c.timers.Timestamp()/1000*1000 + 999
	if end <= c.timers.CurrentWatermark() {
		out.Collect("late:" + key)
		return nil
	}
	n, _, err := c.counts.Get(end)
	if err != nil {
		return err
	}
	if err := c.counts.Put(end, n+1); err != nil {
		return err
	}
	return c.timers.RegisterEventTimeTimer(end)
}

func (c *perSecond) OnTimer(timer holdfast.Timer, key string, out holdfast.Collector[string]) error {
	n, found, err := c.counts.Get(timer.Timestamp)
	if err != nil {
		return err
	}
	if !found {
		return fmt.Errorf("the timer %v of %s fires twice", timer, key)
	}
	out.Collect(fmt.Sprintf("%s@%d=%d", key, timer.Timestamp/1000, n))
	return c.counts.Remove(timer.Timestamp)
}

const timedRecords, timedKeys = 4000, 7

// timedEvents are 40 seconds of event time, twice.
func timedEvents(t *testing.T, c *harness.Cluster, parallelism int, options ...holdfast.Option) (*holdfast.StreamExecutionEnvironment, *holdfast.DataStream[event]) {
	env := holdfast.GetExecutionEnvironment(append(options, holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))...)
	env.SetParallelism(parallelism)
	env.EnableCheckpointing(100 * time.Millisecond)
	offsets := holdfast.FromSource(env, "offsets", datagen.NewSource(datagen.Options{Splits: 2, Records: timedRecords, RecordsPerSecond: 1000}), func(r holdfast.Record) (int64, error) {
		return r.Offset, nil
	})
	events := holdfast.Map(offsets, "events", holdfast.MapFunc[int64, event](func(offset int64) (event, error) {
		return event{fmt.Sprintf("k%d", offset%timedKeys), time.UnixMilli(offset * 10).UTC()}, nil
	}))
	return env, holdfast.AssignTimestampsAndWatermarks(events, holdfast.ForMonotonousTimestamps[event]().
		WithTimestampAssigner(func(e event, _ int64) int64 { return e.At.UnixMilli() }))
}

// wantSeconds compares what perSecond has put out with what there is of timedEvents.
func wantSeconds(t *testing.T, out *lines) {
	t.Helper()
	counts, want := map[string]int{}, []string(nil)
	for offset := range timedRecords {
		counts[fmt.Sprintf("k%d@%d", offset%timedKeys, offset/100)] += 2 // one in each partition
	}
	for window, n := range counts {
		want = append(want, fmt.Sprintf("%s=%d", window, n))
	}
	slices.Sort(want)
	got := out.all()
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) { // a restart may print lines again
		t.Fatalf("got  %q\nwant %q", got, want)
	}
}

// TestGoTimers_FireOnce runs a program of the Go client with timers of event time, in subtasks of their own and in the chain of the source,
// and kills nodes under it. Every second of every key is counted once.
func TestGoTimers_FireOnce(t *testing.T) {
	for name, parallelism := range map[string]int{"chained": 1, "exchange": 3} {
		t.Run(name, func(t *testing.T) {
			c := harness.InProcess(t, harness.Options{})
			env, events := timedEvents(t, c, parallelism)
			out := &lines{}
			holdfast.Process(holdfast.KeyBy(events, func(e event) string { return e.Key }), "seconds", &perSecond{}).PrintTo(out)
			done := make(chan error, 1)
			go func() { done <- env.Execute(t.Context(), harness.RandomName("timers")) }()
			c.Until("some seconds", func() error {
				if n := len(out.all()); n < 20 {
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
			wantSeconds(t, out)
		})
	}
}

// TestGoTimers_OfAnotherProgram has the function with timers in a program that attaches to the job.
func TestGoTimers_OfAnotherProgram(t *testing.T) {
	c, job := harness.InProcess(t, harness.Options{}), harness.RandomName("timers")
	env, events := timedEvents(t, c, 1)
	out, done, served := &lines{}, make(chan error, 1), make(chan error, 1)
	holdfast.Elsewhere[string](holdfast.KeyBy(events, func(e event) string { return e.Key }), "seconds",
		holdfast.MapStateDescriptor[int64, int64]{Name: "counts"}, holdfast.WithTimers()).PrintTo(out)
	attached := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil)))).Attach(job)
	holdfast.AttachProcess(attached, "seconds", &perSecond{})
	go func() { served <- attached.Execute(t.Context()) }()
	go func() { done <- env.Execute(t.Context(), job) }()
	ends(t, "the job", done)
	ends(t, "the other program", served)
	wantSeconds(t, out)
}

// startSeconds counts timedEvents.
func startSeconds(t *testing.T, c *harness.Cluster, job string, parallelism int, out *lines, options ...holdfast.Option) chan error {
	env, events := timedEvents(t, c, parallelism, options...)
	env.SetStateBackend(holdfast.FilesystemStateBackend{})
	env.SetCheckpointStorage(c.CheckpointDir("seconds"))
	holdfast.Process(holdfast.KeyBy(events, func(e event) string { return e.Key }), "seconds", &perSecond{}).PrintTo(out)
	done := make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), job) }()
	c.Until("some seconds", func() error {
		if n := len(out.all()); n < 20 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	return done
}

// TestGoTimers_ContinueFromASavepoint stops the job in the middle, and begins another one at another parallelism.
func TestGoTimers_ContinueFromASavepoint(t *testing.T) {
	c, job, out := harness.InProcess(t, harness.Options{}), harness.RandomName("timers"), &lines{}
	done := startSeconds(t, c, job, 2, out)
	from := c.StopWithSavepoint(job, c.CheckpointDir("stopped"), false)
	ends(t, "the job", done)
	ends(t, "the job from the savepoint", startSeconds(t, c, job+"-next", 3, out, holdfast.WithRestore(holdfast.Restore{Path: from})))
	wantSeconds(t, out)
}

// TestGoTimers_Drain stops the job with the end of time: every timer has fired, and nothing waits in the savepoint.
func TestGoTimers_Drain(t *testing.T) {
	for _, parallelism := range []int{1, 2} {
		t.Run(fmt.Sprint("parallelism ", parallelism), func(t *testing.T) {
			c, job, out := harness.InProcess(t, harness.Options{}), harness.RandomName("timers"), &lines{}
			done := startSeconds(t, c, job, parallelism, out)
			path := c.StopWithSavepoint(job, c.CheckpointDir("drained"), true)
			ends(t, "the job", done)
			for _, state := range []string{"counts", "$event-time"} {
				if err := c.SnapshotEach(0, path, "seconds", state, func(e *holdfastv1.StateEntry) error { return fmt.Errorf("%s has %v", state, e) }); err != nil {
					t.Error(err)
				}
			}
			if n := len(out.all()); n >= 2*timedRecords/100*timedKeys {
				t.Errorf("the job had ended before: %d lines", n)
			}
		})
	}
}

// silence moves the timer of a key to 150 ms after each event, and emits the time at which it fires.
type silence struct {
	timers *holdfast.TimerService
	due    *holdfast.ValueState[int64]
}

func (s *silence) Open(ctx holdfast.RuntimeContext) (err error) {
	s.timers = ctx.TimerService()
	s.due, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "due"})
	return err
}

func (s *silence) ProcessElement(event, string, holdfast.Collector[string]) error {
	next := s.timers.Timestamp() + 150
	before, err := s.due.Value()
	if err != nil || next <= before {
		return err
	}
	return errors.Join(s.timers.DeleteEventTimeTimer(before), s.timers.RegisterEventTimeTimer(next), s.due.Update(next))
}

func (s *silence) OnTimer(timer holdfast.Timer, key string, out holdfast.Collector[string]) error {
	out.Collect(fmt.Sprintf("%s@%d", key, timer.Timestamp))
	return nil
}

// TestGoTimers_MovedTimersFindEverySilence keeps state on hosts, where the only timer of a key is held in memory between flushes. The event
// after a silence is ahead of the watermark, and must wait for that timer, also after a node has been killed.
func TestGoTimers_MovedTimersFindEverySilence(t *testing.T) {
	kept := func(offset int64) bool { return offset%97 < 60 }
	var want []string
	for offset := range int64(timedRecords) {
		followed := func(by int64) bool { return offset+by < timedRecords && kept(offset+by) }
		if kept(offset) && !followed(timedKeys) && !followed(2*timedKeys) {
			want = append(want, fmt.Sprintf("k%d@%d", offset%timedKeys, offset*10+150))
		}
	}
	slices.Sort(want)

	c := harness.InProcess(t, harness.Options{})
	env, events := timedEvents(t, c, 2)
	env.SetStateBackend(holdfast.FilesystemStateBackend{})
	env.SetCheckpointStorage(c.CheckpointDir("silences"))
	some := holdfast.Filter(events, "some", holdfast.FilterFunc[event](func(e event) (bool, error) { return kept(e.At.UnixMilli() / 10), nil }))
	out := &lines{}
	holdfast.Process(holdfast.KeyBy(some, func(e event) string { return e.Key }), "silence", &silence{}).PrintTo(out)
	done := make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), harness.RandomName("timers")) }()
	c.Until("some silences", func() error {
		if n := len(out.all()); n < 50 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	for _, node := range c.RunningNodes() {
		c.Kill(node)
		c.Start(node)
	}
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(2 * time.Minute):
		t.Fatalf("the job did not end; %d lines", len(out.all()))
	}
	if got := slices.Compact(slices.Sorted(slices.Values(out.all()))); !slices.Equal(got, want) { // a restart may print lines again
		t.Fatalf("got  %q\nwant %q", got, want)
	}
}
