package slot

import (
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// barrierState is the place of a barrier on its way through an attempt. A barrier goes through the states in this order, and may skip
// the first two.
type barrierState uint8

const (
	// awaitsCut: the cut waits for the positions of the source or, without checkpoints, for the output before it (rule 6.11).
	awaitsCut barrierState = iota
	// awaitsEndOfTime: the job drains, and time goes to its end before the cut (rule 15.4).
	awaitsEndOfTime
	// sealed: the cut is made, and the changes before it are being flushed.
	sealed
	// awaitsOutcome: CheckpointReady is sent, and the coordinator has not yet decided (rule 6.7).
	awaitsOutcome
)

// barrier is one checkpoint in an attempt.
type barrier struct {
	*holdfastv1.Barrier
	state barrierState
	// The rest is taken at the cut. ends are where the splits ended then, as far as the source knew, and output has the marks of the sinks.
	positions []source.Position
	ends      []int64
	operator  operatorSnapshot
	totals    []*holdfastv1.OperatorTotals
	output    []mark
}

// endsJob reports whether the job ends with the checkpoint.
func (b *barrier) endsJob() bool { return b.GetThen() > holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE }

// barriers has the checkpoints of an attempt that are not decided. Several may await their outcome; each other state has at most one.
type barriers struct {
	open []*barrier
	// lastCut and completed are the newest checkpoints that were cut, and that are known to be completed.
	lastCut, completed uint64
	// halted is the checkpoint after whose cut nothing is processed unless it is aborted, or 0.
	halted uint64
}

// at returns the oldest barrier in a state, or nil.
func (bs *barriers) at(state barrierState) *barrier {
	for _, b := range bs.open {
		if b.state == state {
			return b
		}
	}
	return nil
}

// enter puts a barrier into a state, where it replaces an older one.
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

// take removes the barrier in a state and returns it, or nil.
func (bs *barriers) take(state barrierState) *barrier {
	b := bs.at(state)
	bs.open = slices.DeleteFunc(bs.open, func(o *barrier) bool { return o == b })
	return b
}

// halts reports whether the attempt stands still after the cut of a checkpoint with which the job ends (rule 6.8).
func (bs *barriers) halts() bool { return bs.halted != 0 }

// abort forgets a checkpoint, and reports whether it was sealed (rule 6.6). Outcomes come in order and the newest may stand for
// earlier ones, so earlier barriers that are not cut are forgotten too.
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

// complete forgets the barriers up to checkpoint n that await their outcome. It returns the barrier of n, or nil if that was not among them.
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
