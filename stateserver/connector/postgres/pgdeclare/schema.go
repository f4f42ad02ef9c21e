// Package pgdeclare has the SQL functions with which a PostgreSQL database declares views, and the serving job's access to those views.
// DESIGN.md has the rules.
//
// Every connection that is passed to this package must have the search path "pg_catalog, pg_temp".
package pgdeclare

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// version must grow with each release that changes the SQL files. A version only adds to the earlier ones, so older nodes can use it.
const version = 3

//go:embed sql/*.sql
var files embed.FS

// topics has the files that install.sql includes. Views and functions in the language SQL must follow what they use.
var topics = []string{
	"names", "owners", "guard", "declarations", "updates", "rows", "changes", "plain", "attachments", "views", "adoption", "pace", "mentions",
	"logins", "job", "status", "wait", "interface",
}

// Script returns one statement that installs or migrates the schema holdfast. It leaves a newer version alone.
func Script() string {
	included := []string{"-- The bookkeeping of the serving job. It is a cache: the declarations themselves need no rows."}
	for _, t := range pgsession.Served {
		included = append(included, fmt.Sprintf("CREATE TABLE IF NOT EXISTS holdfast.%s (%s);", t.Name, t.Columns))
	}
	included = append(included, lists.Map(topics, file)...)
	script := strings.Replace(file("install"), "{topics}", strings.Join(included, "\n"), 1)
	return strings.NewReplacer("{version}", fmt.Sprint(version), "{settings}", strings.Join(settingNames, ", "),
		"{neighbours}", file("neighbours"), "{effects}", file("effects"), "{subscribers}", file("subscribers"), "{losses}", file("losses"),
		"{doubt}", file("doubt"), "{dumps}", pgsession.KeepDumps(lists.Map(pgsession.Served, servedName)...),
		"{dumps of views}", pgsession.KeepDumpsOfViews("$1", pgsession.Values{}),
		"{broken dump}", pgsession.BrokenDump("$1", pgsession.Values{})).Replace(script)
}

func servedName(t pgsession.Table) string { return "holdfast." + t.Name }

// conditions completes the files with what scripts and programs ask too.
var conditions = strings.NewReplacer(
	"{published}", pgquery.Lists("$1"), "{gets schema}", pgquery.Gets("to_regnamespace('holdfast')"), "{subscribed}", pgquery.HasSubscriber)

func file(name string) string {
	text, _ := files.ReadFile("sql/" + name + ".sql") // it is embedded
	return conditions.Replace(string(text))
}

// installationQuery needs no privilege. Eight views and seven tables make a complete schema.
const installationQuery = `SELECT json_build_object('user', quote_ident(current_user), 'database', quote_ident(current_database()),
	'restoring', EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'pg_restore'),
	'owner', min(nspowner::regrole::text), 'complete', count(c.oid) = 15,
	'denied', NOT bool_and(has_schema_privilege(n.oid, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE') AND
		(SELECT bool_and(has_table_privilege(c.oid, p)) FROM unnest('{SELECT, INSERT, UPDATE, DELETE}'::text[]) p WHERE relkind = 'r' OR p = 'SELECT')))
FROM pg_namespace n LEFT JOIN pg_class c ON relnamespace = n.oid AND relname = ANY ('{version, guards, links, declarations, listing, attendance,
	standings, views, holdfast_markers, holdfast_owners, holdfast_targets, holdfast_progress, holdfast_backlog, holdfast_identities, holdfast_reports}')
WHERE nspname = 'holdfast'`

type installation struct {
	// The names are quoted. Owner is empty if there is no schema.
	User, Database, Owner       string
	Restoring, Complete, Denied bool
}

// ErrRestoring means that the schema is not installed now, because the dump that is being restored may have it.
var ErrRestoring = errors.New("the schema holdfast is not installed while pg_restore is connected")

// Install installs or migrates the schema, and checks that the user may serve it. It writes nothing if the schema is current.
func Install(ctx context.Context, pg *pgconn.PgConn) error {
	var found installation
	if err := pgquery.Get(ctx, pg, &found, installationQuery); err != nil {
		return err
	}
	if found.Denied {
		return fmt.Errorf("the user %s may not write the schema holdfast, which belongs to %s; make the user a member of that role, or have that role run: "+
			"GRANT ALL ON SCHEMA holdfast TO %[1]s; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA holdfast TO %[1]s", found.User, found.Owner)
	}
	if found.Complete {
		var installed int
		if err := pgquery.Get(ctx, pg, &installed, "SELECT version FROM holdfast.version"); err != nil || installed >= version {
			return err
		}
	}
	if found.Restoring {
		return ErrRestoring
	}
	return found.explain(runScript(ctx, pg))
}

// runScript first locks the views that the script replaces, in their readers' order. It gives way well within the usual deadlock_timeout,
// so a reader is not the victim of a deadlock.
func runScript(ctx context.Context, pg *pgconn.PgConn) (err error) {
	locking := "SET LOCAL lock_timeout = '100ms';"
	for _, view := range []string{"views", "standings", "listing", "attendance", "declarations", "links", "guards", "version"} {
		locking += "ALTER VIEW IF EXISTS holdfast." + view + " RESET (check_option);" // LOCK would also take the catalogs below the view
	}
	for began := time.Now(); time.Since(began) < 5*time.Second; {
		err = pg.Exec(ctx, locking+"SET LOCAL lock_timeout = '5s';"+Script()).Close()
		if !pgquery.HasCode(err, pgquery.LockNotAvailable) {
			break
		}
	}
	return err
}

// explain adds the remedy to an error of the script, which may be nil.
func (i installation) explain(err error) error {
	switch server, ok := errors.AsType[*pgconn.PgError](err); {
	case !ok:
		return err
	case server.Code != pgquery.NoPrivilege:
		return errors.New(strings.TrimSpace("the schema holdfast cannot be installed: " + server.Message + ". " + server.Hint))
	case i.Owner == "":
		return fmt.Errorf("the user %s may not create the schema holdfast; have an administrator run: GRANT CREATE ON DATABASE %s TO %[1]s", i.User, i.Database)
	default:
		return fmt.Errorf("the user %s may not migrate the schema holdfast (%s); have %s run the output of `holdfast sql schema`", i.User, server.Message, i.Owner)
	}
}
