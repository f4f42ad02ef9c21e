package watermark

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

var (
	noon     = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	strategy = Strategy{Delay: 5 * time.Second, Idle: 5 * time.Second, Quiet: 10 * time.Second}
)

func ms(t time.Time) int64 { return t.UnixMilli() }

func sourceOf(splits int) *Source {
	s := NewSource(strategy, Start)
	for range splits {
		s.Add()
	}
	return s
}

func (s *Source) told(i int, newest int64, atEnd bool, now time.Time) {
	s.Told(i, Progress{Newest: newest, Shown: newest, AtEnd: atEnd}, now)
}

func (s *Source) wants(t *testing.T, now time.Time, want Mark) {
	t.Helper()
	if got := s.Mark(now); got != want {
		t.Fatalf("time is %d (idle: %v), not %d (idle: %v)", got.Time, got.Idle, want.Time, want.Idle)
	}
}

func TestSource_ATableKeepsItsTimesWhileItLoads(t *testing.T) {
	now := time.UnixMilli(100_000)
	s := NewSource(Strategy{Idle: time.Hour, Loads: true}, Start)
	s.Add()
	s.Told(0, Progress{Newest: 500, Shown: 500, Loading: true}, now)
	if m := s.Mark(now); !m.Loading || m.Time != None || s.Newest(0) != 500 {
		t.Errorf("while it loads, the mark is %+v, and the split is at %d", m, s.Newest(0))
	}
	s.Told(0, Progress{Newest: 500, Shown: 500, AtEnd: true}, now)
	if m := s.Mark(now); m.Loading || m.Time != 499 {
		t.Errorf("once it is read, the mark is %+v", m)
	}
}

func TestSource_WaitsForTheSlowestSplit(t *testing.T) {
	s := sourceOf(2)
	s.told(0, ms(noon), false, noon)
	s.wants(t, noon, Start)
	s.told(1, ms(noon)-60_000, false, noon)
	s.wants(t, noon, Mark{Time: ms(noon) - 65_001})
	if s.HeldBackBy() != 1 {
		t.Fatalf("held back by split %d", s.HeldBackBy())
	}
}

// Whoever has not read a split to its end holds time back, however long nothing comes of it: its records are not late.
func TestSource_SilenceIsNotIdleness(t *testing.T) {
	s := sourceOf(2)
	s.told(0, ms(noon), true, noon)
	s.told(1, ms(noon)-60_000, false, noon)
	s.wants(t, noon.Add(time.Hour), Mark{Time: ms(noon) - 65_001})
	s.told(1, ms(noon)-60_000, true, noon.Add(time.Hour))
	s.wants(t, noon.Add(time.Hour+4*time.Second), Mark{Time: ms(noon) - 65_001})
}

func TestSource_RecordsFromTheFuture(t *testing.T) {
	s := sourceOf(1)
	s.told(0, ms(noon.AddDate(3, 0, 0)), false, noon)
	s.wants(t, noon, Mark{Time: ms(noon) - 5000})
	if next := s.Next(noon); next == 0 {
		t.Fatal("time goes on with the clock, and nobody looks")
	}
	s.wants(t, noon.Add(time.Minute), Mark{Time: ms(noon) + 55_000})
}

// An upload of yesterday's records stays as old as it was, and its last window closes.
func TestSource_GoesOnAtThePaceOfTheClock(t *testing.T) {
	s, yesterday := sourceOf(2), noon.AddDate(0, 0, -1)
	s.told(0, ms(yesterday), true, noon)
	s.told(1, ms(yesterday)+2000, true, noon)
	at := ms(yesterday) - 5001
	s.wants(t, noon.Add(4*time.Second), Mark{Time: at})
	s.wants(t, noon.Add(5*time.Second), Mark{Time: at, Idle: true})
	s.wants(t, noon.Add(10*time.Second), Mark{Time: at, Idle: true})
	s.wants(t, noon.Add(40*time.Second), Mark{Time: at + 30_000, Idle: true})
	s.told(0, ms(yesterday)+90_000, false, noon.Add(time.Minute))
	s.wants(t, noon.Add(time.Minute), Mark{Time: at + 30_000})
	s.wants(t, noon.Add(time.Minute+strategy.Idle/2), Mark{Time: ms(yesterday) + 84_999})
}

