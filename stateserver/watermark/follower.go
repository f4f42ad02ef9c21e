package watermark

import (
	"slices"
	"time"
)

// `follower` holds the state of a source that reads the output of a sink of the same job. The source advances to one of the sink's
// event times once the source has read everything that the sink had written by that time.
type follower struct {
	// `written` is the minimum time over the sink's subtasks. The field is nil until those subtasks have reported.
	written *Least
	// `ahead` lists the times of the sink that the source has yet to reach, earliest first. The list never contains the end of
	// time, because the topic has its own end.
	ahead []Mark
}

// mostAheadMarks limits the length of follower.ahead, for a source that lags by very many checkpoints. At the limit, a new mark
// replaces the last one.
const mostAheadMarks = 4096

// Follow makes the source take its time from a sink, and ignore the timestamps of records.
func (s *Source) Follow() { s.follows = &follower{} }

// Written sets the event time up to which each subtask of the followed sink has written.
func (s *Source) Written(marks []Mark, now time.Time) {
	f := s.follows
	if f.written == nil {
		f.written = NewLeast(None, len(marks))
		if s.strategy.MaxIdleLag > 0 {
			f.written.KeepDataTime(None, s.strategy.MaxIdleLag)
		}
	}
	for i, m := range marks { // set all inputs first, so that none becomes idle before another
		if f.written.put(i, m) && !m.Idle {
			f.written.Delivered(i, now)
		}
	}
	f.written.look()
	if m := f.written.Mark(); m.Time != End && m.Time > max(s.AtEnd(), s.least.now.Time) {
		f.ahead = append(f.ahead[:min(len(f.ahead), mostAheadMarks-1)], m)
	}
}

// Reached notes that the source has read everything up to a time that AtEnd returned.
func (s *Source) Reached(at int64) {
	f := s.follows
	s.least.raise(at)
	for _, m := range f.ahead {
		if m.Time <= at {
			s.least.Raise(m)
		}
	}
	f.ahead = slices.DeleteFunc(f.ahead, func(m Mark) bool { return m.Time <= at })
}

// AtEnd returns the event time that the source reaches once it has read everything that its splits currently contain. AtEnd returns
// None if that time is no later than the source's current time.
func (s *Source) AtEnd() int64 {
	if s.follows == nil || len(s.follows.ahead) == 0 {
		return None
	}
	if at := s.follows.ahead[len(s.follows.ahead)-1].Time; at > s.least.now.Time {
		return at
	}
	return None
}

// sinkIdle reports whether no records from the sink are in flight.
func (s *Source) sinkIdle() bool {
	return s.follows.written != nil && s.follows.written.Mark().Idle && s.AtEnd() == None
}
