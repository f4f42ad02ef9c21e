package sqlsink

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/refcount"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// sharedConnections has the connection of each served job's sinks in this process.
var sharedConnections = refcount.New(func(idle sharedConnection) {
	if db := <-idle; db != nil {
		pgquery.HangUp(db.PG)
	}
})

// A sharedConnection holds the connection, which may be nil, while no sink uses it.
type sharedConnection chan *pgsession.Session

// sharingTarget is the sink of a served job. Each change of a view is a generation with a sink of its own, and those overlap. They take
// turns on one connection, which also keeps the server's caches warm.
type sharingTarget struct {
	*target
	idle    sharedConnection
	release func()
}

func share(t *target, login string) publish.Target {
	idle, release, _ := sharedConnections.Get(login+t.JobName, func() (sharedConnection, error) { // this function never fails
		idle := make(sharedConnection, 1)
		idle <- nil
		return idle, nil
	})
	return &sharingTarget{t, idle, release}
}

func (t *sharingTarget) borrow(ctx context.Context, use func() error) error {
	select {
	case t.DB = <-t.idle:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() {
		if t.DB != nil && t.DB.PG.TxStatus() != 'I' { // after a panic
			t.target.Close()
		}
		t.idle <- t.DB
	}()
	return use()
}

// Marker implements [publish.Target].
func (t *sharingTarget) Marker(ctx context.Context, s publish.Sequence) (f publish.Found, err error) {
	err = t.borrow(ctx, func() (err error) {
		f, err = t.target.Marker(ctx, s)
		return err
	})
	return f, err
}

// Commit implements [publish.Target].
func (t *sharingTarget) Commit(ctx context.Context, expected publish.Found, next publish.Marker, out *publish.Output) error {
	return t.borrow(ctx, func() error {
		if t.DB == nil { // another sink has lost it
			return publish.ErrRetry
		}
		return t.target.Commit(ctx, expected, next, out)
	})
}

// Close implements [publish.Target].
func (t *sharingTarget) Close() { t.release() }
