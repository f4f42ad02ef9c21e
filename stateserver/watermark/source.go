package watermark

import (
	"slices"
	"time"
)

// Strategy says how watermarks are derived from the records of a source.
type Strategy struct {
	// Delay is the maximum out-of-orderness: how far a record's timestamp may be behind that of a preceding record.
	Delay time.Duration
	// Idle is how long a split must stay fully read before the split stops holding back the watermark. Quiet is how long a split
	// must stay fully read before the split's time advances with the clock; 0 means never.
	Idle, Quiet time.Duration
	// Settle is how long all splits must be at their ends before time advances to the newest split's time; 0 means never.
	Settle time.Duration
	// MaxIdleLag is how long a silent split holds back data time while others deliver. If 0, data time equals the watermark.
	MaxIdleLag time.Duration
	// Strict lets timestamps advance time even if those timestamps are ahead of the clock.
	Strict bool
	// Loads is set if the source reads a table. Time then does not advance until the client has reported the source's splits.
	Loads bool
	// OnlyDataTime is set if the source reports data time as its highest timestamps, as that of a SQL job does.
	OnlyDataTime bool
	// Lists is set for a source that finds its input by listing files, and Interval is the time between two listings.
	Lists    bool
	Interval time.Duration
}

// mostAhead is how far a timestamp may be ahead of the clock and still advance time. Later timestamps are ignored, unless time is
// strict.
const mostAhead = 24 * time.Hour

// `pace` is how often time is recomputed while it advances with the clock. Each step wakes every subtask downstream, so in a long silence
// the steps grow to one part in paceParts of that silence, up to slowestPace.
const pace, slowestPace, paceParts = 500 * time.Millisecond, 5 * time.Second, 10

// Source computes the watermark of a source subtask from the progress of its splits.
type Source struct {
	strategy Strategy
	splits   []split
	least    *Least
	// `end` is the mark after the last record, or nil.
	end     *Mark
	loading bool
	// `unordered` is set if a later run may have records of any time.
	unordered bool
	// `woke` is when the first record arrived after all splits had been idle.
	woke time.Time
	// `follows` is nil if time is derived from timestamps.
	follows *follower
}

type split struct {
	// `read` is the highest timestamp that was processed, and `newest` is the highest timestamp that advances time. Both may be
	// None.
	read, newest int64
	// `shown` is the newest timestamp for data time. A timestamp ahead of the clock is replaced by the moment when its record was
	// read. `reported` is the value that the client last reported.
	shown, reported int64
	atEnd, vacant   bool
	since           time.Time // when the split was read to its end
}

// NewSource returns a source that starts at the time of the restored snapshot; without a snapshot, pass Start.
func NewSource(s Strategy, from Mark) *Source {
	least := NewLeast(None, 0)
	if s.MaxIdleLag > 0 {
		least.KeepDataTime(None, s.MaxIdleLag)
	}
	least.Raise(from)
	return &Source{strategy: s, least: least, loading: s.Loads}
}

// Add adds a split whose progress is unknown.
func (s *Source) Add() {
	s.splits = append(s.splits, split{read: None, newest: None, shown: None, reported: None})
	s.least.Add(Input{})
}

// Restore adds a split from the restored snapshot. `newest` is the split's highest timestamp in that snapshot, or None if the split
// had no record. `shown` is the result of Shown then. If that is None, as in a snapshot of release 0.5.0, the split holds data time at
// the restored value until it delivers records again, unless `newest` is known to be its data time.
func (s *Source) Restore(newest, shown int64, now time.Time) {
	s.Add()
	if newest == None || !s.strategy.Strict && newest > now.Add(mostAhead).UnixMilli() {
		return
	}
	x := &s.splits[len(s.splits)-1]
	x.read = newest
	if !s.strategy.Lists { // with listings, the snapshot may have been taken in the middle of one
		x.newest, x.shown = newest, max(shown, None+1)
		if s.strategy.OnlyDataTime && newest <= now.UnixMilli() {
			x.shown = newest
		}
	}
}

// Splits returns the number of splits.
func (s *Source) Splits() int { return len(s.splits) }

// Newest returns the highest timestamp of a split, or None if no record was processed.
func (s *Source) Newest(i int) int64 { return s.splits[i].read }

// Shown is like Newest, except that a timestamp that was ahead of the clock is replaced by the moment when its record was read.
func (s *Source) Shown(i int) int64 { return s.splits[i].shown }

