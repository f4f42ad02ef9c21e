package reading

import "time"

const (
	// batchTime is the longest that the job should spend on one batch of a stateful source, because such a batch delays
	// checkpoints. After a slower batch, the limit on records per poll is lowered.
	batchTime = time.Second
	// leastRecords is the floor below which the limit on records per poll never drops.
	leastRecords = 16
)

// pollLimit limits the number of records in the next poll.
type pollLimit struct {
	most int
	// `adapts` is set if the limit follows the speed of the job. Otherwise the limit is fixed at its maximum.
	adapts bool
	// `current` is the limit of the last poll. That poll returned lastRecords records at the time lastAt.
	current, lastRecords int
	lastAt               time.Time
}

func (l *pollLimit) polled(records int, at time.Time) {
	l.lastRecords = records
	l.lastAt = at
}

// `next` returns the limit for a poll that begins now. The time since the last poll includes back-pressure.
func (l *pollLimit) next() int {
	if !l.adapts {
		return l.most
	}
	waited := time.Since(l.lastAt)
	switch {
	case waited > batchTime:
		l.current = int(time.Duration(l.current) * batchTime / 2 / waited)
	case waited < batchTime/4 && 2*l.lastRecords >= l.current: // a source may end a half-full batch at a commit
		l.current *= 2
	}
	l.current = min(max(l.current, leastRecords), l.most)
	return l.current
}
