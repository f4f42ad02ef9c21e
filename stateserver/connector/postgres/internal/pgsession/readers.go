package pgsession

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// Some of Holdfast's own tables quote rows, and pg_dump fails unless it may read them all. This file decides who reads them, and
// what may be stored there (rule K34).

// These conditions are about the row `kept` of pg_class.
const (
	// hasRows holds for a relation that has rows of users.
	hasRows = "kept.oid >= 16384 AND kept.relkind IN ('r', 'p', 'm', 'f') AND kept.relpersistence <> 't' AND NOT starts_with(kept.relname, 'holdfast_')"
	// hasOwnRows holds if Holdfast has not derived those rows from others.
	hasOwnRows = hasRows + " AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = kept.oid AND tgname = 'holdfast_guard')"
	// isDumped holds if pg_dump also reads them.
	isDumped        = hasOwnRows + " AND kept.relkind IN ('r', 'p') AND " + isOfNoExtension
	isOfNoExtension = "NOT EXISTS (SELECT FROM pg_depend WHERE classid = kept.tableoid AND objid = kept.oid AND deptype = 'e')"
)

// readsNewTables is the condition that default privileges, of any creator and in any schema, give SELECT to the row `r` of pg_roles.
const readsNewTables = `EXISTS (SELECT FROM pg_default_acl, aclexplode(defaclacl)
	WHERE defaclobjtype = 'r' AND privilege_type = 'SELECT' AND CASE grantee WHEN 0 THEN true ELSE pg_has_role(r.oid, grantee, 'USAGE') END)`

// readsAll returns the condition that the row `r` of pg_roles may read every row of all relations with one of those conditions.
func readsAll(relations string) string {
	return `NOT EXISTS (SELECT FROM pg_class kept WHERE ` + relations + `
		AND NOT (has_table_privilege(r.oid, kept.oid, 'SELECT') AND has_schema_privilege(r.oid, kept.relnamespace, 'USAGE')
			AND (NOT kept.relrowsecurity OR r.rolbypassrls OR NOT kept.relforcerowsecurity AND pg_has_role(r.oid, kept.relowner, 'USAGE'))))`
}

// grantTo returns a block of PL/pgSQL that gives SELECT on an array of tables to the rows `r` of pg_roles with a condition. Groups come
// first, so that their members need no grants.
func grantTo(condition, tables string) string {
	return `DECLARE dumper regrole; own regclass; BEGIN
	FOR dumper IN SELECT r.oid FROM pg_roles r WHERE CASE WHEN NOT rolsuper AND rolname !~ '^pg_' THEN ` + condition + ` END ORDER BY rolcanlogin, rolname LOOP
		FOREACH own IN ARRAY ` + tables + ` LOOP
			CONTINUE WHEN has_table_privilege(dumper, own, 'SELECT');
			EXECUTE format('GRANT SELECT ON %s TO %s', own, dumper);
		END LOOP;
	END LOOP;
END`
}

// KeepDumps returns a block of PL/pgSQL that lets the roles which can dump the database read some of Holdfast's own tables. While the
// database has no tables, default privileges show who will dump it.
func KeepDumps(tables ...string) string {
	const hasTables = "EXISTS (SELECT FROM pg_class kept WHERE " + isDumped + ")"
	return grantTo("("+hasTables+" OR "+readsNewTables+") AND "+readsAll(isDumped), "'"+pgquery.Array(tables)+"'::regclass[]")
}

// DumpsConfirmation is the setting whose value `ready` accepts that a role can no longer dump the whole database.
const DumpsConfirmation = "holdfast.dumps"

// readsInputs returns the condition that the row `r` of pg_roles may read every relation with rows, apart from those in an array.
func readsInputs(tables string) string {
	return readsAll(hasRows + " AND " + isOfNoExtension + " AND kept.oid <> ALL (" + tables + ")")
}

// dumpsOthers returns the condition that the database has tables beside those in an array, and that the row `r` of pg_roles can dump them.
func dumpsOthers(tables string) string {
	others := hasRows + " AND kept.relkind IN ('r', 'p') AND " + isOfNoExtension + " AND kept.oid <> ALL (" + tables + ")"
	return "EXISTS (SELECT FROM pg_class kept WHERE " + others + ") AND " + readsAll(others)
}