// Progress is how far a split has been read.
type Progress struct {
	// Newest is the highest timestamp that was processed, or None. Shown is like Newest, except that a timestamp that was ahead of
	// the clock is replaced by the moment when its record was read.
	Newest, Shown int64
	// AtEnd is set if the split has been read to its end.
	AtEnd bool
	// Unordered is set while older records are still to come, so that the timestamps do not move time yet.
	Unordered bool
	// Vacant is set if the source has input, but none of that input has belonged to this split.
	Vacant bool
	// Loading is set while the source is a table that has not been read yet.
	Loading bool
}

// Told records the reported progress of split i.
func (s *Source) Told(i int, p Progress, now time.Time) {
	x := &s.splits[i]
	x.read, s.loading = max(x.read, p.Newest), s.loading && p.Loading
	switch {
	case p.Unordered:
		p = Progress{Newest: None, Shown: None}
	case s.strategy.Lists:
		p.Newest, p.Shown = x.read, x.read
	}
	if (p.Newest > x.newest || !p.AtEnd) && s.idle(now) {
		s.woke = now
	}
	delivered := p.Shown > x.reported
	if p.AtEnd && (!x.atEnd || delivered || p.Newest > x.newest) {
		x.since = now
	}
	if delivered {
		x.shown, x.reported = max(x.shown, min(p.Shown, now.UnixMilli())), p.Shown
		s.least.Delivered(i, now)
	}
	x.newest, x.atEnd, x.vacant = max(x.newest, p.Newest), p.AtEnd, p.AtEnd && p.Vacant
}

// Wake ends an idle period before the progress of the splits is known.
func (s *Source) Wake(now time.Time) { s.woke = now }

// `idle` reports whether all splits have been silent long enough to count as idle.
func (s *Source) idle(now time.Time) bool {
	for i := range s.splits {
		if !s.splits[i].idle(s.strategy, now) {
			return false
		}
	}
	return true
}

// `waits` returns how much longer the watermark is frozen after an idle period ends. New records may have arrived in all splits,
// here and in other subtasks. Without the pause, the split that is read first would make the other splits' records late.
func (s *Source) waits(now time.Time) time.Duration {
	if s.strategy.Strict && s.strategy.Lists { // vacant splits wake up even if the idle timeout is infinite
		return 0
	}
	return max(s.woke.Add(s.strategy.Idle/2).Sub(now), 0)
}

// Raise moves the watermark and data time forward to the given mark. A time that is already past the mark stays unchanged.
func (s *Source) Raise(to Mark) { s.least.Raise(to) }

// EndsUnordered makes Last leave data time where it is, so that no record of a later run is late.
func (s *Source) EndsUnordered() { s.unordered = true }

// Last notes that every record of a bounded source is processed. The watermark goes to the end of time, and data time to the slowest split
// that has had a record.
func (s *Source) Last(now time.Time) {
	if s.end != nil {
		return
	}
	data := End
	for _, x := range s.splits {
		if x.read != None && s.strategy.MaxIdleLag > 0 && s.follows == nil {
			data = min(data, minus(min(x.read, now.UnixMilli()), s.strategy.Delay.Milliseconds()+1))
		}
	}
	if s.unordered && data != End {
		data = None + 1
	}
	s.end = new(Ended(max(data, s.least.Mark().DataTime())))
}

// Drain advances the watermark to the end of time. With `keeps`, data time stays where it is, because a later run reads the remaining
// records (rule U11). Otherwise it ends too.
func (s *Source) Drain(keeps bool) {
	if s.end != nil {
		return
	}
	s.end = new(Ended(End))
	if m := s.least.Mark(); keeps && s.strategy.MaxIdleLag > 0 && len(s.splits) > 0 && !m.Vacant {
		s.end = new(Ended(m.DataTime()))
		s.end.Drained = true
	}
}

// Mark returns the current event time.
func (s *Source) Mark(now time.Time) Mark { return s.withNewest(s.mark(now)) }

