package capture

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// With * in synchronous_standby_names, a stream that confirms a position counts as a synchronous standby. Commits would wait for the job,
// or be acknowledged although no real standby has them. So the stream stays mute there, and a query advances the slot instead.

const (
	// anyStandby is the condition that the server accepts any name for a synchronous standby.
	anyStandby = "strpos(current_setting('synchronous_standby_names'), '*') > 0"
	// advanceEvery is how long a mute stream runs after it has caught up. lastAdvanceLimit bounds the query of a reader that closes.
	advanceEvery, lastAdvanceLimit = 30 * time.Second, 2 * time.Second
	objectInUse                    = "55006"
)

// takeSample asks where the server's log ends, and whether the stream must be mute.
func (r *Reader) takeSample(ctx context.Context) error {
	var row struct {
		Flushed LSN
		Mute    bool
	}
	if err := r.DB.Get(ctx, &row, "SELECT pg_current_wal_flush_lsn() AS flushed, "+anyStandby+" AS mute"); err != nil {
		return err
	}
	r.sample = row.Flushed
	r.stream.mu.Lock()
	defer r.stream.mu.Unlock()
	r.stream.mute = row.Mute
	return nil
}

// `owes` reports whether a mute stream has left a completed checkpoint unconfirmed.
func (s *stream) owes() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mute && s.committed() > s.confirmed
}

// advanceIfDue interrupts a mute stream between two transactions, because no query can advance a slot that is in use.
func (r *Reader) advanceIfDue(ctx context.Context) error {
	if r.nextAdvance.IsZero() || time.Now().Before(r.nextAdvance) || r.Stored.At.inside() || r.decoder.stop != 0 || !r.stream.owes() {
		return nil
	}
	if r.hasTemporarySlot() {
		if r.Stored.At.Next-r.firstConfirmed < mutePatience {
			return nil
		}
		return Waiting("the temporary slot is replaced, because it cannot advance while any connection counts as a synchronous standby")
	}
	if err := r.closeAndAdvance(ctx); err != nil {
		return err
	}
	s, err := r.readSlot(ctx, r.DB)
	if err != nil {
		return err
	}
	replication, err := r.DialReplication(ctx)
	if err != nil {
		return err
	}
	err = r.follow(ctx, replication, s, true)
	if r.stream == nil {
		pgquery.HangUp(replication)
	}
	return err
}

// closeAndAdvance closes the stream, and advances the slot to the newest completed checkpoint once the server has freed the slot.
func (r *Reader) closeAndAdvance(ctx context.Context) error {
	committed := r.stream.committed()
	r.stream.close()
	r.stream, r.lostAt = nil, time.Now()
	for pauses, tries := backoff.New(5*time.Millisecond, 200*time.Millisecond), 0; ; tries++ {
		if err := r.advanceSlot(ctx, r.DB, committed); tries == 20 || !pgquery.HasCode(err, objectInUse) {
			return err
		}
		if err := pauses.Wait(ctx); err != nil {
			return err
		}
	}
}
