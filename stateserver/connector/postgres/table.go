package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// table describes the user's table at the time of a commit.
type table struct {
	oid     string
	name    string // qualified and quoted
	columns []column
	key     []int // indexes of columns
	// nullKeys is set if the key's index is NULLS NOT DISTINCT, so that null is a value of the key like any other.
	nullKeys bool
	// noArbiter is set if ON CONFLICT cannot be used with the key, because the key's constraint is deferrable or the table is a
	// view.
	noArbiter bool
	view      bool
	// setsKey is set if an upsert also stores a key that is equal to the stored one but has another text, such as 1.0 and 1.00.
	setsKey bool
	// `generated` lists the names of the columns that the database computes.
	generated []string
	// rowSecurity is set if policies apply, which rules out COPY.
	rowSecurity bool
	// `rules` is set if rewrite rules apply to the table, as they do to every view. COPY would bypass the rules.
	rules bool
}

// column is a column that can be written.
type column struct {
	name string
	// `oid` and `modifier` describe the base type under any domains, or the element type if `array` is set.
	oid, modifier int
	typeName      string
	array         bool
	// `cast` is the type's name without a length. `collation` is a COLLATE clause if the column's collation is not deterministic.
	cast, collation string
	// `equal` is the operator that compares values as the column's indexes do.
	equal string
	// nullIfAbsent is set if writing null does the same as leaving the column out of an insert.
	nullIfAbsent bool
	// `fixed` is set for an identity column that no update may set.
	fixed bool
	// `composite` holds the attributes of a composite type. It is nil for other types.
	composite *table
}

const tableQuery = `SELECT c.oid, format('%I.%I', n.nspname, c.relname), row_security_active(c.oid),
	has_any_column_privilege(c.oid, 'INSERT'), has_any_column_privilege(c.oid, 'UPDATE') AND has_any_column_privilege(c.oid, 'SELECT'),
	c.relkind IN ('r', 'p'), CASE c.relkind WHEN 'v' THEN pg_relation_is_updatable(c.oid, true) ELSE 0 END, c.relhasrules
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid =
	coalesce(to_regclass($1), to_regclass($2), to_regclass($3))`

// The bits of pg_relation_is_updatable.
const canUpdate, canInsert, canDelete = 4, 8, 16

// columnsQuery lists a table's columns. It resolves each column's type through domains and arrays.
var columnsQuery = `WITH RECURSIVE walk (number, depth, type, modifier, array_type, has_default) AS (
	SELECT attnum, 0, atttypid, atttypmod, NULL::oid, atthasdef OR attidentity <> '' FROM pg_attribute
	WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT number, depth + 1, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod),
		CASE typtype WHEN 'd' THEN array_type ELSE coalesce(array_type, type) END, has_default OR typdefault IS NOT NULL
	FROM walk JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A' AND typelem <> 0)
SELECT DISTINCT ON (number) attname, type, modifier, array_type IS NOT NULL, format_type(coalesce(array_type, type), -1),
	(SELECT format(' COLLATE %s', oid::regcollation) FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic),
	NOT has_default AND has_column_privilege(attrelid, attnum, 'INSERT'), (SELECT typname FROM pg_type WHERE oid = type),
	attidentity = 'a', attgenerated <> '', (SELECT typrelid FROM pg_type WHERE oid = type), ` + OperatorOf("atttypid", Equal) + `
FROM walk JOIN pg_attribute ON attrelid = $1 AND attnum = number ORDER BY number, depth DESC`

// uniqueIndexesQuery lists a table's unique indexes. It reads indnullsnotdistinct through JSON, because servers before 15 lack that
// column.
const uniqueIndexesQuery = `SELECT json_agg(attname), bool_or((to_json(i) ->> 'indnullsnotdistinct')::bool), bool_and(indimmediate)
FROM pg_index i JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
WHERE indrelid = $1 AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL GROUP BY indexrelid`

