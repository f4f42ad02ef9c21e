package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A definition is a column as CREATE TABLE has it. The server has printed its type, which includes any COLLATE clause.
type definition struct{ name, typ string }

// definitionQuery prints the type with the OID $1 or the name $2, the modifier $3 and the collation $4. It returns null if the database lacks
// the type or the collation.
const definitionQuery = `SELECT format_type(t.oid, $3::int) || CASE WHEN $4::text IN ('', 'default') OR typcollation = 0 THEN '' ELSE (
	SELECT CASE c.oid WHEN typcollation THEN '' ELSE ' COLLATE ' || c.oid::regcollation::text END FROM pg_collation c
	WHERE collname = $4 AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding())) ORDER BY pg_collation_is_visible(c.oid) DESC LIMIT 1) END
FROM pg_type t WHERE t.oid = coalesce(nullif($1::oid, 0), to_regtype(nullif($2::text, '')))`

// `definitions` returns the columns that the table of a view must have.
func (r *result) definitions(ctx context.Context, db *pgsession.Session) (all []definition, _ error) {
	for _, c := range r.columns {
		collation := c.Type.GetCollation().GetName()
		found := db.Query(ctx, definitionQuery, fmt.Sprint(value.OID(c.Type.Kind)), c.Type.Name, fmt.Sprint(ModifierOf(c.Type)), collation)
		if found.Err != nil {
			return nil, found.Err
		}
		if len(found.Rows) == 0 || found.Rows[0][0] == nil {
			return nil, publish.Problemf("the database lacks the type or collation %s of the column %q of %s; create it, or cast the column",
				strings.TrimSpace(c.Type.Name+" "+collation), c.Name, r.name)
		}
		all = append(all, definition{c.Name, string(found.Rows[0][0])})
	}
	return all, nil
}

// prepareView creates the table of a view, or gives it the query's columns (rule K25). It reports whether the table still has rows.
func (c *sqlCommit) prepareView(ctx context.Context, r *result) (hasRows bool, _ error) {
	db := c.to.DB
	exists, err := checkOwner(ctx, db, r.name, c.to.JobName)
	if err != nil {
		return false, err
	}
	wanted, err := r.definitions(ctx, db)
	if err != nil {
		return false, err
	}
	if !exists {
		return false, db.Exec(ctx, r.createStatement(wanted))
	}
	actions, err := r.alterations(ctx, db, wanted)
	if err == nil && len(actions) > 0 && !c.locks {
		err = awaitReaders(ctx, db, r.name)
		c.locks = true
	}
	if err == nil {
		err = c.liftPolicies(ctx, r)
	}
	if err == nil && len(actions) > 0 {
		err = c.to.reshape(ctx, r, actions)
	}
	if pgquery.HasCode(err, pgquery.LockNotAvailable) {
		return false, &publish.Problem{Transient: true, Message: fmt.Sprintf("%s is replaced once the transactions that use it have ended", r.name)}
	}
	if err != nil {
		return false, err
	}
	return db.Holds(ctx, "EXISTS (SELECT FROM "+r.name+")")
}

// liftPolicies lets the commit see all rows that it replaces, although row security is forced on the table's owner.
func (c *sqlCommit) liftPolicies(ctx context.Context, r *result) error {
	if forced, err := c.to.DB.Holds(ctx, "row_security_active($1::text)", r.name); !forced {
		return err
	}
	c.locks = true
	c.lastly += "; ALTER TABLE " + r.name + " FORCE ROW LEVEL SECURITY"
	return c.to.DB.Alter(ctx, "ALTER TABLE "+r.name+" NO FORCE ROW LEVEL SECURITY")
}

// isReferenced is the condition that a foreign key refers to the table $1.
const isReferenced = "EXISTS (SELECT FROM pg_constraint WHERE confrelid = to_regclass($1))"

func (r *result) createStatement(wanted []definition) string {
	parts := lists.Map(wanted, func(c definition) string { return pgquery.Quote(c.name) + " " + c.typ })
	if len(r.key) > 0 {
		parts = append(parts, r.primaryKey())
	}
	return fmt.Sprintf("CREATE TABLE %s (%s)", r.name, strings.Join(parts, ", "))
}

