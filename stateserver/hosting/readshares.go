package hosting

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// processorShare is the fraction of the node's CPU time that queries may use.
	processorShare = 0.25
	// pauseShare is the fraction of time for which queries may block subtasks or the log.
	pauseShare = 0.1
	// shareBurst limits bursts of queries: a share that goes unused accumulates for at most this long.
	shareBurst = time.Second
	// callCost is the fixed RPC overhead that is charged to each read.
	callCost = 100 * time.Microsecond
	// maxWalks is the maximum number of snapshots that queries scan concurrently.
	maxWalks = 2
)

// `share` limits work to a rate, measured in seconds of work per second. Work is charged afterwards, because the cost is not known
// in advance.
type share struct {
	rate float64
	mu   sync.Mutex
	paid time.Time // the time at which all work so far will have been paid for
}

func (s *share) charge(now time.Time, work time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if earliest := now.Add(-shareBurst); s.paid.Before(earliest) {
		s.paid = earliest
	}
	s.paid = s.paid.Add(time.Duration(float64(work) / s.rate))
}

// delay returns how long further work must wait.
func (s *share) delay(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.paid.Sub(now), 0)
}

// queryShares limits the resources that queries take away from a node's jobs (rule F17). Other reads are not limited.
type queryShares struct {
	processors, pauses share
	walks              *semaphore.Weighted
}

func newShares() *queryShares {
	return &queryShares{processors: share{rate: processorShare * float64(runtime.GOMAXPROCS(0))}, pauses: share{rate: pauseShare}, walks: semaphore.NewWeighted(maxWalks)}
}

// `wait` blocks until a read may begin. The flag `pauses` says whether the read will hold up a subtask or the log.
func (s *queryShares) wait(ctx context.Context, r *internalv1.ReadStateRequest, pauses bool) error {
	delay := s.processors.delay(time.Now())
	if pauses {
		delay = max(delay, s.pauses.delay(time.Now()))
	}
	if !r.Query || delay == 0 {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < delay {
		return shareUsedUp()
	}
	select {
	case <-time.After(delay):
		return nil
	case <-ctx.Done():
		return shareUsedUp()
	}
}

// charge accounts for a read that has just ended. It charges at most the given limit.
func (s *queryShares) charge(r *internalv1.ReadStateRequest, began time.Time, limit time.Duration) {
	if r.Query {
		s.processors.charge(time.Now(), callCost+min(time.Since(began), limit))
	}
}

// chargePause accounts for a read that has held up a subtask or the log. A read that was stuck on a file counts as one second.
func (s *queryShares) chargePause(r *internalv1.ReadStateRequest, began time.Time) {
	s.charge(r, began, time.Second)
	if r.Query {
		s.pauses.charge(time.Now(), min(time.Since(began), time.Second))
	}
}

func shareUsedUp() error {
	return failure.Status(failure.Overloaded("queries have used up their share of this node; send fewer or smaller ones"))
}