// KeepDumpsOfViews is like KeepDumps for the new tables of views, which an expression lists as an array. A role gets them only if it may read
// all their possible inputs. For rows from outside the database, default privileges must name the role, for any creator or schema.
func KeepDumpsOfViews(tables string, v Values) string {
	return grantTo(fmt.Sprintf("(%s OR %t AND %s) AND %s", readsNewTables, !v.AreFromOutside, dumpsOthers(tables), readsInputs(tables)), tables)
}

// BrokenDump returns a query for a role that can dump the database, but would lack the privilege for a table that an expression names. The
// table may be null, if a script has yet to create it. The query has no row if the session has the DumpsConfirmation.
func BrokenDump(table string, v Values) string {
	tables := "array_remove(ARRAY[" + table + "]::oid[], NULL)"
	return fmt.Sprintf(`SELECT r.oid::regrole::text FROM pg_roles r
WHERE current_setting('%s', true) IS DISTINCT FROM 'ready' AND CASE WHEN rolcanlogin AND NOT rolsuper
	AND NOT coalesce(has_table_privilege(r.oid, %s, 'SELECT'), pg_has_role(r.oid, current_user, 'USAGE') OR pg_has_role(r.oid, to_regrole('pg_read_all_data'), 'USAGE'), false)
	THEN %s AND (%[2]s IS NOT NULL OR NOT (%[4]s OR %[5]t AND %[6]s)) END ORDER BY rolname LIMIT 1`,
		DumpsConfirmation, table, dumpsOthers(tables), readsNewTables, !v.AreFromOutside, readsInputs(tables))
}

// hideFromOthers takes back the privilege SELECT that default privileges have granted on a new table.
const hideFromOthers = `DO $$ DECLARE other text; BEGIN
	FOR other IN SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END FROM pg_class, aclexplode(relacl)
		WHERE oid = '%s'::regclass AND grantee <> relowner AND privilege_type = 'SELECT'
	LOOP
		EXECUTE 'REVOKE SELECT ON %[1]s FROM ' || other;
	END LOOP;
END $$`

// exposureQuery trusts the database's owner and the other writers only in the schema holdfast, where default privileges give nothing.
var exposureQuery = `SELECT format('the role %s may read %s', r.oid::regrole, own.oid::regclass)
FROM pg_class own, pg_roles r, pg_database d
WHERE own.oid = to_regclass($1) AND datname = current_database() AND has_any_column_privilege(r.oid, own.oid, 'SELECT')
	AND (rolcanlogin OR r.oid IN (SELECT grantee FROM aclexplode(own.relacl))) AND NOT pg_has_role(r.oid, current_user, 'MEMBER')
	AND NOT ($2::bool AND (pg_has_role(r.oid, datdba, 'MEMBER') OR has_table_privilege(r.oid, own.oid, 'INSERT')))
	AND ($3::bool OR NOT ` + readsAll(hasOwnRows) + `)
	AND NOT EXISTS (SELECT FROM pg_class same WHERE same.oid = to_regclass(nullif($4, '')) AND NOT same.relrowsecurity
		AND has_table_privilege(r.oid, same.oid, 'SELECT') AND has_schema_privilege(r.oid, same.relnamespace, 'USAGE'))
ORDER BY rolname LIMIT 1`

// Values describes the values that a job is about to store in one of Holdfast's tables.
type Values struct {
	// AreFromOutside is set unless they come from tables of this database.
	AreFromOutside bool
	// Table is the quoted name of a table that will have the same values, or is empty.
	Table string
}

// Exposure says which role could read some values in one of Holdfast's relations, and nowhere else. It returns "" if there is no such role.
func (s *Session) Exposure(ctx context.Context, relation string, v Values) (string, error) {
	if s.IsInstalled {
		relation = "holdfast." + relation
	}
	found := s.Query(ctx, exposureQuery, relation, fmt.Sprint(s.IsInstalled), fmt.Sprint(v.AreFromOutside), v.Table)
	if len(found.Rows) == 0 {
		return "", found.Err
	}
	return string(found.Rows[0][0]) + ", but not all inputs", nil
}
