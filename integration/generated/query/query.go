// Package query writes a generated job as a batch query for DuckDB, which checks the reference. A query knows no watermarks and no
// order of events: it has all records at once.
package query

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// ErrNotBatch is returned for a job whose results depend on when something happens.
var ErrNotBatch = errors.New("no batch query has its results")

// Of returns the query of a case without stragglers. It has one column, with a row "NODE KEY TAG N" for each result.
//
// Each node is a table with the columns key, tag, n and time. Until the first window or join of time, an item also has its place in the
// input, seq, and its round. The seq of a window's result, or of a distinct item, follows its time.
func Of(c job.Case) (string, error) {
	q := writer{Case: c}
	tables := []string{"records(source, key, n, time, seq, round) AS (" + q.records() + ")"}
	var results []string
	for _, n := range c.Job.Nodes {
		text, err := q.node(n)
		if err != nil {
			return "", fmt.Errorf("%s: %w", n.ID, err)
		}
		tables = append(tables, fmt.Sprintf("%s(key, tag, n, time, seq, round) AS MATERIALIZED (%s)", n.ID, text))
		if !n.Observed {
			continue
		}
		result := fmt.Sprintf("SELECT concat_ws(' ', '%s', key, tag, n) FROM %[1]s", n.ID)
		if c.Job.Latest {
			result += " QUALIFY time = max(time) OVER (PARTITION BY key)"
		}
		results = append(results, result)
	}
	return "WITH " + strings.Join(tables, ",\n") + "\n" + strings.Join(results, "\nUNION ALL "), nil
}

type writer struct{ job.Case }

// unplaced is the seq and the round of a result.
const unplaced = "NULL::BIGINT, NULL::BIGINT"

func (q writer) records() string {
	rows := []string{"('', '', 0::BIGINT, 0::BIGINT, 0::BIGINT, 0::BIGINT)"} // for the types
	for i, round := range q.Rounds {
		for _, r := range round.Records {
			rows = append(rows, fmt.Sprintf("('%s', '%s', %d, %d, %d, %d)", r.Source, r.Key, r.N, r.Time, len(rows), i))
		}
	}
	return "VALUES " + strings.Join(rows, ", ")
}

func (q writer) node(n job.Node) (string, error) {
	by, err := q.by(n)
	if err != nil {
		return "", err
	}
	var in string
	if len(n.In) > 0 {
		in = n.In[0]
	}
	switch n.Kind {
	case job.Source:
		return fmt.Sprintf("SELECT key, n::TEXT, n, time, seq, round FROM records WHERE source = '%s' AND key <> '' AND %s", n.ID, passes(n)), nil
	case job.Map, job.Async:
		return fmt.Sprintf("SELECT key, tag, n + %s, time, seq, round FROM %s WHERE %s", by, in, passes(n)), nil
	case job.Filter:
		return fmt.Sprintf("FROM %s WHERE n %% %s <> 0", in, by), nil
	case job.Split:
		return fmt.Sprintf("SELECT key, tag || repeat('''', i), n + i, time, 2 * seq + i, round FROM %s, range(2) copies(i)", in), nil
	case job.Rekey:
		return fmt.Sprintf("SELECT 'r' || (n %% %s), key || ':' || tag, n, time, seq, round FROM %s", by, in), nil
	case job.Rebalance, job.Final:
		return "FROM " + in, nil
	case job.Union:
		return fmt.Sprintf("FROM %s UNION ALL FROM %s", in, n.In[1]), nil
	case job.Running:
		return fmt.Sprintf("SELECT key, tag, (sum(n) OVER (PARTITION BY key ORDER BY seq) %% 1000)::BIGINT, time, seq, round FROM %s WHERE %s", in, passes(n)), nil
	case job.Lag:
		return fmt.Sprintf("SELECT key, tag, (31 * lag(n, 1, 0) OVER (PARTITION BY key ORDER BY seq) + n) %% 1000, time, seq, round FROM %s WHERE %s", in, passes(n)), nil
	case job.Tally:
		numbered := fmt.Sprintf("SELECT *, row_number() OVER (PARTITION BY key ORDER BY seq) AS place FROM %s WHERE %s", in, passes(n))
		return fmt.Sprintf("SELECT key, '#' || place, place, time, seq, round FROM (%s)", numbered), nil
	case job.Distinct:
		first := fmt.Sprintf("coalesce(time - lag(time) OVER (PARTITION BY key ORDER BY time) >= %d, true)", n.Size)
		return fmt.Sprintf("SELECT key, tag, n, time, time, NULL::BIGINT FROM %s QUALIFY %s", in, first), nil
	case job.Timers:
		if passes(n) != "true" {
			return "", ErrNotBatch
		}
		return fmt.Sprintf("SELECT key, '@' || due, n, due, %s FROM (SELECT *, %s + %d AS due FROM %s)", unplaced, floor("time", n.Size), n.Size, in), nil
	case job.Timeout:
		gaps := fmt.Sprintf("SELECT *, time - lag(time) OVER (PARTITION BY key ORDER BY time, n) > %d AS begins FROM %s WHERE %s", n.Size, in, passes(n))
		runs := fmt.Sprintf("SELECT *, count(*) FILTER (begins) OVER (PARTITION BY key ORDER BY time) AS run FROM (%s)", gaps)
		due := fmt.Sprint("(max(time) + ", n.Size, ")")
		return fmt.Sprintf("SELECT key, '@' || %s, (sum(n) %% 1000)::BIGINT, %s, %s FROM (%s) GROUP BY key, run", due, due, unplaced, runs), nil
	case job.Window:
		return fmt.Sprintf("FROM (%s) results(key, tag, n) WHERE %s", q.window(n), passes(n)), nil
	}
	return fmt.Sprintf("FROM (%s) pairs(key, tag, n) WHERE %s", join(n), passes(n)), nil
}

