package sqlsource

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
)

// MaxTables limits the tables of a SQL job, whose views share one source.
const MaxTables = 1000

// rules implements [capture.Rules] for the source of a SQL job.
type rules struct {
	*capture.Config
	choices
	// `plans` has the job's tables, by their keys.
	plans    map[string]*planned
	premises premises
}

// newRules returns rules without tables, and makes them those of the configuration.
func newRules(c *capture.Config) *rules {
	s := &rules{Config: c, plans: map[string]*planned{}, premises: premisesOf(c.Spec.SQL.GetSource(), nil)}
	c.Rules = s
	s.choose()
	return s
}

// Parse takes the tables from the plan of a SQL job, and refuses the properties that would hide changes from that job.
func Parse(spec connector.Spec, env *connector.Env) (*capture.Config, error) {
	c, err := capture.Parse(spec, env, MaxTables)
	if err != nil {
		return nil, err
	}
	hides := slices.Contains([]string{c.OnUpdate, c.OnDelete, c.OnTruncate}, capture.Ignore) || c.AfterGap == "continue" || len(c.Excluded) > 0
	if hides || c.Mode != capture.ModeInitial || c.Emit == capture.EmitInserts {
		return nil, errors.New("a SQL job needs all rows and all changes of its tables; remove the options scan.startup.mode, emit, " +
			"exclude-columns, on-update, on-delete, on-truncate and after-gap")
	}
	c.TableKeys = nil
	if s := newRules(c); !HasNoTables(spec) {
		s.addTables(spec.SQL.GetSource())
	}
	return c, nil
}

// HasNoTables reports whether the source of a SQL job follows no table, and so needs no slot.
func HasNoTables(spec connector.Spec) bool {
	return slices.Equal(spec.Topics, []string{catalog.NoTables})
}

func (c *rules) addTables(plan *planv1.Source) {
	relations := plan.GetRelations()
	if c.watches() {
		relations = plan.Recomputation.Watched
	}
	c.Spec.Topics = nil
	for i, table := range catalog.Watched(plan) { // these come first, because their reading takes no time
		encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(table) // it comes from an encoded plan
		c.add(table, len(relations)+i, true, fmt.Sprintf("watched-%.6x", sha256.Sum256(encoded)))
	}
	for i, relation := range relations {
		if catalog.IsTable(relation) {
			c.add(relation, i, c.watches(), relation.Id)
		}
	}
}

func (c *rules) add(relation *planv1.Relation, index int, watched bool, id string) {
	p := &planned{Relation: relation, index: index, watched: watched}
	p.longest = lists.Map(relation.Columns, func(c *planv1.Column) int { return varcharLength(c.Type) })
	name := p.quotedName()
	c.plans[name+id] = p
	c.TableKeys = append(c.TableKeys, name+id)
	if !slices.Contains(c.Spec.Topics, name) {
		c.Spec.Topics = append(c.Spec.Topics, name)
	}
}

// CheckSettings implements [capture.Rules].
func (c *rules) CheckSettings(s capture.Server) error {
	switch {
	case s.Encoding != "UTF8":
		return capture.NeedsUser("%s has the encoding %s, in which text has another order and other lengths; a SQL job needs a database with the "+
			"encoding UTF8, but a program can read this one", c.Database.Place(), s.Encoding)
	case s.WALLevel != "logical":
		return capture.NeedsUser("%s", c.NeedsLogical(s))
	}
	return nil
}

// Reads implements [capture.Rules]. A table has no plan until the planner has chosen its columns.
func (*rules) Reads(t *capture.Table, column string) bool {
	return planOf(t) != nil && planOf(t).uses(column)
}

// CheckNewJob implements [capture.Rules].
func (c *rules) CheckNewJob(ctx context.Context, db *capture.Session, tables []*capture.Table) error {
	direct := lists.Filter(tables, func(t *capture.Table) bool { return c.proxyRole(t) == "" })
	if err := lists.Each(direct, func(t *capture.Table) error { return tableOf(t).probeStoredValues(ctx, db) }); err != nil {
		return err
	}
	return c.CheckSlot(ctx, db)
}
