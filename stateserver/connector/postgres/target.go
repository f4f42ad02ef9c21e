package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// keyedCommitBytes limits a transaction if the sink has a key, because a larger one can combine more changes of the same key.
const keyedCommitBytes = 256 << 20

// target publishes one sink id of a program to a table.
type target struct {
	config
	*pgsession.Committer
	// emptyLedgerAt is the marker of this publisher's last commit, if that commit left no provisional rows.
	emptyLedgerAt string
	// waitingSince is when the current commit first waited for another sink, or zero.
	waitingSince time.Time
}

func newTarget(c config, a connector.Assignment, env *connector.Env) *target {
	open := func(ctx context.Context) (*pgsession.Session, error) {
		return c.connect(ctx, env, func(*pgconn.Config) {})
	}
	return &target{config: c, Committer: &pgsession.Committer{Assignment: a, Connect: open, Explain: c.explain}}
}

// Due implements [publish.Target].
func (t *target) Due(waiting []publish.Unit, _ bool) (int, time.Duration) {
	if len(t.Key) > 0 {
		return publish.Fitting(waiting, keyedCommitBytes), 0
	}
	return publish.Fitting(waiting, pgsession.CommitBytes), 0
}

// Commit implements [publish.Target].
func (t *target) Commit(ctx context.Context, expected publish.Found, next publish.Marker, out *publish.Output) error {
	var l *ledger
	err := t.Transact(ctx, expected, next, out, func() (err error) {
		if len(t.Key) > 0 && len(out.Units) > 0 {
			l, err = openLedger(ctx, t, expected.Version == t.emptyLedgerAt)
		}
		if err == nil && (out.Records() > 0 || l != nil && l.used) {
			err = write(ctx, t, out, l)
		}
		return err
	})
	if err == nil {
		t.waitingSince = time.Time{}
	}
	if err == nil && l != nil && !l.used {
		t.emptyLedgerAt = next.Text(t.SinkID)
	}
	return err
}
