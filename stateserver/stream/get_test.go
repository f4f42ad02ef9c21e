package stream

import (
	"context"
	"testing"
)

// follower is a node that has applied the log up to an index, and applies more while it is waited for.
type follower struct {
	Node
	applied uint64
}

func (f *follower) WaitApplied(_ context.Context, index uint64) error {
	f.applied = max(f.applied, index)
	return nil
}

func TestGet_WaitsForWhatWasAcknowledged(t *testing.T) {
	frame := &proposedFrame{answered: make(chan struct{}), index: 12}
	close(frame.answered)
	for want, call := range map[uint64]*getCall{9: {atLeast: 9}, 12: {atLeast: 9, after: frame}} {
		node := &follower{applied: 5}
		call.ctx = t.Context()
		if q := (&getQueue{x: &session{node: node}}); !q.reached(call) || node.applied != want {
			t.Errorf("a Get reads at index %d, and its client was told of %d", node.applied, want)
		}
	}
}
