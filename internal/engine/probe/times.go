package probe

import (
	"sync"
	"time"
)

const (
	// sampleEvery is the interval between two samples of the running operator. It is a prime number of milliseconds, so that
	// sampling does not fall into step with timers in user code.
	sampleEvery = 23 * time.Millisecond
	// idleSampleEvery is the interval once no sample has found a running operator for a rateWindow.
	idleSampleEvery = 499 * time.Millisecond
	// rateWindow is the minimum period over which a function's share of the time is computed.
	rateWindow = 2 * time.Second
)

// busyTime converts a function's total running time into the fraction of the last few seconds that the function was busy.
type busyTime struct {
	total time.Duration
	// `since` is when the current window began. `before` is the total at that moment.
	since  time.Time
	before time.Duration
	// msPerSecond is how many ms per second the function was busy in the last window.
	msPerSecond uint32
}

func (b *busyTime) rate(now time.Time) uint32 {
	if window := now.Sub(b.since); window >= rateWindow {
		b.msPerSecond = uint32(1000 * min(max(b.total-b.before, 0), window) / window)
		b.since, b.before = now, b.total
	}
	return b.msPerSecond
}

// `sampler` holds the attempts that are sampled. One goroutine serves all attempts, so that many idle subtasks cause few wake-ups.
var sampler = struct {
	sync.Mutex
	attempts map[*Attempt]func() string
	running  bool
}{attempts: map[*Attempt]func() string{}}

// StartSampling measures the time spent in the given operators, until StopSampling is called. Another goroutine calls `current`,
// which returns the uid of the running operator, or "".
func (a *Attempt) StartSampling(uids []string, current func() string) {
	a.mu.Lock()
	for _, uid := range uids {
		a.times[uid] = &busyTime{since: time.Now()}
	}
	a.mu.Unlock()
	sampler.Lock()
	defer sampler.Unlock()
	sampler.attempts[a] = current
	if !sampler.running {
		sampler.running = true
		go sample()
	}
}

// StopSampling ends the measurement, if there is one.
func (a *Attempt) StopSampling() {
	sampler.Lock()
	defer sampler.Unlock()
	delete(sampler.attempts, a)
}

// `sample` takes samples for as long as any attempt is registered. Each sample represents the time since the previous one.
func sample() {
	busyAt := time.Now()
	for last, running := busyAt, true; running; {
		pause := sampleEvery
		if last.Sub(busyAt) > rateWindow {
			pause = idleSampleEvery
		}
		time.Sleep(pause)
		now := time.Now()
		sampler.Lock()
		for a, current := range sampler.attempts {
			if uid := current(); uid != "" {
				a.charge(uid, now.Sub(last))
				busyAt = now
			}
		}
		running = len(sampler.attempts) > 0
		sampler.running, last = running, now
		sampler.Unlock()
	}
}

func (a *Attempt) charge(uid string, d time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if t := a.times[uid]; t != nil {
		t.total += d
	}
}