func (r *result) primaryKey() string { return "PRIMARY KEY (" + pgquery.List(r.key, "%s") + ")" }

func (r *result) names() []string { return lists.Map(r.columns, (*planv1.Column).GetName) }

// storedQuery lists a table's columns: the definition, the primary key if the column is in it, and an object that keeps the column from changing.
const storedQuery = `SELECT attname,
	format_type(atttypid, atttypmod) || CASE attcollation WHEN typcollation THEN '' ELSE ' COLLATE ' || attcollation::regcollation::text END,
	(SELECT conname FROM pg_constraint WHERE conrelid = attrelid AND contype = 'p' AND attnum = ANY (conkey)),
	(SELECT min(pg_describe_object(classid, objid, objsubid)) FROM pg_depend
		WHERE refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum AND deptype = 'n'
			AND NOT (classid = 'pg_constraint'::regclass AND objid IN (SELECT oid FROM pg_constraint WHERE conrelid = attrelid)))
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
ORDER BY attnum`

// `alterations` returns the actions of ALTER TABLE that give a view's table the wanted columns and key. PostgreSQL cannot move a column, so
// the columns that are out of order are dropped and added again. A surrogate key stays where it is.
func (r *result) alterations(ctx context.Context, db *pgsession.Session, wanted []definition) (actions []string, _ error) {
	stored := db.Query(ctx, storedQuery, r.name)
	if stored.Err != nil {
		return nil, stored.Err
	}
	var unkey []string
	keepsKey := true
	for _, row := range stored.Rows {
		name, before := string(row[0]), len(actions)
		if last := len(wanted) - 1; name == r.surrogate && last > 0 {
			wanted = slices.Concat(wanted[last:], wanted[:last])
		}
		stays := len(wanted) > 0 && wanted[0].name == name
		if !stays {
			actions = append(actions, "DROP COLUMN "+pgquery.Quote(name))
		} else if wanted[0].typ != string(row[1]) {
			actions = append(actions, fmt.Sprintf("ALTER COLUMN %s TYPE %s USING NULL", pgquery.Quote(name), wanted[0].typ))
		}
		if stays {
			wanted = wanted[1:]
		}
		if len(actions) > before && row[3] != nil {
			return nil, publish.Problemf("the new query drops, moves or retypes the column %q of %s, but %s depends on that column; "+
				"drop that object, or keep the column in its place and add new columns last", name, r.name, row[3])
		}
		if row[2] == nil {
			continue
		}
		if unkey == nil {
			unkey = []string{"DROP CONSTRAINT " + pgquery.Quote(string(row[2]))}
		}
		unkey = append(unkey, fmt.Sprintf("ALTER COLUMN %s DROP NOT NULL", pgquery.Quote(name)))
		keepsKey = keepsKey && len(actions) == before && slices.Contains(r.key, name)
	}
	for _, c := range wanted {
		actions = append(actions, fmt.Sprintf("ADD COLUMN %s %s", pgquery.Quote(c.name), c.typ))
	}
	if keepsKey && len(unkey) == 1+len(r.key) {
		return actions, nil
	}
	referenced := publish.Problemf("the new query changes the key of %s, but a foreign key refers to that table; drop the foreign key first", r.name)
	if err := db.Expect(ctx, referenced, "NOT "+isReferenced, r.name); err != nil {
		return nil, err
	}
	if len(r.key) > 0 {
		actions = append(actions, "ADD "+r.primaryKey())
	}
	return append(unkey, actions...), nil
}

