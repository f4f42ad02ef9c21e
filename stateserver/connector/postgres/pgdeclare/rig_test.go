//go:build full

package pgdeclare

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// TestDeclared runs each case in a database of its own. The job's user `app` is a member of alice, and not of bob. Neither of them
// may read `salaries`, so neither can dump the database.
func TestDeclared(t *testing.T) {
	server := postgrestest.Start(t, "password_encryption=scram-sha-256")
	server.Query(t, fmt.Sprintf(`RESET ROLE; CREATE USER alice PASSWORD '%s' ROLE app; CREATE USER bob PASSWORD '%[1]s';
		GRANT ALL ON SCHEMA public TO PUBLIC; SET ROLE app; CREATE TABLE salaries ();
		CREATE TABLE orders (id int PRIMARY KEY, country text, cents numeric); INSERT INTO orders VALUES (1, 'de', 10), (2, 'de', 5), (3, 'fr', 7);
		%s GRANT SELECT ON orders TO alice, bob; GRANT CREATE ON SCHEMA holdfast TO alice, bob`, postgrestest.Password, Script()))
	for name, run := range map[string]func(*rig){
		"Install": installing, "Life": life, "BadInput": badInput, "Names": oddNames, "Replace": replacing, "Tokens": tokens, "Damage": damage,
		"Drop": dropping, "Dumps": dumps, "Writes": writes, "RandomWrites": randomWrites, "LargeWrites": largeWrites, "Status": status, "Wait": waiting,
		"Adopt": adopting, "AdoptRefusals": adoptionRefusals, "Callers": callers, "Triggers": triggers, "Forgeries": forgeries,
		"Logins": logins, "ForeignKeys": foreignKeys, "OthersObjects": othersObjects, "DumpingRoles": dumpingRoles, "Effects": effects,
		"Updates": updates, "PlainTables": plainTables, "UntrustedRoles": untrustedRoles, "NullInDomain": nullInDomain, "Obstacles": obstacles,
		"Pace": pacing, "OnDemand": onDemand, "Mentions": mentions, "IndirectLogins": indirectLogins, "DumpsAndViews": dumpsAndViews,
	} {
		t.Run(name, func(t *testing.T) { run(newRig(t, server, strings.ToLower(name), "shop")) })
	}
}

// rig is a database with sessions of its owner, of the job and of a superuser.
type rig struct {
	session
	job, admin session
	server     *postgrestest.Server
	database   string
}

func newRig(t testing.TB, server *postgrestest.Server, database, template string) *rig {
	server.Query(t, fmt.Sprintf("RESET ROLE; CREATE DATABASE %q OWNER app TEMPLATE %s", database, template))
	r := &rig{session: session{t: t}, server: server, database: database}
	r.session, r.job, r.admin = r.as("app"), r.as("app"), r.as("postgres")
	r.job.must("SET search_path = " + SafePath)
	return r
}

func (r *rig) url(user string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", user, postgrestest.Password, r.server.Address, r.database)
}

func (r *rig) as(user string) session {
	pg, err := pgconn.Connect(r.t.Context(), r.url(user))
	require.NoError(r.t, err)
	r.t.Cleanup(func() { pg.Close(context.Background()) })
	return session{r.t, pg}
}

type session struct {
	t  testing.TB
	pg *pgconn.PgConn
}

// query returns the last result, with spaces between its rows and | between its columns.
func (s session) query(sql string) (string, error) {
	results, err := s.pg.Exec(s.t.Context(), sql).ReadAll()
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		s.t.Logf("%v in %.600s", e, e.Where)
		err = fmt.Errorf("%w %s %s", e, e.Detail, e.Hint)
	}
	if err != nil {
		return "", err
	}
	var rows []string
	for _, row := range results[len(results)-1].Rows {
		var fields []string
		for _, f := range row {
			fields = append(fields, string(f))
		}
		rows = append(rows, strings.Join(fields, "|"))
	}
	return strings.Join(rows, " "), nil
}

