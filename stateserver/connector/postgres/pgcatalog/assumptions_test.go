//go:build full

package pgcatalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// Each case has a user and a schema of its own, for which @ stands. That schema precedes pg_catalog in the search path. The table `t` belongs
// to the user, and the view `v` to the role `other`.
const caseSchema = `CREATE USER @ REPLICATION PASSWORD '` + postgrestest.Password + `' IN ROLE app; CREATE SCHEMA @ AUTHORIZATION @;
	ALTER ROLE @ SET search_path = @, pg_catalog, public; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN code AS int8;
	CREATE TABLE t (id int PRIMARY KEY, s text, c varchar(4), m mood, n numeric, j jsonb, d code, ci citext); ALTER TABLE t OWNER TO @;
	INSERT INTO t VALUES (1, 'a', 'b', 'ok'); CREATE VIEW v AS SELECT id, s FROM t;
	ALTER VIEW v OWNER TO other; GRANT SELECT ON t TO other; GRANT SELECT ON v TO @;`

func function(signature, result string) string {
	return fmt.Sprintf("CREATE FUNCTION %s RETURNS %s IMMUTABLE LANGUAGE sql AS 'SELECT NULL::%[2]s';", signature, result)
}

func equality(of string) string {
	return function("same("+of+", "+of+")", "bool") + fmt.Sprintf("CREATE OPERATOR = (leftarg = %s, rightarg = %[1]s, function = same);", of)
}

func cast(from, to string) string {
	return function("turn("+from+")", to) + fmt.Sprintf("CREATE CAST (%s AS %s) WITH FUNCTION turn", from, to)
}

const (
	withThird   = "ALTER TABLE t ADD g numeric(9, 2) GENERATED ALWAYS AS (id / 3.0) STORED;"
	withArrays  = `ALTER TABLE t ADD a varchar(3)[] COLLATE "C", ADD ms mood[], ADD doc json;`
	policy      = "ALTER TABLE t ENABLE ROW LEVEL SECURITY;"
	replacement = "CREATE OR REPLACE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT $1 + 1';"
	caller      = "CREATE FUNCTION g(x int) RETURNS int LANGUAGE plpgsql AS 'BEGIN x := f(x); RETURN x; END';"
)

// A migration is made while a query runs. `cause` is a part of the job's suspension, or empty if the job must continue.
type migration struct{ setUp, query, change, cause string }

