package postgres

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

const (
	// commitBytes is the maximum size of a transaction, unless a single checkpoint's output is larger. keyedCommitBytes applies
	// instead if the sink has a key, because a larger transaction can combine more changes of the same key.
	commitBytes, keyedCommitBytes = 64 << 20, 256 << 20
	// firstLockTimeout is how long a commit waits for the lock on the marker's row. After that time, the commit suspects that a
	// zombie publisher holds the lock.
	firstLockTimeout = 2 * time.Second
)

// target publishes one sink id to a table.
type target struct {
	config
	connector.Assignment
	env         *connector.Env
	db          *connection // nil after an error
	lockTimeout time.Duration
	// emptyLedgerAt is the marker of this publisher's last commit, if that commit left no provisional rows.
	emptyLedgerAt string
	// lacksLedger is set once the user has been told that the ledger cannot be created.
	lacksLedger bool
	size        statementSize
	samples     samples
	// waitingSince is when the current commit first waited for another sink, or zero.
	waitingSince time.Time
	pace         pace
	// `writing` is the result of a SQL job that the last statement was about, or nil.
	writing *result
}

// Marker implements [publish.Target].
func (t *target) Marker(ctx context.Context, _ publish.Sequence) (f publish.Found, err error) {
	if t.db != nil && t.db.pg.TxStatus() != 'I' { // after a panic, the marker of an open transaction must not be read
		t.Close()
	}
	if t.db == nil {
		t.db, err = connect(ctx, t.config, t.env)
		if err == nil && t.gate != nil {
			err = t.db.checkDirect(ctx)
		}
	}
	if err == nil {
		f, err = readMarker(ctx, t.db, t.SinkID)
	}
	return f, t.ended(err)
}

// Due implements [publish.Target].
func (t *target) Due(waiting []publish.Unit, urgent bool) (int, time.Duration) {
	if wait := t.pace.delay(waiting); wait > 0 && !urgent {
		return 0, wait
	}
	if t.gate != nil {
		return min(publish.Fitting(waiting, commitBytes), mostReleases), 0
	}
	if len(t.Key) > 0 {
		return publish.Fitting(waiting, keyedCommitBytes), 0
	}
	return publish.Fitting(waiting, commitBytes), 0
}

// Commit implements [publish.Target].
func (t *target) Commit(ctx context.Context, expected publish.Found, next publish.Marker, out *publish.Output) error {
	err := t.begin(ctx, expected, next)
	var l *ledger
	if err == nil && len(t.Key) > 0 && len(out.Units) > 0 {
		l, err = openLedger(ctx, t, expected.Version == t.emptyLedgerAt)
	}
	if err == nil && (out.Records() > 0 || l != nil && l.used) {
		err = write(ctx, t, out, l)
	}
	if err == nil && len(out.Units) > 0 {
		err = publish.At(ctx, crashpoint.OffsetsSent)
	}
	if err == nil {
		err = t.db.exec(ctx, "COMMIT")
	}
	if err == nil {
		t.size.committed()
		t.waitingSince = time.Time{}
	}
	if err == nil && l != nil && !l.used {
		t.emptyLedgerAt = next.Text(t.SinkID)
	}
	return t.ended(err)
}

// begin starts the transaction, and updates the marker within that transaction.
func (t *target) begin(ctx context.Context, expected publish.Found, next publish.Marker) error {
	if err := t.db.exec(ctx, fmt.Sprintf(`BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL application_name = '%s'; SET LOCAL lock_timeout = %d;
		SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'`,
		applicationName(t.SinkID), t.lockTimeout.Milliseconds())); err != nil {
		return err
	}
	moved, err := moveMarker(ctx, t.db, t.SinkID, expected.Version, next)
	switch {
	case codeOf(err) == lockNotAvailable && t.Current(ctx):
		return cmp.Or(t.endZombies(ctx), err)
	case err == nil && !moved:
		t.Fenced()
		return publish.ErrRetry
	}
	return err
}

// applicationName returns the application_name that marks the transactions of a sink id. The id itself cannot be used, because
// it may exceed the 63 bytes that the server keeps.
func applicationName(sinkID string) string {
	return fmt.Sprintf("holdfast %.16x", sha256.Sum256([]byte(sinkID)))
}

// endZombies terminates the other transactions of this sink id. It also doubles the lock timeout, because after a fork two
// publishers are both current and would otherwise keep terminating each other.
func (t *target) endZombies(ctx context.Context) error {
	t.lockTimeout = min(2*t.lockTimeout, t.Timeout/2)
	if err := t.db.exec(ctx, "ROLLBACK"); err != nil {
		return err
	}
	r := t.db.query(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1 AND datname = current_database() AND pid <> pg_backend_pid()", applicationName(t.SinkID))
	if len(r.Rows) > 0 {
		t.Log.Warn("ended the transaction of an earlier publisher, which kept the marker locked")
	}
	return r.Err
}

// `ended` drops the connection after an error, and explains the error.
func (t *target) ended(err error) error {
	if err != nil {
		t.Close()
	}
	return t.explain(err)
}

// Close implements [publish.Target].
func (t *target) Close() {
	if t.db != nil {
		t.db.close()
		t.db = nil
		t.pace = pace{}
	}
}