func (s *Source) mark(now time.Time) Mark {
	if s.end != nil {
		return *s.end
	}
	standing := Mark{Time: s.least.now.Time}.WithDataTime(s.least.Mark().DataTime())
	standing.Loading = s.loading && len(s.splits) > 0
	if standing.Loading {
		return standing
	}
	if s.follows != nil {
		standing.Idle = s.sinkIdle() && s.idle(now)
		standing.Settled = standing.Idle && s.follows.written.Mark().Settled
		standing.Vacant = standing.Idle && s.follows.written.Mark().Vacant
		return standing
	}
	for i := range s.splits { // set all inputs first, so that none becomes idle before another
		// An older record cancels any advance that the clock caused.
		s.least.inputs[i] = s.splits[i].mark(s.strategy, now)
	}
	if s.waits(now) > 0 {
		return standing
	}
	s.least.moveWatermark()
	s.least.now.Time = max(standing.Time, min(s.least.now.Time, s.strategy.latest(now)))
	s.least.moveDataTime()
	m := s.least.Mark()
	m.Settled = m.Settled || len(s.splits) == 0 && s.strategy.Settle > 0
	return m
}

// `latest` returns the highest watermark that the clock allows.
func (s Strategy) latest(now time.Time) int64 {
	if s.Strict {
		return End - 1
	}
	return now.UnixMilli() - s.Delay.Milliseconds()
}

// HeldBackBy returns the split that held back the watermark at the last call of Mark, or -1.
func (s *Source) HeldBackBy() int { return s.least.HeldBackBy() }

// DataTimeHeldBackBy is like HeldBackBy for data time. It returns -1 unless data time is behind the watermark.
func (s *Source) DataTimeHeldBackBy() int { return s.least.DataTimeHeldBackBy() }

// Silent returns an idle split that kept data time behind the watermark at the last call of Mark, or -1. If the source is not alone, and
// all its splits are idle, it also returns a split that has had no record, because that split holds back the data time of the others.
func (s *Source) Silent(now time.Time, alone bool) int {
	if i := s.DataTimeHeldBackBy(); i >= 0 && s.splits[i].idle(s.strategy, now) {
		return i
	}
	if alone || !s.idle(now) {
		return -1
	}
	return slices.IndexFunc(s.splits, func(x split) bool { return x.newest == None && !x.vacant })
}

// Next returns how soon the mark may change without any new progress, or 0 if the mark will not change.
func (s *Source) Next(now time.Time) (wait time.Duration) {
	if s.end != nil {
		return 0
	}
	soon := func(d time.Duration) {
		if d > 0 && (wait == 0 || d < wait) {
			wait = d
		}
	}
	soon(s.waits(now))
	for _, x := range s.splits {
		if x.newest > now.UnixMilli() && !s.strategy.Strict { // the split's time advances with the clock
			soon(pace)
		}
		if !x.atEnd {
			continue
		}
		still := x.silence(s.strategy, now)
		soon(s.strategy.Idle - still)
		soon(s.strategy.Settle - still)
		switch quiet := s.strategy.Quiet; {
		case quiet == 0 || x.newest == None:
		case still < quiet:
			soon(quiet - still)
		default:
			soon(min(max(pace, still/paceParts), slowestPace))
		}
	}
	return wait
}

// `silence` returns how long a fully read split is known to have received no record. After a listing with records, the silence
// begins with the next listing, so the result may be negative.
func (x *split) silence(s Strategy, now time.Time) time.Duration {
	if x.newest == None {
		return now.Sub(x.since)
	}
	return now.Sub(x.since) - s.Interval
}

// `idle` reports whether a split has been at its end long enough to count as idle.
func (x *split) idle(s Strategy, now time.Time) bool {
	return x.vacant || x.atEnd && x.silence(s, now) >= s.Idle
}

// `mark` returns the event time of one split.
func (x *split) mark(s Strategy, now time.Time) Mark {
	still := time.Duration(0)
	if x.atEnd {
		still = x.silence(s, now)
	}
	m := Mark{Time: None, Idle: x.idle(s, now), Vacant: x.vacant}
	m.Settled = m.Idle && s.Settle > 0 && (still >= s.Settle || x.vacant)
	if x.newest == None {
		return m
	}
	delay := s.Delay.Milliseconds()
	m.Time = minus(x.newest, delay+1)
	if x.atEnd && s.Quiet > 0 && still > s.Quiet {
		m.Time = plus(m.Time, (still - s.Quiet).Milliseconds())
	}
	m.Time = min(m.Time, s.latest(now))
	if s.MaxIdleLag == 0 {
		return m
	}
	return m.WithDataTime(minus(x.shown, delay+1))
}

// `minus` returns t-d for a non-negative duration d. The result is clamped so that it stays above None.
func minus(t, d int64) int64 {
	if t < None+1+d {
		return None + 1
	}
	return t - d
}