// describe reads the table's schema, and checks that the sink can write to the table. The table's name is taken literally, or else
// as schema.table, or else in lower case.
func describe(ctx context.Context, db *pgsession.Session, c config) (*table, error) {
	names := TableNames(c.table)
	if c.isResolved {
		names = slices.Repeat([]string{c.table}, len(names))
	}
	r := db.Query(ctx, tableQuery, names...)
	if r.Err != nil {
		return nil, r.Err
	}
	if len(r.Rows) == 0 {
		return nil, publish.Misfit(c.table, "%s has no table %q; create it, or correct the name", c.Place(), c.table)
	}
	row := r.Rows[0]
	t := &table{oid: string(row[0]), name: string(row[1]), rowSecurity: pgsession.IsTrue(row[2]), rules: pgsession.IsTrue(row[7])}
	allowed, _ := strconv.Atoi(string(row[6])) // the server sends a number
	t.view = allowed&canInsert != 0 && (len(c.Key) == 0 || allowed&canUpdate != 0 && allowed&canDelete != 0)
	if !t.view && !pgsession.IsTrue(row[5]) {
		return nil, publish.Misfit(c.table, "%s is a view that is not updatable, a foreign table or another relation that the sink cannot write to; "+
			"name an ordinary or partitioned table", t.name)
	}
	if privileges := "INSERT"; !pgsession.IsTrue(row[3]) || len(c.Key) > 0 && !pgsession.IsTrue(row[4]) {
		if len(c.Key) > 0 {
			privileges = "SELECT, INSERT, UPDATE, DELETE"
		}
		return nil, publish.Problemf("the user %q may not write to the table; have its owner run: GRANT %s ON %s TO %s;", c.user, privileges, t.name, pgquery.Quote(c.user))
	}
	if err := t.readColumns(ctx, db); err != nil || len(c.Key) == 0 {
		return t, err
	}
	return t, t.findKey(ctx, db, c)
}

// readColumns reads the columns of a table, or the attributes of a composite type.
func (t *table) readColumns(ctx context.Context, db *pgsession.Session) error {
	r := db.Query(ctx, columnsQuery, t.oid)
	for _, row := range r.Rows {
		if pgsession.IsTrue(row[9]) {
			t.generated = append(t.generated, string(row[0]))
			continue
		}
		col := column{name: string(row[0]), array: pgsession.IsTrue(row[3]), cast: string(row[4]), collation: string(row[5]), equal: string(row[11])}
		col.nullIfAbsent, col.typeName, col.fixed = pgsession.IsTrue(row[6]) && !t.view, string(row[7]), pgsession.IsTrue(row[8])
		col.oid, _ = strconv.Atoi(string(row[1])) // the server sends numbers
		col.modifier, _ = strconv.Atoi(string(row[2]))
		if relation := string(row[10]); relation != "0" {
			col.composite = &table{oid: relation}
			if err := col.composite.readColumns(ctx, db); err != nil {
				return err
			}
		}
		t.columns = append(t.columns, col)
	}
	return r.Err
}

// findKey sets the key's columns, which must be exactly those of a unique index. A view has no index to check.
func (t *table) findKey(ctx context.Context, db *pgsession.Session, c config) error {
	for _, name := range c.Key {
		i := t.find(name)
		if i < 0 {
			return publish.Misfit(c.table, "the table %s has no column %q for the sink's key; it has %q", t.name, name, t.names())
		}
		t.key = append(t.key, i)
	}
	t.noArbiter = t.view
	if t.view {
		return nil
	}
	r := db.Query(ctx, uniqueIndexesQuery, t.oid)
	found := false
	for _, row := range r.Rows {
		var names []string
		if json.Unmarshal(row[0], &names) == nil && slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(t.keyNames()))) {
			found, t.nullKeys, t.noArbiter = true, t.nullKeys || pgsession.IsTrue(row[1]), t.noArbiter || !pgsession.IsTrue(row[2])
		}
	}
	if r.Err != nil || found {
		return r.Err
	}
	return publish.Misfit(c.table, "the sink's key needs a unique index on exactly its columns, without WHERE or expressions; "+
		"run: CREATE UNIQUE INDEX ON %s (%s);", t.name, t.list(t.key, "%s", ", "))
}

func (t *table) names() []string {
	return lists.Map(t.columns, func(c column) string { return c.name })
}

// `list` applies `format` to the quoted name of each given column, and joins the results with `separator`.
func (t *table) list(columns []int, format, separator string) string {
	return lists.Join(columns, separator, func(i int) string { return fmt.Sprintf(format, pgquery.Quote(t.columns[i].name)) })
}

// `unquoted` returns a name as the server would read the name without quotes. The server changes the case of ASCII letters only.
func unquoted(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, name)
}

// find returns the index of the column that a name stands for in SQL. It tries the name as quoted first, and then as unquoted. It
// returns rows.Omitted if the column is generated, and rows.NoColumn if there is no such column.
func (t *table) find(name string) int {
	for _, name := range []string{pgsession.Truncated(name), unquoted(pgsession.Truncated(name))} {
		if i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name }); i >= 0 {
			return i
		}
		if slices.Contains(t.generated, name) {
			return rows.Omitted
		}
	}
	return rows.NoColumn
}

// `field` returns the row's value for the given column, or nil. An invalid row is rejected elsewhere.
func (t *table) field(row []byte, column int) rows.Value {
	if v, _ := rows.Field(row, t.columns[column].name); v != nil || len(row) == 0 {
		return v
	}
	for s := rows.Fields(row); s.Next(); {
		if t.find(string(s.Name)) == column {
			return s.Value
		}
	}
	return nil
}

func (t *table) keyNames() []string {
	return lists.Map(t.key, func(i int) string { return t.columns[i].name })
}
