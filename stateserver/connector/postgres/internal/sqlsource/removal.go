package sqlsource

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/region"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// proofPause is the least time between two tries to find the regions of a departure empty.
	proofPause = 200 * time.Millisecond
	// defaultDetachPatience is how long a removal waits for the second half of DETACH PARTITION CONCURRENTLY, which may never come.
	defaultDetachPatience = 30 * time.Second
)

// A removal is what one connection knows about the departure of a table's partitions (rule P28). None of it is stored.
type removal struct {
	began, nextTry time.Time
	// `empty` is a snapshot in which the table has no row within the regions of the partitions `proven`. It may be nil.
	empty  *capture.Snapshot
	proven []uint32

	// The tests were compiled for the shape `compiled`.
	compiled             *capture.Shape
	session              *value.Session
	isDeparted, isSteady region.Test
}

// removalOf returns the removal that a table waits for, or nil.
func (r *consumer) removalOf(t *capture.Followed) *removal {
	if !t.Partitioned() {
		return nil
	}
	s := r.ShapeOf(t)
	if s == nil || s.Departure == nil {
		return nil
	}
	if r.removals[t] == nil {
		r.removals[t] = &removal{began: time.Now()}
	}
	m := r.removals[t]
	if !slices.Equal(m.proven, s.Departure.Parts) {
		m.empty = nil
	}
	return m
}

// removalHold says why a table has rows that the database no longer has, or returns "".
func (r *consumer) removalHold(t *capture.Followed) string {
	if r.removalOf(t) == nil {
		return ""
	}
	hold := "removing the rows of a former partition of " + t.Name
	if r.isDetaching(t) {
		return hold + "; DETACH PARTITION CONCURRENTLY has not finished"
	}
	if r.Waits != "" {
		return hold + "; " + r.Waits
	}
	return hold
}

// firstRemovalHold is like removalHold, for any table.
func (r *consumer) firstRemovalHold() string { return cmp.Or(lists.Map(r.Tables, r.removalHold)...) }

// isDetaching reports whether a partition that has left the table may still have writers, whose changes are published as the table's.
func (r *consumer) isDetaching(t *capture.Followed) bool {
	return slices.ContainsFunc(t.Detaching, func(oid uint32) bool { return slices.Contains(r.ShapeOf(t).Departure.Parts, oid) })
}

// dueRemoval returns a table whose removal can take its next step, or nil.
func (r *consumer) dueRemoval() *capture.Followed {
	for _, t := range r.Tables {
		switch m := r.removalOf(t); {
		case m == nil || r.DB == nil:
		case t.Reading != nil:
			return t
		case m.empty != nil:
			if r.Stored.At.Next >= m.empty.End {
				return t
			}
		case r.isDetaching(t):
			if time.Since(m.began) > r.detachPatience {
				return t
			}
		case time.Now().After(m.nextTry):
			return t
		}
	}
	return nil
}

// advanceRemoval takes the step that dueRemoval has found.
func (r *consumer) advanceRemoval(ctx context.Context, b *source.Batch, t *capture.Followed) error {
	m := r.removalOf(t)
	switch {
	case t.Reading != nil:
		return abandonRemoval(t, "while the table was read")
	case r.isDetaching(t):
		return abandonRemoval(t, "and DETACH PARTITION CONCURRENTLY has not finished")
	case m.empty == nil:
		defer func() { m.nextTry = time.Now().Add(proofPause) }()
		return planOf(t.Table).blame(r.proveEmpty(ctx, t, m))
	}
	regions := pgquery.JSON(r.ShapeOf(t).DepartedRegions())
	r.emitRecord(b, &sqltuple.Record{Op: sqltuple.DeleteWithin, Table: planOf(t.Table).index, Text: regions})
	r.EndDeparture(t)
	delete(r.removals, t)
	r.status.verified = 0 // the proof has missed the rows of a partition that was dropped just after its snapshot
	r.Options.Logger.Info("the rows of former partitions are removed", "table", t.Name, "partitions", len(m.proven))
	return nil
}

