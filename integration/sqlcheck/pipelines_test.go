//go:build full

package sqlcheck_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rules Q160 to Q164. The job restarts and is rescaled at random, and with an odd seed it begins with a backlog.
func TestPipelines_EqualPostgreSQLRowByRow(t *testing.T) {
	const rounds, columns = 6, sqlcheck.PipelineColumns
	d := startDatabase(t)
	topics := kafkaServer + `CREATE FOREIGN TABLE e (` + columns + `, pos bigint OPTIONS (metadata 'offset')) SERVER bus OPTIONS (topic 'e');
		CREATE FOREIGN TABLE keyed_topic (` + columns + `, PRIMARY KEY (id)) SERVER bus OPTIONS (topic 'keyed');
		CREATE FOREIGN TABLE plain_topic (` + columns + `) SERVER bus OPTIONS (topic 'plain');`
	for seed := range uint64(6) {
		d.reset("CREATE TABLE e (" + columns + ", pos int); CREATE TABLE keyed_table (" + columns + ", PRIMARY KEY (id)); CREATE TABLE plain_table (" + columns + ")")
		var all []*pipelineRun
		for _, p := range sqlcheck.Pipelines(seed) {
			for _, target := range []string{"keyed_topic", "keyed_table", "plain_topic", "plain_table"} {
				leftToSink := target == "keyed_table" && strings.HasSuffix(p.Query, "DO NOTHING")
				if leftToSink || p.NeedsKey && strings.HasPrefix(target, "plain") {
					continue
				}
				declared := topics
				if strings.HasPrefix(target, "keyed") && strings.HasSuffix(p.Query, "DISTINCT ON (id) id, v, s FROM r") {
					declared += `SET "sql.state-ttl" = '1 h';` // otherwise such a target may get any row of a key
				}
				all = append(all, d.startPipeline(p, declared, "INSERT INTO "+target+" "+p.Query, 1000*seed+uint64(len(all))))
			}
		}
		for round := range rounds {
			events := d.run(sqlcheck.PipelineEvents(round, 40) + " RETURNING pos, to_json(e)").Rows
			for _, run := range all {
				run.job.Loading = ""
				if seed%2 == 1 && round < rounds-2 {
					run.job.Loading = "reading the backlog"
				}
				run.feed(events)
			}
		}
	}
}

type pipelineRun struct {
	*database
	sqlcheck.Pipeline
	statement string
	job       *relationaltest.Job
	gate      int
}

func (d *database) startPipeline(p sqlcheck.Pipeline, declared, statement string, seed uint64) *pipelineRun {
	script, err := d.compile(declared + statement)
	if err != nil {
		d.t.Fatalf("%s: %v", statement, err)
	}
	job, err := relationaltest.New(script.Plan, seed)
	require.NoError(d.t, err)
	job.Now = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	return &pipelineRun{d, p, statement, job, len(script.Plan.Operators) - 1}
}

// feed takes a checkpoint after some events, and compares the target unless the job still reads its backlog.
func (r *pipelineRun) feed(events [][][]byte) {
	r.job.Now = r.job.Now.Add(time.Second)
	for _, event := range events {
		offset, err := strconv.ParseInt(string(event[0]), 10, 64)
		require.NoError(r.t, err)
		r.job.Metadata.Offset = offset
		require.NoError(r.t, r.job.Feed(0, nil, event[1]))
	}
	held, err := r.job.Checkpoint()
	require.NoError(r.t, err)
	if r.job.Loading != "" {
		return
	}
	var want []string
	for _, row := range r.run(r.Oracle("expected") + "; SELECT concat(id, '|', v, '|', s) FROM expected").Rows {
		want = append(want, string(row[0]))
	}
	slices.Sort(want)
	if got := slices.Sorted(slices.Values(r.written())); held != "" || !slices.Equal(got, want) {
		r.t.Fatalf("%s\nhas the hold %q and the rows %q\nwant %q", r.statement, held, got, want)
	}
}

// written returns the rows of the table, or those that remain if the topic is compacted.
func (r *pipelineRun) written() (all []string) {
	if !strings.Contains(r.statement, "_topic") {
		for _, row := range r.job.Rows(r.gate, 0) {
			all = append(all, *row[0]+"|"+*cmp.Or(row[1], new(""))+"|"+*cmp.Or(row[2], new("")))
		}
		return all
	}
	compacted := map[string]string{}
	for i, record := range r.job.Records(r.gate) {
		var row struct {
			ID, V json.Number
			S     string
		}
		require.NoError(r.t, json.Unmarshal(record.Value, &row))
		compacted[cmp.Or(string(record.Key), fmt.Sprint("#", i))] = fmt.Sprintf("%s|%s|%s", row.ID, row.V, row.S)
	}
	return slices.Collect(maps.Values(compacted))
}

// Rule Q168.
func TestStandaloneFunctions_AreStillDelegatedToADatabase(t *testing.T) {
	d := startComputing(t, english)
	d.reset("CREATE TABLE a (id int PRIMARY KEY, s text)")
	version := int(d.catalog.Info().Session.ServerVersion / 10000)
	for selected, since := range map[string]int{"sin(id)": 0, "degrees(id)": 0, "s IS JSON": 16, "JSON_VALUE(s, '$.a')": 17} {
		script, err := d.compile(asView("SELECT id, " + selected + " AS v FROM a"))
		require.NoError(t, err)
		delegates := slices.ContainsFunc(script.Plan.Operators, func(o *planv1.Operator) bool { return o.GetDelegate() != nil })
		if delegates != (version >= since) {
			t.Errorf("%s has this plan with PostgreSQL %d:\n%s", selected, version, plan.Explain(script.Plan))
		}
	}
	const safeCast = "SELECT id, CASE WHEN pg_input_is_valid(s, 'int') THEN s::int END AS v FROM "
	topic := kafkaServer + "CREATE FOREIGN TABLE e (id int, s text) SERVER bus OPTIONS (topic 'e');"
	for _, script := range []string{"INSERT INTO a " + safeCast + "e", asView(safeCast + "e"), "CREATE VIEW w AS " + safeCast + "e; INSERT INTO a TABLE w"} {
		_, err := d.compile(topic + script)
		require.NoError(t, err)
	}
	if _, err := d.compile(asView(safeCast + "a")); (err != nil) != (version >= 16) {
		t.Errorf("a view of a table gives %v, want a reason to recompute it if the database has the function", err)
	}
}
