// Package sqlsink writes the results of SQL jobs to PostgreSQL, and keeps each database's record of those jobs. DESIGN.md has the rules.
package sqlsink

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Database is what this package needs of the connector postgres.
type Database interface {
	// Place names the database in messages.
	Place() string
	// IsAt reports whether the properties of another connector have the same host, port and database.
	IsAt(properties map[string]string) bool
	// Open logs in. `configure` may change the connection's settings first.
	Open(ctx context.Context, configure func(*pgconn.Config)) (*pgsession.Session, error)
	// NewBatch reads a table from the catalog, and checks that the user can write the specified rows to it.
	NewBatch(context.Context, *pgsession.Committer, TableSpec) (Batch, error)
	// Explain converts an error, which may be nil, into the form that the publisher expects.
	Explain(error) error
	// Blame turns an error that a row of a table may have caused into a problem. It returns any other error as it is.
	Blame(table string, err error) error
}

// TableSpec describes the rows of a [Batch].
type TableSpec struct {
	// Name is qualified and quoted.
	Name    string
	Columns []*planv1.Column
	Key     []string
	// OnConflict is empty, or a clause ON CONFLICT with DO NOTHING for a table without a Key.
	OnConflict string
	// IsOwned is set if the table must have the columns' exact types. HasTriggers is set if it has a user's trigger.
	IsOwned, HasTriggers bool
	// Interference is called if the table has not taken a change as it was written. An error ends the write.
	Interference func() error
}

// A Batch collects rows for one table.
type Batch interface {
	Traits() Traits
	// Add copies a row that is known to be new, a row to upsert, or the key of a row to delete. In a table that the job does not own, the
	// keys of inserted rows may repeat, and the last write wins (rule Q169).
	Add(op tuple.Op, fields []tuple.Field) error
	// Size estimates the memory of the rows.
	Size() int
	// WriteRows follows WriteDeletes, and forgets all rows.
	WriteDeletes(context.Context) error
	WriteRows(context.Context) error
	// Staged returns a batch for a plain table with the same columns.
	Staged(name string) Batch
}

// Traits is what the catalog says about the table of a [Batch].
type Traits struct {
	// Equal has the operator that compares the values of each column as its indexes do.
	Equal map[string]string
	// ReadsBack is set if policies, rules or triggers can make a statement succeed without its effect.
	HasPolicies, ReadsBack bool
	// HasCanonicalKey is set if equal keys have equal text.
	HasCanonicalKey bool
}

// target publishes one sink id of a SQL job.
type target struct {
	*pgsession.Committer
	database Database
	gate     *planv1.Gate
	results  []*result
	mode     mode
	*sessionState
	// `writing` is the result that the last statement was about, or nil.
	writing *result
}

// sessionState holds only for one session, because the next may reach another server.
type sessionState struct {
	session *pgsession.Session
	// `edits` has what the statistics of each table will count if no other session writes to it, by OID.
	edits map[uint32]int64
	// `refused` lists what the user could not create.
	refused []string
	samples samples
	pace    pace
}

// Check refuses a gate whose results cannot have their names.
func Check(gate *planv1.Gate) error {
	_, err := resultsOf(gate.GetResults(), modeOf(gate).reserved)
	return err
}

func newTarget(database Database, gate *planv1.Gate, a connector.Assignment) (_ *target, err error) {
	t := &target{database: database, gate: gate, mode: modeOf(gate), sessionState: &sessionState{}}
	open := func(ctx context.Context) (*pgsession.Session, error) {
		return connect(ctx, database, t.mode.isInstalled)
	}
	t.Committer = &pgsession.Committer{Assignment: a, Connect: open, Explain: database.Explain}
	t.results, err = resultsOf(gate.GetResults(), t.mode.reserved)
	return t, err
}

// Open returns the target of a gate. Targets of one job with the same `login` may share their connection.
func Open(database Database, gate *planv1.Gate, a connector.Assignment, login string) (publish.Target, error) {
	t, err := newTarget(database, gate, a)
	if err != nil {
		return nil, err
	}
	return t.mode.wrap(t, login), nil
}

// Probe checks that a job could commit the results of a gate, and changes nothing. `job` may be empty.
func Probe(ctx context.Context, database Database, gate *planv1.Gate, job string) (err error) {
	t, err := newTarget(database, gate, connector.Assignment{JobName: job})
	if err != nil || t.mode.isInstalled {
		return err
	}
	defer t.Close()
	if t.DB, err = t.Connect(ctx); err != nil {
		return err
	}
	return t.probe(ctx)
}

// Due implements [publish.Target].
func (t *target) Due(waiting []publish.Unit, urgent bool) (int, time.Duration) {
	if wait := t.pace.delay(waiting); wait > 0 && !urgent && t.session == t.DB {
		return 0, wait
	}
	return min(publish.Fitting(waiting, pgsession.CommitBytes), mostReleases), 0
}

// Commit implements [publish.Target].
func (t *target) Commit(ctx context.Context, expected publish.Found, next publish.Marker, out *publish.Output) error {
	if t.session != t.DB {
		t.sessionState = &sessionState{session: t.DB, samples: samples{}}
	}
	return t.Transact(ctx, expected, next, out, func() error {
		if next.Closed && t.mode.isInstalled {
			return t.forgetOldMarkers(ctx)
		}
		if out.Records() == 0 {
			return nil
		}
		if err := cmp.Or(t.DB.Exec(ctx, resultSettings), publish.At(ctx, crashpoint.Producing)); err != nil {
			return err
		}
		return t.mode.commit(ctx, t, out)
	})
}

// forgetOldMarkers keeps the closed markers of a served job's last eight generations (rule K33).
func (t *target) forgetOldMarkers(ctx context.Context) error {
	return t.DB.Query(ctx, `DELETE FROM holdfast_markers WHERE sink IN (SELECT sink FROM holdfast_markers
		WHERE split_part(sink, '/', 2) = split_part($1, '/', 2) AND strpos(marker, '"closed":true') > 0
		ORDER BY updated_at DESC OFFSET 8 FOR UPDATE SKIP LOCKED)`, t.SinkID).Err
}
