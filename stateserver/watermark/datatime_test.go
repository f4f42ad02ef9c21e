package watermark

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

// byDefault is the strategy of a job with windows that says nothing about time.
var byDefault = Strategy{Delay: 5 * time.Second, Idle: 5 * time.Second, Quiet: 10 * time.Second, Settle: time.Minute, MaxIdleLag: 5 * time.Minute}

func sourceWith(strategy Strategy, splits int) *Source {
	s := NewSource(strategy, Start)
	for range splits {
		s.Add()
	}
	return s
}

// pass looks at the time every second, as a node does, and returns the last mark.
func (s *Source) pass(from time.Time, d time.Duration) (m Mark) {
	for at := time.Duration(0); at <= d; at += time.Second {
		m = s.Mark(from.Add(at))
	}
	return m
}

func wantTimes(t *testing.T, what string, m Mark, watermark, data int64) {
	t.Helper()
	if m.Time != watermark || m.DataTime() != data {
		t.Errorf("%s: the watermark is %d and data time %d, want %d and %d", what, m.Time, m.DataTime(), watermark, data)
	}
}

func TestDataTime_StandsStillInAPauseOfAllSplits(t *testing.T) {
	s := sourceWith(byDefault, 2)
	s.told(0, ms(noon), true, noon)
	s.told(1, ms(noon), true, noon)
	wantTimes(t, "after an hour", s.pass(noon, time.Hour), ms(noon)+3_590_000-5001, ms(noon)-5001)
	later := noon.Add(time.Hour)
	s.told(0, ms(noon)+3_000_000, true, later)
	if got := s.pass(later, 20*time.Second).DataTime(); got != ms(noon)-5001 {
		t.Errorf("the split that came back first has moved data time to %d", got)
	}
}

func TestDataTime_ASilentSplitHoldsItForMaxIdleLag(t *testing.T) {
	s := sourceWith(byDefault, 2)
	s.told(1, ms(noon), true, noon)
	for second := range 600 {
		now := noon.Add(time.Duration(second) * time.Second)
		s.told(0, ms(now), true, now)
		switch m := s.Mark(now); second {
		case 299:
			wantTimes(t, "within the lag", m, ms(now)-5001, ms(noon)-5001)
		case 599:
			wantTimes(t, "after it", m, ms(now)-5001, ms(now)-5001-300_000)
		}
	}
}

// Rule U7.
func TestDataTime_ASplitWithoutARecordHoldsItForMaxIdleLag(t *testing.T) {
	s := sourceWith(byDefault, 2)
	s.told(1, None, true, noon)
	for second := range 600 {
		now := noon.Add(time.Duration(second) * time.Second)
		s.told(0, ms(now), true, now)
		switch m := s.Mark(now); second {
		case 299:
			wantTimes(t, "within the lag", m, ms(now)-5001, None)
		case 599:
			wantTimes(t, "after it", m, ms(now)-5001, ms(now)-5001-300_000)
		}
	}
}

// Rule U7: a subtask without a split may have a time from a snapshot, which never moves.
func TestLeast_AVacantInputHoldsNothing(t *testing.T) {
	l := leastOf(Input{}, Input{})
	l.Set(1, NewSource(byDefault, Mark{Time: 100}).Mark(noon))
	l.Set(0, Mark{Time: 5000})
	wantTimes(t, "while the other one delivers", l.Mark(), 5000, 5000)
	l.Set(0, Mark{Time: 5000, Idle: true})
	l.Set(0, Mark{Time: 7000, Idle: true}.WithDataTime(5000))
	wantTimes(t, "while the clock moves the other one", l.Mark(), 7000, 5000)
}

// Rule U7.
func TestLeast_ContinuesFromAnInputThatHasEnded(t *testing.T) {
	l := leastOf(Input{Source: "archive"}, Input{Source: "topic"})
	l.Set(0, Ended(9000))
	wantTimes(t, "before the topic is known to be empty", l.Mark(), None, None)
	l.Set(1, Mark{Time: None, Idle: true})
	wantTimes(t, "while the topic is empty", l.Mark(), 9000, None)
	l.Set(1, Mark{Time: 20_000})
	wantTimes(t, "when the topic has records", l.Mark(), 20_000, 20_000)
}