var migrations = map[string]migration{
	"function":        {"", "substr(s, -4) FROM t", function("substr(text, int)", "text"), "function @.substr"},
	"inlined":         {function("f(int)", "int"), "f(id) FROM t", replacement, "function f has changed"},
	"called":          {function("f(int)", "int") + caller, "g(id) FROM t", replacement, "function f has changed"},
	"overloaded":      {function("f(int8)", "int") + caller, "g(id) FROM t", function("f(int)", "int"), "function f has changed"},
	"same_body":       {replacement + caller, "g(id), s % 'a' AS near FROM t", replacement + "ALTER FUNCTION f COST 5", ""},
	"qualified":       {"", "pg_catalog.substr(s, 4), c OPERATOR(pg_catalog.=) 'a' FROM t", function("substr(text, int)", "text") + equality("varchar"), ""},
	"better_overload": {"", "round(id, 1) FROM t", function("round(float8, int)", "numeric"), "@.round"},
	"worse_overload":  {"", "round(n, 1) FROM t", function("round(float8, int)", "numeric"), ""},
	"defaults":        {"", "upper(c) FROM t", function("upper(varchar, int = 0)", "text"), "@.upper"},
	"variadic":        {"", "concat(m, m) FROM t", function("concat(VARIADIC mood[])", "text"), "@.concat"},
	"aggregate":       {"", "sum(id) FROM t", "CREATE AGGREGATE sum(int) (sfunc = int4mul, stype = int)", "aggregate @.sum"},
	"window":          {"", "lag(id) OVER (ORDER BY id) FROM t", "CREATE AGGREGATE lag(int) (sfunc = int4mul, stype = int)", "@.lag"},
	"operator":        {"", "id FROM t WHERE c = 'a'", equality("varchar"), "operator @.="},
	"list":            {"", "id FROM t WHERE m IN ('ok', 'sad')", equality("mood"), "operator @.="},
	"nullif":          {"", "nullif(c, 'a') FROM t", equality("varchar"), "operator @.="},
	"using":           {"", "c FROM t JOIN t u USING (c)", equality("varchar"), "operator @.="},
	"subquery":        {"", "id FROM t WHERE c IN (SELECT c FROM t)", equality("varchar"), "operator @.="},
	"domain":          {"", "id FROM t WHERE d = d", equality("code"), "operator @.="},
	"cast":            {"", "m::text FROM t", cast("mood", "text"), "cast (@.mood AS"},
	"implicit_cast":   {"", "m || s FROM t", cast("mood", "text") + " AS IMPLICIT", "cast (@.mood AS"},
	"json_cast":       {"", "jsonb_agg(m) FROM t", cast("mood", "json"), "cast (@.mood AS"},
	"type":            {"", "s::date FROM t", "CREATE DOMAIN date AS timestamp", "type @.date"},
	"collation":       {"", `max(s COLLATE "POSIX") FROM t`, `CREATE COLLATION "POSIX" FROM "C"`, "collation @."},
	"operator_class":  {"", "DISTINCT m FROM t", function("f(mood, mood)", "int") + "CREATE OPERATOR CLASS o DEFAULT FOR TYPE mood USING btree AS FUNCTION 1 f", "operator class"},
	"extensions": {"", `max(c) AS a, min(s || 'x' || id || ci::text) AS b, count(ci) FROM t WHERE c = 'a' AND s LIKE 'a%' AND 'a' <> 'b' AND id % 2 = 0
		AND j ? 'a' AND j -> 'a' @> '1' AND j ?| '{a}' AND replace('a', 'b', s) ~ 'c' AND strpos(c, 'a') > 0 AND (regexp_match('a', 'b'))[1] = s`, "", ""},
	"named_label":    {"", "id FROM t WHERE m = 'ok'", "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", `label "ok"`},
	"listed_label":   {"", "id FROM t WHERE m = ANY ('{ok,sad}')", "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", `label "ok"`},
	"other_label":    {"", "m FROM t WHERE m = 'ok'", "ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; ALTER TYPE mood ADD VALUE 'new'", ""},
	"sorted_labels":  {"", "max(m) FROM t", "ALTER TYPE mood ADD VALUE 'new'", "labels of the enum"},
	"policy":         {"", "id FROM v", policy, "row security"},
	"invoker":        {"ALTER VIEW v SET (security_invoker)", "id FROM v", policy, ""},
	"no_invoker":     {policy + "ALTER VIEW v SET (security_invoker)", "id FROM v", "ALTER VIEW v RESET (security_invoker)", "row security"},
	"view_revoked":   {"", "id FROM v", "REVOKE SELECT ON v FROM @", "the user may not read"},
	"owner_revoked":  {"", "id FROM v", "REVOKE SELECT ON t FROM other", "may not read @.t"},
	"column_revoked": {"", "v.s FROM v", "BEGIN; REVOKE SELECT ON v FROM @; GRANT SELECT (id) ON v TO @; COMMIT", `column "s"`},
	"unused_revoked": {"", "id FROM v", "BEGIN; REVOKE SELECT ON v FROM @; GRANT SELECT (id) ON v TO @; COMMIT", ""},
	"widened":        {"", "c FROM t", "ALTER TABLE t ALTER c TYPE varchar(9), DROP n; UPDATE t SET c = 'four'", ""},
	"outgrown":       {"", "c FROM t", "ALTER TABLE t ALTER c TYPE varchar(9); UPDATE t SET c = 'longer'", "more than 4 characters"},
	"whole_row":      {"", "t::text FROM t", "ALTER TABLE t ADD x int", "whole rows"},
	"arrays":         {withArrays, "a || c, a && '{a}', ms[1], doc -> 'a' FROM t", "UPDATE t SET a = '[0:0]={a}'", ""},
	"array_type":     {withArrays, "a FROM t", "ALTER TABLE t ALTER a TYPE text[]", `column "a"`},
	"array_function": {withArrays, "cardinality(a) FROM t", function("cardinality(varchar[])", "int"), "@.cardinality"},
	"array_labels":   {withArrays, "max(ms) FROM t", "ALTER TYPE mood ADD VALUE 'new'", "labels of the enum"},
	"generated_type": {withThird, "g FROM t", "ALTER TABLE t ALTER g TYPE numeric(9, 4)", `column "g"`},
}

