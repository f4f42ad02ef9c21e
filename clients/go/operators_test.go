package holdfast_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

type event struct {
	Key string
	At  int64
	// Size has one digit, so that the encodings of events sort as their sizes do.
	Size int64
}

func (e event) key() string { return e.Key }
func (e event) size() int64 { return e.Size }
func (e event) at() int64   { return e.At }

func distinctEvents(test *holdfasttest.Test, ttl time.Duration) (*holdfasttest.Input[event], *holdfast.DataStream[event]) {
	in := holdfasttest.NewInput[event](test)
	return in, holdfast.Distinct(holdfast.KeyBy(in.Stream, event.key), "unique", ttl)
}

func sendEvents(in *holdfasttest.Input[event], events ...event) {
	for _, e := range events {
		in.SendAt(e.At, e)
	}
}

func TestDistinct_EmitsTheEarliestValueAtTheWatermark(t *testing.T) {
	test := holdfasttest.New(t)
	in, unique := distinctEvents(test, time.Second)
	out := holdfasttest.NewOutput(test, unique)
	sendEvents(in, event{"a", 200, 1}, event{"a", 100, 2}, event{"b", 300, 3})
	out.Expect()
	test.Watermark(100)
	out.Expect(event{"a", 100, 2})
	sendEvents(in, event{"a", 1199, 4}, event{"a", 2199, 5}) // the duplicate at 200 has started the time to live again
	test.Watermark(3000)
	out.Expect(event{"b", 300, 3}, event{"a", 2199, 5})
	test.Watermark(4199)
	if runs := holdfasttest.Map[string, []byte](test, "unique", "runs", "a"); len(runs) > 0 {
		t.Errorf("after twice the time to live, the key still has the runs %q", runs)
	}
}

func TestDistinct_ADuplicateAfterAPauseEmitsNothing(t *testing.T) {
	test := holdfasttest.New(t)
	in, unique := distinctEvents(test, time.Second)
	out := holdfasttest.NewOutput(test, unique)
	sendEvents(in, event{"a", 100, 1})
	test.Quiet(60_000)
	test.Restart()
	sendEvents(in, event{"a", 100, 1}, event{"a", 150, 2})
	test.End()
	out.Expect(event{"a", 100, 1})
}

func TestDistinct_AValueBehindTheWatermarkIsLateOnlyIfItCannotBeDecided(t *testing.T) {
	log := &listening{TB: t}
	test := holdfasttest.New(log)
	in, unique := distinctEvents(test, time.Second)
	out := holdfasttest.NewOutput(test, unique)
	sendEvents(in, event{"a", 4500, 1}, event{"b", 3100, 1})
	test.Watermark(5000)
	out.Take()
	sendEvents(in, event{"a", 4600, 2}, event{"b", 4001, 2}) // duplicates
	log.expect("It is left out", 0)
	sendEvents(in, event{"a", 4400, 3}, event{"c", 4000, 3}) // late
	sendEvents(in, event{"d", 4001, 4}, event{"d", 4001, 4})
	out.Expect(event{"d", 4001, 4})
	log.expect("It is left out", 1)
}

// shuffledEvents sends random events, with pauses, watermarks and restarts anywhere, and returns them. No event is late.
func shuffledEvents(test *holdfasttest.Test, in *holdfasttest.Input[event], random *rand.Rand) (sent []event) {
	var dataTime, watermark int64
	for range 60 {
		switch random.IntN(12) {
		case 0:
			watermark += random.Int64N(60)
			test.Quiet(watermark)
		case 1, 2:
			dataTime += random.Int64N(20)
			test.Watermark(dataTime)
			watermark = max(watermark, dataTime)
		case 3:
			test.Restart()
		default:
			e := event{fmt.Sprint("k", random.IntN(4)), dataTime + 1 + random.Int64N(40), random.Int64N(10)}
			sendEvents(in, e)
			sent = append(sent, e)
		}
	}
	test.End()
	return sent
}

func byTime(a, b event) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Size, b.Size))
}

// batchDistinct keeps the events that have no event of their key less than ttl before them.
func batchDistinct(events []event, ttl int64) (kept []event) {
	previous := map[string]int64{}
	for _, e := range slices.SortedFunc(slices.Values(events), byTime) {
		if at, seen := previous[e.Key]; !seen || e.At-at >= ttl {
			kept = append(kept, e)
		}
		previous[e.Key] = e.At
	}
	return kept
}

