//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
)

const (
	timedPerSeed, timedSteps = 25, 12

	timedSchema = "CREATE TABLE a (" + sqlcheck.EventColumns + `, PRIMARY KEY (id)); CREATE TABLE b (LIKE a INCLUDING ALL);
		CREATE TABLE appended (k int, v bigint, at timestamptz); CREATE TABLE clock AS SELECT now()`
	kafkaServer = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'unused');`
)

// timedTopics declares the topics a and b, which a script then reads instead of the tables with those names.
var timedTopics = kafkaServer + fmt.Sprintf(`
	CREATE FOREIGN TABLE a (%[1]s) SERVER bus OPTIONS (topic 'a', "event-time" 'at', "out-of-orderness" '%[2]d ms');
	CREATE FOREIGN TABLE b (%[1]s) SERVER bus OPTIONS (topic 'b', "event-time" 'at', "out-of-orderness" '%[2]d ms');`,
	sqlcheck.EventColumns, sqlcheck.Disorder.Milliseconds())

var storedClock = strings.NewReplacer("now()", "(TABLE clock)", "current_timestamp", "(TABLE clock)",
	"current_date", "(TABLE clock)::date", "localtimestamp", "(TABLE clock)::timestamp")

// eachTimed runs a test with new tables for each seed.
func eachTimed(t *testing.T, test func(d *database, g *sqlcheck.Timed, seed uint64)) {
	d := startDatabase(t)
	for run := range 2 * max(1, *queryCount/timedPerSeed/6) {
		n := run / 2
		d.reset(timedSchema, "a", "b")
		g := sqlcheck.NewTimed(*firstSeed + n)
		g.Windows = run%2 == 1
		g.Odd = (*firstSeed+n)%2 == 0
		test(d, g, *firstSeed+n)
	}
}

// followTimed compares views after each transaction. Every third one uses now().
func (d *database) followTimed(g *sqlcheck.Timed, seed uint64, declarations string, next func() string) {
	var all []*comparison
	for i := range uint64(timedPerSeed) {
		query := g.Query(i%3 == 0)
		all = append(all, d.compare(seed*timedPerSeed+i, declarations+asView(query), storedClock.Replace(sqlcheck.WithoutWindowCalls(query))))
	}
	for step := range timedSteps {
		d.run(next())
		d.run("UPDATE clock SET now = '" + g.Now.Format(time.RFC3339) + "'")
		changes := d.changes()
		for _, c := range all {
			if c.job != nil {
				c.job.Now = g.Now
				c.report(fmt.Sprintf("-sql.seed=%d, step %d", seed, step), cmp.Or(c.feed(changes), c.checkUnlessLate(g)))
			}
		}
	}
}

// checkUnlessLate demands PostgreSQL's answer, unless stragglers were counted as late (rule Q23).
func (c *comparison) checkUnlessLate(g *sqlcheck.Timed) error {
	if _, err := c.job.Checkpoint(); err != nil || g.Stragglers && c.job.LateRows() > 0 {
		return err
	}
	if c.job.LateRows() > 0 {
		return errors.New(c.job.FirstLate)
	}
	want, err := c.try(c.queries[0])
	if err != nil {
		return err
	}
	return compareRows(c.results()[0], c.job.Rows(len(c.plan.Operators)-1, 0), want.Rows)
}

func TestTimed_ViewsOfTopicsEqualPostgreSQL(t *testing.T) {
	eachTimed(t, func(d *database, g *sqlcheck.Timed, seed uint64) {
		g.Stragglers = seed%4 == 3
		d.followTimed(g, seed, timedTopics, g.Inserts)
	})
}

func TestTimed_ViewsOfTablesEqualPostgreSQL(t *testing.T) {
	eachTimed(t, func(d *database, g *sqlcheck.Timed, seed uint64) { d.followTimed(g, seed, "", g.Changes) })
}

// Rule Q24: each row comes once, at the latest when time has passed all events, and no state that EXPLAIN calls bounded remains.
func TestTimed_AppendedRowsAreFinal(t *testing.T) {
	eachTimed(t, func(d *database, g *sqlcheck.Timed, seed uint64) {
		g.Stragglers = seed%4 == 3
		var steps [][]change
		for range timedSteps {
			d.run(g.Inserts())
			steps = append(steps, d.changes())
		}
		d.run("INSERT INTO a (id, at) VALUES (0, '2030-01-01'); INSERT INTO b (id, at) VALUES (0, '2030-01-01')")
		steps = append(steps, d.changes())
		refused := 0
		for i := range uint64(2 * timedPerSeed) {
			query := g.Query(false)
			script := timedTopics + "INSERT INTO appended " + query
			if _, err := d.compile(script); err != nil && strings.Contains(err.Error(), "so is append-only") {
				refused++
			} else if c := d.compare(seed*timedPerSeed+i, script, sqlcheck.WithoutWindowCalls(query)); c.job != nil {
				c.report(fmt.Sprint("-sql.seed=", seed), c.checkAppended(g, steps))
			}
		}
		if refused > timedPerSeed {
			t.Errorf("seed %d: %d queries do not append, want at most half", seed, refused)
		}
	})
}

func (c *comparison) checkAppended(g *sqlcheck.Timed, steps [][]change) error {
	for _, changes := range steps {
		require.NoError(c.t, c.feed(changes))
		if _, err := c.job.Checkpoint(); err != nil {
			return err
		}
	}
	// Only the end of the input completes the state of a null time, which an outer join has too, and the last rows of lead.
	if explained := plan.Explain(c.plan); g.Odd || outerJoin.MatchString(explained) || waitsForRows.MatchString(c.queries[0]) {
		for i := range c.plan.Operators {
			require.NoError(c.t, c.job.End(i))
		}
	} else if sizes := c.job.StateSizes(); len(sizes) > 1 && !keepsState.MatchString(explained) {
		return fmt.Errorf("more state than the gate's token remains: %v", sizes)
	}
	err := c.checkUnlessLate(g)
	for _, r := range c.job.Records(len(c.plan.Operators) - 1) {
		if tuple.Op(r.Value[0]) == tuple.Delete {
			return errors.New("a row was taken back")
		}
	}
	return err
}

var keepsState = regexp.MustCompile(`unbounded|bounded by the frames|and the keys`)

var waitsForRows = regexp.MustCompile(`lead\(v(, 3, 0)?\) OVER \(?w|\d FOLLOWING`)

var outerJoin = regexp.MustCompile(`(?s)((LEFT|RIGHT|FULL) JOIN|as-of).*\n(aggregate|top|join|window)-`)
