package sqlsource

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/lists"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A generatedColumn is what the catalog says about computing a generated column.
type generatedColumn struct {
	Name string
	// Definition is the OID of the expression, which is stored again whenever the column gets another type or expression.
	Definition uint32
	// Published is set if the source's own publication has the stored values.
	Published bool
	// Stale is the condition that a row stores another value than the expression gives. It is empty for a virtual column.
	Stale string
	// Partition names a partition with another expression, and Custom a function or operator that is not built in. Either may be empty.
	Partition, Custom string
}

// generatedQuery takes a table and its parts. Before PostgreSQL 15, the dependencies of an expression belong to its column.
const generatedQuery = `SELECT json_object_agg(a.attname, json_build_object('name', a.attname, 'definition', d.oid::int8,
	'published', a.attgenerated = 's' AND current_setting('server_version_num')::int >= 180000,
	'stale', CASE a.attgenerated WHEN 's' THEN
		format('%I::text COLLATE "C" IS DISTINCT FROM (%s)::%s::text COLLATE "C"', a.attname, expression, format_type(a.atttypid, a.atttypmod)) END,
	'partition', (SELECT min(p.attrelid::regclass::text) FROM pg_attribute p LEFT JOIN pg_attrdef e ON e.adrelid = p.attrelid AND e.adnum = p.attnum
		WHERE p.attrelid = ANY ($2::oid[]) AND p.attname = a.attname AND (p.attgenerated = '' OR pg_get_expr(e.adbin, e.adrelid) <> expression)),
	'custom', (SELECT min(pg_describe_object(refclassid, refobjid, 0)) FROM pg_depend WHERE ` + isCustomCode + `
		AND (classid = d.tableoid AND objid = d.oid OR classid = 'pg_class'::regclass AND objid = a.attrelid AND objsubid = a.attnum)))) AS columns
FROM pg_attribute a JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum, pg_get_expr(d.adbin, d.adrelid) expression
WHERE a.attrelid = $1 AND a.attgenerated <> ''`

// isCustomCode is the condition that a row of pg_depend refers to a function or an operator that is not built in. Printed SQL does not
// name the functions and operators that casts, NULLIF or USING call.
const isCustomCode = "refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass) AND refobjid >= 16384"

// generatedColumns returns the generated columns of a table by their names. A publication of the user may lack their values.
func (t *table) generatedColumns(ctx context.Context, db *capture.Session, ownsPublication bool) (map[string]generatedColumn, error) {
	if !slices.ContainsFunc(t.Columns, func(c capture.Column) bool { return c.Generated }) {
		return nil, nil
	}
	var row struct{ Columns map[string]generatedColumn }
	err := db.Get(ctx, &row, generatedQuery, fmt.Sprint(t.OID), capture.PartList(t.Table))
	for name, g := range row.Columns {
		g.Published = g.Published && ownsPublication
		row.Columns[name] = g
	}
	return row.Columns, err
}

// `obstacle` says why a job cannot compute the column, or returns "".
func (g generatedColumn) obstacle() string {
	switch {
	case g.Partition != "":
		return fmt.Sprintf("the partition %s has another expression for the generated column %q", g.Partition, g.Name)
	case g.Custom != "":
		return fmt.Sprintf("the generated column %q uses the %s, which Holdfast cannot compute", g.Name, g.Custom)
	}
	return ""
}

// checkGenerated refuses a table whose generated columns cannot be read or computed as the plan has assumed. It sets t.computed.
func (c *rules) checkGenerated(ctx context.Context, db *capture.Session, t *table, columns []postgres.PlanColumn) error {
	generated, err := t.generatedColumns(ctx, db, c.Publication == "")
	if err != nil {
		return err
	}
	for i, now := range columns {
		switch g, ok := generated[now.Name]; {
		case ok && !g.Published && t.plan.uses(now.Name):
			return misfit.Errorf("the column %q of %s is now generated, and its values are not published", now.Name, t.Name)
		case t.plan.Generated[now.Name] == "":
		case g.obstacle() != "":
			return misfit.Errorf("%s", g.obstacle())
		case c.premises.isRetyped(t, now.Column):
			return misfit.Errorf("the type or the collation of the column %q of %s has changed", now.Name, t.Name)
		default:
			t.computed = append(t.computed, g)
			t.Columns[i].Definition = g.Definition
		}
	}
	return nil
}

func (p premises) isRetyped(t *table, now *planv1.Column) bool {
	return slices.ContainsFunc(p.assumptions.GetUses(), func(use *planv1.Use) bool {
		return use.Kind == planv1.UseKind_USE_KIND_GENERATED_COLUMN && use.Relation == t.plan.quotedName() && use.Name == now.Name && !sameType(use.Types[0], now.Type)
	})
}

// rewrittenColumn returns a computed column whose stored values may have changed since a shape, or "".
func (t *table) rewrittenColumn(was *capture.Shape) string {
	return lists.Find(t.computed, func(g generatedColumn) bool {
		former := was.Columns[g.Name].Definition
		return former != 0 && former != g.Definition
	}).Name
}

// staleColumn returns an SQL expression for the index in t.computed of a column whose stored value is stale, which is null for most
// rows. It returns "" if no such column is stored.
func (t *table) staleColumn() string {
	cases := ""
	for i, g := range t.computed {
		if g.Stale != "" {
			cases += fmt.Sprintf(" WHEN %s THEN %d", g.Stale, i)
		}
	}
	if cases == "" {
		return ""
	}
	return "CASE" + cases + " END"
}

// staleError returns the error for a value of staleColumn.
func (t *table) staleError(index []byte) error {
	i, err := strconv.Atoi(string(index))
	if err != nil {
		return err
	}
	return capture.NeedsUser("the generated column %s of %s stores values that its expression no longer gives, as after a change of its type, and "+
		"those values are not published; run: UPDATE %[2]s SET %[1]s = DEFAULT;", pgquery.Quote(t.computed[i].Name), t.Name)
}

// probeStoredValues looks for a stale value among the first rows of a table. The first reading checks all rows.
func (t *table) probeStoredValues(ctx context.Context, db *capture.Session) (stale error) {
	if t.staleColumn() == "" {
		return nil
	}
	sql := fmt.Sprintf("SELECT i FROM (SELECT %s FROM %s LIMIT 10000) q (i) WHERE i IS NOT NULL LIMIT 1", t.staleColumn(), t.Alone())
	err := db.EachRow(ctx, capture.RowQuery{SQL: sql}, func(values [][]byte) { stale = t.staleError(values[0]) })
	return cmp.Or(err, stale)
}