// abandonRemoval has the table read again instead.
func abandonRemoval(t *capture.Followed, why string) error {
	t.Spoiled = fmt.Sprintf("a partition of %s was detached or dropped, %s", t.Name, why)
	return healing(t.Spoiled)
}

// proveEmpty looks for rows within the departure's regions, and records the snapshot if there are none. It does nothing if it gets no
// snapshot that counts, or no lock.
func (r *consumer) proveEmpty(ctx context.Context, t *capture.Followed, m *removal) error {
	seen, err := r.BeginReading(ctx, r.DB, t)
	if seen == nil || err != nil {
		return err
	}
	isUnseen := func(x capture.XID) bool { return !seen.Sees(x) }
	if r.removalOf(t) == nil || r.isDetaching(t) || slices.ContainsFunc(r.status.unseen, isUnseen) {
		return r.DB.Commit(ctx)
	}
	if err := r.DB.Exec(ctx, "SET LOCAL statement_timeout = '2s'"); err != nil { // it holds locks
		return err
	}
	found := false
	sql := fmt.Sprintf("SELECT 1 FROM %s WHERE %s LIMIT 1", t.Name, withinAny(r.ShapeOf(t).DepartedRegions()))
	err = r.rules.QueryRows(ctx, r.DB, t.Table, capture.RowQuery{SQL: sql, Width: 1}, func([][]byte) { found = true })
	switch {
	case pgquery.HasCode(err, pgquery.LockNotAvailable):
		return r.DB.Exec(ctx, "ROLLBACK")
	case found || pgquery.HasCode(err, pgquery.QueryCanceled):
		return abandonRemoval(t, othersHaveRows)
	case err != nil:
		return capture.InTable{Cause: err, Name: t.Name}
	}
	if err := r.DB.Finish(ctx, t.Table); err != nil {
		return err
	}
	m.empty = seen
	m.proven = r.ShapeOf(t).Departure.Parts
	return r.DB.MakeDurable(ctx, seen)
}

const othersHaveRows = "and its rows cannot be told from those of other partitions"

// awaitRemovals returns the position at which the next changes should end. That is `until`, unless it is 0 and a removal waits.
func (r *consumer) awaitRemovals(until capture.LSN) (capture.LSN, error) {
	for _, t := range r.Tables {
		if m := r.removalOf(t); until == 0 && m != nil && m.empty != nil && r.Stored.At.Next < m.empty.End {
			return m.empty.End, r.AskForPosition()
		}
	}
	return until, nil
}

// screen abandons the removal of a change's table, if that removal would delete the row wrongly or might miss it.
func (r *consumer) screen(c *capture.Change) error {
	t := c.Table
	m := r.removalOf(t)
	if m == nil {
		return nil
	}
	r.NoteNamed(c.Event)
	if c.After == nil {
		return nil
	}
	s, plan := r.ShapeOf(t), planOf(t.Table)
	if err := m.compile(s, plan); err != nil {
		return err
	}
	row := plan.keyValues(m.session, c.Layout, c.After)
	isDeparted := m.isDeparted(row)
	outlivesProof := isDeparted && m.empty != nil && !m.empty.Sees(c.XID)
	mayBeMissed := !isDeparted && s.Departure.Named && !m.isSteady(row)
	if outlivesProof || mayBeMissed {
		return abandonRemoval(t, othersHaveRows)
	}
	return nil
}

func (m *removal) compile(s *capture.Shape, plan *planned) (err error) {
	if m.compiled == s {
		return nil
	}
	if m.session, err = value.NewSession(nil); err != nil {
		return err
	}
	if m.isDeparted, err = region.Compile(m.session, plan.Columns, s.DepartedRegions()); err != nil {
		return err
	}
	if m.isSteady, err = region.Compile(m.session, plan.Columns, s.SteadyRegions()); err != nil {
		return err
	}
	m.compiled = s
	return nil
}
