package holdfast_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// joined puts the values of a window into one text, with its window in seconds.
type joinedWords struct{}

func (joinedWords) Process(key string, w holdfast.TimeWindow, words []string, out holdfast.Collector[string]) error {
	out.Collect(fmt.Sprintf("%s %d-%d %s", key, w.Start/1000, w.End/1000, strings.Join(words, "+")))
	return nil
}

// first returns the key of a word, its first letter.
func first(w string) string { return w[:1] }

// windowTest looks at the texts of windows.
func windowTest(t *testing.T, a holdfast.WindowAssigner, with ...func(*holdfast.WindowedStream[string, string]) *holdfast.WindowedStream[string, string]) (*holdfasttest.Test, *holdfasttest.Input[string], *holdfasttest.Output[string]) {
	t.Helper()
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	w := holdfast.Window(holdfast.KeyBy(in.Stream, first), a)
	for _, change := range with {
		w = change(w)
	}
	return test, in, holdfasttest.NewOutput(test, holdfast.ProcessWindow(w, "windows", joinedWords{}))
}

func TestWindow_ElementsAreInTheOrderOfTheirTimes(t *testing.T) {
	test, in, out := windowTest(t, holdfast.TumblingEventTimeWindows(time.Minute))
	in.SendAt(20_000, "a2", "b2", "a3")
	in.SendAt(10_000, "a1", "b1")
	test.Watermark(59_999)
	out.Expect("a 0-60 a1+a2+a3", "b 0-60 b1+b2")
}

func TestWindow_ByTheClock(t *testing.T) {
	test, in, out := windowTest(t, holdfast.TumblingProcessingTimeWindows(time.Minute))
	in.Send("a1")
	test.Advance(59_999 * time.Millisecond)
	in.Send("a2")
	out.Expect()
	test.Restart()
	test.Advance(time.Millisecond)
	out.Expect("a 0-60 a1+a2")
	in.Send("a3")
	test.Advance(time.Hour)
	if rows := out.TakeRows(); len(rows) != 1 || rows[0].Value != "a 60-120 a3" || rows[0].Time != 119_999 {
		t.Errorf("%v", rows)
	}
}

func TestWindow_SessionsByTheClock(t *testing.T) {
	test, in, out := windowTest(t, holdfast.ProcessingTimeSessionWindows(time.Minute))
	in.Send("a1")
	test.Advance(59 * time.Second)
	in.Send("a2")
	test.Advance(59 * time.Second)
	out.Expect()
	test.Advance(time.Second)
	out.Expect("a 0-119 a1+a2")
}

func TestWindow_ByCount(t *testing.T) {
	test, in, out := windowTest(t, holdfast.CountWindows(2))
	in.SendAt(1000, "a1", "b1")
	in.SendAt(3000, "a2", "a3")
	test.Restart()
	in.SendAt(2000, "a4", "a5")
	if rows := out.TakeRows(); len(rows) != 2 || rows[0].Value != "a 1-3 a1+a2" || rows[1].Value != "a 2-3 a3+a4" || rows[1].Time != 2000 {
		t.Errorf("%v", rows)
	}
	_, in, out = windowTest(t, holdfast.SlidingCountWindows(3, 2))
	in.Send("a1", "a2", "a3", "a4", "a5", "a6", "a7")
	out.Expect("a 0-0 a1+a2", "a 0-0 a2+a3+a4", "a 0-0 a4+a5+a6")
	_, in, out = windowTest(t, holdfast.SlidingCountWindows(1, 3))
	in.Send("a1", "a2", "a3", "a4", "a5", "a6", "a7")
	out.Expect("a 0-0 a3", "a 0-0 a6")
}

// Early results come at whole multiples of their time, and only where something has changed.
func TestWindow_EarlyResults(t *testing.T) {
	early := func(w *holdfast.WindowedStream[string, string]) *holdfast.WindowedStream[string, string] {
		return w.EarlyResults(10 * time.Second)
	}
	for name, a := range map[string]holdfast.WindowAssigner{
		"tumbling": holdfast.TumblingEventTimeWindows(time.Minute), "sessions": holdfast.EventTimeSessionWindows(time.Minute),
	} {
		t.Run(name, func(t *testing.T) {
			test, in, out := windowTest(t, a, early)
			test.Advance(3 * time.Second)
			in.SendAt(0, "a1", "a2")
			test.Advance(6999 * time.Millisecond)
			out.Expect()
			test.Advance(time.Millisecond)
			if rows := out.TakeRows(); len(rows) != 1 || rows[0].Value != "a 0-60 a1+a2" || rows[0].Time != 59_999 {
				t.Errorf("%v", rows)
			}
			test.Advance(time.Minute)
			out.Expect()
			in.SendAt(0, "a3")
			test.Restart()
			test.Advance(time.Minute)
			out.Expect("a 0-60 a1+a2+a3")
			in.SendAt(0, "a4")
			test.Watermark(59_999)
			out.Expect("a 0-60 a1+a2+a3+a4")
			test.Advance(time.Minute)
			out.Expect()
		})
	}
}

