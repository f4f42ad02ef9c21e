package pgsource

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// sqlRules implements `rules` for the source of a SQL job.
type sqlRules struct {
	*config
	// `plans` has the job's tables, by their keys.
	plans map[string]*planned
	// `views` has the digests of the views that the job has inlined, by their names.
	views map[string]string
	// `assumptions` is nil in a plan of release 0.4.0.
	assumptions *planv1.Assumptions
	// `found` has what the current check has read of the views.
	found map[string]inlinedView
}

// newSQLRules takes the tables from the plan of a SQL job, and refuses the properties that would hide changes from that job.
func newSQLRules(c *config, plan *planv1.Source) (*sqlRules, error) {
	hides := slices.Contains([]string{c.OnUpdate, c.OnDelete, c.OnTruncate}, ignore) || c.AfterGap == "continue" || len(c.Excluded) > 0
	if hides || c.Mode != modeInitial || c.Emit == emitInserts {
		return nil, errors.New("a SQL job needs all rows and all changes of its tables; remove the options scan.startup.mode, emit, " +
			"exclude-columns, on-update, on-delete, on-truncate and after-gap")
	}
	s := &sqlRules{config: c, plans: map[string]*planned{}}
	s.views, s.assumptions = premisesOf(plan, nil)
	c.tableKeys = nil
	if hasNoTables(c.spec) {
		return s, nil
	}
	relations := plan.GetRelations()
	if c.watches() {
		relations = plan.Recomputation.Watched
	}
	c.spec.Topics = nil
	for i, table := range catalog.Watched(plan) { // these come first, because their reading takes no time
		encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(table) // it comes from an encoded plan
		s.add(&planned{table, len(relations) + i, true}, fmt.Sprintf("watched-%.6x", sha256.Sum256(encoded)))
	}
	for i, relation := range relations {
		if catalog.IsTable(relation) {
			s.add(&planned{relation, i, c.watches()}, relation.Id)
		}
	}
	return s, nil
}

func (c *sqlRules) add(p *planned, id string) {
	name := p.quotedName()
	c.plans[name+id] = p
	c.tableKeys = append(c.tableKeys, name+id)
	if !slices.Contains(c.spec.Topics, name) {
		c.spec.Topics = append(c.spec.Topics, name)
	}
}

func (*sqlRules) intervalStyle() string { return "postgres" }

// checkSettings implements `rules`.
func (c *sqlRules) checkSettings(s server) error {
	switch {
	case s.Encoding != "UTF8":
		return needsUser("%s has the encoding %s, in which text has another order and other lengths; a SQL job needs a database with the "+
			"encoding UTF8, but a program can read this one", c.database.Place(), s.Encoding)
	case s.WALLevel != "logical":
		return needsUser("%s", c.needsLogical(s))
	}
	return nil
}

// `reads` implements `rules`. A table has no plan until the planner has chosen its columns.
func (*sqlRules) reads(t *table, column string) bool { return t.plan != nil && t.plan.uses(column) }

// `shares` implements `rules`. A SQL job has two publications, of which one may be empty.
func (c *sqlRules) shares(tables []*table) []share {
	inserts := *c.config
	inserts.name += insertsSuffix
	inserts.Publication = ""
	inserts.publishesInserts = true
	return []share{
		{c.config, slices.DeleteFunc(slices.Clone(tables), (*table).insertsOnly), true},
		{&inserts, slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return !t.insertsOnly() }), true},
	}
}

// checkNewJob implements `rules`.
func (c *sqlRules) checkNewJob(ctx context.Context, db *session, tables []*table) error {
	for _, t := range tables {
		if c.readsAsOwner(t) {
			continue
		}
		if err := t.probeStoredValues(ctx, db); err != nil {
			return err
		}
	}
	return c.checkSlot(ctx, db)
}

// checkSlot refuses a server that has no room for the source's slot. A slot whose name begins with the source's name may be reused.
func (c *sqlRules) checkSlot(ctx context.Context, db *session) error {
	if c.Slot != "" {
		found, err := c.readSlot(ctx, db)
		if err != nil {
			return err
		}
		return c.checkGivenSlot(found)
	}
	var slots struct{ Exhausted bool }
	const sql = `SELECT count(*) >= current_setting('max_replication_slots')::int AS exhausted FROM pg_replication_slots WHERE NOT starts_with(slot_name, $1)`
	if err := db.get(ctx, &slots, sql, c.name); err != nil || !slots.Exhausted {
		return err
	}
	return c.noFreeSlot()
}
