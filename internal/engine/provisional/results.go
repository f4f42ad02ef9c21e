package provisional

import (
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// Results stamps and withdraws the results of a window or a join. A Results stores nothing: an origin is derived from the key and
// the place of a result, and versions only increase. Withdrawing a result that was never emitted is harmless.
type Results struct {
	op     *chain.Operator
	stamps bool
	// unstampedThrough is the time up to which an earlier version of the program has emitted results without stamps.
	unstampedThrough int64
	ownLag           int64
	stale            []chain.Withdrawal
}

// OpenResults returns the Results of an operator.
func OpenResults(op *chain.Operator) *Results {
	r := &Results{op: op, stamps: op.Stamps(), ownLag: op.OwnLag()}
	if r.stamps {
		r.unstampedThrough = op.Runtime.UnstampedThrough(op.UID)
	}
	return r
}

// Stamps reports whether any operator downstream needs stamps.
func (r *Results) Stamps() bool { return r.stamps }

// MayChange reports whether a first result with timestamp `at` needs a stamp, because the operator may still change that result.
func (r *Results) MayChange(at int64) bool {
	return r.stamps && min(at, math.MaxInt64-r.ownLag)+r.ownLag > r.op.Time.FinalThrough
}

// CanStamp reports whether a result with timestamp `at` can get a stamp.
func (r *Results) CanStamp(at int64) bool { return r.stamps && at > r.unstampedThrough }

// Label returns the label for the next version of a result of the current key.
func (r *Results) Label(place stamp.Place, revision, requested bool) *slot.Label {
	s := r.next(place)
	s.Requested = requested
	return &slot.Label{Stamp: &s, Revision: revision}
}

func (r *Results) next(place stamp.Place) stamp.Stamp {
	return stamp.Stamp{Origin: stamp.OriginOf(r.op.UID, r.op.Key, place), Version: r.op.Runtime.NextNumber()}
}

// Begin must be called before each record or timer. It discards the withdrawals left by a record or timer that failed.
func (r *Results) Begin() { r.stale = r.stale[:0] }

// Withdraw retracts all results that the current key has emitted for the given place. End emits the withdrawal, after any
// replacement.
func (r *Results) Withdraw(place stamp.Place, at int64) {
	if r.CanStamp(at) {
		r.stale = append(r.stale, chain.Withdrawal{Stamp: r.next(place), Time: at})
	}
}

// End emits the withdrawals that were made since the last call to Begin.
func (r *Results) End() error {
	stale := r.stale
	r.stale = r.stale[:0]
	for _, w := range stale {
		if err := r.op.Withdraw(w); err != nil {
			return err
		}
	}
	return nil
}
