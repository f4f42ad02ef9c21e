package watermark

import (
	"time"
)

// Strategy says how the records of a source tell the time.
type Strategy struct {
	// Delay is by how much a record may be older than one before it.
	Delay time.Duration
	// A split that has been read to its end for Idle holds back nothing. After Quiet time continues at the clock's pace; 0: never.
	Idle, Quiet time.Duration
}

// pace is how often time is looked at that goes on with the clock.
const pace = 500 * time.Millisecond

// Source tells the time of the splits of a source subtask.
type Source struct {
	strategy Strategy
	splits   []split
	least    *Least
	last     bool
	// woke is when the first record came after all splits had been idle.
	woke time.Time
	// follows is nil where time is made of timestamps.
	follows *follower
}

type split struct {
	newest int64 // timestamp; None: no record was processed
	atEnd  bool
	since  time.Time // when it was read to its end
}

// NewSource begins at the time that a restore point has; None without one.
func NewSource(s Strategy, from int64) *Source {
	return &Source{strategy: s, least: NewLeast(from, 0)}
}

// Add adds a split, whose newest record had a timestamp; None: nothing is known.
func (s *Source) Add(newest int64) {
	s.splits = append(s.splits, split{newest: newest})
	s.least.Add()
}

// Splits counts those that were added.
func (s *Source) Splits() int { return len(s.splits) }

// Newest is the highest timestamp of a split, None if no record was processed.
func (s *Source) Newest(i int) int64 { return s.splits[i].newest }

// Told takes how far a split is: the highest timestamp of what was processed, None for nothing, and whether all of it is read.
func (s *Source) Told(i int, newest int64, atEnd bool, now time.Time) {
	x := &s.splits[i]
	if (newest > x.newest || !atEnd) && s.idle(now) {
		s.woke = now
	}
	if atEnd && (!x.atEnd || newest > x.newest) {
		x.since = now
	}
	x.newest, x.atEnd = max(x.newest, newest), atEnd
}

// idle tells whether no split has had anything for long enough.
func (s *Source) idle(now time.Time) bool {
	for i := range s.splits {
		if !s.splits[i].idle(s.strategy, now) {
			return false
		}
	}
	return true
}

// waits is how long time stands still yet after a silence. Whatever ended that may have brought records to all splits, here and in other
// subtasks, and the split that is read first must not make those of the others late.
func (s *Source) waits(now time.Time) time.Duration {
	return max(s.woke.Add(s.strategy.Idle/2).Sub(now), 0)
}

// Raise tells that time has come at least this far.
func (s *Source) Raise(to int64) { s.least.raise(to) }

// Last tells that everything of a bounded source is processed.
func (s *Source) Last() { s.last = true }

// Mark tells how far time has come.
func (s *Source) Mark(now time.Time) Mark {
	if s.last {
		return Mark{Time: End}
	}
	if s.follows != nil {
		return Mark{Time: s.least.now.Time, Idle: s.sinkIdle() && s.idle(now)}
	}
	for i := range s.splits { // all at once: none is idle before another one
		// The clock's pace is taken back where a record comes that is older.
		s.least.inputs[i] = s.splits[i].mark(s.strategy, now)
	}
	if s.waits(now) > 0 {
		return Mark{Time: s.least.Mark().Time}
	}
	before := s.least.now.Time
	s.least.look()
	s.least.now.Time = max(before, min(s.least.now.Time, now.UnixMilli()-s.strategy.Delay.Milliseconds()))
	return s.least.Mark()
}

// HeldBackBy is the split that time waits for, as of the last Mark; -1: for none.
func (s *Source) HeldBackBy() int { return s.least.HeldBackBy() }

// Next is how long until the mark may be another one though nothing is told; 0: never.
func (s *Source) Next(now time.Time) (wait time.Duration) {
	if s.last {
		return 0
	}
	soon := func(d time.Duration) {
		if d > 0 && (wait == 0 || d < wait) {
			wait = d
		}
	}
	soon(s.waits(now))
	for _, x := range s.splits {
		if x.newest > now.UnixMilli() { // its time goes on with the clock
			soon(pace)
		}
		if !x.atEnd {
			continue
		}
		still := now.Sub(x.since)
		soon(s.strategy.Idle - still)
		switch quiet := s.strategy.Quiet; {
		case quiet == 0 || x.newest == None:
		case still < quiet:
			soon(quiet - still)
		default:
			soon(pace)
		}
	}
	return wait
}

// idle tells whether everything of a split has been read for long enough.
func (x *split) idle(s Strategy, now time.Time) bool { return x.atEnd && now.Sub(x.since) >= s.Idle }

// mark is how far time has come for a split alone.
func (x *split) mark(s Strategy, now time.Time) Mark {
	still := time.Duration(0)
	if x.atEnd {
		still = now.Sub(x.since)
	}
	m := Mark{Time: None, Idle: x.idle(s, now)}
	if x.newest == None {
		return m
	}
	delay := s.Delay.Milliseconds()
	m.Time = minus(x.newest, delay+1)
	if x.atEnd && s.Quiet > 0 && still > s.Quiet {
		m.Time = plus(m.Time, (still - s.Quiet).Milliseconds())
	}
	m.Time = min(m.Time, now.UnixMilli()-delay)
	return m
}

// minus takes a time that is not negative away, and stays above None.
func minus(t, d int64) int64 {
	if t < None+1+d {
		return None + 1
	}
	return t - d
}
