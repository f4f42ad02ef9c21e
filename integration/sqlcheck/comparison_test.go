//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// comparison runs a job, and compares each of its results with a query in PostgreSQL.
type comparison struct {
	*database
	script  string
	queries []string
	plan    *planv1.Plan
	job     *relationaltest.Job
	// answers counts the comparisons, filled those with rows, and held those in which both systems had an error.
	answers, filled, held int
}

func asView(query string) string { return "CREATE MATERIALIZED VIEW result AS " + query }

func (d *database) compile(script string) (*plan.Script, error) {
	everything := d.computer != nil && d.computer.everything
	return plan.Compile(d.t.Context(), plan.Request{Text: script, Database: d.properties, Catalog: d, Observe: d.checkPass, DelegateEverything: everything})
}

func (d *database) checkPass(pass string, before, after *logical.Node) {
	if err := logical.CheckPass(pass, before, after); err != nil {
		d.t.Error(err)
	}
}

// compare starts a script, and compares the names and types of its columns.
func (d *database) compare(seed uint64, script string, queries ...string) *comparison {
	c := &comparison{database: d, script: script, queries: queries}
	c.report(fmt.Sprint("seed ", seed), c.start(seed))
	return c
}

// report fails the test and ends the comparison if there is an error.
func (c *comparison) report(when string, err error) {
	if err != nil {
		c.t.Errorf("%s: %v\n%s\n%s", when, err, strings.Join(c.queries, ";\n"), plan.Explain(c.plan))
		c.job = nil
	}
}

func (c *comparison) results() []*planv1.Result {
	return c.plan.Operators[len(c.plan.Operators)-1].GetGate().Results
}

func (c *comparison) start(seed uint64) error {
	script, err := c.compile(c.script)
	if err != nil {
		return fmt.Errorf("%.60s is refused: %w", c.script, err)
	}
	c.plan = script.Plan
	for i, query := range c.queries {
		want, err := c.columnsOf(query)
		if err != nil {
			return fmt.Errorf("only PostgreSQL refuses the query: %w", err)
		}
		var got []string
		for _, column := range c.results()[i].Columns {
			got = append(got, column.Name+" "+strings.TrimPrefix(value.TypeName(column.Type), "public."))
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the columns are %q, want %q", got, want)
		}
	}
	options := relational.Options{Database: c.compute, SummaryRows: 1 + int(seed%3)}
	c.job, err = relationaltest.NewWith(c.plan, seed, relationaltest.Options{Bulk: seed%4 > 0, Paged: seed%2 > 0, Options: options})
	return err
}

func (d *database) columnsOf(query string) (columns []string, _ error) {
	statement, err := d.conn.Prepare(d.t.Context(), "", query, nil)
	if err != nil {
		return nil, err
	}
	var calls []string
	for _, f := range statement.Fields {
		calls = append(calls, fmt.Sprintf("format_type(%d, %d)", f.DataTypeOID, f.TypeModifier))
	}
	for i, name := range d.run("SELECT " + strings.Join(calls, ", ")).Rows[0] {
		columns = append(columns, statement.Fields[i].Name+" "+string(name))
	}
	return columns, nil
}

// follow compares all jobs at the start, and after each transaction.
func (d *database) follow(name string, all []*comparison, transactions []string) {
	for step, transaction := range append([]string{"SELECT"}, transactions...) {
		d.run(transaction)
		changes := d.changes()
		for _, c := range all {
			if c.job != nil {
				c.report(fmt.Sprintf("%s, step %d", name, step), cmp.Or(c.feed(changes), c.check()))
			}
		}
	}
}

// feed feeds one transaction. If the job reads the database, that is its first operator.
func (c *comparison) feed(changes []change) error {
	source := c.plan.Operators[0].GetSource()
	if source.Connector.GetName() != "postgres" {
		return c.feedFiles(changes)
	}
	for n, change := range changes {
		if (n+c.answers)%16 == 0 {
			if err := c.interrupt(); err != nil {
				return err
			}
		}
		if i := slices.IndexFunc(source.Relations, func(r *planv1.Relation) bool { return r.Name == change.table }); i >= 0 {
			if err := c.job.Feed(0, nil, change.record(source.Relations[i], i).Append(nil)); err != nil {
				return err
			}
		}
	}
	return c.job.Feed(0, nil, (&tuple.Record{Op: tuple.Open, Text: "0/1"}).Append(nil))
}

// interrupt takes a checkpoint in the middle of a transaction.
func (c *comparison) interrupt() error {
	if err := c.job.Feed(0, nil, (&tuple.Record{Op: tuple.Moving}).Append(nil)); err != nil {
		return err
	}
	_, err := c.job.Checkpoint()
	return err
}

var errOnlyPostgresFails = errors.New("only PostgreSQL fails")

func (c *comparison) check() error {
	held, err := c.job.Checkpoint()
	if err != nil {
		return err
	}
	c.answers++
	want, err := c.conn.Exec(c.t.Context(), strings.Join(c.queries, ";")).ReadAll()
	var failure *pgconn.PgError
	switch {
	case errors.As(err, &failure) && isAboutData(failure) && held != "":
		c.held++
		return nil
	case err != nil:
		return fmt.Errorf("%w: %w", errOnlyPostgresFails, err)
	case held != "":
		return fmt.Errorf("PostgreSQL has an answer, but the output is held: %s", held)
	}
	c.filled += min(1, len(want[0].Rows))
	for i, result := range c.results() {
		if err := compareRows(result, c.job.Rows(len(c.plan.Operators)-1, i), want[i].Rows); err != nil {
			return err
		}
	}
	return nil
}

// isAboutData reports whether a value has caused an error. If several rows fail, the two systems may report different ones.
func isAboutData(e *pgconn.PgError) bool {
	return strings.HasPrefix(e.Code, "22") || e.Code == "21000" || e.Code == "P0001" || strings.HasPrefix(e.Message, "cannot convert")
}

func compareRows(result *planv1.Result, got [][]*string, want [][][]byte) error {
	surplus := map[string]int{}
	for _, row := range got {
		values := make([][]byte, len(row))
		for i, text := range row {
			if text != nil {
				values[i] = []byte(*text)
			} else if result.Columns[i].NotNull {
				return fmt.Errorf("the key column %s is null", result.Columns[i].Name)
			}
		}
		surplus[line(values)]++
	}
	for _, row := range want {
		surplus[line(row)]--
	}
	var differences []string
	for row, count := range surplus {
		if count != 0 {
			differences = append(differences, fmt.Sprintf("%+d %.200s", count, row))
		}
	}
	if len(differences) == 0 {
		return nil
	}
	slices.Sort(differences)
	return fmt.Errorf("the rows differ from PostgreSQL's:\n%s", strings.Join(differences[:min(8, len(differences))], "\n"))
}

func line(values [][]byte) string {
	var text []byte
	for _, v := range values {
		if v == nil {
			text = append(text, "NULL "...)
		} else {
			text = fmt.Appendf(text, "%d'%s' ", len(v), v)
		}
	}
	return string(text)
}
