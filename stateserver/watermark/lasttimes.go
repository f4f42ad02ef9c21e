package watermark

// This file has the times that a mark carries only once its input has settled or ended.

// optional is a time that may be absent. Unlike a pointer, it can be compared.
type optional struct {
	ms  int64
	set bool
}

// known returns t as an optional time, which is absent for None.
func known(t int64) optional {
	if t == None {
		return optional{}
	}
	return optional{t, true}
}

func optionalOf(t *int64) optional {
	if t == nil {
		return optional{}
	}
	return optional{*t, true}
}

func (o optional) or(absent int64) int64 {
	if !o.set {
		return absent
	}
	return o.ms
}

func (o optional) pointer() *int64 {
	if !o.set {
		return nil
	}
	return new(o.ms)
}

// Newest returns the highest timestamp that the sources upstream have read, not counting tables. It returns None unless the input
// has settled or ended.
func (m Mark) Newest() int64 { return m.newest.or(None) }

// JoinDataTime returns the data time of interval joins and as-of joins. It differs from data time only in a [Mark.Closed] mark.
func (m Mark) JoinDataTime() int64 { return m.joinData.or(m.DataTime()) }

// Closed returns a copy of a mark at the end of time in which data time has ended too, except for joins (rule U10).
func (m Mark) Closed() Mark {
	if m.lags {
		m.joinData = optional{m.data, true}
	}
	return m.WithDataTimeMs(nil)
}

// LastTimesMs returns Newest and JoinDataTime in the form that messages use.
func (m Mark) LastTimesMs() (newest, joinData *int64) {
	return m.newest.pointer(), m.joinData.pointer()
}

// WithLastTimesMs is the inverse of LastTimesMs.
func (m Mark) WithLastTimesMs(newest, joinData *int64) Mark {
	m.newest, m.joinData = optionalOf(newest), optionalOf(joinData)
	return m
}

// withLastTimes adds the times of the inputs to a combined mark, if all inputs have settled or ended.
func (l *Least) withLastTimes(m Mark) Mark {
	if !m.Settled && m.Time != End {
		return m
	}
	for i, in := range l.inputs {
		if l.kinds[i].Role == Stream {
			m.newest = known(max(m.Newest(), in.Newest()))
		}
	}
	drained := l.drainedAt(Mark.JoinDataTime)
	m.Drained = m.Time == End && drained != End
	if data := min(l.joinsEndedAt(), drained); m.DataTime() == End && data != End {
		m.joinData = optional{data, true}
	}
	return m
}

// joinsEndedAt returns the earliest JoinDataTime of the streams that have ended, or End.
func (l *Least) joinsEndedAt() int64 {
	least := End
	for i, in := range l.inputs {
		if in.Time == End && l.kinds[i].Role == Stream {
			least = min(least, in.JoinDataTime())
		}
	}
	return least
}

// drainedAt returns the earliest time of the drained inputs that hold data time, or End.
func (l *Least) drainedAt(timeOf func(Mark) int64) int64 {
	least := End
	for i, in := range l.inputs {
		if in.Drained && l.kinds[i].Role != PlainTable {
			least = min(least, timeOf(in))
		}
	}
	return least
}

// withNewest adds the highest timestamp of the splits to a mark, if the source has settled or ended.
func (s *Source) withNewest(m Mark) Mark {
	if m.Settled || m.Time == End {
		for _, x := range s.splits {
			m.newest = known(max(m.Newest(), x.read))
		}
	}
	return m
}
