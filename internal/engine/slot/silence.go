package slot

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"
)

// silenceTick is the unit in which the silence of a node is counted.
const silenceTick = 500 * time.Millisecond

// errSilent ends a stream whose node has sent nothing for its failover timeout.
var errSilent = errors.New("the node has fallen silent")

// `silence` ends a stream whose node has fallen silent (rule 3.10). It counts ticks instead of reading a clock, so that a stall of this
// process is not mistaken for one of the node. One goroutine calls `heard` and `limit`.
type silence struct {
	quiet, timeout atomic.Int64
	counting       bool
}

// `heard` records a message from the node.
func (s *silence) heard() { s.quiet.Store(0) }

// limit sets the timeout, or turns it off with 0. `end` is called when the timeout expires before ctx ends.
func (s *silence) limit(ctx context.Context, timeoutMs uint32, end context.CancelCauseFunc) {
	s.timeout.Store(int64(millis(timeoutMs, 0)))
	if !s.counting && timeoutMs > 0 {
		s.counting = true
		go s.count(ctx, end)
	}
}

func (s *silence) count(ctx context.Context, end context.CancelCauseFunc) {
	tick := time.NewTicker(silenceTick)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if timeout := s.timeout.Load(); timeout > 0 && s.quiet.Add(int64(silenceTick)) >= timeout {
			end(errSilent)
			return
		}
	}
}

// hangUp closes the connection of a stream whose context is ctx. It does not wait if the node has fallen silent, because gRPC would
// then spend seconds on saying goodbye.
func hangUp(ctx context.Context, conn io.Closer) {
	if errors.Is(context.Cause(ctx), errSilent) {
		go func() { _ = conn.Close() }()
		return
	}
	_ = conn.Close() // the stream has ended
}