// by returns the operand of a function, which a new version may change from one round on.
func (q writer) by(n job.Node) (string, error) {
	for i, round := range q.Rounds {
		if round.Event != job.Change || round.Node.ID != n.ID || n.Kind == job.Window {
			continue
		}
		if !q.placed(n.ID) {
			return "", ErrNotBatch
		}
		return fmt.Sprintf("if(round < %d, %d, %d)", i, n.By, round.Node.By), nil
	}
	if n.Kind == job.TableJoin && !q.placed(n.In[0]) && q.changes(n.In[1]) {
		return "", ErrNotBatch
	}
	return fmt.Sprint(n.By), nil
}

// placed reports whether the items of a node have a seq and a round.
func (q writer) placed(id string) bool {
	n := q.Job.Node(id)
	for _, input := range n.In {
		if !q.placed(input) {
			return false
		}
	}
	return !n.Timed()
}

// changes reports whether a table has rows after the first round.
func (q writer) changes(id string) bool {
	if n := q.Job.Node(id); n.Kind != job.Source {
		return q.changes(n.In[0])
	}
	for _, round := range q.Rounds[1:] {
		for _, r := range round.Records {
			if r.Source == id && r.Key != "" {
				return true
			}
		}
	}
	return false
}

// passes returns the condition on n under which a node's function is not passed over.
func passes(n job.Node) string {
	if n.Fails == 0 || n.Once {
		return "true"
	}
	return fmt.Sprintf("n %% %d <> 0", n.Fails)
}

func floor(time string, step int64) string {
	return fmt.Sprintf("floor((%s) / %d)::BIGINT * %[2]d", time, step)
}

func (q writer) window(n job.Node) string {
	if n.Aggregate == "top" {
		ranked := fmt.Sprintf("SELECT *, row_number() OVER (PARTITION BY key, opens ORDER BY n DESC) AS place FROM (%s)", inWindows(n, n.In[0]))
		return fmt.Sprintf("SELECT key, opens || '..' || closes || '#' || place, n, closes - 1, %d * closes + place, NULL::BIGINT FROM (%s) WHERE place <= %[1]d",
			job.Ranks, ranked)
	}
	order := "time, seq"
	if q.Job.Strict || n.Count > 0 {
		order = "seq"
	}
	aggregate := map[string]string{
		"count": "count(*)", "sum": "sum(n)", "min": "min(n)", "max": "max(n)", "reduce": "sum(n)", "kept": "sum(n)",
		"own": "sum(n * n % 1000) + count(*)", "named": "7 * sum(n) + count(*)", "nullable": "coalesce(sum(if(n % 2 = 1, n, NULL)), 998)",
		"ordered": "list_reduce(list(n ORDER BY " + order + "), lambda hash, next: (hash * 31 + next) % 1000003)",
	}[n.Aggregate]
	if n.Count == 0 {
		return fmt.Sprintf("SELECT key, opens || '..' || closes, (%s)::BIGINT, closes - 1, closes, NULL::BIGINT FROM (%s) GROUP BY key, opens, closes",
			aggregate, inWindows(n, n.In[0]))
	}
	numbered := fmt.Sprintf("(SELECT *, row_number() OVER (PARTITION BY key ORDER BY seq) AS place FROM %s)", n.In[0])
	return fmt.Sprintf(`SELECT key, '#', (%s)::BIGINT, max(time), max(seq), max(round)
		FROM %s JOIN (SELECT key, place AS final FROM %[2]s WHERE place %% %d = 0) USING (key)
		WHERE place BETWEEN final - %d + 1 AND final GROUP BY key, final`, aggregate, numbered, cmp.Or(n.Slide, n.Count), n.Count)
}