func (s session) must(sql string) string {
	s.t.Helper()
	got, err := s.query(sql)
	require.NoError(s.t, err)
	return got
}

func (s session) expect(sql, want string) {
	s.t.Helper()
	if got := s.must(sql); got != want {
		s.t.Errorf("%s: got %q, want %q", sql, got, want)
	}
}

func (s session) refuses(sql, want string) {
	s.t.Helper()
	_, err := s.query(sql)
	s.expectIn(sql, err, want)
}

func (s session) expectIn(what string, got any, want string) {
	s.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		s.t.Errorf("%s: got %v, want a text with %q", what, got, want)
	}
}

const createRevenue = "SELECT holdfast.create_view('revenue', 'SELECT country, sum(cents) AS cents FROM orders GROUP BY 1');"

func (r *rig) view(name string) View {
	r.t.Helper()
	all, err := List(r.t.Context(), r.job.pg)
	require.NoError(r.t, err)
	all = slices.DeleteFunc(all, func(v View) bool { return v.Name != name })
	if len(all) != 1 {
		r.t.Fatalf("got %v, want one view %s", all, name)
	}
	return all[0]
}

// open begins a transaction of the job.
func (r *rig) open(views ...View) []*Table {
	var all []*planv1.Declaration
	for _, v := range views {
		all = append(all, &planv1.Declaration{Id: v.ID, Token: v.Token, Owner: v.Owner})
	}
	r.job.must("BEGIN; SET LOCAL lock_timeout = '123ms'")
	tables, err := OpenTables(r.t.Context(), r.job.pg, all)
	require.NoError(r.t, err)
	return tables
}

// add takes changes such as "+de|5", "-de|NULL" and "clear".
func (r *rig) add(table *Table, changes ...string) {
	for _, change := range changes {
		if change == "clear" {
			require.NoError(r.t, table.Clear(r.t.Context()))
			continue
		}
		var row []tuple.Field
		for text := range strings.SplitSeq(change[1:], "|") {
			f := tuple.Field{}
			if text != "NULL" {
				f = tuple.Field{Presence: tuple.Present, Text: []byte(text)}
			}
			row = append(row, f)
		}
		require.NoError(r.t, table.Add(r.t.Context(), row, map[byte]int{'+': 1, '-': -1}[change[0]]))
	}
}

func (r *rig) write(v View, changes ...string) error {
	table := r.open(v)[0]
	r.add(table, changes...)
	if err := table.Close(r.t.Context()); err != nil {
		r.job.must("ROLLBACK")
		return err
	}
	r.job.must("COMMIT")
	return nil
}

func (r *rig) program(input, name string, args ...string) string {
	r.t.Helper()
	cmd := exec.Command(r.server.Program(name), append(args, r.url("postgres"))...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v: %s", name, err, out)
	}
	return string(out)
}

// dump leaves out the lines with a random key.
func (r *rig) dump(flags ...string) string {
	return regexp.MustCompile(`(?m)^\\(un)?restrict .*`).ReplaceAllString(r.program("", "pg_dump", flags...), "")
}

func (r *rig) load(dump string) { r.program(dump, "psql", "-Xq", "-v", "ON_ERROR_STOP=1") }

// addOverloads gives each internal function failing neighbours, which a call with inexact types would prefer (D6).
func (r *rig) addOverloads() {
	r.as("bob").must(r.must(`SELECT format('CREATE FUNCTION holdfast.%I(%s) RETURNS int LANGUAGE plpgsql AS $$BEGIN RAISE $x$an overload ran$x$; END$$;',
			proname, array_to_string(types[:i - 1] || other || types[i + 1:], ', '))
		FROM (SELECT proname, proargtypes::oid[]::regtype[] AS types FROM pg_proc
				WHERE pronamespace = 'holdfast'::regnamespace AND pronargdefaults = 0 AND proname NOT IN ('wait', 'set_lag')) p,
			generate_subscripts(types, 1) i, unnest('{text, name, oid, regclass, regrole}'::regtype[]) other WHERE other <> types[i]`))
}
