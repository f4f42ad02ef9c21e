//go:build full

package sqlcheck_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
)

// nexmarkEvents returns events that are out of order by up to two seconds.
func nexmarkEvents(count int) (events [][]byte) {
	const rate = 50
	g := sqlsuite.NewGenerator(rate)
	for range count {
		events = append(events, g.Next())
	}
	random := rand.New(rand.NewPCG(*firstSeed, 0))
	for part := range slices.Chunk(events, 2*rate) {
		random.Shuffle(len(part), func(i, j int) { part[i], part[j] = part[j], part[i] })
	}
	return events
}

func (d *database) startNexmark(seed uint64, q sqlsuite.Query, appends bool) *comparison {
	statement := q.View()
	if appends {
		d.run(fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", q.Name, q.Columns()))
		statement = "INSERT INTO " + q.Name + " " + q.Untied()
	}
	return d.compare(seed, kafkaServer+sqlsuite.Schema("events")+statement)
}

// feedEvents feeds events to the first source, and then takes a checkpoint.
func (c *comparison) feedEvents(events ...[]byte) {
	for _, e := range events {
		require.NoError(c.t, c.job.Feed(0, nil, e))
	}
	_, err := c.job.Checkpoint()
	require.NoError(c.t, err)
}

// feedTable feeds a whole table to the second source, if there is one.
func (c *comparison) feedTable(rows []change) {
	for _, r := range c.plan.Operators[1].GetSource().GetRelations() {
		for _, row := range rows {
			require.NoError(c.t, c.job.Feed(1, nil, row.record(r, 0).Append(nil)))
		}
		require.NoError(c.t, c.job.Feed(1, nil, (&tuple.Record{Op: tuple.Open, Text: "0/1"}).Append(nil)))
	}
}

func TestNexmark_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	events := nexmarkEvents(2500)
	d.reset(sqlsuite.InPostgreSQL(events), "side_input")
	side := d.changes()
	for i, q := range sqlsuite.Queries() {
		want := d.run(q.Batch()).Rows
		if len(want) == 0 {
			t.Errorf("%s has no rows to compare", q.Name)
		}
		for _, appends := range slices.Compact([]bool{q.Stateless, !q.Changes}) {
			c := d.startNexmark(*firstSeed+uint64(i), q, appends)
			if c.job == nil {
				continue
			}
			c.feedTable(side)
			for part := range slices.Chunk(events, 330) {
				c.feedEvents(part...)
			}
			if appends {
				c.feedEvents([]byte(sqlsuite.ClosingEvent))
			}
			c.report(q.Name, compareRows(c.results()[0], c.job.Rows(len(c.plan.Operators)-1, 0), want))
		}
	}
}

func TestNexmark_TheStateOfWindowsStaysLevel(t *testing.T) {
	const tenth = 1500
	d := startDatabase(t)
	d.reset("")
	events := nexmarkEvents(10 * tenth)
	for _, q := range sqlsuite.Queries() {
		if !strings.Contains(q.Text, "window_end") {
			continue
		}
		c := d.startNexmark(*firstSeed, q, true)
		var sizes []int
		for part := range slices.Chunk(events, tenth) {
			c.feedEvents(part...)
			sizes = append(sizes, len(c.job.Snapshot()))
		}
		if explained := plan.Explain(c.plan); slices.Max(sizes) > 3*sizes[1] || strings.Contains(explained, "unbounded") {
			t.Errorf("%s: the state has %d bytes after each tenth, want it level and explained as bounded:\n%s", q.Name, sizes, explained)
		}
	}
}
