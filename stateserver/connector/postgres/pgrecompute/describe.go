package pgrecompute

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// analysis is the result of analysisQuery.
type analysis struct {
	catalog.Description
	// Relations has the OIDs of all tables and views that the query reaches.
	Relations []uint32
	Functions []function
	// Timed is set if a tree has CURRENT_DATE or the like. Definitions has the texts of the views.
	Timed       bool
	Definitions string
}

type function struct {
	OID                        uint32
	Name, Volatility, Language string
	BuiltIn, Temporary         bool
}

// analysisQuery reads the stored trees of the view with the OID $1 and of the views below it. pg_depend would omit what is built in.
const analysisQuery = `WITH RECURSIVE reached (oid) AS (SELECT $1::oid UNION
	SELECT m[1]::oid FROM reached JOIN pg_class c USING (oid) JOIN pg_rewrite ON ev_class = c.oid AND rulename = '_RETURN' AND relkind = 'v',
		regexp_matches(ev_action::text, ':relid ([1-9][0-9]*)', 'g') m),
relations AS (SELECT c.*, nspname FROM reached JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = relnamespace),
trees AS (SELECT ev_class, ev_action::text AS tree FROM relations r JOIN pg_rewrite ON ev_class = r.oid AND rulename = '_RETURN' AND relkind = 'v')
SELECT json_build_object(
	'columns', (SELECT json_agg(json_build_object('name', attname, 'type', json_build_object(
			'name', format_type(atttypid, NULL), 'modifier', nullif(atttypmod, -1),
			'collation', (SELECT json_build_object('name', collname) FROM pg_collation WHERE oid = attcollation))) ORDER BY attnum)
		FROM pg_attribute WHERE attrelid = $1::oid AND attnum > 0),
	'relations', (SELECT json_agg(oid::int8) FROM relations),
	'reads', (SELECT json_agg(json_build_object('schema', nspname, 'name', relname) ORDER BY nspname, relname) FROM relations WHERE relkind <> 'v'),
	'hidden', (SELECT json_agg(format(CASE WHEN relrowsecurity THEN 'the table %s has row security' ELSE 'other tables inherit from %s' END,
		oid::regclass) ORDER BY nspname, relname) FROM relations WHERE relrowsecurity OR relkind = 'r' AND oid IN (SELECT inhparent FROM pg_inherits)),
	'functions', (SELECT json_agg(json_build_object('oid', p.oid::int8, 'name', proname, 'volatility', provolatile, 'builtin', p.oid < 16384,
			'temporary', pronamespace = pg_my_temp_schema(), 'language', CASE prokind WHEN 'a' THEN 'aggregate' ELSE lanname END) ORDER BY proname)
		FROM pg_proc p JOIN pg_language l ON l.oid = prolang
		WHERE p.oid = ANY (ARRAY(SELECT m[1]::oid FROM trees, regexp_matches(tree, '(?:funcid|fnoid) ([0-9]+)', 'g') m))),
	'recursive', EXISTS (SELECT FROM trees WHERE strpos(tree, ':cterecursive true') > 0),
	'timed', EXISTS (SELECT FROM trees WHERE strpos(tree, '{SQLVALUEFUNCTION') > 0),
	'definitions', (SELECT string_agg(pg_get_viewdef(ev_class), ' ') FROM trees))`

// Inspector reads the body of the function with an OID.
type Inspector func(ctx context.Context, oid uint32) (catalog.Verdict, error)

// Describe is like [catalog.Describer.DescribeView]. It creates a view in a transaction that it rolls back.
func Describe(ctx context.Context, pg *pgconn.PgConn, q Query, lockTimeout string, inspect Inspector) (*catalog.Description, error) {
	a, err := analyze(ctx, pg, q, lockTimeout)
	if err != nil {
		return nil, err
	}
	for _, f := range a.Functions {
		if f.Temporary || f.isPure() || f.BuiltIn && f.Volatility == "s" {
			continue
		}
		verdict, err := inspect(ctx, f.OID)
		if err != nil {
			return nil, err
		}
		if verdict.Doubt != "" {
			a.Doubts = append(a.Doubts, verdict.Doubt)
		}
	}
	return &a.Description, nil
}