// Rule U8.
func TestDataTime_StaysWhereTheInputHasEnded(t *testing.T) {
	s := sourceWith(byDefault, 3)
	s.told(0, ms(noon), true, noon)
	s.Told(1, Progress{Newest: ms(noon) - 1000, Unordered: true}, noon)
	s.Last(noon)
	wantTimes(t, "at the source", s.Mark(noon), End, ms(noon)-6001)

	l := leastOf(Input{}, Input{}, Input{}, Input{Role: VersionedTable})
	for i, m := range []Mark{s.Mark(noon), Ended(ms(noon)), Ended(End), Ended(0)} {
		l.Set(i, m)
		l.Set(i, Mark{Time: End}) // the end of the sender's records follows
	}
	wantTimes(t, "where senders meet", l.Mark(), End, ms(noon)-6001)
}

// Rule U11.
func TestDataTime_StaysWhereADrainFindsIt(t *testing.T) {
	drained := func(keeps bool) Mark {
		s := sourceWith(byDefault, 1)
		s.told(0, ms(noon), true, noon)
		s.Mark(noon)
		s.Drain(keeps)
		return s.Mark(noon)
	}
	wantTimes(t, "in a job that keeps nothing", drained(false), End, End)
	for _, role := range []Role{Stream, VersionedTable} {
		l := leastOf(Input{Role: role}, Input{})
		l.Set(0, drained(true))
		l.Set(1, Mark{Time: ms(noon)})
		wantTimes(t, "before the faster sender is drained", l.Mark(), ms(noon), ms(noon)-5001)
		l.Set(1, Ended(ms(noon)))
		wantTimes(t, "at the end", l.Mark(), End, ms(noon)-5001)
	}
}

// Rule U9.
func TestDataTime_CatchesUpInStrictTime(t *testing.T) {
	s := NewSource(Strategy{Idle: 1 << 62, Strict: true}, Mark{Time: 9000}.WithDataTime(1000))
	s.Restore(1001, None, noon)
	wantTimes(t, "at the start", s.Mark(noon), 9000, 1000)
	s.told(0, 5001, true, noon)
	wantTimes(t, "behind the watermark", s.Mark(noon), 9000, 5000)
	s.told(0, 12_001, true, noon)
	wantTimes(t, "past it", s.Mark(noon), 12_000, 12_000)
}

// watching is the default strategy for a directory that is listed every minute.
func watching() Strategy {
	s := byDefault
	s.Lists, s.Interval = true, time.Minute
	return s
}

// Rule U7.
func TestSource_HoldsTimeUntilAListingIsRead(t *testing.T) {
	s := sourceWith(watching(), 1)
	s.Told(0, Progress{Newest: ms(noon), Shown: ms(noon), Unordered: true}, noon)
	wantTimes(t, "in the listing", s.Mark(noon), None, None)

	restored := NewSource(watching(), Start)
	restored.Restore(s.Newest(0), None, noon)
	wantTimes(t, "after a restart", restored.Mark(noon), None, None)
	restored.told(0, ms(noon)-60_000, true, noon)
	wantTimes(t, "after the listing", restored.Mark(noon), ms(noon)-5001, ms(noon)-5001)
}

// Rule U7.
func TestSource_IsNotSilentBetweenTwoListings(t *testing.T) {
	s := sourceWith(watching(), 1)
	s.told(0, ms(noon), true, noon)
	if m := s.pass(noon, time.Minute); m != (Mark{Time: ms(noon) - 5001}) {
		t.Errorf("before the next listing the mark is %+v", m)
	}
	wantTimes(t, "after an empty listing", s.pass(noon.Add(time.Minute), 30*time.Second), ms(noon)+20_000-5001, ms(noon)-5001)
}