// These matter only while the job computes stored columns, before PostgreSQL 18.
var computedMigrations = map[string]migration{
	"expression": {withThird, "g FROM t", "ALTER TABLE t ALTER g DROP EXPRESSION", "no longer generated"},
	"stale":      {withThird, "g FROM t", "ALTER TABLE t ALTER g TYPE numeric(9, 1); ALTER TABLE t ALTER g TYPE numeric(9, 2)", `SET "g" = DEFAULT`},
}

// These queries are refused from the start.
var refusedQueries = map[string]struct{ setUp, query, cause string }{
	"null_equals":    {"ALTER ROLE @ SET transform_null_equals = on", "id FROM t WHERE s = NULL", "transform_null_equals"},
	"array_nulls":    {"ALTER ROLE @ SET array_nulls = off", "id FROM t WHERE s = ANY ('{null}')", "array_nulls"},
	"backslash":      {"ALTER ROLE @ SET standard_conforming_strings = off", `id FROM t WHERE s = 'a\n'`, "standard_conforming_strings"},
	"hidden_in_view": {equality("varchar") + "CREATE VIEW w AS SELECT nullif(c, 'a') FROM t; GRANT SELECT ON w TO @", "* FROM w", "operator @.="},
}

// P20: a migration that changes the meaning of a query suspends its job, and planning again then fails or gives another plan.
func TestAssumptions(t *testing.T) {
	db := postgrestest.StartLogical(t)
	db.Query(t, `RESET ROLE; CREATE ROLE other; CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION pg_trgm; CREATE EXTENSION pgcrypto;
		CREATE EXTENSION ltree; CREATE EXTENSION intarray; CREATE CAST (int2 AS text) WITH INOUT AS IMPLICIT; CREATE CAST (oid AS text) WITH INOUT AS IMPLICIT`)
	all, version := maps.Clone(migrations), db.Version(t)
	for name, m := range computedMigrations {
		if version >= 18 {
			m.cause = ""
		}
		all[name] = m
	}
	for name, m := range all {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(m.change, "CREATE CAST") { // a cast belongs to no schema, so it would also suspend the delegated calls of other cases
				t.Parallel()
			}
			if version < 15 && strings.Contains(m.setUp, "security_invoker") {
				t.Skip("security_invoker needs PostgreSQL 15")
			}
			newTenant(t, db, name, m.setUp).migrate(m)
		})
	}
	t.Run("passed_on", func(t *testing.T) { newTenant(t, db, "passed_on", withArrays).acceptPassedOn() })
	t.Run("zone", func(t *testing.T) {
		newTenant(t, db, "zone", "ALTER ROLE @ SET timezone_abbreviations = 'Australia'; ALTER ROLE @ SET DateStyle = German").expectDelegatedZone()
	})
	for name, c := range refusedQueries {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newTenant(t, db, name, c.setUp)
			_, err := u.plan(c.query)
			expectIn(t, "the refusal", fmt.Sprint(err), u.own(c.cause))
		})
	}
}

// A tenant is the user of one case, and the catalog of its queries.
type tenant struct {
	catalog.Catalog
	t    *testing.T
	db   *postgrestest.Server
	name string
}

func newTenant(t *testing.T, db *postgrestest.Server, name, setUp string) tenant {
	u := tenant{t: t, db: db, name: "case_" + name}
	u.run(caseSchema + setUp)
	return u
}

func (u tenant) own(text string) string { return strings.ReplaceAll(text, "@", u.name) }

// run runs statements as a superuser, and returns the end of the log after them.
func (u tenant) run(sql string) pglogrepl.LSN {
	end, err := pglogrepl.ParseLSN(u.db.Query(u.t, u.own("RESET ROLE; SET search_path = @, public; "+sql+"; SELECT pg_current_wal_lsn()"))[0])
	require.NoError(u.t, err)
	return end
}

func (u tenant) Database(_ context.Context, properties map[string]string) (catalog.Database, error) {
	return open(u.t, properties["url"]), nil
}

func (u tenant) login() map[string]string {
	return map[string]string{"url": strings.Replace(u.db.URL(), "app", u.name, 1), "password": "${env:HOLDFAST_SECRET_PG}"}
}

