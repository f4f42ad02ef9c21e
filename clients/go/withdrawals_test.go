package holdfast_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

func keyOfCount(r counted) string { return r.Key }

func seconds(in *holdfasttest.Input[string]) *holdfast.WindowedStream[string, string] {
	return holdfast.Window(byItself(in), holdfast.TumblingEventTimeWindows(time.Second))
}

func countsOf(w *holdfast.WindowedStream[string, string]) *holdfast.DataStream[counted] {
	return holdfast.AggregateWindow(w, "counts", holdfast.Count[string]())
}

func sumsOf(counts *holdfast.DataStream[counted], key func(counted) string, windows holdfast.WindowAssigner) *holdfast.DataStream[counted] {
	return holdfast.AggregateWindow(holdfast.Window(holdfast.KeyBy(counts, key), windows), "sums", holdfast.SumOf(func(r counted) int64 { return r.Value }))
}

func words(test *holdfasttest.Test, results *holdfast.DataStream[counted], uid string) *holdfasttest.Output[string] {
	return holdfasttest.NewOutput(test, holdfast.Map(results, uid, holdfast.MapFunc[counted, string](worded)))
}

func finals[T any](test *holdfasttest.Test, results *holdfast.DataStream[T], text func(T) string) *holdfasttest.Output[string] {
	texts := holdfast.Map(results, "texts", holdfast.MapFunc[T, string](func(v T) (string, error) { return text(v), nil }))
	holdfasttest.NewOutput(test, texts) // it asks for revisions, so the clock closes windows
	return holdfasttest.NewOutput(test, holdfast.Final(texts, "final"))
}

func plainly(r counted) string {
	return fmt.Sprintf("%s %d-%d %d", r.Key, r.Window.Start, r.Window.End, r.Value)
}

func TestU1_ALaterWindowWaitsForTheLatenessOfTheFirst(t *testing.T) {
	for _, strict := range []bool{false, true} {
		test := holdfasttest.New(t)
		if strict {
			test.Env.EnableStrictTime()
		}
		in := holdfasttest.NewInput[string](test)
		sums := sumsOf(countsOf(seconds(in).AllowedLateness(5*time.Second)), keyOfCount, holdfast.TumblingEventTimeWindows(time.Minute))
		all, final := words(test, sums, "words"), finals(test, sums, plainly)
		in.SendAt(59_000, "a", "a")
		test.Watermark(63_000)
		all.Expect("a 0-60000 2")
		in.SendAt(59_500, "a", "b")
		all.Expect("a 0-60000 3 revised", "b 0-60000 1 revised")
		final.Expect()
		test.Watermark(65_000)
		if got := strings.Join(slices.Sorted(slices.Values(final.Take())), ", "); got != "a 0-60000 3, b 0-60000 1" {
			t.Errorf("strict %v: the final sums are %q", strict, got)
		}
	}
}

func TestU2_AWithdrawalFindsTheKeyOfTheEarlierVersionAndRunsNoFunction(t *testing.T) {
	test := holdfasttest.New(t)
	in, calls := holdfasttest.NewInput[string](test), new(int)
	counts := holdfast.Map(countsOf(seconds(in)), "calls", holdfast.MapFunc[counted, counted](func(r counted) (counted, error) {
		*calls++
		return r, nil
	}))
	byCount := func(r counted) string { return fmt.Sprint("n", r.Value) }
	out := finals(test, sumsOf(counts, byCount, holdfast.TumblingEventTimeWindows(time.Minute)), plainly)
	in.SendAt(100, "a")
	test.Quiet(120_000)
	test.Restart()
	in.SendAt(200, "a")
	test.End()
	out.Expect("n2 0-60000 2")
	if *calls != 2 {
		t.Errorf("the map was called %d times for 2 results", *calls)
	}
}

