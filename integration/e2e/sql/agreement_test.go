//go:build full

package sql

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
)

// BenchmarkAgreement compares every row of Holdfast's and Flink's results for Nexmark's queries. No two of its events have the same
// time, so the queries leave no choice.
func BenchmarkAgreement(b *testing.B) {
	const count, rate = 20_000, 500
	needFlink(b)
	defer lockMachine(b)()
	events := newBacklog(b, "agreement", count, sqlsuite.NewGenerator(rate).Next)
	r := newRig(b)
	r.submit("agreement", r.agreementScript(events), "-p", "2", "--set", "execution.checkpointing.interval=3 s")
	jvm := startFlink(b, b, events)
	r.await("all events", fmt.Sprintf("SELECT n = %d FROM progress", events.records))
	compared := 0
	for _, q := range racedQueries() {
		want := jvm.result(b, q)
		err := harness.Soon(5*time.Second, func() error { return compareResults(r.nexmarkResult(q), want) })
		if err != nil || len(want) == 0 {
			b.Errorf("%s has %d different rows in Flink: %v", q.Name, len(want), err)
		}
		compared += len(want)
	}
	b.ReportMetric(count, "events")
	b.ReportMetric(float64(compared), "rows")
}

// agreementScript writes each result to a table such as view_q5, which only appends if the target in the race does.
func (r *rig) agreementScript(events *backlog) string {
	tables := "CREATE TABLE side_input (id bigint PRIMARY KEY, label text); INSERT INTO side_input SELECT i, i FROM generate_series(0, 9999) i;"
	script := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		%s CREATE MATERIALIZED VIEW progress AS SELECT count(*) AS n FROM events;`, events.kafka.Bootstrap, sqlsuite.Schema(events.topic))
	for _, q := range racedQueries() {
		if q.Changes {
			script += q.View() + ";"
			continue
		}
		tables += fmt.Sprintf("CREATE TABLE view_%s (%s);", q.Name, q.Columns())
		script += fmt.Sprintf("INSERT INTO view_%s %s;", q.Name, q.Text)
	}
	r.db.Query(r.t, tables)
	return script
}

// nexmarkResult counts the copies of each row of a result, as Flink would print it. Flink truncates the average of integers.
func (r *rig) nexmarkResult(q sqlsuite.Query) map[string]int {
	forms := map[string]string{
		"bigint":    "trunc(c%d::numeric)",
		"timestamp": `regexp_replace(to_char(c%d, 'YYYY-MM-DD"T"HH24:MI:SS.MS'), '(:00)?\.000$', '')`,
	}
	var columns []string
	for i, t := range q.Types {
		columns = append(columns, fmt.Sprintf(cmp.Or(forms[t], "c%d"), i+1))
	}
	copies := map[string]int{}
	for _, row := range r.db.Query(r.t, fmt.Sprintf("SELECT concat_ws(', ', %s) FROM view_%s", strings.Join(columns, ", "), q.Name)) {
		copies[row]++
	}
	return copies
}

// result runs a query, and adds up its changes, which are printed as in "2> -U[10, 500]".
func (f *flink) result(t testing.TB, q sqlsuite.Query) map[string]int {
	q.Text = q.Untied()
	f.printed = nil
	before := f.sent(t)
	f.startInto(t, q, "WITH ('connector' = 'print')")
	f.awaitSent(t, before+f.bytes)
	f.finish(t, f)
	f.stop(t)
	copies := map[string]int{}
	for _, line := range f.printed {
		kind, row, _ := strings.Cut(strings.TrimSuffix(line, "]"), "[")
		if strings.Contains(kind, "-") {
			copies[row]--
		} else {
			copies[row]++
		}
	}
	maps.DeleteFunc(copies, func(_ string, n int) bool { return n == 0 })
	return copies
}

func compareResults(holdfast, flink map[string]int) error {
	for _, rows := range []map[string]int{holdfast, flink} {
		for row := range rows {
			if holdfast[row] != flink[row] {
				return fmt.Errorf("the row (%s) occurs %d times in Holdfast, and %d times in Flink", row, holdfast[row], flink[row])
			}
		}
	}
	return nil
}