func analyze(ctx context.Context, pg *pgconn.PgConn, q Query, lockTimeout string) (*analysis, error) {
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, askLimit)
		defer cancel()
		_ = q.leave(ctx, pg, "ROLLBACK") // the next statement finds a broken connection
	}()
	if err := begin(ctx, pg, q, pgquery.SetLocal(map[string]string{"lock_timeout": lockTimeout, "jit": "off"})); err != nil {
		return nil, refused(err, "", "")
	}
	oid, err := createView(ctx, pg, q)
	if err != nil {
		return nil, err
	}
	if err := each(ctx, pg, "SET LOCAL search_path = ''"); err != nil {
		return nil, err
	}
	text, err := ask(ctx, pg, analysisQuery, oid)
	if err != nil {
		return nil, err
	}
	a := &analysis{}
	if err := json.Unmarshal([]byte(text), a); err != nil {
		return nil, err
	}
	for _, c := range a.Columns {
		c.Type.Kind = planv1.Kind_KIND_OTHER
	}
	a.findHidden(q.Query)
	return a, nil
}

// createView has the server check a query and the user's privileges. It returns the OID of a view with that query.
func createView(ctx context.Context, pg *pgconn.PgConn, q Query) (string, error) {
	schema, err := ask(ctx, pg, "SELECT 'pg_temp' WHERE has_database_privilege(current_database(), 'TEMPORARY')")
	if err != nil {
		return "", err
	}
	if schema == "" && q.Owner != "" {
		schema = "holdfast"
	}
	name := postgres.QualifiedName(schema, "holdfast_"+rand.Text())
	head := "CREATE VIEW " + name + " AS "
	if len(q.Names) > 0 {
		head = fmt.Sprintf("CREATE VIEW %s (%s) AS ", name, pgquery.List(q.Names, "%s"))
	}
	if err := each(ctx, pg, head+q.Text); err != nil {
		return "", refused(err, head, q.Text)
	}
	explain, err := q.enter(ctx, pg, pgdeclare.Proxy{Query: "EXPLAIN TABLE " + name, Returns: "text"})
	if err == nil {
		err = each(ctx, pg, explain)
	}
	if err != nil {
		return "", refused(err, "", "")
	}
	return ask(ctx, pg, "SELECT to_regclass($1)::oid", name)
}

// refused converts the server's refusal of the statement head+text. The server counts characters from 1.
func refused(err error, head, text string) error {
	e, ok := queryError(err)
	if !ok {
		return err
	}
	r := &refusal.Error{Offset: -1, Code: e.Code, Message: e.Message, Hint: e.Hint}
	if before, all := int(e.Position)-1-utf8.RuneCountInString(head), []rune(text); before >= 0 && before < len(all) {
		r.Offset = len(string(all[:before]))
	}
	return r
}

var (
	// clockLiteral matches the constants that stand for a different time at each reading.
	clockLiteral = regexp.MustCompile(`(?i)'\s*(now|today|tomorrow|yesterday)\b[^']{0,20}'`)
	// formatting matches the built-in functions that are stable only because of settings, which a view stores.
	formatting = regexp.MustCompile(`^(date|time|interval|extract|make_|overlaps|in_range|generate_series|to_(char|date|number|timestamp|json|ts)|` +
		`json|(array|row)_to_|concat|format$|quote_|anytextcat|textanycat|convert|length|enum_|money|numeric|ts_(headline|match)|.*to_tsquery)`)
)

// findHidden notes the uses of the clock, and the functions that may depend on more than their arguments.
func (a *analysis) findHidden(q catalog.Query) {
	if a.Timed || slices.ContainsFunc(append([]string{a.Definitions, q.Text}, q.Setup...), clockLiteral.MatchString) {
		a.Hidden = append(a.Hidden, "the query reads the clock or the session")
	}
	for _, f := range a.Functions {
		if !f.isPure() {
			a.Hidden = append(a.Hidden, fmt.Sprintf("the query calls %s(), which may read more than its arguments", f.Name))
		}
	}
}

func (f function) isPure() bool {
	if f.BuiltIn {
		return f.Volatility == "i" || f.Volatility == "s" && formatting.MatchString(f.Name)
	}
	return f.Volatility == "i" && (f.Language == "c" || f.Language == "internal")
}
