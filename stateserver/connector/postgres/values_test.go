//go:build full

package postgres_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// types writes each value of testdata/values.txt into a column of its type, and compares it with the server's own reading of a literal.
func (d database) types(t *testing.T) {
	file, err := os.ReadFile("testdata/values.txt")
	require.NoError(t, err)
	d.Query(t, "CREATE EXTENSION IF NOT EXISTS hstore; CREATE TYPE pair AS (a int, b text)")
	var columns, values, checks, want []string
	for line := range strings.Lines(string(file)) {
		if line[0] == '#' {
			continue
		}
		parts, id := strings.Split(strings.TrimSuffix(line, "\n"), " | "), len(values)
		columns = append(columns, fmt.Sprintf("c%d %s", id, parts[0]))
		values = append(values, fmt.Sprintf(`{"id":%d,"c%[1]d":%s}`, id, parts[1]))
		check := fmt.Sprintf("SELECT %d, c%[1]d::text = $v$%s$v$::%s::text FROM TBL WHERE id = %[1]d", id, parts[2], parts[0])
		if parts[2] == "rejected" {
			check = fmt.Sprintf("SELECT %d, true FROM holdfast_rejected WHERE table_name = 'public.TBL' AND reason LIKE 'column c%[1]d:%%'", id)
		}
		checks, want = append(checks, check), append(want, line)
	}
	d.bothWays(t, strings.Join(columns, ", "), func(sink publishtest.Connected, table string) {
		sink.Write(t, values...)
		got := "\n" + strings.Join(d.Query(t, strings.ReplaceAll(strings.Join(checks, ";"), "TBL", table)), "\n")
		for id, line := range want {
			if !strings.Contains(got, fmt.Sprintf("\n%d|t", id)) {
				t.Errorf("with the key %q: %sgave %q", sink.Spec.Properties["key"], line, d.Query(t, fmt.Sprintf(
					"SELECT c%d FROM %s WHERE id = %[1]d; SELECT reason FROM holdfast_rejected WHERE table_name = 'public.%[2]s' AND record = %[1]d + 1", id, table)))
			}
		}
	})
}

// dialects writes the values whose meaning depends on where they come from.
func (d database) dialects(t *testing.T) {
	d.Query(t, "CREATE TABLE docs (id int PRIMARY KEY, a jsonb, b jsonb, took interval)")
	const row, timed = `{"id":1,"a":"12","b":"[]"}`, `{"id":1,"a":"12","b":"\"x\"","took":-90000001}`
	for _, c := range [][]string{
		{row, `"12"|[]|NULL`},
		{row, `12|[]|NULL`, "parse-json-text", "always"},
		{row, `"12"|"[]"|NULL`, "parse-json-text", "never"},
		{`{"op":"c","after":` + timed + "}", `12|"x"|-00:01:30.000001`, "changelog", "true"},
	} {
		sink := d.sink("docs", append(c[2:], "key", "id")...)
		sink.Publish(t)
		sink.Write(t, c[0])
		d.expect(t, "DELETE FROM docs RETURNING a, b, took", c[1])
	}
	sink, marked := d.sink("docs", "key", "id"), publishtest.Rows(timed)
	marked.Keys, marked.KeyLengths[0] = []byte(`"change"`), 1+uint32(len(`"change"`))
	sink.Publish(t)
	sink.AwaitPublished(t, sink.Complete(t, marked).ID)
	d.expect(t, "SELECT a, b, took FROM docs", `12|"x"|-00:01:30.000001`)
}
