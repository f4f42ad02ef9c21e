package slot

import (
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// An `activity` is a way in which the processing goroutine spends its time.
type activity uint8

const (
	busy activity = iota
	idle
	backpressured
	activities
)

// taskTimes holds the time that an attempt has spent in each activity. The clock is read when a wait begins or ends, never for each
// record.
type taskTimes struct {
	spent [activities]time.Duration
	now   activity
	since time.Time
}

// `turn` ends the current activity and begins the given one.
func (t *taskTimes) turn(to activity) {
	at := time.Now()
	t.spent[t.now] += at.Sub(t.since)
	t.now, t.since = to, at
}

func (t *taskTimes) report() *holdfastv1.TaskTimes {
	t.turn(t.now) // count the current activity, even if user code is stuck
	ms := func(a activity) uint64 { return uint64(t.spent[a].Milliseconds()) }
	return &holdfastv1.TaskTimes{BusyMs: ms(busy), IdleMs: ms(idle), BackpressuredMs: ms(backpressured)}
}

// `turn` switches to the given activity. It is called when the processing goroutine begins to wait, and when that goroutine
// continues.
func (p *progress) turn(to activity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.times.turn(to)
}

// waitsFor classifies a wait between two records. The attempt waits for room for output, for state (which counts as work), or for
// records.
func (a *attempt) waitsFor() activity {
	switch {
	case a.barriers.halts():
		return idle
	case a.published.full() || a.direct.full() || a.time.source.paused:
		return backpressured
	case a.throttled():
		return busy
	}
	return idle
}