func TestU3_ASessionSplitsWhenTheValueThatHeldItTogetherIsWithdrawn(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	single := holdfast.Filter(countsOf(seconds(in)), "single", holdfast.FilterFunc[counted](func(r counted) (bool, error) { return r.Value == 1, nil }))
	sums := sumsOf(single, keyOfCount, holdfast.EventTimeSessionWindows(1500*time.Millisecond))
	all, final := words(test, sums, "words"), finals(test, sums, plainly)
	for _, at := range []int64{0, 1000, 2000} {
		in.SendAt(at, "a")
	}
	test.Quiet(60_000)
	all.Expect("a 999-4499 3")
	in.SendAt(1001, "a")
	test.Restart()
	test.End()
	final.Expect("a 999-2499 1", "a 2999-4499 1")
}

func TestU3_ARankingFollowsARevisedCount(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	rank := holdfast.ProcessWindowOf(func(_ string, _ holdfast.TimeWindow, counts []counted, out holdfast.Collector[string]) error {
		best := counts[0]
		for _, c := range counts {
			if c.Value > best.Value {
				best = c
			}
		}
		out.Collect(fmt.Sprint(best.Key, " of ", len(counts)))
		return nil
	})
	out := holdfasttest.NewOutput(test, holdfast.ProcessWindow(holdfast.WindowAll(countsOf(seconds(in)), holdfast.TumblingEventTimeWindows(time.Second)), "rank", rank))
	in.SendAt(100, "a", "a", "b")
	test.Quiet(5000)
	in.SendAt(200, "b", "b")
	test.End()
	if got := out.Take(); got[0] != "a of 2" || got[len(got)-1] != "b of 2" {
		t.Errorf("the rankings are %q", got)
	}
}

// withoutMerge adds up counts, and is only meant for windows that do not merge.
type withoutMerge struct{}

func (withoutMerge) CreateAccumulator() int64       { return 0 }
func (withoutMerge) Add(r counted, sum int64) int64 { return sum + r.Value }
func (withoutMerge) GetResult(sum int64) int64      { return sum }
func (withoutMerge) Merge(int64, int64) int64       { return -1 }

func TestU3_AnAggregateNeedsNoMergeToTakeProvisionalValues(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	minutes := holdfast.Window(holdfast.KeyBy(countsOf(seconds(in)), keyOfCount), holdfast.TumblingEventTimeWindows(time.Minute))
	sums := holdfast.AggregateWindow(minutes, "sums", withoutMerge{})
	all, final := words(test, sums, "words"), finals(test, sums, plainly)
	in.SendAt(100, "a", "a")
	in.SendAt(1100, "a")
	test.Quiet(120_000)
	all.Expect("a 0-60000 3")
	test.Watermark(1000)
	in.SendAt(1200, "a")
	test.End()
	final.Expect("a 0-60000 4")
}

func TestU3_EarlyResultsAreAddedOnce(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	all := func(counted) string { return "all" }
	out := words(test, sumsOf(countsOf(seconds(in).EarlyResults(time.Second)), all, holdfast.TumblingEventTimeWindows(time.Minute)), "words")
	for range 3 {
		in.SendAt(100, "a", "b")
		test.Advance(time.Second)
	}
	test.End()
	out.Expect("all 0-60000 6")
}

func TestU4_AWithdrawnRowLeavesTheTableOfAJoin(t *testing.T) {
	test := holdfasttest.New(t)
	in, orders := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	rows := holdfast.FlatMap(holdfast.WithRevisions(countsOf(seconds(in))), "rows", holdfast.FlatMapFunc[counted, holdfast.TableRow[string, int64]](
		func(r counted, out holdfast.Collector[holdfast.TableRow[string, int64]]) error {
			if r.Value == 1 {
				out.Collect(holdfast.TableRow[string, int64]{Key: r.Key, Value: &r.Window.Start})
			}
			return nil
		}))
	out := holdfasttest.NewOutput(test, holdfast.TableJoin(byItself(orders), rows, "join", holdfast.LeftJoin(func(order string, row *int64) (string, error) {
		if row == nil {
			return order + " none", nil
		}
		return fmt.Sprint(order, " ", *row), nil
	})))
	in.SendAt(-900, "final")
	test.Watermark(0)
	in.SendAt(100, "a", "b", "final", "provisional")
	in.SendAt(1100, "b", "final", "provisional", "newer")
	test.Quiet(5000)
	test.Restart()
	in.SendAt(200, "a", "b", "final", "newer")
	in.SendAt(1200, "final", "provisional")
	orders.SendAt(6000, "a", "b", "final", "provisional", "newer")
	out.Expect("a none", "b 1000", "final -1000", "provisional 0", "newer 1000")
}