// After a silence records come to all splits at once, and one is read first: those of the others are not late.
func TestSource_ABurstAfterSilence(t *testing.T) {
	s := sourceOf(2)
	s.told(0, ms(noon), true, noon)
	s.told(1, ms(noon), true, noon)
	later := noon.Add(8 * time.Second)
	s.wants(t, later, Mark{Time: ms(noon) - 5001, Idle: true})
	s.told(0, ms(noon)+7000, true, later)
	s.wants(t, later, Mark{Time: ms(noon) - 5001})
	if next := s.Next(later); next == 0 || next > strategy.Idle/2 {
		t.Fatalf("the next look is in %s", next)
	}
	s.told(1, ms(noon)+1000, false, later.Add(time.Second))
	s.wants(t, later.Add(strategy.Idle/2), Mark{Time: ms(noon) - 4001})
	s.told(1, ms(noon)+7000, true, later.Add(3*time.Second))
	s.wants(t, later.Add(3*time.Second), Mark{Time: ms(noon) + 1999})
}

// Where a record comes now and then time goes on all the same.
func TestSource_NowAndThen(t *testing.T) {
	s := sourceOf(2)
	s.told(1, None, true, noon)
	s.told(0, ms(noon), true, noon)
	for i := range 10 {
		now := noon.Add(time.Duration(i+1) * 6 * time.Second)
		s.told(0, ms(now), true, now)
		s.wants(t, now.Add(4*time.Second), Mark{Time: ms(now) - 5001})
	}
}

func TestSource_NeverQuiet(t *testing.T) {
	s := NewSource(Strategy{Idle: time.Second}, Start)
	s.Restore(ms(noon)-1000, None, noon)
	s.told(0, None, true, noon)
	s.wants(t, noon.Add(time.Hour), Mark{Time: ms(noon) - 1001, Idle: true})
	if next := s.Next(noon.Add(time.Hour)); next != 0 {
		t.Fatalf("nothing changes by itself, and the next look is in %s", next)
	}
}

func TestSource_WithoutSplitsHoldsNothingBack(t *testing.T) {
	s := sourceOf(0)
	s.wants(t, noon, Mark{Time: None, Idle: true, Vacant: true})
	s.Last(noon)
	s.wants(t, noon, Mark{Time: End})
}

func TestSource_ContinuesWhereItWas(t *testing.T) {
	s := NewSource(strategy, Mark{Time: ms(noon) - 1000})
	s.Restore(ms(noon), None, noon)
	s.wants(t, noon, Mark{Time: ms(noon) - 1000})
}

// Whatever splits say, time never goes back, stays behind the clock, and makes no record late that is within the delay of its split.
func TestSource_Properties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, now := rapid.IntRange(0, 3).Draw(t, "splits"), noon
		s, newest := sourceOf(n), make([]int64, n)
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			before := s.Mark(now)
			next := s.Next(now)
			now = now.Add(time.Duration(rapid.IntRange(0, 8000).Draw(t, "ms")) * time.Millisecond)
			was := s.Mark(now)
			if next == 0 && was != before {
				t.Fatalf("time went from %v to %v, and nobody was to look", before, was)
			}
			if n > 0 {
				i := rapid.IntRange(0, n-1).Draw(t, "split")
				newest[i] = ms(noon) + rapid.Int64Range(-100_000, 100_000).Draw(t, "timestamp")
				s.told(i, newest[i], rapid.Bool().Draw(t, "at end"), now)
			}
			got := s.Mark(now)
			switch {
			case got.Time < was.Time:
				t.Fatalf("time went back from %d to %d", was.Time, got.Time)
			case got.Time > ms(now)-5000:
				t.Fatalf("time is %d ms ahead of the clock", got.Time-ms(now)+5000)
			}
			for i := range n {
				if x := s.splits[i]; !x.atEnd && got.Time > was.Time && got.Time > x.newest-5001 {
					t.Fatalf("time rose to %d, and split %d is at %d", got.Time, i, x.newest)
				}
			}
		}
	})
}

func TestSource_IsIdleAgainIfNoProgressFollowsAWake(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	s := NewSource(Strategy{Idle: 4 * time.Second}, Start)
	s.Add()
	s.Told(0, Progress{Newest: 100, Shown: 100, AtEnd: true}, now)
	now = now.Add(time.Minute)
	silent := s.Mark(now)
	s.Wake(now)
	if m := s.Mark(now); !silent.Idle || m.Idle || m.Time != silent.Time {
		t.Errorf("%+v became %+v, want only the idleness to end", silent, m)
	}
	if m := s.Mark(now.Add(s.Next(now))); m != silent {
		t.Errorf("at the next look: %+v, want %+v", m, silent)
	}
}
