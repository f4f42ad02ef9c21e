package provisional_test

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

type count = holdfast.WindowResult[string, int64]

func byLetter(s *holdfast.DataStream[string]) *holdfast.KeyedStream[string, string] {
	return holdfast.KeyBy(s, func(v string) string { return v[:1] })
}

func start(t *testing.T) (*holdfasttest.Test, *holdfasttest.Input[string]) {
	t.Setenv("HOLDFAST_TEST_INVARIANTS", "1")
	test := holdfasttest.New(t)
	return test, holdfasttest.NewInput[string](test)
}

func seconds(in *holdfasttest.Input[string]) *holdfast.WindowedStream[string, string] {
	return holdfast.Window(byLetter(in.Stream), holdfast.TumblingEventTimeWindows(time.Second))
}

func counts(w *holdfast.WindowedStream[string, string]) *holdfast.DataStream[count] {
	return holdfast.AggregateWindow(w, "counts", holdfast.Count[string]())
}

func mapped[IN, OUT any](s holdfast.Stream[IN], uid string, fn func(IN) OUT) *holdfast.DataStream[OUT] {
	return holdfast.Map(s, uid, holdfast.MapFunc[IN, OUT](func(v IN) (OUT, error) { return fn(v), nil }))
}

func text(c count) string {
	return fmt.Sprintf("%s %d-%d %d", c.Key, c.Window.Start, c.Window.End, c.Value)
}

// seenByKeyed returns the values that a keyed function gets from a stream.
func seenByKeyed[T any](test *holdfasttest.Test, s *holdfast.DataStream[T]) *holdfasttest.Output[T] {
	keyed := holdfast.KeyBy(s, func(T) string { return "all" })
	return holdfasttest.NewOutput(test, mapped(keyed, "function", func(v T) T { return v }))
}

// byClock adds a consumer that asks for revisions, so that the holds of the others have something to hold.
func byClock(test *holdfasttest.Test, s *holdfast.DataStream[count]) *holdfast.DataStream[count] {
	holdfasttest.NewOutput(test, s)
	return s
}

// reviseInPause lets the clock pass two windows, and then adds a record to the first.
func reviseInPause(test *holdfasttest.Test, in *holdfasttest.Input[string]) {
	in.SendAt(100, "a")
	in.SendAt(1100, "a")
	test.Quiet(5000)
	in.SendAt(200, "a")
}

func TestHold_ConsumersGetEachResultOnce(t *testing.T) {
	type stream = *holdfast.DataStream[string]
	for name, consume := range map[string]func(stream) stream{
		"keyed function": func(s stream) stream { return mapped(byLetter(s), "same", func(v string) string { return v }) },
		"asynchronous call": func(s stream) stream {
			return holdfast.MapAsync(s, "call", func(_ context.Context, v string) (string, error) { return v, nil }, holdfast.AsyncOptions{})
		},
		"count window": func(s stream) stream {
			first := func(_ string, _ holdfast.TimeWindow, all []string, out holdfast.Collector[string]) error {
				out.Collect(all[0])
				return nil
			}
			return holdfast.ProcessWindow(holdfast.Window(byLetter(s), holdfast.CountWindows(1)), "each", holdfast.ProcessWindowOf(first))
		},
	} {
		for _, held := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", held: ", held), func(t *testing.T) {
				test, in := start(t)
				results := counts(seconds(in))
				if held {
					byClock(test, results)
				}
				out := holdfasttest.NewOutput(test, consume(mapped(results, "text", text)))
				reviseInPause(test, in)
				test.Restart()
				test.Advance(time.Hour)
				out.Expect()
				test.Watermark(5000)
				out.Expect("a 0-1000 2", "a 1000-2000 1")
			})
		}
	}
}

func TestHold_AQuietInputEndsTheWaitInOrder(t *testing.T) {
	test, in := start(t)
	out := seenByKeyed(test, holdfast.FinalWithin(mapped(counts(seconds(in)), "text", text), "final", 5*time.Minute))
	in.SendAt(1100, "a")
	test.Quiet(5000)
	test.Advance(3 * time.Minute)
	in.SendAt(100, "a")
	out.Expect()
	test.Advance(2 * time.Minute)
	out.Expect("a 0-1000 1", "a 1000-2000 1")
	test.End()
	out.Expect()
}

func TestHold_RequestedResultsPassAfterEarlierOnes(t *testing.T) {
	test, in := start(t)
	out := seenByKeyed(test, mapped(byClock(test, counts(seconds(in).AllowedLateness(time.Minute))), "text", text))
	in.SendAt(100, "a")
	test.Quiet(1500)
	out.Expect()
	in.SendAt(1600, "a")
	test.Watermark(2000)
	out.Expect("a 0-1000 1", "a 1000-2000 1")
	in.SendAt(1700, "a")
	out.Expect("a 1000-2000 2")
}

func TestHold_AFunctionCanAskForRevisions(t *testing.T) {
	test, in := start(t)
	out := seenByKeyed(test, mapped(holdfast.WithRevisions(counts(seconds(in))), "text", text))
	reviseInPause(test, in)
	out.Expect("a 0-1000 1", "a 1000-2000 1", "a 0-1000 2")
}

func TestHold_ATypeWithTheMarkGetsRevisions(t *testing.T) {
	type marked struct {
		Count    int64
		Revision *holdfast.Revision
	}
	test, in := start(t)
	out := seenByKeyed(test, mapped(counts(seconds(in)), "mark", func(c count) marked { return marked{c.Value, c.Revision} }))
	reviseInPause(test, in)
	out.Expect(marked{1, nil}, marked{1, nil}, marked{2, &holdfast.Revision{}})
}

