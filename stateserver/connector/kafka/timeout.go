package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// timeout is the transaction timeout of one publisher. The timeout doubles whenever a transaction was too slow, up to the brokers'
// maximum. The publisher finds that maximum by bisection.
type timeout struct {
	now time.Duration
	// `refused` is the shortest timeout that the brokers have refused, or 0.
	refused time.Duration
	// `taken` is the longest timeout that the brokers have accepted.
	taken time.Duration
}

// `finest` is the precision of the search for the brokers' maximum.
const finest = time.Second

// tooSlowError reports a unit that cannot be published within the longest allowed transaction.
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

// `accepted` records that the brokers accept the current timeout.
func (t *timeout) accepted() { t.taken = max(t.taken, t.now) }

// `invalid` records that the brokers refuse the current timeout, and shortens the timeout.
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

// `failed` handles a failed transaction that started at `began`. It raises the timeout if the transaction ran out of time. It
// returns false if the timeout is already at its maximum.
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

// `ended` reports whether err suggests that the coordinator has ended the transaction on its own.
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
