//go:build full

package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
)

// Rules Q55 to Q58. Each query also runs as PostgreSQL prints it.
func TestContainers_Written(t *testing.T) {
	d := startWritten(t)
	var all []*comparison
	for i, query := range statements(t, "containers.sql") {
		d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
		all = append(all, d.compare(uint64(i), asView(query), query), d.compare(uint64(i), asView(fmt.Sprint("TABLE v", i)), query))
	}
	const own = "CREATE FUNCTION json_array_length(j jsonb) RETURNS int RETURN length(j::text);"
	all = append(all, d.compare(0, own+"SELECT json_array_length(j::jsonb) AS length FROM a", "SELECT length(j::jsonb::text) FROM a"))
	d.follow("containers.sql", all, statements(t, "changes.sql"))
}

// Rule Q6.
func TestArrays_ThatExplodeHoldTheirView(t *testing.T) {
	d := startWritten(t)
	const query = "SELECT cardinality(array_agg(repeat('x', k))) FROM a"
	c := d.compare(1, asView(query), query)
	d.run("UPDATE a SET k = 4000000")
	require.NoError(t, c.feed(d.changes()))
	if held, err := c.job.Checkpoint(); err != nil || !strings.Contains(held, "exceed 16 MiB") {
		t.Errorf("got the hold %q and the error %v, want a hold that names the limit", held, err)
	}
	d.run("UPDATE a SET k = 1")
	d.follow("after the correction", []*comparison{c}, nil)
}

func TestContainers_InTopicsAndPrograms(t *testing.T) {
	const topics = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'kafka:9092');
		CREATE FOREIGN TABLE a (l int[], j json) SERVER bus OPTIONS (topic 'a'); CREATE FOREIGN TABLE b (l text[], j json) SERVER bus OPTIONS (topic 'b');`
	fields := func(text string) rows.Columns {
		all, err := rows.ParseColumns(text)
		require.NoError(t, err)
		return all
	}
	program := func(result rows.Columns) plan.Request {
		return plan.Request{Text: "SELECT ARRAY[n] AS l, json_build_array(n, n) AS j FROM a", Job: "program", Program: &plan.Program{
			Inputs: []plan.Input{{Name: "a", Stream: plan.Stream{Fields: fields("n INT")}}}, Result: plan.Stream{Fields: result},
		}}
	}
	for want, request := range map[string]plan.Request{
		`{"l":["1",null,"3"],"j":[1e0,"a b"]}`: {Text: topics + "INSERT INTO b SELECT l || 3, j -> 'a' FROM a"},
		`{"l":"{7}","j":"[7, 7]"}`:             program(nil),
		`{"l":[7],"j":[7,7]}`:                  program(fields("l ARRAY<INT>, j ARRAY<INT>")),
	} {
		script, err := plan.Compile(t.Context(), request)
		require.NoError(t, err)
		job, err := relationaltest.New(script.Plan, 1)
		require.NoError(t, err)
		require.NoError(t, job.Feed(0, nil, []byte(`{"n": 7, "l": [1, null], "j": {"a": [1e0, "a b"]}}`)))
		_, err = job.Checkpoint()
		require.NoError(t, err)
		if got := job.Records(len(script.Plan.Operators) - 1); len(got) != 1 || string(got[0].Value) != want {
			t.Errorf("%s: got %s, want %s", request.Text, got, want)
		}
	}
}
