package holdfast_test

import (
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

func pair(l, r string) (string, error) { return l + "+" + r, nil }

func perhaps(l string, r *string) (string, error) {
	if r == nil {
		return l + " alone", nil
	}
	return l + "+" + *r, nil
}

// joinTest has two streams of words, which are joined where their first letters are the same.
type joinTest struct {
	*holdfasttest.Test
	left, right *holdfasttest.Input[string]
	out         *holdfasttest.Output[string]
}

func newJoinTest(t *testing.T, join func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string]) *joinTest {
	t.Helper()
	test := holdfasttest.New(t)
	l, r := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	return &joinTest{test, l, r, holdfasttest.NewOutput(test, join(holdfast.KeyBy(l.Stream, first), holdfast.KeyBy(r.Stream, first)))}
}

// expect checks values with their times.
func (j *joinTest) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, r := range j.out.TakeRows() {
		got = append(got, fmt.Sprint(r.Time, " ", r.Value))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("came out: %q\nexpected: %q", got, want)
	}
	j.Restart()
}

func TestWindowJoin(t *testing.T) {
	minute := holdfast.TumblingEventTimeWindows(time.Minute)
	test := newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.WindowJoin(l, r, "join", minute, holdfast.InnerJoin(pair))
	})
	test.left.SendAt(1, "a1", "b1", "a2")
	test.right.SendAt(2, "a3", "a4", "c5")
	test.right.SendAt(60_000, "b6")
	test.expect(t)
	test.Watermark(59_999)
	test.expect(t, "59999 a1+a3", "59999 a1+a4", "59999 a2+a3", "59999 a2+a4")
	test.End()
	test.expect(t)

	test = newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.WindowJoin(l, r, "join", minute, holdfast.LeftJoin(perhaps))
	})
	test.left.SendAt(1, "a1", "b1")
	test.right.SendAt(2, "a3", "c4")
	test.End()
	test.expect(t, "59999 a1+a3", "59999 b1 alone")
}

func TestWindowJoin_EmitsAgainWithinItsLateness(t *testing.T) {
	test := newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.WindowJoinWithLateness(l, r, "join", holdfast.TumblingEventTimeWindows(time.Minute), time.Second, holdfast.LeftJoin(perhaps))
	})
	test.left.SendAt(1, "a1")
	test.Watermark(59_999)
	test.expect(t, "59999 a1 alone")
	test.right.SendAt(2, "a2")
	test.expect(t, "59999 a1+a2")
	test.Watermark(60_999)
	test.right.SendAt(3, "a3")
	test.End()
	test.expect(t)
}

func TestReduce_EmitsTheResultSoFar(t *testing.T) {
	test := newJoinTest(t, func(l, _ *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.Reduce(l, "all", holdfast.ReduceFunc[string](pair))
	})
	test.left.SendAt(1, "a1", "b1", "a2")
	test.expect(t, "1 a1", "1 b1", "1 a1+a2")
}

func TestIntervalJoin(t *testing.T) {
	interval := holdfast.Interval{Lower: -time.Second, Upper: 2 * time.Second}
	test := newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.IntervalJoin(l, r, "join", interval, holdfast.InnerJoin(pair))
	})
	test.left.SendAt(10_000, "a1", "a2", "b1")
	test.right.SendAt(8_999, "aTooOld")
	test.right.SendAt(9_000, "a3")
	test.expect(t, "10000 a1+a3", "10000 a2+a3")
	test.right.SendAt(12_000, "a4")
	test.expect(t, "12000 a1+a4", "12000 a2+a4")
	test.right.SendAt(12_001, "aTooNew")
	test.Watermark(9_999)
	test.left.SendAt(9_500, "a5") // behind the watermark, and in time
	test.expect(t, "9500 a5+aTooOld", "9500 a5+a3")
	test.Watermark(11_500)
	test.left.SendAt(9_500, "a6") // its interval is over
	test.expect(t)
	test.End()
	for _, state := range []string{"left-values", "right-values"} {
		if left := holdfasttest.Map[string, string](test.Test, "join", state, "a"); len(left) > 0 {
			t.Errorf("%s keeps %v", state, left)
		}
	}
}

func TestIntervalJoin_LeftWaitsForTheWatermark(t *testing.T) {
	test := newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
		return holdfast.IntervalJoin(l, r, "join", holdfast.Interval{Upper: 2 * time.Second}, holdfast.LeftJoin(perhaps))
	})
	test.left.SendAt(10_000, "a1", "b1", "b2")
	test.Watermark(11_999)
	test.right.SendAt(12_000, "a2")
	test.expect(t, "12000 a1+a2")
	test.Watermark(12_000)
	test.expect(t, "12000 b1 alone", "12000 b2 alone")
	test.End()
	test.expect(t)
}

// row makes a row of a word: its first letter is the key, and one letter alone deletes.
func row(w string) (holdfast.TableRow[string, string], error) {
	r := holdfast.TableRow[string, string]{Key: w[:1]}
	if len(w) > 1 {
		r.Value = &w
	}
	return r, nil
}

func tableTest(t *testing.T, join func(l *holdfast.KeyedStream[string, string], r *holdfast.DataStream[holdfast.TableRow[string, string]]) *holdfast.DataStream[string]) *joinTest {
	t.Helper()
	test := holdfasttest.New(t)
	l, r := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	rows := holdfast.Map(r.Stream, "rows", holdfast.MapFunc[string, holdfast.TableRow[string, string]](row))
	return &joinTest{test, l, r, holdfasttest.NewOutput(test, join(holdfast.KeyBy(l.Stream, first), rows))}
}

