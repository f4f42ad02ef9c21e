//go:build full

package operating

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func (w *twins) sql(args ...string) string {
	w.t.Helper()
	return harness.NewCommandLine(w.t, []string{"PGPASSWORD=" + postgrestest.Password}).Must(append([]string{"sql"}, args...)...)
}

var predictedMode = regexp.MustCompile(`(?m)^\S+: \w+$`)

// adoptAll follows the manual, and does no more for the neighbours than `holdfast sql check` has said beforehand.
func (w *twins) adoptAll() {
	said, script := w.sql("check", "--database", w.urlOf("server", "shop")), w.sql("schema")
	if w.isSubscribed {
		w.except("a publication of all tables")
		if _, err := w.as("migrator", "shop").query(script); err == nil || !strings.Contains(said, "subscriber") {
			w.t.Fatalf("the installation has not been refused, or the check has not warned:\n%s", said)
		}
	}
	w.migrateOne("migrator", "shop", script)
	w.migrateOne("migrator", "shop", "CREATE SCHEMA holdfast_definitions; GRANT ALL ON SCHEMA holdfast_definitions TO analyst")
	servesFirst := w.random.IntN(2) == 0
	if servesFirst {
		w.submit()
	}
	for _, v := range w.owned {
		if v.name != "ranking" {
			w.migrateOne(v.role, "shop", call("adopt_view", v.name, "cascade => true"))
		}
	}
	if !servesFirst {
		w.submit()
	}
	w.expectSame()
	const modes = "SELECT format('%s.%s: %s', schema, name, mode) FROM holdfast.views ORDER BY 1"
	if got, want := w.must(w.admin, modes), strings.Join(predictedMode.FindAllString(said, -1), "\n"); got != want {
		w.t.Fatalf("the modes are\n%s\nbut the check says\n%s", got, said)
	}
}

func (w *twins) tool(name, role, database string, args ...string) {
	w.t.Helper()
	cmd := exec.Command(w.db.Program(name), append(args, "-d", w.urlOf(role, database)+"?password="+postgrestest.Password)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("%s of %s fails: %s", name, database, out)
	}
}

// copyTo creates a database from a dump that the role `backup` makes.
func (w *twins) copyTo(database, target string, flags ...string) {
	w.t.Helper()
	file := filepath.Join(w.t.TempDir(), "dump")
	w.tool("pg_dump", "backup", database, append(flags, "-Fc", "-f", file)...)
	w.must(w.admin, "CREATE DATABASE "+target+" OWNER app")
	w.tool("pg_restore", "postgres", target, "--enable-row-security", file) // or else it cannot refresh a view over a policy
}

func (w *twins) dumpBoth() {
	w.t.Helper()
	for _, database := range bothDatabases {
		w.copyTo(database, "restored")
		restored := w.open("backup", "restored")
		if got, want := w.must(restored, "TABLE best"), w.must(w.as("backup", database), "TABLE best"); got != want {
			w.t.Fatalf("the dump of %s has %q, want %q", database, got, want)
		}
		restored.close()
		w.must(w.admin, "DROP DATABASE restored WITH (FORCE)")
	}
}

// subscribe gives each database a subscriber of all its tables, as PostgreSQL's manual says.
func (w *twins) subscribe() {
	if w.isSubscribed {
		return
	}
	for _, database := range bothDatabases {
		name := database + "_copy"
		w.copyTo(database, name, "--schema-only")
		w.must(w.as("postgres", database), "CREATE PUBLICATION everything FOR ALL TABLES")
		w.must(w.as("postgres", database), fmt.Sprintf("SELECT pg_create_logical_replication_slot('%s', 'pgoutput')", name))
		w.must(w.as("postgres", name), fmt.Sprintf("DROP EVENT TRIGGER note; CREATE SUBSCRIPTION %s CONNECTION '%s' PUBLICATION everything WITH (create_slot = false)",
			name, w.urlOf("postgres", database)))
	}
	for _, v := range w.owned { // a view without data could not be read by one that is added later
		w.must(w.as(v.role, "twin_copy"), "REFRESH MATERIALIZED VIEW "+v.name)
	}
	w.isSubscribed = true
	w.expectSubscribers()
}

// expectSubscribers also waits for all that Holdfast has written so far, because a subscriber applies transactions in their order.
func (w *twins) expectSubscribers() {
	w.t.Helper()
	w.lastID++
	w.both("app", fmt.Sprintf("INSERT INTO audit (tag) VALUES ('%d')", w.lastID))
	for _, database := range bothDatabases {
		w.until("the subscriber of "+database, func() error {
			const state = "SELECT EXISTS (SELECT FROM audit WHERE tag = '%d') AND NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srsubstate <> 'r')"
			if w.must(w.as("postgres", database+"_copy"), fmt.Sprintf(state, w.lastID)) != "t" {
				log := w.db.Log()
				return fmt.Errorf("it is behind, and the server's log ends with\n%s", log[max(0, len(log)-2000):])
			}
			return nil
		})
	}
}
