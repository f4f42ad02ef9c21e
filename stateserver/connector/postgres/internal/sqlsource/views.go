package sqlsource

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// viewNames returns the sorted names of the inlined views.
func (p premises) viewNames() []string { return slices.Sorted(maps.Keys(p.views)) }

// compareViews refuses a view that is no longer what the plan has inlined.
func (p premises) compareViews(found inlinedViews, place string) error {
	for _, name := range p.viewNames() {
		digest, rule, _ := strings.Cut(p.views[name], catalog.RuleMark)
		switch now, isRead := found[name]; {
		case !isRead:
			return capture.Waiting(fmt.Sprintf("the view %s or one of its tables is locked", name))
		case strings.HasPrefix(digest, catalog.PartitionsMark):
			if catalog.PartitionsDigest(now.Partitions) != digest {
				return misfit.Errorf("the partitions, the key or the privileges of %s have changed", name)
			}
		case !now.Found:
			return absentTable{capture.NeedsUser("%s has no view %s; create it, or change the query and submit it with --rebuild", place, name)}
		case catalog.ViewDigest(now.Definition) != digest && cmp.Or(rule, now.Rule) == now.Rule:
			return misfit.Errorf("the definition of the view %s has changed", name)
		case now.obstacle(name) != "":
			return capture.NeedsUser("%s", now.obstacle(name))
		}
	}
	return nil
}

// inlinedView is what has the name of a view now. Definition is empty if that is another kind of relation.
type inlinedView struct {
	Found      bool
	Definition string
	Readable   bool
	// Rule changes when the view is replaced, and not when a name in it changes.
	Rule string
	// Policed names a table whose policies hide rows from the view, and Denied one that the view may not read. Custom is a function or
	// operator that is not built in, and that Definition may not name. Each may be empty.
	Policed, Denied, Custom string
	// Partitions is set if the name belongs to a table that is read through its partitions.
	Partitions []catalog.Name
}

// `obstacle` says why the view cannot be replaced by its definition, or returns "".
func (v inlinedView) obstacle(name string) string {
	switch {
	case v.Policed != "":
		return fmt.Sprintf("row security hides rows of %s from the view %s; name the table, and write the policy as a condition", v.Policed, name)
	case !v.Readable:
		return fmt.Sprintf("the user may not read the view %s; have its owner grant SELECT on it", name)
	case v.Denied != "":
		return fmt.Sprintf("the view %s may not read %s; grant SELECT on it to the view's owner, or to the user if the view has security_invoker", name, v.Denied)
	case v.Custom != "":
		return fmt.Sprintf("the view %s uses the %s, which Holdfast cannot compute", name, v.Custom)
	}
	return ""
}

// viewAccess checks the tables of the view `v` with the rule `w`, for the role whose privileges and policies count. It takes no lock.
const viewAccess = `SELECT min(t.oid::regclass::text) FILTER (WHERE t.relrowsecurity AND NOT rolsuper AND NOT rolbypassrls
		AND (t.relforcerowsecurity OR NOT pg_has_role(r.oid, t.relowner, 'USAGE'))) AS policed,
	min(t.oid::regclass::text) FILTER (WHERE NOT CASE refobjsubid WHEN 0 THEN has_any_column_privilege(r.oid, t.oid, 'SELECT')
		ELSE has_column_privilege(r.oid, t.oid, refobjsubid::int2, 'SELECT') END) AS denied
FROM pg_depend JOIN pg_class t ON refclassid = 'pg_class'::regclass AND t.oid = refobjid, pg_roles r
WHERE classid = 'pg_rewrite'::regclass AND objid = w.oid AND t.oid <> v.oid AND w.ev_type = '1' AND rolname = CASE
	WHEN (SELECT option_value::bool FROM pg_options_to_table(v.reloptions) WHERE option_name = 'security_invoker') THEN current_user
	ELSE pg_get_userbyid(v.relowner) END`

// mayBeHidden is the condition that the text of the rule `w` may not name a function or operator on which it depends. The casts of an
// extension do not count: they involve its types, so the database computes them in any case.
const mayBeHidden = `CASE refclassid WHEN 'pg_proc'::regclass
	THEN refobjid IN (SELECT castfunc FROM pg_cast c WHERE NOT EXISTS (SELECT FROM pg_depend e WHERE e.classid = c.tableoid AND e.objid = c.oid AND e.deptype = 'e'))
	ELSE ev_action::text ~ concat('(NULLIF|DISTINCT)EXPR :opno ', refobjid, ' ')
		OR ev_action::text ~ 'ROWCOMPAREEXPR|:usingClause [(]|:casecollid [0-9]+ :arg [{]'
			AND (SELECT oprname IN ('=', '<', '<=', '>', '>=') FROM pg_operator WHERE oid = refobjid) END`

const viewQuery = `SELECT id IS NOT NULL AS found, rtrim(pg_get_viewdef(v.oid), ';') AS definition, has_any_column_privilege(v.oid, 'SELECT') AS readable,
	` + partitionsOf + ` AS partitions, policed, denied, w.xmin AS rule, (SELECT min(pg_describe_object(refclassid, refobjid, 0)) FROM pg_depend
		WHERE classid = 'pg_rewrite'::regclass AND objid = w.oid AND ` + isCustomCode + ` AND ` + mayBeHidden + `) AS custom
FROM to_regclass($1) id LEFT JOIN pg_class v ON v.oid = id AND v.relkind = 'v' LEFT JOIN pg_rewrite w ON ev_class = v.oid AND ev_type = '1',
	LATERAL (` + viewAccess + `) access`

// PolicyObstacle says why a policy would keep the materialized view with an OID from being incremental, or returns "".
func (in *Inspector) PolicyObstacle(ctx context.Context, oid, name string) (string, error) {
	v := inlinedView{Readable: true}
	err := in.db.Get(ctx, &v, "SELECT policed FROM pg_class v JOIN pg_rewrite w ON ev_class = v.oid, LATERAL ("+viewAccess+") access WHERE v.oid = $1::oid", oid)
	return v.obstacle(name), err
}

// viewsQuery is viewQuery for each name in the JSON array $1.
var viewsQuery = "SELECT json_object_agg(given.name, described) AS views FROM json_array_elements_text($1) given (name), LATERAL (" +
	strings.ReplaceAll(viewQuery, "$1", "given.name") + ") described"

// inlinedViews has the views that have been read, by their names.
type inlinedViews map[string]inlinedView

// lockPatience says how to read views that may be locked.
type lockPatience struct {
	// `wait` is the statement that limits the wait for a lock.
	wait string
	// `halves` is set if the views are halved until only the locked ones are left out. Otherwise one lock leaves all out.
	halves bool
}

// `read` prints views with the same settings as the planner's catalog, and adds them. It leaves out those that are locked.
func (found inlinedViews) read(ctx context.Context, db *capture.Session, names []string, locks lockPatience) error {
	if len(names) == 0 {
		return nil
	}
	if err := db.Exec(ctx, "BEGIN READ ONLY; "+locks.wait+"SET LOCAL search_path = ''; SET LOCAL standard_conforming_strings = on"); err != nil {
		return err
	}
	err := db.Get(ctx, &struct{ Views inlinedViews }{found}, viewsQuery, pgquery.JSON(names))
	if err != nil && !pgquery.HasCode(err, pgquery.LockNotAvailable) {
		return err
	}
	if ended := db.Commit(ctx); ended != nil || err == nil || len(names) == 1 || !locks.halves {
		return ended
	}
	half := len(names) / 2
	return cmp.Or(found.read(ctx, db, names[:half], locks), found.read(ctx, db, names[half:], locks))
}
