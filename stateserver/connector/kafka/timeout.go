package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// timeout is the time-out of the transactions of one publisher. It doubles when one was too
// slow, up to the bound of the brokers, which is found by halving.
type timeout struct {
	now time.Duration
	// refused is the shortest that the brokers did not take; 0: none.
	refused time.Duration
	// taken is the longest that they did.
	taken time.Duration
}

// finest is how near to the brokers' bound is near enough.
const finest = time.Second

// tooSlowError is a unit for which the longest transaction is too short.
type tooSlowError struct {
	unit    publish.Unit
	timeout time.Duration
	err     error
}

func (e *tooSlowError) Error() string {
	return fmt.Sprintf("the %d bytes of checkpoint %d were not sent within %s, the longest transaction that the brokers allow; raise their transaction.max.timeout.ms",
		e.unit.Size, e.unit.ID, e.timeout.Truncate(time.Second))
}
func (e *tooSlowError) Unwrap() error { return e.err }

// accepted notes that the brokers take the time-out.
func (t *timeout) accepted() { t.taken = max(t.taken, t.now) }

// invalid notes that they do not, and makes it shorter.
func (t *timeout) invalid() {
	t.refused = t.now
	if t.taken >= t.now {
		t.taken = 0 // the bound was lowered
	}
	t.now = max(t.taken+(t.refused-t.taken)/2, time.Millisecond)
	if t.refused-t.taken <= finest && t.taken > 0 {
		t.now = t.taken
	}
}

// failed judges a transaction that began at some time and did not end well: one that was
// over its time makes the next ones longer. False: it cannot be any longer.
func (t *timeout) failed(began time.Time, err error) bool {
	if began.IsZero() || time.Since(began) < t.now || !ended(err) {
		return true
	}
	switch {
	case t.refused == 0:
		t.now *= 2
	case t.refused-t.now <= finest:
		return false
	default:
		t.now += (t.refused - t.now) / 2
	}
	return true
}

// ended reports whether the coordinator may have ended the transaction by itself.
func ended(err error) bool {
	for _, code := range []error{
		kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.InvalidTxnState, kerr.InvalidProducerIDMapping,
		kerr.TransactionAbortable, kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber, kerr.ConcurrentTransactions,
	} {
		if errors.Is(err, code) {
			return true
		}
	}
	return false
}
