//go:build full

package sql

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"
	"time"
)

//go:embed testdata/oracle.sql
var oracleSchema string

// oracle compares every state of some jobs with PostgreSQL's answers. See testdata/oracle.sql.
type oracle struct {
	*rig
	queries []string
}

func newOracle(t *testing.T, schema string, queries []string) *oracle {
	o := oracleOn(newRig(t), schema)
	o.ask(queries)
	return o
}

func oracleOn(r *rig, schema string) *oracle {
	r.db.Query(r.t, "RESET TimeZone;\n"+oracleSchema+schema)
	return &oracle{rig: r}
}

// ask sets the queries, and stores their first answers.
func (o *oracle) ask(queries []string) {
	o.queries = queries
	statements := []string{"RESET TimeZone"}
	for i, query := range queries {
		statements = append(statements, fmt.Sprintf("CREATE VIEW queries.q%d AS %s", i, query))
	}
	o.db.Query(o.t, strings.Join(statements, ";\n"))
	o.commit("SELECT")
}

// stepped returns a transaction that also stores its answers.
func stepped(statements string) string {
	return "SELECT set_config('test.began', pg_current_wal_insert_lsn()::text, true);\n" + statements + ";\nSELECT step(current_setting('test.began')::pg_lsn)"
}

func (o *oracle) commit(statements string) {
	o.t.Helper()
	o.db.Query(o.t, "BEGIN; "+stepped(statements)+"; COMMIT")
}

// maintain submits a job whose views v1, v2 and so on have the queries with the given indexes. It returns a query that is true once they do.
func (o *oracle) maintain(job string, indexes []int, flags ...string) (isThere string) {
	o.t.Helper()
	var script string
	var names []string
	for place, i := range indexes {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s.v%d AS %s;\n", job, place+1, o.queries[i])
		names = append(names, fmt.Sprint("q", i))
	}
	list := strings.Join(names, " ")
	o.db.Query(o.t, "CREATE SCHEMA IF NOT EXISTS "+job)
	o.submit(job, script+fmt.Sprintf("CREATE MATERIALIZED VIEW %s.now AS SELECT tick, '%s' AS queries FROM clock", job, list), flags...)
	return fmt.Sprintf("SELECT queries = '%s' FROM %s.now", list, job)
}

// read starts a reader of a job's views. Like any statement, the reader locks its tables before it takes its snapshot.
func (o *oracle) read(job string, views int) (stop func()) {
	var locks string
	for i := range views {
		locks += fmt.Sprintf("LOCK %s.v%d IN ACCESS SHARE MODE; ", job, i+1)
	}
	return o.repeat(170*time.Millisecond, func() string { return locks + fmt.Sprintf("SELECT observe('reader', '%s')", job) })
}

func (o *oracle) check(after string) {
	o.t.Helper()
	o.awaitCurrent(after)
	if faults := o.db.Query(o.t, "SELECT fault FROM faults ORDER BY n LIMIT 3"); len(faults) > 0 {
		o.t.Fatalf("after %s:\n%s", after, strings.Join(faults, "\n"))
	}
}

// finish checks that all jobs have the last transaction.
func (o *oracle) finish() {
	o.t.Helper()
	o.check("the last transaction")
	for _, job := range o.jobs {
		if job == recomputingJob {
			o.finishRecomputed()
		} else if behind := o.db.Query(o.t, fmt.Sprintf("SELECT c.tick - n.tick FROM clock c, %s.now n", job))[0]; behind != "0" {
			o.t.Errorf("%s has reached the end of the log, but lacks %s transactions", job, behind)
		}
	}
	o.t.Log(o.db.Query(o.t, `SELECT format('%s: %s answers compared, at %s of %s transactions.', observer, count(*), count(DISTINCT tick), max(tick))
		FROM observed GROUP BY observer`))
}
