package pgcompute

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// DefaultTimeout is the usual limit of one statement.
	DefaultTimeout = 30 * time.Second
	// maxSessions limits the connections of a pool.
	maxSessions = 2
)

// Pool has a node's connections to the database of one plan, and opens them on demand. It is safe for concurrent use.
type Pool struct {
	env     *connector.Env
	timeout time.Duration
	// `busy` counts the sessions in use.
	busy *semaphore.Weighted
	idle chan *Session
	// `owned` is held while a batch runs as the owner of its view. Such batches take turns, so that they need one connection.
	owned *semaphore.Weighted
}

// NewPool returns a pool that closes its connections when ctx ends. The caller must have authorized the plan's database and secrets.
func NewPool(ctx context.Context, env *connector.Env, timeout time.Duration) *Pool {
	p := &Pool{env: env, timeout: timeout, busy: semaphore.NewWeighted(maxSessions), idle: make(chan *Session, maxSessions), owned: semaphore.NewWeighted(1)}
	context.AfterFunc(ctx, p.close)
	return p
}

// Compute is like [Session.Compute]. Its context must end no later than the pool's.
func (p *Pool) Compute(ctx context.Context, b *catalog.Batch) (err error) {
	if ownerOf(b) != "" {
		if err := p.owned.Acquire(ctx, 1); err != nil {
			return err
		}
		defer p.owned.Release(1)
	}
	if err := p.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer p.busy.Release(1)
	s := &Session{Timeout: p.timeout}
	select {
	case s = <-p.idle:
	default:
	}
	if s.Conn == nil || s.Conn.IsClosed() {
		if s.Conn, err = p.connect(ctx, b.Operator.Database.GetProperties()); err != nil {
			return unanswered{err}
		}
	}
	defer func() { p.idle <- s }()
	return s.Compute(ctx, b)
}

func (p *Pool) connect(ctx context.Context, properties map[string]string) (*pgconn.PgConn, error) {
	database, err := postgres.DatabaseOf(properties)
	if err != nil {
		return nil, err
	}
	return database.Connect(ctx, p.env, func(config *pgconn.Config) {
		config.ValidateConnect = nil // the user may be read-only
		config.RuntimeParams["application_name"] = "holdfast delegate"
	})
}

func (p *Pool) close() {
	_ = p.busy.Acquire(context.Background(), maxSessions) // that context never ends
	for len(p.idle) > 0 {
		pgquery.HangUp((<-p.idle).Conn)
	}
}