func TestHold_TheOnlyVersionIsNoRevision(t *testing.T) {
	test, in := start(t)
	out := seenByKeyed(test, byClock(test, counts(seconds(in))))
	reviseInPause(test, in)
	test.End()
	if got := out.Take(); len(got) != 2 || got[0].Value != 2 || got[0].Revision != nil {
		t.Errorf("got %#v, want two first results", got)
	}
}

func TestHold_KeepsWhatJSONWouldChange(t *testing.T) {
	type ratio struct{ Value float64 }
	test, in := start(t)
	out := seenByKeyed(test, mapped(byClock(test, counts(seconds(in))), "ratio", func(c count) ratio { return ratio{1 / float64(c.Value-1)} }))
	reviseInPause(test, in)
	test.End()
	out.Expect(ratio{1}, ratio{math.Inf(1)})
}

func TestHold_StoresNothingWhileTheWindowWaits(t *testing.T) {
	type lazy struct{ Get func() int64 }
	test, in := start(t)
	out := seenByKeyed(test, mapped(counts(seconds(in)), "lazy", func(c count) lazy { return lazy{func() int64 { return c.Value }} }))
	reviseInPause(test, in)
	test.Watermark(5000)
	if got := out.Take(); len(got) != 2 || got[0].Get() != 2 {
		t.Errorf("got %d values, want one for each window", len(got))
	}
}

// alarm emits each value's key a second after the value.
type alarm struct{ timers *holdfast.TimerService }

func (a *alarm) Open(ctx holdfast.RuntimeContext) error {
	a.timers = ctx.TimerService()
	return nil
}

func (a *alarm) ProcessElement(_, _ string, _ holdfast.Collector[string]) error {
	return a.timers.RegisterEventTimeTimer(a.timers.Timestamp() + 1000)
}

func (a *alarm) OnTimer(_ holdfast.Timer, key string, out holdfast.Collector[string]) error {
	out.Collect(key)
	return nil
}

func alarms(test *holdfasttest.Test, s *holdfast.DataStream[string], uid string) *holdfasttest.Output[string] {
	return holdfasttest.NewOutput(test, holdfast.Process(byLetter(s), uid, &alarm{}))
}

func TestFinal_TimeWaitsForTheData(t *testing.T) {
	test, in := start(t)
	limited := alarms(test, holdfast.FinalWithin(in.Stream, "within", time.Minute), "limited")
	patient := alarms(test, in.Stream, "patient")
	in.SendAt(100, "a")
	in.SendAt(3000, "b")
	test.Quiet(2000)
	limited.Expect()
	test.Advance(62 * time.Second)
	test.Quiet(64_000)
	limited.Expect("a")
	test.Restart()
	patient.Expect()
	test.Watermark(2000)
	patient.Expect("a")
	test.End()
	patient.Expect("b")
	limited.Expect("b")
}

func TestDistinct_SendsNoSecondCopy(t *testing.T) {
	for name, c := range map[string]struct {
		longestWait, pause time.Duration
		want               string
	}{
		"a consumer that cannot withdraw": {want: "a later"},
		"a hold that has passed it on":    {time.Minute, time.Minute, "a later"},
		"a hold that still has it":        {time.Minute, time.Second, "a earlier"},
	} {
		t.Run(name, func(t *testing.T) {
			test, in := start(t)
			unique := holdfast.Distinct(byLetter(in.Stream), "unique", time.Hour)
			if c.longestWait > 0 {
				unique = holdfast.FinalWithin(unique, "final", c.longestWait)
			}
			out := holdfasttest.NewOutput(test, unique)
			in.SendAt(12_000, "a later")
			test.Quiet(20_000)
			test.Advance(c.pause)
			test.Restart()
			in.SendAt(12_000, "a also later")
			in.SendAt(10_000, "a earlier")
			test.End()
			out.Expect(c.want)
		})
	}
}

func TestDistinct_SendsNoSecondCopyOfARevisedInput(t *testing.T) {
	test, in := start(t)
	out := holdfasttest.NewOutput(test, holdfast.Distinct(byLetter(mapped(counts(seconds(in)), "text", text)), "unique", time.Hour))
	reviseInPause(test, in)
	test.End()
	out.Expect("a 0-1000 1")
}

func TestSessions_ARecordOfAnExpiredSessionIsLate(t *testing.T) {
	test, in := start(t)
	tag := holdfast.OutputTag[string]{ID: "late"}
	sessions := counts(holdfast.Window(byLetter(in.Stream), holdfast.EventTimeSessionWindows(time.Second)).SideOutputLateData(tag))
	out := holdfasttest.NewOutput(test, mapped(sessions, "text", text))
	late := holdfasttest.NewOutput(test, holdfast.GetSideOutput(sessions, tag))
	in.SendAt(0, "a", "b")
	test.Watermark(1100)
	out.Expect("a 0-1000 1", "b 0-1000 1")
	test.Restart()
	in.SendAt(800, "a within", "c new")
	in.SendAt(1000, "a touching")
	in.SendAt(1001, "a next")
	in.SendAt(1900, "a")
	test.Watermark(2500)
	in.SendAt(900, "a between")
	in.SendAt(1200, "a inside")
	late.Expect("a within", "a touching", "a between")
	if _, found := holdfasttest.Value[[]byte](test, "counts", "windows-int64", "b"); found {
		t.Error("the key b still remembers its session")
	}
	test.End()
	out.Expect("c 800-1800 1", "a 1001-2900 3")
}
