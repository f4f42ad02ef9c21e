package postgres

import (
	"context"
	"fmt"
)

// positionTable is what one commit knows of holdfast_positions.
type positionTable struct {
	// hasRegistry is set if the user can see which jobs write which tables.
	hasRegistry bool
	// isWide is set if the table has the columns read_lsn and follows, which release 0.4.0 did not create.
	isWide, mayAlter bool
}

const positionTableQuery = `SELECT has_table_privilege(to_regclass('holdfast_owners'), 'SELECT') AND has_table_privilege(to_regclass('holdfast_targets'), 'SELECT'),
	EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'follows'), pg_has_role(relowner, 'USAGE')
	FROM pg_class c WHERE oid = $1::text::regclass`

// writePositions records up to which position of each source the results are complete.
func (c *sqlCommit) writePositions(ctx context.Context) error {
	db := c.to.db
	err := positions.ensure(ctx, db)
	if err == nil && c.cleared { // an earlier query may have had other sources
		err = db.query(ctx, "DELETE FROM holdfast_positions WHERE job = $1", c.to.JobName).Err
	}
	if err != nil {
		return err
	}
	r := db.query(ctx, positionTableQuery, positions.name)
	if r.Err != nil {
		return r.Err
	}
	table := positionTable{isTrue(r.Rows[0][0]), isTrue(r.Rows[0][1]), isTrue(r.Rows[0][2])}
	for source, position := range c.positions {
		if err := table.write(ctx, c.to, source, position); err != nil {
			return err
		}
	}
	if c.now == "" {
		return nil
	}
	return c.writeNow(ctx)
}

// write records that a source has been read up to a position, which may be empty.
func (p *positionTable) write(ctx context.Context, to *target, source, read string) (err error) {
	var newest sample
	var high, low uint64
	if n, _ := fmt.Sscanf(read, "%X/%X", &high, &low); n == 2 && p.hasRegistry {
		newest, err = to.sample(ctx, source)
	}
	if err == nil && newest.Upstream != nil && !p.isWide && p.mayAlter {
		err = p.widen(ctx, to.db)
	}
	if err != nil {
		return err
	}
	position, update := read, "excluded.lsn"
	if limit, known := to.samples.limit(to.db, source, newest, high<<32|low); !known {
		position, update = "0/0", fmt.Sprintf("least(coalesce(p.lsn, '0/0'), '%s')", formatPosition(min(limit, high<<32|low)))
	} else if limit < high<<32|low {
		position = formatPosition(limit)
	}
	columns, values, args := "", "", []string{to.JobName, source, position}
	if p.isWide {
		columns, values = ", read_lsn, follows", ", nullif($4, '')::pg_lsn, (SELECT jobs FROM json_to_record($5) r (jobs text[]))"
		update += ", read_lsn = excluded.read_lsn, follows = excluded.follows"
		args = append(args, read, jsonOf(map[string]any{"jobs": newest.Jobs}))
	}
	return to.db.query(ctx, "INSERT INTO holdfast_positions AS p (job, source, lsn, committed_at"+columns+") "+
		"VALUES ($1, $2, nullif($3, '')::pg_lsn, clock_timestamp()"+values+") "+
		"ON CONFLICT (job, source) DO UPDATE SET committed_at = excluded.committed_at, lsn = "+update, args...).Err
}

func formatPosition(at uint64) string { return fmt.Sprintf("%X/%X", at>>32, uint32(at)) }

// widen adds the missing columns. While anybody uses the table, it leaves that to a later commit.
func (p *positionTable) widen(ctx context.Context, db *connection) error {
	err := db.exec(ctx, `SAVEPOINT widen; LOCK holdfast_positions NOWAIT;
		ALTER TABLE holdfast_positions ADD IF NOT EXISTS read_lsn pg_lsn, ADD IF NOT EXISTS follows text[]`)
	p.isWide = err == nil
	if hasCode(err, lockNotAvailable) {
		return db.exec(ctx, "ROLLBACK TO widen")
	}
	return err
}

// writeNow records now() beside the positions. It adds the column to a table that lacks it.
func (c *sqlCommit) writeNow(ctx context.Context) error {
	db := c.to.db
	r := db.query(ctx, "SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass($1) AND attname = 'now'", positions.name)
	err := r.Err
	if err == nil && len(r.Rows) == 0 {
		err = db.exec(ctx, "ALTER TABLE holdfast_positions ADD COLUMN IF NOT EXISTS now timestamptz")
	}
	if err != nil {
		return err
	}
	return db.query(ctx, "UPDATE holdfast_positions SET now = $2::timestamptz WHERE job = $1", c.to.JobName, c.now).Err
}