func TestLeftJoin_MayKeepItsRightValue(t *testing.T) {
	var kept []*string
	keep := holdfast.LeftJoin(func(l string, r *string) (string, error) {
		kept = append(kept, r)
		return l, nil
	})
	for name, test := range map[string]*joinTest{
		"interval": newJoinTest(t, func(l, r *holdfast.KeyedStream[string, string]) *holdfast.DataStream[string] {
			return holdfast.IntervalJoin(l, r, "join", holdfast.Interval{Lower: -time.Second}, keep)
		}),
		"as-of": tableTest(t, func(l *holdfast.KeyedStream[string, string], r *holdfast.DataStream[holdfast.TableRow[string, string]]) *holdfast.DataStream[string] {
			return holdfast.TableJoinAsOf(l, r, "join", keep)
		}),
	} {
		kept = nil
		test.left.SendAt(20, "a1", "b1")
		test.right.SendAt(10, "a2", "b2")
		test.End()
		if len(kept) != 2 || *kept[0] != "a2" || *kept[1] != "b2" {
			t.Errorf("%s: the function has kept %v, want pointers to a2 and b2", name, kept)
		}
	}
}

func TestTableJoin_WaitsUntilTheTableIsRead(t *testing.T) {
	test := tableTest(t, func(l *holdfast.KeyedStream[string, string], r *holdfast.DataStream[holdfast.TableRow[string, string]]) *holdfast.DataStream[string] {
		return holdfast.TableJoin(l, r, "join", holdfast.LeftJoin(perhaps))
	})
	test.left.SendAt(10, "a1", "b1")
	test.right.SendAt(20, "a2", "a3")
	test.out.Expect()
	test.Watermark(0)
	test.expect(t, "10 a1+a3", "10 b1 alone")
	test.left.SendAt(11, "a4")
	test.right.SendAt(20, "a")
	test.left.SendAt(12, "a5")
	test.expect(t, "11 a4+a3", "12 a5 alone")
}

func TestTableJoinAsOf(t *testing.T) {
	test := tableTest(t, func(l *holdfast.KeyedStream[string, string], r *holdfast.DataStream[holdfast.TableRow[string, string]]) *holdfast.DataStream[string] {
		return holdfast.TableJoinAsOf(l, r, "join", holdfast.InnerJoin(pair))
	})
	test.right.SendAt(30, "a3")
	test.left.SendAt(25, "a25")
	test.left.SendAt(35, "a35")
	test.left.SendAt(5, "a5")
	test.right.SendAt(20, "a2")
	test.right.SendAt(10, "a1")
	test.left.SendAt(19, "a19")
	test.Watermark(24)
	test.expect(t, "19 a19+a1")
	test.Watermark(30)
	test.expect(t, "25 a25+a2")
	test.right.SendAt(40, "a")
	test.left.SendAt(39, "a39")
	test.left.SendAt(40, "a40")
	test.left.SendAt(30, "aLate")
	test.Watermark(50)
	test.expect(t, "35 a35+a3", "39 a39+a3")
	if rows := holdfasttest.Map[string, []string](test.Test, "join", "right-values", "a"); len(rows) > 0 {
		t.Errorf("%v is left of a row that was deleted", rows)
	}
}

// decoded counts how often values of the type are read.
var decoded atomic.Int64

type countedWord struct{ Word string }

func (w *countedWord) UnmarshalJSON(b []byte) error {
	decoded.Add(1)
	var plain struct{ Word string }
	err := json.Unmarshal(b, &plain)
	w.Word = plain.Word
	return err
}

// While one stream is far ahead of the other a key keeps many values. A record reads those that it is joined with, and no others.
func TestIntervalJoin_ReadsOnlyTheInterval(t *testing.T) {
	const n = 1000
	test := holdfasttest.New(t)
	l, r := holdfasttest.NewInput[countedWord](test), holdfasttest.NewInput[countedWord](test)
	one := func(countedWord) string { return "key" }
	out := holdfasttest.NewOutput(test, holdfast.IntervalJoin(holdfast.KeyBy(l.Stream, one), holdfast.KeyBy(r.Stream, one), "join", holdfast.Interval{Upper: time.Millisecond},
		holdfast.InnerJoin(func(l, r countedWord) (string, error) { return l.Word + "+" + r.Word, nil })))
	decoded.Store(0)
	for i := range int64(n) {
		l.SendAt(10*(i*7%n), countedWord{fmt.Sprint(i * 7 % n)})
	}
	test.Restart()
	for i := range int64(n) {
		r.SendAt(10*i+1, countedWord{fmt.Sprint(i)})
		if i%100 == 0 {
			test.Watermark(10 * (i - 50))
		}
	}
	test.End()
	got := out.Take()
	for i, pair := range got {
		if pair != fmt.Sprintf("%d+%d", i, i) {
			t.Fatalf("result %d is %s", i, pair)
		}
	}
	if reads := decoded.Load(); len(got) != n || reads < n || reads > 10*n {
		t.Errorf("%d results of %d, for which %d values were read", len(got), n, reads)
	}
}