// Rule U7.
func TestSource_WithoutAFileHoldsNoStrictTime(t *testing.T) {
	s := sourceWith(Strategy{Idle: 1 << 62, Settle: 1 << 62, Strict: true, Lists: true}, 1)
	s.Told(0, Progress{Newest: None, Shown: None, AtEnd: true, Vacant: true}, noon)
	s.wants(t, noon, Mark{Time: None, Idle: true, Settled: true, Vacant: true})
	s.told(0, 5001, false, noon)
	s.wants(t, noon, Mark{Time: 5000})
}

func TestDataTime_ARecordAheadOfTheClockCountsWhenItWasRead(t *testing.T) {
	s := sourceWith(byDefault, 1)
	s.Told(0, Progress{Newest: ms(noon.Add(2 * time.Hour)), Shown: ms(noon), AtEnd: true}, noon)
	wantTimes(t, "ten minutes later", s.pass(noon, 10*time.Minute), ms(noon)+600_000-5000, ms(noon)-5001)
}

func TestDataTime_AStragglerAfterTheRestoreOfAnOldCheckpoint(t *testing.T) {
	s, today := NewSource(byDefault, Mark{Time: ms(noon) + 60_000}.WithDataTime(ms(noon)-5001)), noon.AddDate(0, 0, 1)
	s.Restore(ms(noon), None, today)
	s.Restore(ms(noon), None, today)
	s.told(0, ms(today), true, today)
	s.told(1, None, true, today)
	if got := s.pass(today, time.Minute).DataTime(); got != ms(noon)-5001 {
		t.Errorf("data time is %d, although the second split has shown nothing newer", got)
	}
}

// The second split has had its last record before the restart. Its timestamp was ahead of the clock, so it counts only up to noon.
func TestDataTime_ASplitKeepsItsTimeInARestart(t *testing.T) {
	s, later := sourceWith(byDefault, 2), noon.Add(time.Hour)
	s.told(0, ms(noon)-100_000, true, noon)
	s.Told(1, Progress{Newest: ms(noon) + 600_000, Shown: ms(noon), AtEnd: true}, noon)
	restored := NewSource(byDefault, s.Mark(noon))
	for i := range 2 {
		restored.Restore(s.Newest(i), s.Shown(i), later)
		restored.told(i, None, true, later)
	}
	for _, c := range []struct{ first, want int64 }{{ms(noon) - 50_000, ms(noon) - 55_001}, {ms(noon) + 50_000, ms(noon) - 5001}} {
		restored.told(0, c.first, true, later)
		if got := restored.Mark(later).DataTime(); got != c.want {
			t.Errorf("with the first split at %d data time is %d, want %d", c.first, got, c.want)
		}
	}
	if by := restored.DataTimeHeldBackBy(); by != 1 {
		t.Errorf("data time is held back by split %d, want 1", by)
	}
}

func TestDataTime_WaitsForASplitWhoseFirstFetchIsSlow(t *testing.T) {
	s, yesterday := sourceWith(byDefault, 2), ms(noon.AddDate(0, 0, -1))
	s.told(0, ms(noon), true, noon)
	wantTimes(t, "before the fetch", s.pass(noon, 2*time.Second), None, None)
	s.told(1, yesterday, false, noon.Add(2*time.Second))
	wantTimes(t, "after it", s.Mark(noon.Add(2*time.Second)), yesterday-5001, yesterday-5001)
}

func TestSource_SettlesAtItsNewestSplit(t *testing.T) {
	s, yesterday := sourceWith(Strategy{Idle: 5 * time.Second, Settle: time.Minute, MaxIdleLag: time.Hour}, 2), ms(noon.AddDate(0, 0, -1))
	s.told(0, yesterday, true, noon)
	s.told(1, yesterday+3_600_000, true, noon)
	wantTimes(t, "within a minute", s.pass(noon, 59*time.Second), yesterday-1, yesterday-1)
	wantTimes(t, "after it", s.Mark(noon.Add(time.Minute)), yesterday+3_600_000-1, yesterday-1)
}

