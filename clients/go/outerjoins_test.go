package holdfast_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

func eitherOrBoth(l, r *string) (string, error) {
	return *cmp.Or(l, new("")) + "+" + *cmp.Or(r, new("")), nil
}

// byLetterOrNull gives words that begin with ? no key.
func byLetterOrNull(words *holdfast.DataStream[string]) *holdfast.KeyedStream[uint8, string] {
	return holdfast.KeyByNullable(words, func(word string) *uint8 {
		if word[0] == '?' {
			return nil
		}
		return new(word[0] - 'a')
	})
}

func TestJoins_FollowSQLThroughAPause(t *testing.T) {
	for want, how := range map[string]holdfast.JoinFunction[string, string, string]{
		"a1+a2 a1+a2 b1+b2":                   holdfast.InnerJoin(pair),
		"?1 alone a1+a2 a1+a2 b1+b2 d1 alone": holdfast.LeftJoin(perhaps),
		"+?2 +c2 ?1+ a1+a2 a1+a2 b1+b2 d1+":   holdfast.FullJoin(eitherOrBoth),
	} {
		test := holdfasttest.New(t)
		lefts, rights := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
		l, r := byLetterOrNull(lefts.Stream), byLetterOrNull(rights.Stream)
		interval := holdfast.IntervalJoin(l, r, "interval", holdfast.Interval{Upper: time.Second}, how)
		window := holdfast.WindowJoin(l, r, "window", holdfast.TumblingEventTimeWindows(time.Second), how)
		outputs := map[string]*holdfasttest.Output[string]{
			"interval": holdfasttest.NewOutput(test, holdfast.Final(interval, "final-interval")),
			"window":   holdfasttest.NewOutput(test, holdfast.Final(window, "final-window")),
		}
		lefts.SendAt(100, "a1", "a1", "d1", "?1")
		rights.SendAt(600, "b2", "c2", "?2")
		test.Restart()
		test.Quiet(5000)
		test.Restart()
		rights.SendAt(500, "a2")
		lefts.SendAt(100, "b1")
		test.Watermark(5000)
		for kind, out := range outputs {
			if got := strings.Join(slices.Sorted(slices.Values(out.Take())), " "); got != want {
				t.Errorf("the %s join has emitted %q, want %q", kind, got, want)
			}
		}
	}
}

func TestJoins_RefuseWhatTheyCannotDo(t *testing.T) {
	for want, build := range map[string]func(*holdfast.DataStream[string]) *holdfast.DataStream[string]{
		"cannot be a full outer join": func(words *holdfast.DataStream[string]) *holdfast.DataStream[string] {
			return holdfast.TableJoin(holdfast.KeyBy(words, first), holdfast.RowsAsTable(words, "rows", first), "join", holdfast.FullJoin(eitherOrBoth))
		},
		"which only joins take": func(words *holdfast.DataStream[string]) *holdfast.DataStream[string] {
			return holdfast.Reduce(byLetterOrNull(words), "all", holdfast.ReduceFunc[string](pair))
		},
	} {
		env := holdfast.GetExecutionEnvironment()
		build(holdfast.FromElements(env, "words", "a")).Print()
		if err := env.Execute(t.Context(), "refused"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want one with %q", err, want)
		}
	}
}
