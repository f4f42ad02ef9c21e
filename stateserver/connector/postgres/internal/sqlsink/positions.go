package sqlsink

import (
	"context"
	"fmt"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// positionTable is what one commit knows of holdfast_positions.
type positionTable struct {
	// hasRegistry is set if the user can see which jobs write which tables.
	hasRegistry bool
	// isWide is set if the table has the columns read_lsn and follows, which release 0.4.0 did not create.
	isWide, mayAlter bool
}

const positionTableQuery = `SELECT has_table_privilege(to_regclass('holdfast_owners'), 'SELECT') AND has_table_privilege(to_regclass('holdfast_targets'), 'SELECT'),
	EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'follows'), pg_has_role(relowner, 'USAGE'),
	EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'now')
	FROM pg_class c WHERE oid = $1::text::regclass`

// `positions` is what one commit records in holdfast_positions.
type positions struct {
	bySource map[string]string
	// `now` is the value of now() in the last release, or "".
	now string
	// areNew is set if the job may have rows for other sources, as after a change of its query.
	areNew bool
}

// note takes the position in an Open.
func (p *positions) note(r *tuple.Record) {
	source := ""
	if len(r.New) > 0 {
		source = string(r.New[0].Text)
	}
	p.bySource[source] = r.Text
	if len(r.New) > 1 {
		p.now = string(r.New[1].Text)
	}
}

// write records up to which position of each source the results are complete.
func (p *positions) write(ctx context.Context, to *target) error {
	db := to.DB
	err := pgsession.Positions.Ensure(ctx, db)
	if err == nil && p.areNew {
		err = db.Query(ctx, "DELETE FROM holdfast_positions WHERE job = $1", to.JobName).Err
	}
	if err != nil {
		return err
	}
	r := db.Query(ctx, positionTableQuery, pgsession.Positions.Name)
	if r.Err != nil {
		return r.Err
	}
	table := positionTable{pgsession.IsTrue(r.Rows[0][0]), pgsession.IsTrue(r.Rows[0][1]), pgsession.IsTrue(r.Rows[0][2])}
	for source, position := range p.bySource {
		if err := table.write(ctx, to, source, position); err != nil {
			return err
		}
	}
	if p.now == "" {
		return nil
	}
	if !pgsession.IsTrue(r.Rows[0][3]) { // an administrator may have created the table without that column
		if err := db.Exec(ctx, "ALTER TABLE holdfast_positions ADD COLUMN IF NOT EXISTS now timestamptz"); err != nil {
			return err
		}
	}
	return db.Query(ctx, "UPDATE holdfast_positions SET now = $2::timestamptz WHERE job = $1", to.JobName, p.now).Err
}

// write records that a source has been read up to a position, which may be empty.
func (p *positionTable) write(ctx context.Context, to *target, source, read string) (err error) {
	var newest sample
	at, invalid := pglogrepl.ParseLSN(read)
	if invalid == nil && p.hasRegistry {
		newest, err = to.sample(ctx, source)
	}
	if err == nil && newest.Upstream != nil && !p.isWide && p.mayAlter {
		err = p.widen(ctx, to.DB)
	}
	if err != nil {
		return err
	}
	position, update := read, "excluded.lsn"
	if limit, known := to.samples.limit(source, newest, uint64(at)); !known {
		position, update = "0/0", fmt.Sprintf("least(coalesce(p.lsn, '0/0'), '%s')", min(pglogrepl.LSN(limit), at))
	} else if limit < uint64(at) {
		position = pglogrepl.LSN(limit).String()
	}
	columns, values, args := "", "", []string{to.JobName, source, position}
	if p.isWide {
		columns, values = ", read_lsn, follows", ", nullif($4, '')::pg_lsn, (SELECT jobs FROM json_to_record($5) r (jobs text[]))"
		update += ", read_lsn = excluded.read_lsn, follows = excluded.follows"
		args = append(args, read, pgquery.JSON(map[string]any{"jobs": newest.Jobs}))
	}
	return to.DB.Query(ctx, "INSERT INTO holdfast_positions AS p (job, source, lsn, committed_at"+columns+") "+
		"VALUES ($1, $2, nullif($3, '')::pg_lsn, clock_timestamp()"+values+") "+
		"ON CONFLICT (job, source) DO UPDATE SET committed_at = excluded.committed_at, lsn = "+update, args...).Err
}

// widen adds the missing columns. While anybody uses the table, it leaves that to a later commit.
func (p *positionTable) widen(ctx context.Context, db *pgsession.Session) error {
	err := db.Exec(ctx, `SAVEPOINT widen; LOCK holdfast_positions NOWAIT;
		ALTER TABLE holdfast_positions ADD IF NOT EXISTS read_lsn pg_lsn, ADD IF NOT EXISTS follows text[]`)
	p.isWide = err == nil
	if pgquery.HasCode(err, pgquery.LockNotAvailable) {
		return db.Exec(ctx, "ROLLBACK TO widen")
	}
	return err
}