func TestWindowAll_HasOneWindowForAllKeys(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	out := holdfasttest.NewOutput(test, holdfast.AggregateWindow(
		holdfast.WindowAll(in.Stream, holdfast.TumblingEventTimeWindows(time.Minute)), "all", holdfast.Count[string]()))
	in.Send("a", "b", "a")
	test.End()
	out.Expect(holdfast.WindowResult[string, int64]{Window: holdfast.TimeWindow{End: 60_000}, Value: 3})
}

// purchase is a value with a number in it.
type purchase struct {
	Customer string
	Amount   float64
}

func TestWindow_Aggregates(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[purchase](test)
	w := holdfast.Window(holdfast.KeyBy(in.Stream, func(o purchase) string { return o.Customer }), holdfast.SlidingEventTimeWindows(2*time.Minute, time.Minute))
	amount := func(o purchase) float64 { return o.Amount }
	outs := []*holdfasttest.Output[holdfast.WindowResult[string, float64]]{
		holdfasttest.NewOutput(test, holdfast.AggregateWindow(w, "sum", holdfast.SumOf(amount))),
		holdfasttest.NewOutput(test, holdfast.AggregateWindow(w, "min", holdfast.MinOf(amount))),
		holdfasttest.NewOutput(test, holdfast.AggregateWindow(w, "max", holdfast.MaxOf(amount))),
		holdfasttest.NewOutput(test, holdfast.AggregateWindow(w, "average", holdfast.AverageOf(amount))),
	}
	in.SendAt(0, purchase{"a", 2}, purchase{"a", 3})
	in.SendAt(60_000, purchase{"a", -8})
	test.End()
	for i, want := range [][]float64{{5, -3, -8}, {2, -8, -8}, {3, 3, -8}, {2.5, -1, -8}} {
		var got []float64
		for _, r := range outs[i].Take() {
			got = append(got, r.Value)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d: %v, want %v", i, got, want)
		}
	}
}

func TestMinOf_BeginsAboveEveryNumber(t *testing.T) {
	if n := holdfast.MinOf(func(v int8) int8 { return v }).CreateAccumulator(); n != math.MaxInt8 {
		t.Errorf("int8: %d", n)
	}
	if n := holdfast.MaxOf(func(v int64) int64 { return v }).CreateAccumulator(); n != math.MinInt64 {
		t.Errorf("int64: %d", n)
	}
	if n := holdfast.MinOf(func(v uint32) uint32 { return v }).CreateAccumulator(); n != math.MaxUint32 {
		t.Errorf("uint32: %d", n)
	}
	if n := holdfast.MaxOf(func(v float32) float32 { return v }).CreateAccumulator(); !math.IsInf(float64(n), -1) {
		t.Errorf("float32: %v", n)
	}
}

func TestWindow_RefusesWhatCannotBe(t *testing.T) {
	minute := holdfast.TumblingEventTimeWindows(time.Minute)
	for want, change := range map[string]func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string]{
		"slide of windows must": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.TumblingEventTimeWindows(0))
		},
		"the gap of session windows": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.EventTimeSessionWindows(time.Microsecond))
		},
		"count windows need": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.CountWindows(0))
		},
		"only tumbling and sliding windows have an offset": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.EventTimeSessionWindows(time.Minute).Offset(time.Second))
		},
		"must be whole milliseconds": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, minute).AllowedLateness(-time.Second)
		},
		"have no late records": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.TumblingProcessingTimeWindows(time.Minute)).AllowedLateness(time.Second)
		},
		"cannot have early results": func(k *holdfast.KeyedStream[string, string]) *holdfast.WindowedStream[string, string] {
			return holdfast.Window(k, holdfast.CountWindows(2)).EarlyResults(time.Second)
		},
	} {
		env := testEnv("127.0.0.1:1")
		keyed := holdfast.KeyBy(holdfast.Map(offsets(env, datagen.Options{Records: 1}), "words", holdfast.MapFunc[int64, string](func(int64) (string, error) { return "a", nil })), word)
		holdfast.AggregateWindow(change(keyed), "windows", holdfast.Count[string]()).Print()
		if err := env.Execute(t.Context(), "job"); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), `"windows"`) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
