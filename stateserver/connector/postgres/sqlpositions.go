package postgres

import "context"

// writePositions records how far each source has been read.
func (c *sqlCommit) writePositions(ctx context.Context) error {
	db := c.to.db
	err := positions.ensure(ctx, db)
	if err == nil && c.cleared { // an earlier query may have had other sources
		err = db.query(ctx, "DELETE FROM holdfast_positions WHERE job = $1", c.to.JobName).Err
	}
	for source, position := range c.positions {
		if err != nil {
			break
		}
		err = db.query(ctx, `INSERT INTO holdfast_positions (job, source, lsn, committed_at) VALUES ($1, $2, nullif($3, '')::pg_lsn, clock_timestamp())
			ON CONFLICT (job, source) DO UPDATE SET lsn = excluded.lsn, committed_at = excluded.committed_at`, c.to.JobName, source, position).Err
	}
	if err != nil || c.now == "" {
		return err
	}
	return c.writeNow(ctx)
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