func TestSource_StrictTimeFollowsTheRecordsAlone(t *testing.T) {
	s, tomorrow := sourceWith(Strategy{Idle: 1 << 62, Strict: true}, 2), ms(noon.AddDate(0, 0, 2))
	s.told(0, tomorrow, true, noon)
	s.told(1, None, true, noon)
	if m := s.pass(noon, time.Hour); m.Time != None || s.HeldBackBy() != 1 {
		t.Errorf("time is %d, held back by split %d, although split 1 is empty", m.Time, s.HeldBackBy())
	}
	s.told(1, tomorrow+5, true, noon.Add(time.Hour))
	wantTimes(t, "ahead of the clock", s.pass(noon.Add(time.Hour), time.Hour), tomorrow-1, tomorrow-1)
}

func leastOf(inputs ...Input) *Least {
	l := NewLeast(None, 0)
	l.KeepDataTime(None, time.Minute)
	for _, in := range inputs {
		l.Add(in)
	}
	l.now.Time = None // without inputs it may have moved
	return l
}

func TestLeast_APlainTableHoldsTimeOnlyWhileItLoads(t *testing.T) {
	l := leastOf(Input{Source: "orders"}, Input{Source: "rates", Role: PlainTable, Loads: true})
	l.Set(0, Mark{Time: 5000})
	if m := l.Mark(); !m.Loading || m.Time != None || l.HeldBackBy() != 1 {
		t.Errorf("while the table loads: %+v, held back by %d", m, l.HeldBackBy())
	}
	l.Set(1, Mark{Time: 10})
	wantTimes(t, "an old table", l.Mark(), 5000, 5000)
	l.Set(0, Mark{Time: 5000, Idle: true})
	l.Set(1, Mark{Time: 90_000})
	wantTimes(t, "a table that is ahead", l.Mark(), 5000, 5000)
}

func TestLeast_DoesNotJumpToTheTimeOfAnotherSource(t *testing.T) {
	l := leastOf(Input{Source: "orders"}, Input{Source: "payments"}, Input{Source: "payments"})
	for i, at := range []int64{900_000, 1000, 7000} {
		l.Set(i, Mark{Time: at})
	}
	for i, at := range []int64{900_000, 1000, 7000} {
		l.put(i, Mark{Time: at, Idle: true, Settled: true})
	}
	l.look()
	wantTimes(t, "while payments are backfilled", l.Mark(), 7000, 1000)
	if l.HeldBackBy() != 2 {
		t.Errorf("held back by input %d", l.HeldBackBy())
	}
}

// Whatever the pace, data time never goes back, never passes the watermark, and passes no record that comes in order.
func TestDataTime_PassesNoRecordInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		strategy := byDefault
		strategy.MaxIdleLag = 1000 * time.Hour
		s, now, data := sourceWith(strategy, 3), noon, None
		newest := []int64{ms(noon) - 1e9, ms(noon) - 1e9, ms(noon) - 1e9}
		for i, at := range newest {
			s.told(i, at, true, now)
		}
		for range 60 {
			now = now.Add(time.Duration(rapid.IntRange(0, 200).Draw(t, "pause")) * time.Second)
			m := s.Mark(now)
			if m.DataTime() < data || m.DataTime() > m.Time {
				t.Fatalf("data time went from %d to %d, and the watermark is %d", data, m.DataTime(), m.Time)
			}
			data = m.DataTime()
			i := rapid.IntRange(0, 2).Draw(t, "split")
			newest[i] += rapid.Int64Range(0, 100_000).Draw(t, "step")
			if newest[i]-strategy.Delay.Milliseconds() <= data {
				t.Fatalf("data time %d has passed split %d at %d", data, i, newest[i])
			}
			s.told(i, newest[i], rapid.Bool().Draw(t, "at its end"), now)
		}
	})
}