// additionsQuery lists what users have added to a table's columns, each with a name and the statement that adds it again.
const additionsQuery = `WITH target AS (SELECT to_regclass($1) AS id),
	columns AS (SELECT * FROM target JOIN pg_attribute ON attrelid = id WHERE attnum > 0 AND NOT attisdropped)
SELECT 'index ' || indexrelid::regclass::text, pg_get_indexdef(indexrelid) FROM target JOIN pg_index ON indrelid = id
	WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = id AND conindid = indexrelid)
UNION ALL SELECT 'constraint ' || conname, format('ALTER TABLE %s ADD CONSTRAINT %I %s', id, conname, pg_get_constraintdef(oid))
	FROM target JOIN pg_constraint ON conrelid = id WHERE contype IN ('u', 'x', 'c', 'f')
UNION ALL SELECT concat_ws(' ', 'grant', privilege_type, attname, grantee), format('GRANT %s (%I) ON %s TO %s %s', privilege_type, attname, id,
		CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
	FROM columns, aclexplode(attacl)
UNION ALL SELECT 'comment ' || attname, format('COMMENT ON COLUMN %s.%I IS %L', id, attname, col_description(id, attnum))
	FROM columns WHERE col_description(id, attnum) IS NOT NULL`

// reshape alters the table of a view, and restores the indexes and grants of the columns that have only moved. All rows change, so it first
// deletes them, unless other rows may refer to them.
func (t *target) reshape(ctx context.Context, r *result, actions []string) error {
	if err := t.DB.Query(ctx, "DELETE FROM "+r.name+" WHERE NOT "+isReferenced, r.name).Err; err != nil {
		return err
	}
	before := t.DB.Query(ctx, additionsQuery, r.name)
	if before.Err != nil {
		return before.Err
	}
	alter := "; ALTER TABLE " + r.name + " "
	if err := t.DB.Alter(ctx, alter+strings.Join(actions, alter)); err != nil {
		return err
	}
	after := t.DB.Query(ctx, additionsQuery, r.name)
	if after.Err != nil {
		return after.Err
	}
	for _, row := range before.Rows {
		if slices.ContainsFunc(after.Rows, func(kept [][]byte) bool { return slices.Equal(kept[0], row[0]) }) {
			continue
		}
		err := t.DB.Exec(ctx, fmt.Sprintf("SAVEPOINT addition; %s; RELEASE addition", row[1]))
		if pgquery.HasCode(err, "42") {
			t.Log.Warn("an addition to a view's table is dropped, because it does not fit the new columns", "table", r.name, "addition", string(row[0]))
			err = t.DB.Exec(ctx, "ROLLBACK TO addition; RELEASE addition")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// amendView gives the table of a view the columns of its amended query, and keeps all rows (rule Q112).
func (c *sqlCommit) amendView(ctx context.Context, record *tuple.Record) error {
	r, db := c.to.results[record.Table], c.to.DB
	c.to.writing = r
	c.seals.amended = true
	if !c.views[r.planned].exists {
		return r.lostProblem()
	}
	dropped := lists.Map(record.Old, func(name tuple.Field) string { return string(name.Text) })
	wanted, err := r.definitions(ctx, db)
	if err != nil {
		return err
	}
	actions, err := r.amendments(ctx, db, wanted, dropped)
	if err == nil && len(actions) > 0 {
		err = db.Alter(ctx, "ALTER TABLE "+r.name+" "+strings.Join(actions, ", "))
	}
	if pgquery.HasCode(err, pgquery.LockNotAvailable) {
		return &publish.Problem{Transient: true, Message: fmt.Sprintf("the columns of %s change once the transactions that use it have ended", r.name)}
	}
	return err
}

// `amendments` returns the actions of ALTER TABLE that drop some columns of a view's table, and add the wanted ones that it then lacks.
func (r *result) amendments(ctx context.Context, db *pgsession.Session, wanted []definition, dropped []string) (actions []string, _ error) {
	stored := db.Query(ctx, storedQuery, r.name)
	var kept []string
	for _, row := range stored.Rows {
		switch name := string(row[0]); {
		case !slices.Contains(dropped, name):
			kept = append(kept, name)
		case row[3] != nil:
			return nil, publish.Problemf("the new query drops the column %q of %s, but %s depends on that column; drop that object first", name, r.name, row[3])
		default:
			actions = append(actions, "DROP COLUMN "+pgquery.Quote(name))
		}
	}
	for _, c := range wanted {
		if !slices.Contains(kept, pgsession.Truncated(c.name)) {
			actions = append(actions, "ADD COLUMN "+pgquery.Quote(c.name)+" "+c.typ)
		}
	}
	return actions, stored.Err
}
