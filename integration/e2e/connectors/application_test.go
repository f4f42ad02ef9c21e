//go:build full

package connectors

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// Statements of an application about its table @.
const (
	createPlain = "CREATE TABLE @ (id int PRIMARY KEY, n int NOT NULL)"
	addStored   = "; ALTER TABLE @ ADD g int NOT NULL GENERATED ALWAYS AS (n + 1) STORED"
	addVirtual  = "; ALTER TABLE @ ADD v int GENERATED ALWAYS AS (n + 1) VIRTUAL"
	setFull     = "; ALTER TABLE @ REPLICA IDENTITY FULL"
	useIndex    = "; ALTER TABLE @ REPLICA IDENTITY USING INDEX @_u"
	writeRows   = "; INSERT INTO @ (id, n) SELECT m + i, m + i FROM (SELECT coalesce(max(id), 0) m FROM @) s, generate_series(1, 2) i" +
		"; UPDATE @ SET n = n + 2; DELETE FROM @ WHERE id = (SELECT min(id) FROM @)"
	migrate = "; ALTER TABLE @ ADD note text; ALTER TABLE @ ADD h int GENERATED ALWAYS AS (n + 2) STORED; CREATE INDEX @_n ON @ (n)" + writeRows +
		"; ALTER TABLE @ ALTER note TYPE varchar(9); ALTER TABLE @ RENAME note TO remark; DROP INDEX @_n; ALTER TABLE @ DROP remark, DROP h" +
		"; REINDEX TABLE CONCURRENTLY @; VACUUM @; VACUUM FULL @" + writeRows
)

// application is a database with a job for each state. Each job reads a table with each kind of replica identity.
type application struct {
	t        *testing.T
	db       *postgrestest.Server
	cluster  *harness.Cluster
	tables   map[string][]string
	programs map[string]*harness.Operator
}

// run executes statements for each of the tables. A statement that waits ten seconds for a lock fails.
func (a *application) run(sql string, tables ...string) {
	a.t.Helper()
	all := fmt.Sprintf("SET lock_timeout = '10s'; SET statement_timeout = %d", await.Patience().Milliseconds())
	for _, table := range tables {
		all += "; " + strings.ReplaceAll(sql, "@", table)
	}
	a.db.Query(a.t, all)
}

func (a *application) start(job string, kinds []string) {
	for i, create := range kinds {
		a.tables[job] = append(a.tables[job], fmt.Sprint(job, i))
		a.run(create+writeRows, a.tables[job][i])
	}
	a.run("CREATE TABLE @_copy (_table text, id int, n int, PRIMARY KEY (_table, id))", job)
	env := append(chaos.Patient(), "FOLLOW=application", "DATABASE="+a.db.URL(), "TABLES="+strings.Join(a.tables[job], " "), "COPY="+job+"_copy",
		"HOLDFAST_JOB_NAME="+job, "HOLDFAST_STATE_BACKEND_TYPE=memory", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=500 ms")
	a.programs[job] = harness.StartProgram(a.t, harness.Binary(a.t, harness.ConnectorsOperator), nil, a.cluster.Addresses(), env...)
}

// awaitNone waits until a query has no rows.
func (a *application) awaitNone(what, sql string) {
	a.t.Helper()
	a.cluster.Until(what, func() error {
		if rows := a.db.Query(a.t, sql); len(rows) > 0 {
			return fmt.Errorf("the query returns %q", rows[:min(len(rows), 5)])
		}
		return nil
	})
}

func (a *application) awaitCopy(job string) {
	a.t.Helper()
	var parts []string
	for _, table := range a.tables[job] {
		parts = append(parts, fmt.Sprintf("SELECT 'public.%s', id, n FROM %[1]s", table))
	}
	sql := fmt.Sprintf("((%s) EXCEPT TABLE %s_copy) UNION ALL (TABLE %[2]s_copy EXCEPT (%[1]s))", strings.Join(parts, " UNION ALL "), job)
	a.awaitNone("the job "+job+" to copy its tables", sql)
}

// P5, P9: in no state of a job does a write, a change of the schema, a vacuum or a shutdown fail or wait. The identity NOTHING is refused,
// and so is not among the tables.
func TestFollow_ApplicationNeverNotices(t *testing.T) {
	db := postgrestest.StartLogical(t, "wal_sender_timeout=0") // so the server does not end a stalled connection by itself
	a := &application{t, db, startCluster(t, 1), map[string][]string{}, map[string]*harness.Operator{}}
	kinds := []string{
		createPlain + setFull,
		createPlain + addStored,
		createPlain + addStored + setFull,
		createPlain + addStored + "; CREATE UNIQUE INDEX @_u ON @ (id, g)" + useIndex,
		createPlain + "; ALTER TABLE @ DROP CONSTRAINT @_pkey; CREATE UNIQUE INDEX @_u ON @ (id)" + useIndex,
		createPlain + " PARTITION BY RANGE (id); CREATE TABLE @_a PARTITION OF @ DEFAULT" + addStored + "; ALTER TABLE @_a REPLICA IDENTITY FULL",
	}
	hasVirtual := db.Version(t) >= 18
	if hasVirtual {
		kinds = append(kinds, createPlain+addVirtual)
	}
	states := []string{"running", "stalled", "suspended", "gone"}
	for _, job := range states {
		a.start(job, kinds)
	}
	var all, full []string
	for _, job := range states {
		a.awaitCopy(job)
		all, full = slices.Concat(all, a.tables[job]), append(full, a.tables[job][0])
	}
	cli := a.cluster.CommandLine()
	if text := cli.Must("describe", "running") + a.programs["running"].Log(); strings.Count(text, "max_slot_wal_keep_size") < 2 {
		t.Errorf("the description and the log do not both warn of a slot without a limit:\n%s", text)
	}

	a.run("INSERT INTO @ SELECT i, -1 FROM generate_series(10, 100000) i; DELETE FROM @ WHERE id >= 10", "stalled0")
	await.Until(t, await.Patience(), "the job to stall", func() bool { return strings.Contains(a.programs["stalled"].Log(), "has stalled") })
	a.run("ALTER TABLE @ ALTER n TYPE bigint", "suspended0")
	a.cluster.WaitStatus("suspended", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	cli.Must("cancel", "gone") // its slot and its publication stay
	a.programs["gone"].WaitExit(t)

	a.run(writeRows+migrate, all...)
	db.ShutDown(t, func() {})
	db.Restart()
	a.run(writeRows, all...)
	a.awaitCopy("running")

	if hasVirtual {
		a.run(addVirtual, full...)
		a.awaitNone("the tables to leave their publications", "SELECT tablename FROM pg_publication_tables WHERE tablename LIKE '%0'")
		a.run(writeRows, full...)
	}
	cli.Must("cancel", "gone", "--purge")
	a.awaitNone("the publication to be dropped", "SELECT pubname FROM pg_publication WHERE pubname LIKE 'holdfast_gone_%'")
	a.run(writeRows+"; ALTER TABLE @ REPLICA IDENTITY NOTHING; ALTER TABLE @ SET UNLOGGED"+writeRows, "gone0")
}