// inWindows returns each item of a table with each of its windows, in the columns opens and closes.
func inWindows(n job.Node, table string) string {
	if n.Calendar != "" {
		first := fmt.Sprintf("date_trunc('%s', %s)", n.Calendar, localTime(n, "time"))
		return fmt.Sprintf("SELECT *, %s AS opens, %s AS closes FROM %s", instant(n, first), instant(n, first+" + INTERVAL 1 "+n.Calendar), table)
	}
	if n.Gap == 0 {
		slide := cmp.Or(n.Slide, n.Size)
		return fmt.Sprintf("SELECT *, opens + %d AS closes FROM (SELECT *, unnest(range(%s + %d, time - %[1]d, -%[4]d)) AS opens FROM %s)",
			n.Size, floor(fmt.Sprint("time - ", n.Offset), slide), n.Offset, slide, table)
	}
	begins := fmt.Sprintf("SELECT *, coalesce(time - lag(time) OVER (PARTITION BY key ORDER BY time) > %d, true) AS begins FROM %s", n.Gap, table)
	numbered := "SELECT *, sum(begins::INT) OVER (PARTITION BY key ORDER BY time) AS island FROM (" + begins + ")"
	return fmt.Sprintf("SELECT *, min(time) OVER w AS opens, max(time) OVER w + %d AS closes FROM (%s) WINDOW w AS (PARTITION BY key, island)", n.Gap, numbered)
}

// localTime returns what the clock of a node's zone shows at a time.
func localTime(n job.Node, time string) string {
	return fmt.Sprintf("timezone('%s', timezone('UTC', epoch_ms(%s + %d)))", n.Zone, time, job.Origin)
}

// instant returns the first time at which the clock of a node's zone shows a local time, or a later one.
func instant(n job.Node, local string) string {
	around := fmt.Sprintf("range(epoch_ms(%s) - %d - 86400000, epoch_ms(%[1]s) - %[2]d + 86400000, 900000)", local, job.Origin)
	return fmt.Sprintf("list_min(list_filter(%s, lambda t: %s >= %s))", around, localTime(n, "t"), local)
}

func join(n job.Node) string {
	left, right, place := n.In[0], n.In[1], unplaced
	var on, time string
	switch n.Kind {
	case job.WindowJoin:
		both := inWindows(n, fmt.Sprintf("(SELECT *, 0 AS side FROM %s UNION ALL SELECT *, 1 FROM %s)", left, right))
		left, right = "(FROM ("+both+") WHERE side = 0)", "(FROM ("+both+") WHERE side = 1)"
		on, time = "l.opens = r.opens", "coalesce(l.closes, r.closes) - 1"
	case job.IntervalJoin:
		on = fmt.Sprintf("r.time BETWEEN l.time + %d AND l.time + %d", n.Lower, n.Upper)
		time = fmt.Sprintf("CASE WHEN r.n IS NULL THEN l.time + %d WHEN l.n IS NULL THEN r.time + %d ELSE greatest(l.time, r.time) END",
			max(n.Upper, 0), max(-n.Lower, 0))
	case job.AsOfJoin:
		right = valid(right, "time")
		on, time = "l.time >= r.time AND l.time < r.until", "l.time"
	default:
		right = valid(right, "round")
		on, time, place = "coalesce(l.round, 0) >= r.round AND coalesce(l.round, 0) < r.until", "l.time", "l.seq, l.round"
	}
	how := "JOIN"
	if n.Full {
		how = "FULL JOIN"
	} else if n.Left {
		how = "LEFT JOIN"
	}
	return fmt.Sprintf(`SELECT coalesce(l.key, r.key), coalesce(l.tag, 'none') || '+' || coalesce(r.tag, 'none'),
		(31 * coalesce(l.n, 0) + coalesce(r.n, 0)) %% 1000, %s, %s
		FROM %s l %s %s r ON l.key = r.key AND %s`, time, place, left, how, right, on)
}

// valid returns the rows of a table that are not deletions, each with the value of a column at which the next row replaces it.
func valid(table, column string) string {
	return fmt.Sprintf("(FROM (SELECT *, lead(%s, 1, 1000000000) OVER (PARTITION BY key ORDER BY %[1]s, seq) AS until FROM %s) WHERE n <> %d)",
		column, table, job.Tombstone)
}