// expectDelegatedZone checks that the nodes never interpret an abbreviation to which the session gives another meaning.
func (u tenant) expectDelegatedZone() {
	r := plan.Request{Text: "SELECT to_timestamp(id) AT TIME ZONE 'EST' FROM t", Database: u.login(), Catalog: u}
	script, err := plan.Compile(u.t.Context(), r)
	require.NoError(u.t, err)
	if !slices.ContainsFunc(script.Plan.Operators, func(o *planv1.Operator) bool {
		return o.GetDelegate().GetSettings()["timezone_abbreviations"] == "Australia"
	}) {
		u.t.Error("the database does not convert the time under the session's abbreviations")
	}
}

// `plan` does what a submission does, and returns the job's source.
func (u tenant) plan(query string) (connector.Spec, error) {
	login := u.login()
	script, err := plan.Compile(u.t.Context(), plan.Request{Text: "SELECT " + query, Database: login, Catalog: u})
	if err != nil {
		return connector.Spec{}, err
	}
	o := script.Plan.Operators[0]
	login["catalog.interval"] = "50 ms"
	spec := connector.Spec{Topics: o.GetSource().Connector.Topics, Properties: login, SQL: o, Owner: connector.Owner{JobName: u.name}}
	return spec, pgsource.Connector{}.Probe(u.t.Context(), spec, &connector.Env{})
}

// acceptPassedOn gives the source arrays and json as a plan of release 0.4.0 has them (rule Q55).
func (u tenant) acceptPassedOn() {
	spec, err := u.plan("a, ms, doc FROM t")
	require.NoError(u.t, err)
	for i, name := range []string{"character varying(3)[]", u.own("@.mood[]"), "json"} {
		c := spec.SQL.GetSource().Relations[0].Columns[1+i]
		c.Type = &planv1.Type{Kind: planv1.Kind_KIND_OTHER, Name: name, Modifier: c.Type.Modifier, Collation: c.Type.Collation}
	}
	if err := (pgsource.Connector{}).Probe(u.t.Context(), spec, &connector.Env{}); err != nil {
		u.t.Errorf("got %v, want the source to accept the plan", err)
	}
}

func (u tenant) migrate(m migration) {
	t := u.t
	spec, err := u.plan(m.query)
	require.NoError(t, err)
	src, err := pgsource.Connector{}.Open(t.Context(), spec, &connector.Env{})
	require.NoError(t, err)
	reader, err := src.Open(t.Context(), source.OpenOptions{
		Splits: []source.Split{{}}, CheckpointsEnabled: true, Logger: slog.New(slog.DiscardHandler), Notice: func(_, _ string) {},
	})
	require.NoError(t, err)
	defer reader.Close()
	require.NoError(t, u.follow(reader, 0))
	end := u.run(m.change + "; UPDATE t SET s = 'z'")
	again, refused := u.plan(m.query)
	if m.cause == "" {
		if err := errors.Join(refused, u.follow(reader, end)); err != nil {
			t.Errorf("got %v, want the query to be accepted and its job to continue", err)
		}
		return
	}
	if refused == nil && proto.Equal(again.SQL, spec.SQL) {
		t.Fatal("the query gets the same plan, want a refusal or another plan")
	}
	if err := u.follow(reader, math.MaxUint64); !errors.Is(err, source.ErrNeedsRepair) || !strings.Contains(err.Error(), u.own(m.cause)) {
		t.Errorf("the source says %q, want a suspension with %q", err, u.own(m.cause))
	}
}

// follow polls until the source fails, or is open at a position.
func (u tenant) follow(reader source.Reader, end pglogrepl.LSN) error {
	var status sqltuple.Record
	for deadline := time.Now().Add(await.Patience()); time.Now().Before(deadline); {
		var b source.Batch
		if err := reader.Poll(u.t.Context(), &b, 100); err != nil {
			return err
		}
		if b.Len() > 0 {
			require.NoError(u.t, status.Decode(b.Value(b.Len()-1)))
		}
		if at, _ := pglogrepl.ParseLSN(status.Text); status.Op == sqltuple.Open && at >= end {
			return nil
		}
	}
	return fmt.Errorf("waited in vain, with the status %q", status.Text)
}
