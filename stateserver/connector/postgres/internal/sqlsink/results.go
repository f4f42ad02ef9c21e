package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A result is one table that a SQL job writes.
type result struct {
	// `planned` is the name in the plan, and `name` the one that the table has now. Both are qualified and quoted.
	planned, name, schema string
	// `columns` has the fields of a record, including any surrogate key.
	columns []*planv1.Column
	key     []string
	owned   bool
	// `numbered` is set if any change of a row also changes its key.
	numbered bool
	// `surrogate` is the name of the extra key column, or empty.
	surrogate string
	// `former` is as in the plan.
	former []*planv1.FormerColumns
	// onConflict is as in TableSpec.
	onConflict string
}

func resultsOf(results []*planv1.Result, reserved []pgsession.Table) (all []*result, _ error) {
	for _, planned := range results {
		r := &result{name: pgsession.QualifiedName(planned.Schema, planned.Name), schema: planned.Schema, columns: slices.Clone(planned.Columns), owned: planned.Owned}
		r.planned = r.name
		r.former = planned.Former
		r.onConflict = conflictClause(planned)
		r.numbered = planned.Surrogate && !planned.Unique
		r.key = lists.Map(planned.Key, func(i uint32) string { return r.columns[i].Name })
		if planned.Surrogate {
			r.surrogate = tuple.SurrogateKey
			for slices.ContainsFunc(r.columns, func(c *planv1.Column) bool { return c.Name == r.surrogate }) { // the key of another view
				r.surrogate += "_"
			}
			r.columns = append(r.columns, &planv1.Column{Name: r.surrogate, Type: &planv1.Type{Kind: planv1.Kind_KIND_BYTEA}})
			r.key = []string{r.surrogate}
		}
		if slices.ContainsFunc(reserved, func(t pgsession.Table) bool { return t.Name == planned.Name }) {
			return nil, fmt.Errorf("%s is the name of one of Holdfast's own tables; choose another name", planned.Name)
		}
		if strings.ContainsRune(r.name, 0) || slices.ContainsFunc(r.columns, func(c *planv1.Column) bool { return strings.ContainsRune(c.Name, 0) }) {
			return nil, errors.New("the names of tables and columns must not contain the character U+0000")
		}
		all = append(all, r)
	}
	return all, nil
}

// conflictClause returns the DO NOTHING of a result as SQL, or "".
func conflictClause(r *planv1.Result) string {
	if r.DoNothing == nil {
		return ""
	}
	if len(r.DoNothing.Columns) == 0 {
		return " ON CONFLICT DO NOTHING"
	}
	return " ON CONFLICT (" + lists.Join(r.DoNothing.Columns, ", ", func(i uint32) string { return pgquery.Quote(r.Columns[i].Name) }) + ") DO NOTHING"
}

var plannedName = regexp.MustCompile(`^"([^"]|"")+"\."([^"]|"")+"$`)

// IsPlannedName reports whether a table's name has the form that the planner writes.
func IsPlannedName(name string) bool { return plannedName.MatchString(name) }

// ModifierOf returns the modifier of a type as the catalog has it.
func ModifierOf(t *planv1.Type) int {
	if t.Modifier == nil {
		return -1
	}
	return int(*t.Modifier)
}

func (r *result) spec() TableSpec {
	return TableSpec{Name: r.name, Columns: r.columns, Key: r.key, OnConflict: r.onConflict, IsOwned: r.owned}
}

func (t *target) probe(ctx context.Context) error {
	if _, err := locateViews(ctx, t.DB, t.results, ""); err != nil {
		return err
	}
	for _, r := range t.results {
		var err error
		if r.owned {
			err = r.probeView(ctx, t.DB, t.JobName)
		} else if _, err = t.database.NewBatch(ctx, t.Committer, r.spec()); err == nil {
			err = r.probeTable(ctx, t.DB)
		}
		if err != nil {
			return err
		}
	}
	return lists.Each(t.mode.tablesFor(t.results), func(table pgsession.Table) error { return table.Probe(ctx, t.DB) })
}

// tablesFor returns the tables of Holdfast without which some results cannot be written.
func (m mode) tablesFor(results []*result) []pgsession.Table {
	own := slices.Clone(m.needed)
	if slices.ContainsFunc(results, func(r *result) bool { return r.owned }) {
		own = append(own, pgsession.Views)
	}
	if slices.ContainsFunc(results, func(r *result) bool { return slices.ContainsFunc(r.columns, isEnum) }) {
		own = append(own, pgsession.Labels)
	}
	return own
}

func (r *result) probeTable(ctx context.Context, db *pgsession.Session) error {
	job, err := JobOf(ctx, db, r.name)
	if job != "" && job != catalog.UnknownJob {
		return publish.Problemf("%s is a materialized view of the job %q, so no other statement may write to it", r.name, job)
	}
	if err == nil && r.onConflict != "" {
		err = db.Exec(ctx, "EXPLAIN INSERT INTO "+r.name+" DEFAULT VALUES"+r.onConflict)
		if pgquery.HasCode(err, "42", "0A", "55") {
			return publish.Problemf("the table %s does not take%s: %v", r.name, r.onConflict, err)
		}
	}
	if err != nil || len(r.key) == 0 {
		return err
	}
	return db.Expect(ctx, publish.Problemf("the user may not delete rows; have the owner run: GRANT DELETE ON %s TO %s;", r.name, pgquery.Quote(db.User)),
		"has_table_privilege($1::text, 'DELETE')", r.name)
}

func (r *result) probeView(ctx context.Context, db *pgsession.Session, job string) error {
	exists, err := checkOwner(ctx, db, r.name, job)
	if err != nil {
		return err
	}
	wanted, err := r.definitions(ctx, db)
	if err != nil {
		return err
	}
	if !exists {
		return r.probeCreation(ctx, db, wanted)
	}
	if len(r.former) > 0 {
		_, err = r.amendments(ctx, db, wanted, r.former[len(r.former)-1].Dropped)
	} else {
		_, err = r.alterations(ctx, db, wanted)
	}
	if err != nil {
		return err
	}
	return db.Expect(ctx, publish.Problemf("the user does not own the view's table; run: ALTER TABLE %s OWNER TO %s;", r.name, pgquery.Quote(db.User)),
		"(SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1))", r.name)
}

// probeCreation creates the table of a view in a transaction that it rolls back.
func (r *result) probeCreation(ctx context.Context, db *pgsession.Session, wanted []definition) error {
	err := db.Exec(ctx, "BEGIN; "+r.createStatement(wanted)+"; ROLLBACK")
	switch {
	case pgquery.HasCode(err, pgquery.NoPrivilege):
		return publish.Problemf("the user may not create the table %s; have an administrator run: GRANT CREATE ON SCHEMA %s TO %s;", r.name, pgquery.Quote(r.schema), pgquery.Quote(db.User))
	case pgquery.HasCode(err, pgquery.NoSchema, "42", "54"):
		return publish.Problemf("the table %s cannot be created: %v", r.name, err)
	}
	return err
}
