package slot

import (
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// barrierState says how far an attempt has come in handling a barrier. A barrier passes through the states in this order, and may
// skip the first two.
type barrierState uint8

const (
	// awaitsCut means that the cut waits for the source's positions or, in a job without checkpoints, for the earlier output (rule
	// 6.11).
	awaitsCut barrierState = iota
	// awaitsEndOfTime means that the job is draining, and the watermark must advance to the end of time before the cut (rule 15.4).
	awaitsEndOfTime
	// `sealed` means that the cut is made, and the changes before the cut are being flushed.
	sealed
	// awaitsOutcome means that CheckpointReady is sent, and the coordinator has not yet decided (rule 6.7).
	awaitsOutcome
)

// A `barrier` represents one checkpoint in an attempt.
type barrier struct {
	*holdfastv1.Barrier
	state barrierState
	// The remaining fields are set at the cut. `ends` holds the splits' end offsets at the cut, as far as the source knew those
	// offsets. `output` holds the marks of the sinks.
	positions []source.Position
	ends      []int64
	operator  operatorSnapshot
	// sourceState holds the elements of a stateful source at the cut.
	sourceState [][]byte
	totals      []*holdfastv1.OperatorTotals
	output      []mark
}

// endsJob reports whether the job ends with the checkpoint.
func (b *barrier) endsJob() bool { return b.GetThen() > holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE }

// `barriers` holds an attempt's undecided checkpoints. Several may be in the state awaitsOutcome, but at most one is in each other
// state.
type barriers struct {
	open []*barrier
	// lastCut is the newest checkpoint that was cut, and `completed` is the newest checkpoint that is known to have completed.
	lastCut, completed uint64
	// `halted` is the checkpoint whose cut has halted processing, or 0. Processing resumes only if that checkpoint is aborted.
	halted uint64
}

// `at` returns the oldest barrier in the given state, or nil.
func (bs *barriers) at(state barrierState) *barrier {
	for _, b := range bs.open {
		if b.state == state {
			return b
		}
	}
	return nil
}

// `enter` moves b into the given state. b replaces any older barrier in that state.
func (bs *barriers) enter(b *barrier, state barrierState) {
	bs.open = slices.DeleteFunc(bs.open, func(o *barrier) bool { return o == b || o.state == state && state != awaitsOutcome })
	b.state, bs.open = state, append(bs.open, b)
	if state == sealed {
		bs.lastCut, bs.halted = b.GetCheckpointId(), 0
		if b.endsJob() {
			bs.halted = b.GetCheckpointId()
		}
	}
}

// `take` removes and returns the barrier in the given state. It returns nil if there is none.
func (bs *barriers) take(state barrierState) *barrier {
	b := bs.at(state)
	bs.open = slices.DeleteFunc(bs.open, func(o *barrier) bool { return o == b })
	return b
}

// `halts` reports whether the attempt has halted at the cut of a checkpoint that ends the job (rule 6.8).
func (bs *barriers) halts() bool { return bs.halted != 0 }

// `abort` forgets checkpoint n, and reports whether it was sealed (rule 6.6). Outcomes arrive in order, and the newest outcome may
// imply earlier ones. `abort` therefore also forgets earlier barriers that have not been cut.
func (bs *barriers) abort(n uint64) (wasSealed bool) {
	if n >= bs.halted {
		bs.halted = 0
	}
	bs.open = slices.DeleteFunc(bs.open, func(b *barrier) bool {
		wasSealed = wasSealed || b.state == sealed && b.GetCheckpointId() == n
		return b.GetCheckpointId() == n || b.state < sealed && b.GetCheckpointId() < n
	})
	return wasSealed
}

// `complete` forgets the barriers up to checkpoint n that await their outcome. It returns the barrier of n, or nil if that barrier
// was not among the forgotten barriers.
func (bs *barriers) complete(n uint64) (completed *barrier) {
	bs.completed = max(bs.completed, n)
	bs.open = slices.DeleteFunc(bs.open, func(b *barrier) bool {
		if b.state == awaitsOutcome && b.GetCheckpointId() == n {
			completed = b
		}
		return b.state == awaitsOutcome && b.GetCheckpointId() <= n
	})
	return completed
}
