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
	// processorShare is the part of the node's processors that queries may use.
	processorShare = 0.25
	// pauseShare is the part of the time for which queries may hold up subtasks or the log.
	pauseShare = 0.1
	// shareBurst is how long an unused share can be saved up.
	shareBurst = time.Second
	// callCost is charged to each read for the calls that carry it.
	callCost = 100 * time.Microsecond
	// maxWalks is how many snapshots queries walk through at a time.
	maxWalks = 2
)

// share paces work to a rate, in seconds of work for each second. Work is charged afterwards, because its cost is unknown before.
type share struct {
	rate float64
	mu   sync.Mutex
	paid time.Time // when all work so far is paid for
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

// queryShares bound what queries take from the jobs of a node (rule F17). Other reads pass freely.
type queryShares struct {
	processors, pauses share
	walks              *semaphore.Weighted
}

func newShares() *queryShares {
	return &queryShares{processors: share{rate: processorShare * float64(runtime.GOMAXPROCS(0))}, pauses: share{rate: pauseShare}, walks: semaphore.NewWeighted(maxWalks)}
}

// wait returns when a read may begin. The flag pauses says whether the read will hold up a subtask or the log.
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
