package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// `progress` has a row for each build, and one without a build for the position of their job.
var progress = ownTable{"holdfast_progress", "series text, build text, job text NOT NULL, name text NOT NULL, token text NOT NULL, lsn pg_lsn, " +
	"hold text, problem text, locked boolean NOT NULL, committed_at timestamptz NOT NULL, PRIMARY KEY (series, build)", allPrivileges}

// Progress is a row of holdfast_progress.
type Progress struct {
	Build string `json:"build"`
	Name  string `json:"name"`
	Token string `json:"token"`
	// LSN is empty while the build has the job's position.
	LSN string `json:"lsn,omitempty"`
	// Hold says why the gate keeps changes back, and Problem why the build is lost. Locked is set while it has a backlog.
	Hold        string    `json:"hold,omitempty"`
	Problem     string    `json:"problem,omitempty"`
	Locked      bool      `json:"locked"`
	CommittedAt time.Time `json:"committed_at,omitzero"`
}

// noPosition is the position of a build whose table has none of its results.
const noPosition = "0/0"

// HasReleased reports whether the build has had its first result.
func (p Progress) HasReleased() bool { return p.Token != "" && p.Token != noRelease }

func readProgress(ctx context.Context, db *connection, series string) (all map[string]Progress, _ error) {
	found := db.query(ctx, "SELECT coalesce(json_object_agg(build, p), '{}') FROM holdfast_progress p WHERE series = $1", series)
	if found.Err != nil {
		return nil, found.Err
	}
	err := json.Unmarshal(found.Rows[0][0], &all)
	return all, err
}

// servingLock is the key of the advisory lock that keeps two served jobs from writing at once.
const servingLock = registryLock + 1

func (c *buildCommit) loadProgress(ctx context.Context) (err error) {
	db := c.to.db
	if c.to.gate.Declared {
		err = db.exec(ctx, fmt.Sprintf("SET LOCAL idle_in_transaction_session_timeout = '1min'; SELECT pg_advisory_xact_lock(%d)", int64(servingLock)))
	} else if err = progress.ensure(ctx, db); err == nil {
		err = backlog.ensure(ctx, db)
	}
	if err == nil {
		c.stored, err = readProgress(ctx, db, c.to.gate.Series)
	}
	return err
}

// positionOf returns the LSN of a build's row after the commit.
func (c *buildCommit) positionOf(b *build) string {
	stored, known := c.stored[b.Id]
	switch {
	case b.isWritable() && b.next.Hold == "" && !b.own:
		return ""
	case b.isWritable() && b.reached != "":
		return b.reached
	case !known:
		return noPosition
	}
	return cmp.Or(stored.LSN, c.stored[""].LSN, noPosition)
}

// forgetBuilds removes the builds that the plan $3 lacks, and those whose tables the builds $4 have taken, with their backlogs.
const forgetBuilds = `WITH gone AS (DELETE FROM holdfast_progress
	WHERE series = $1 AND NOT $3::jsonb ? build OR series <> $1 AND job = $2 AND $4::jsonb <> '{}' OR build <> $4::jsonb ->> name RETURNING build)
DELETE FROM holdfast_backlog WHERE build IN (TABLE gone)`

const upsertProgress = `INSERT INTO holdfast_progress (series, build, job, name, token, lsn, hold, problem, locked, committed_at)
SELECT $1, build, $2, name, token, lsn, hold, problem, locked, clock_timestamp()
FROM json_to_recordset($3) given (build text, name text, token text, lsn pg_lsn, hold text, problem text, locked bool)
ON CONFLICT (series, build) DO UPDATE SET token = excluded.token, lsn = excluded.lsn, hold = excluded.hold, problem = excluded.problem,
	locked = excluded.locked, committed_at = excluded.committed_at`

// storeProgress writes the rows that have changed.
func (c *buildCommit) storeProgress(ctx context.Context) error {
	changed, kept, taken := []Progress{{LSN: c.position}}, []string{""}, map[string]string{}
	for _, b := range c.buildsWhere(func(b *build) bool { return b.from != "" }) {
		kept = append(kept, b.Id)
		b.next.LSN = c.positionOf(b)
		b.next.CommittedAt = c.stored[b.Id].CommittedAt
		if b.next.Problem != "" && b.next.Problem == c.stored[b.Id].Problem {
			continue
		}
		if b.next != c.stored[b.Id] {
			changed = append(changed, b.next)
		}
		if b.cleared && b.isWritable() {
			taken[b.next.Name] = b.Id
		}
	}
	isNew := func(id string) bool { return c.stored[id].CommittedAt.IsZero() }
	regrouped := len(taken) > 0 || len(kept) != len(c.stored) || slices.ContainsFunc(kept, isNew)
	series, job := c.to.gate.Series, c.to.JobName
	if regrouped {
		if err := c.to.db.query(ctx, forgetBuilds, series, job, jsonOf(kept), jsonOf(taken)).Err; err != nil {
			return err
		}
	}
	if err := c.to.db.query(ctx, upsertProgress, series, job, jsonOf(changed)).Err; err != nil || c.to.gate.Declared {
		return err
	}
	hasNews := len(changed) > 1 || slices.ContainsFunc(c.builds, func(b *build) bool { return b.next.Locked })
	c.to.pace.wrote(hasNews, len(c.positions)+len(kept)-1)
	return c.writePositions(ctx, regrouped)
}

// writePositions gives each view of a script that is behind its job a row of its own in holdfast_positions.
func (c *buildCommit) writePositions(ctx context.Context, regrouped bool) error {
	for _, b := range c.builds {
		if b.from != "" && b.next.LSN != "" && (b.next.HasReleased() || b.Replaces != "" || c.to.gate.Independent) {
			c.positions[b.result.planned] = b.next.LSN
		}
		regrouped = regrouped || b.next.LSN == "" && c.stored[b.Id].LSN != ""
	}
	return (&sqlCommit{to: c.to, positions: c.positions, now: c.now, cleared: regrouped}).writePositions(ctx)
}