// batchSessions returns an event for each session with a gap of 3 ms. Its key follows from its count, so it moves when the session grows.
func batchSessions(events []event) (sessions []event) {
	open := map[string]*event{}
	var all []*event
	for _, e := range slices.SortedFunc(slices.Values(events), byTime) {
		if s := open[e.Key]; s == nil || e.At > s.At+1 {
			open[e.Key] = &event{}
			all = append(all, open[e.Key])
		}
		open[e.Key].At = e.At + 2
		open[e.Key].Size++
	}
	for _, s := range all {
		sessions = append(sessions, sessionEvent(s.At, s.Size))
	}
	return sessions
}

func sessionEvent(at, count int64) event { return event{fmt.Sprint("n", count%2), at, count % 10} }

func sessionEvents(in *holdfast.DataStream[event]) *holdfast.DataStream[event] {
	windows := holdfast.Window(holdfast.KeyBy(in, event.key), holdfast.EventTimeSessionWindows(3*time.Millisecond))
	counts := holdfast.AggregateWindow(windows, "sessions", holdfast.Count[event]())
	return holdfast.Map(counts, "events", holdfast.MapFunc[counted, event](func(r counted) (event, error) {
		return sessionEvent(r.Window.End-1, r.Value), nil
	}))
}

// batchTop ranks the events of each key in windows of 20 ms that slide by 10 ms.
func batchTop(events []event) (rows []string) {
	windows := map[string][]event{}
	for _, e := range events {
		for _, start := range []int64{e.At/10*10 - 10, e.At / 10 * 10} {
			name := fmt.Sprint(e.Key, " ", start)
			windows[name] = append(windows[name], e)
		}
	}
	for name := range maps.Keys(windows) {
		best := windows[name]
		slices.SortFunc(best, func(a, b event) int { return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.At, b.At)) })
		for i, e := range best[:min(2, len(best))] {
			rows = append(rows, fmt.Sprint(name, " ", i+1, " ", e))
		}
	}
	return rows
}

func TestBuiltIns_FinalResultsEqualTheBatchQuery(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			afterSessions, ttl := seed%2 == 1, int64(1+seed%9)
			test := holdfasttest.New(t)
			in := holdfasttest.NewInput[event](test)
			events := in.Stream
			if afterSessions {
				events = sessionEvents(events)
			}
			byKey := holdfast.KeyBy(events, event.key)
			unique := holdfasttest.NewOutput(test, holdfast.Final(holdfast.Distinct(byKey, "unique", time.Duration(ttl)*time.Millisecond), "unique-final"))
			windows := holdfast.Window(byKey, holdfast.SlidingEventTimeWindows(20*time.Millisecond, 10*time.Millisecond))
			ranks := finals(test, holdfast.Top(windows, "best", 2, holdfast.Descending(event.size), holdfast.Ascending(event.at)), func(r holdfast.Ranked[event]) string {
				return fmt.Sprint(r.Value.Key, " ", r.Window.Start, " ", r.Rank, " ", r.Value)
			})

			sent := shuffledEvents(test, in, rand.New(rand.NewPCG(seed, 1)))
			if afterSessions {
				sent = batchSessions(sent)
			}
			if got, want := slices.SortedFunc(slices.Values(unique.Take()), byTime), batchDistinct(sent, ttl); !slices.Equal(got, want) {
				t.Errorf("distinct gave\n%v, want\n%v", got, want)
			}
			if got, want := slices.Sorted(slices.Values(ranks.Take())), slices.Sorted(slices.Values(batchTop(sent))); !slices.Equal(got, want) {
				t.Errorf("top gave\n%q, want\n%q", got, want)
			}
		})
	}
}

func TestTop_RanksAMergedSessionAgain(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[event](test)
	sessions := holdfast.Window(holdfast.KeyBy(in.Stream, event.key), holdfast.EventTimeSessionWindows(10*time.Millisecond))
	out := finals(test, holdfast.Top(sessions, "best", 2, holdfast.Descending(event.size)), func(r holdfast.Ranked[event]) string {
		return fmt.Sprint(r.Window.Start, r.Window.End, r.Rank, r.Value.Size, r.Revision)
	})
	sendEvents(in, event{"a", 0, 1}, event{"a", 1, 7}, event{"a", 18, 5}, event{"a", 19, 2})
	test.Quiet(1000)
	sendEvents(in, event{"a", 9, 3})
	test.End()
	out.Expect("0 29 1 7 true", "0 29 2 5 true")
}
