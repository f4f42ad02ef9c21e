package postgres

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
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
}

func resultsOf(gate *planv1.Gate) (all []*result, _ error) {
	for _, planned := range gate.GetResults() {
		r := &result{name: QualifiedName(planned.Schema, planned.Name), schema: planned.Schema, columns: slices.Clone(planned.Columns), owned: planned.Owned}
		r.planned = r.name
		r.former = planned.Former
		r.numbered = planned.Surrogate && !planned.Unique
		for _, i := range planned.Key {
			if !planned.Surrogate {
				r.key = append(r.key, r.columns[i].Name)
			}
		}
		if planned.Surrogate {
			r.surrogate = tuple.SurrogateKey
			for slices.ContainsFunc(r.columns, func(c *planv1.Column) bool { return c.Name == r.surrogate }) { // the key of another view
				r.surrogate += "_"
			}
			r.columns = append(r.columns, &planv1.Column{Name: r.surrogate, Type: &planv1.Type{Kind: planv1.Kind_KIND_BYTEA}})
			r.key = []string{r.surrogate}
		}
		own := []ownTable{markers, views, positions, enumLabels, rejected, provisional, targets, owners, progress, backlog}
		if !gate.Declared && slices.ContainsFunc(own, func(t ownTable) bool { return t.name == planned.Name }) {
			return nil, fmt.Errorf("%s is the name of one of Holdfast's own tables; choose another name", planned.Name)
		}
		if strings.ContainsRune(r.name, 0) || slices.ContainsFunc(r.columns, func(c *planv1.Column) bool { return strings.ContainsRune(c.Name, 0) }) {
			return nil, errors.New("the names of tables and columns must not contain the character U+0000")
		}
		all = append(all, r)
	}
	return all, nil
}

// plannedName matches a table's name as the planner writes it.
var plannedName = regexp.MustCompile(`^"([^"]|"")+"\."([^"]|"")+"$`)

// withFirstResult keeps only the first table of a specification that may belong to a SQL job. Probe and Open refuse several tables for a program.
func withFirstResult(spec connector.Spec) connector.Spec {
	if len(spec.Topics) > 1 && !slices.ContainsFunc(spec.Topics, func(name string) bool { return !plannedName.MatchString(name) }) {
		spec.Topics = spec.Topics[:1]
	}
	return spec
}

func modifierOf(t *planv1.Type) int {
	if t.Modifier == nil {
		return -1
	}
	return int(*t.Modifier)
}

// `describe` reads the result's table, and returns the index of the table's column for each field of a record.
func (r *result) describe(ctx context.Context, db *connection, c config) (t *table, places []int, err error) {
	c.table = r.name
	c.Key = r.key
	if t, err = describe(ctx, db, c); err != nil {
		return nil, nil, err
	}
	t.setsKey = true
	names := t.names()
	for _, planned := range r.columns {
		i := slices.Index(names, truncated(planned.Name))
		if i < 0 || r.owned && !t.columns[i].holds(planned.Type) {
			return nil, nil, publish.Problemf("the table %s has no column %q that takes the query's values; restore that column, "+
				"or submit the query with `holdfast sql --rebuild`", t.name, planned.Name)
		}
		places = append(places, i)
	}
	return t, places, nil
}

// `holds` reports whether the column stores the values of a type unchanged, as far as built-in types are concerned.
func (c column) holds(t *planv1.Type) bool {
	oid := int(value.OID(value.ElementOf(t).Kind))
	return oid == 0 || c.oid == oid && c.array == (t.Element != nil) && (c.modifier < 0 || c.modifier == modifierOf(t))
}

// probeResults checks that a SQL job could commit, and changes nothing. `job` may be empty.
func probeResults(ctx context.Context, db *connection, c config, job string) error {
	if _, err := locateViews(ctx, db, c.results, ""); err != nil {
		return err
	}
	own := []ownTable{markers, positions}
	if c.gate.GetSeries() != "" {
		own = append(own, progress, backlog)
	}
	for _, r := range c.results {
		var err error
		if r.owned {
			own = append(own, views)
			err = r.probeView(ctx, db, job)
		} else {
			err = r.probeTable(ctx, db, c)
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(r.columns, isEnum) {
			own = append(own, enumLabels)
		}
	}
	for _, t := range slices.Compact(own) {
		if err := t.probe(ctx, db); err != nil {
			return err
		}
	}
	return nil
}

func (r *result) probeTable(ctx context.Context, db *connection, c config) error {
	if _, _, err := r.describe(ctx, db, c); err != nil {
		return err
	}
	job, err := jobOf(ctx, db, r.name)
	if job != "" && job != catalog.UnknownJob {
		return publish.Problemf("%s is a materialized view of the job %q, so no other statement may write to it", r.name, job)
	}
	if err != nil || len(r.key) == 0 {
		return err
	}
	return expect(ctx, db, publish.Problemf("the user may not delete rows; have the owner run: GRANT DELETE ON %s TO %s;", r.name, quote(db.user)),
		"has_table_privilege($1::text, 'DELETE')", r.name)
}

func (r *result) probeView(ctx context.Context, db *connection, job string) error {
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
	return expect(ctx, db, publish.Problemf("the user does not own the view's table; run: ALTER TABLE %s OWNER TO %s;", r.name, quote(db.user)),
		"(SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1))", r.name)
}

// probeCreation creates the table of a view in a transaction that it rolls back.
func (r *result) probeCreation(ctx context.Context, db *connection, wanted []definition) error {
	err := db.exec(ctx, "BEGIN; "+r.createStatement(wanted)+"; ROLLBACK")
	switch {
	case hasCode(err, noPrivilege):
		return publish.Problemf("the user may not create the table %s; have an administrator run: GRANT CREATE ON SCHEMA %s TO %s;", r.name, quote(r.schema), quote(db.user))
	case hasCode(err, noSchema, "42", "54"):
		return publish.Problemf("the table %s cannot be created: %v", r.name, err)
	}
	return err
}

// `probe` checks that the user may use the table, or may create it.
func (t ownTable) probe(ctx context.Context, db *connection) error {
	problem := publish.Problemf("the user %q may not create or use the table %s; have an administrator run: CREATE TABLE IF NOT EXISTS %[2]s (%s); "+
		"GRANT %s ON %[2]s TO %[5]s;", db.user, t.name, t.columns, t.privileges, quote(db.user))
	return expect(ctx, db, problem, hasPrivileges+" OR "+mayCreate, t.name, t.privileges)
}

// expect returns the problem unless the condition is true.
func expect(ctx context.Context, db *connection, problem error, condition string, args ...string) error {
	if ok, err := db.holds(ctx, condition, args...); ok || err != nil {
		return err
	}
	return problem
}