func TestU5_ALatePartnerWithdrawsUnmatched(t *testing.T) {
	test := holdfasttest.New(t)
	orders, payments := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	joined := holdfast.IntervalJoin(byItself(orders), byItself(payments), "join", holdfast.Interval{Upper: time.Second},
		holdfast.LeftJoin(func(order string, payment *string) (string, error) {
			return fmt.Sprint(order, " ", payment != nil), nil
		}))
	all, final := holdfasttest.NewOutput(test, joined), holdfasttest.NewOutput(test, holdfast.Final(joined, "final"))
	orders.SendAt(100, "a", "b")
	test.Quiet(5000)
	test.Restart()
	payments.SendAt(500, "a")
	all.Expect("a false", "b false", "a true")
	final.Expect()
	test.Watermark(5000)
	final.Expect("a true", "b false")
}

func TestU5_AnAsOfJoinIsRevisedByARowThatComesLater(t *testing.T) {
	test := holdfasttest.New(t)
	orders, rates := holdfasttest.NewInput[string](test), holdfasttest.NewInput[holdfast.TableRow[string, int]](test)
	joined := holdfast.TableJoinAsOf(byItself(orders), rates.Stream, "join", holdfast.InnerJoin(func(order string, rate int) (string, error) {
		return fmt.Sprint(order, " ", rate), nil
	}))
	all, final := holdfasttest.NewOutput(test, joined), holdfasttest.NewOutput(test, holdfast.Final(joined, "final"))
	rates.SendAt(0, holdfast.TableRow[string, int]{Key: "a", Value: new(1)})
	orders.SendAt(100, "a1")
	orders.SendAt(300, "a2")
	test.Quiet(5000)
	rates.SendAt(200, holdfast.TableRow[string, int]{Key: "a", Value: new(2)})
	test.End()
	all.Expect("a1 1", "a2 1", "a2 2")
	final.Expect("a1 1", "a2 2")
}

func TestU5_TheLongestWaitPassesAValueOnAndThenItsChange(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	out := words(test, holdfast.FinalWithin(countsOf(seconds(in)), "final", time.Minute), "words")
	in.SendAt(100, "a", "b")
	test.Quiet(5000)
	test.Advance(30 * time.Second)
	out.Expect()
	test.Advance(30 * time.Second)
	if got := strings.Join(slices.Sorted(slices.Values(out.Take())), ", "); got != "a 0-1000 1, b 0-1000 1" {
		t.Errorf("after the wait: %q", got)
	}
	in.SendAt(200, "a")
	test.End()
	out.Expect("a 0-1000 2 revised")
}

func TestU6_WhatAKeyedFunctionMakesOfARevisionIsLate(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	keyed := holdfast.KeyBy(holdfast.WithRevisions(countsOf(seconds(in))), keyOfCount)
	same := holdfast.Map(keyed, "same", holdfast.MapFunc[counted, counted](func(r counted) (counted, error) { return r, nil }))
	out := words(test, sumsOf(same, keyOfCount, holdfast.TumblingEventTimeWindows(time.Minute)), "words")
	in.SendAt(100, "a", "a")
	test.Quiet(5000)
	in.SendAt(200, "a")
	test.End()
	out.Expect("a 0-60000 2")
}

func TestSessions_AValueRightAfterTheLastMillisecondJoinsAtAnyPace(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	out := finals(test, countsOf(holdfast.Window(byItself(in), holdfast.EventTimeSessionWindows(time.Second))), plainly)
	in.SendAt(0, "a")
	test.Watermark(999)
	in.SendAt(1000, "a")
	test.End()
	out.Expect("a 0-2000 2")
}
