package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"
)

// Timed generates events, and queries with time over them. The zone of the database must be Europe/Berlin.
type Timed struct {
	// Odd allows null and infinite times. Stragglers allows events that are out of order by more than Disorder.
	Odd, Stragglers bool
	// Windows adds window functions, and the aggregates that depend on order.
	Windows bool
	// Now is the time of the newest event.
	Now time.Time

	random *rand.Rand
	events int
}

const (
	// EventColumns declares the columns of the tables a and b. Queries ignore the events with the id 0.
	EventColumns = "id int, k int, v bigint, at timestamptz"
	// Disorder is how far events are out of order.
	Disorder = 30 * time.Minute
	// All times are multiples of tick, so that many events lie on a boundary.
	tick = 5 * time.Minute
)

// NewTimed returns a generator whose events begin shortly before the clocks change, or before the end of a long month.
func NewTimed(seed uint64) *Timed {
	starts := []time.Time{
		time.Date(2023, time.October, 28, 21, 0, 0, 0, time.UTC), time.Date(2024, time.March, 30, 21, 0, 0, 0, time.UTC),
		time.Date(2024, time.January, 30, 19, 0, 0, 0, time.UTC), time.Date(2024, time.March, 29, 21, 0, 0, 0, time.UTC),
		time.Date(1999, time.December, 31, 20, 0, 0, 0, time.UTC),
	}
	return &Timed{Now: starts[seed%uint64(len(starts))], random: rand.New(rand.NewPCG(seed, 1))}
}

// choice matches alternatives in braces, without further ones inside.
var choice = regexp.MustCompile(`\{[^{}]*\}`)

// expand replaces each {a|b} with one of its alternatives.
func (g *Timed) expand(text string) string {
	for choice.MatchString(text) {
		text = choice.ReplaceAllStringFunc(text, func(all string) string { return g.pick(strings.Split(all[1:len(all)-1], "|")) })
	}
	return text
}

func (g *Timed) pick(all []string) string { return all[g.random.IntN(len(all))] }

// Inserts returns a transaction with the next events. It may follow a pause, and may leave a table silent.
func (g *Timed) Inserts() string {
	if g.events > 30 && g.random.IntN(4) == 0 {
		g.Now = g.Now.Add(time.Duration(g.random.IntN(24)) * time.Hour)
	}
	statements := []string{"SELECT"}
	table := g.pick([]string{"a", "b", "{a|b}", "{a|b}", "{a|b}"})
	for range g.random.IntN(14) {
		g.events++
		g.Now = g.Now.Add(time.Duration(g.random.IntN(5)) * tick)
		statements = append(statements, fmt.Sprintf("INSERT INTO %s VALUES (%d, {1|1|1|2|2|3|NULL}, {1|2|3|5|8|13|NULL}, %s)", table, g.events, g.eventTime()))
	}
	return g.expand(strings.Join(statements, ";"))
}

func (g *Timed) eventTime() string {
	behind := time.Duration(g.random.IntN(int(Disorder/tick)+1)) * tick
	switch rare := g.random.IntN(15) == 0; {
	case rare && g.Odd:
		return "{NULL|'infinity'}"
	case rare && g.Stragglers:
		behind *= 8
	}
	return "'" + g.Now.Add(-behind).Format(time.RFC3339) + "'"
}

// Changes returns a transaction that also updates and deletes events of any age.
func (g *Timed) Changes() string {
	return g.Inserts() + g.expand(fmt.Sprintf(`; DELETE FROM {a|b} WHERE id %% 11 = %d;
		UPDATE {a|b} SET {at = at + interval '{-40|25} min'|v = v + 1|k = 2} WHERE id %% 7 = %d`, g.random.IntN(11), g.random.IntN(7)))
}

// Each form reads the relations $x and $y, and has their columns k, v and at.
var (
	timedForms = []string{
		"SELECT k, $call, {$bin|$local} FROM $x GROUP BY 1, 3 {||HAVING count(*) > 1}",
		"SELECT count(*)::int, $call, {min(at)|max(at)|$bin} FROM $x GROUP BY $bin {|, date_trunc('day', at)|, date_bin('35 min', at, 'epoch')}",
		"SELECT k, $call, {window_start|window_end} FROM $windows GROUP BY k, window_start, window_end",
		"SELECT 1, $call, window_end FROM $windows {|WHERE v > 1|WHERE at > window_start} GROUP BY window_end",
		"SELECT k, v, {at|window_start|window_end} FROM $windows",
		"SELECT k, {$call|extract(epoch FROM window_start)::bigint}, window_end FROM session($x, at, $span, k) GROUP BY k, window_start, window_end",
		"SELECT k, $call, window_start FROM session($x, at, $span, k) {|WHERE v > 1} GROUP BY k, window_start",
		"SELECT k, v + extract(epoch FROM window_start)::bigint, window_end FROM session($x, at, $span{|, k|, k, v})",
		"SELECT DISTINCT ON (k, window_start) k, v, window_end FROM session($x, at, $span, k) ORDER BY k, window_start, v",
		"SELECT DISTINCT k, v % 2, {$bin|at} FROM $x",
		"SELECT k, v + n, {at|$bin} FROM (SELECT *, $rank OVER (PARTITION BY $bin {|, k} ORDER BY v DESC, at, k) AS n FROM $x) r WHERE n <= {1|2|3}",
		"SELECT k, v {|+ n}, at FROM (SELECT *, row_number() OVER (PARTITION BY {k|k, v} ORDER BY at, v) AS n FROM $x) r WHERE n {= 1|= 1|<= 2}",
		"SELECT DISTINCT ON (v) k, v, at FROM $x ORDER BY v, at {||DESC}, k",
		"SELECT $pair FROM $x x $join $y y ON x.k = y.k AND $near {||AND x.v <> y.v}",
		"SELECT $pair FROM $x x $join $y y ON x.k = y.k AND $near",
		"SELECT x.* FROM $x x LEFT JOIN $y y ON x.v = y.v AND $near WHERE y.v IS NULL",
		"SELECT $pair FROM $x x, $y y, s0 z WHERE x.v = y.v AND y.k = z.k AND $near AND z.at BETWEEN y.at AND y.at + $span",
		"SELECT $pair FROM tumble($x, at, $span) AS x $join tumble($y, at, $span) AS y USING (k, {window_start|window_end})",
		"SELECT * FROM $x x WHERE {|NOT} EXISTS (SELECT 1 FROM $y y WHERE x.k = y.k AND $near)",
		"SELECT k, (SELECT {count(*)|max(y.v)} FROM $y y WHERE x.k = y.k AND $near), at FROM $x x",
		"SELECT * FROM $x x WHERE v {|NOT} IN (SELECT {v|max(v)} FROM $y y WHERE date_trunc('hour', x.at) = date_trunc('hour', y.at))",
		"SELECT x.k, x.v + 100 * coalesce(y.v, 20), {x.at|x.at|x.at|y.at} FROM $x x {|LEFT} JOIN LATERAL (SELECT * $latest) y ON {true|true|y.v > x.v}",
		"SELECT k, {|v +} (SELECT {y.v|coalesce(y.v, x.v)} $latest), at FROM $x x",
		"TABLE $x UNION ALL TABLE $y",
		"SELECT k, v, $bin FROM $x {UNION|EXCEPT|INTERSECT ALL} SELECT k, v, $bin FROM $y",
		"SELECT k, v, at + interval '{1 day|1 month|-1 month|-10 min}' FROM $x",
	}
	windowForms = []string{
		"SELECT k, ({lead(v)|lead(v, 3, 0)|$moving|$pick} OVER (w ROWS $next) {|+ 100 * lead(v) OVER w})::bigint, at FROM $x WINDOW w AS (PARTITION BY k ORDER BY at, v)",
		"SELECT k, ($moving OVER (w $soon) {|+ 100 * $moving OVER (w {$soon|GROUPS $next})})::bigint, at FROM $x WINDOW w AS ({|PARTITION BY k} ORDER BY at)",
		"SELECT k, ($moving OVER ({|PARTITION BY k|PARTITION BY k, $bin} ORDER BY at $range))::bigint, at FROM $x",
		"SELECT k, ($moving OVER (w $range) + 100 * $moving OVER (w $range))::bigint, at FROM $x WINDOW w AS (PARTITION BY k ORDER BY at)",
		"SELECT k, ({$moving|$pick} OVER (w $rows) {|+ 100 * $pick OVER w})::bigint, at FROM $x WINDOW w AS (PARTITION BY k {|, $bin} ORDER BY at, v)",
		"SELECT k, ($pick OVER (ORDER BY at, k, v $rows) + $moving OVER (PARTITION BY k ORDER BY {at|$bin|at::date} $range))::bigint, at FROM $x",
		"SELECT k, ({$moving|$pick|lead(v)|ntile(2)} OVER (PARTITION BY $bin ORDER BY {v, at|at DESC, v|at, v}, k))::bigint, at FROM $x",
		"SELECT k, (sum(count(*)) OVER (PARTITION BY k ORDER BY $bin $range))::bigint, $bin FROM $x GROUP BY 1, 3",
		"SELECT k, $collect, {window_start|window_end} FROM {tumble($x, at, $span)|hop($x, at, interval '20 min', interval '1 hour')} GROUP BY k, window_start, window_end",
		"SELECT k, $collect + $call, window_end FROM session($x, at, $span, k) GROUP BY k, window_start, window_end",
		"SELECT k, (SELECT $collect FROM $y y WHERE x.k = y.k AND $near), at FROM $x x",
	}
	clockForms = []string{
		"SELECT * FROM $x WHERE $recent",
		"SELECT * FROM $x x WHERE {|NOT} EXISTS (SELECT 1 FROM $y y WHERE x.v = y.v AND $recent) {|AND $recent}",
		"SELECT * FROM $x WHERE {$recent|NOT ($recent)|at IS NULL|v > 3} {AND|OR} $recent",
		"SELECT k, $call, max(at) FROM $x GROUP BY k HAVING max(at) > now() - $span",
		"SELECT $pair FROM $x x {JOIN|LEFT JOIN} $y y ON x.v = y.v AND y.at > now() - interval '3 hours'",
	}
	timedParts = strings.NewReplacer(
		"$call", "{count(*)|sum(v)::bigint|max(v)|min(v)|count(DISTINCT v)|(10 * avg(v))::bigint}",
		"$local", "{at::date|date_trunc('hour', at::timestamp)|date_bin('20 min', at AT TIME ZONE 'Europe/London', 'epoch')|(at::date + 1)}::timestamptz",
		"$windows", "{tumble($x, at, $span)|hop($x, at, interval '{20|30|25} min', interval '1 hour')}",
		"$moving", "{count(*)|sum(v)|min(v)|max(v)|10 * avg(v)|sum(v) FILTER (WHERE v > 2)|rank()|dense_rank()}",
		"$pick", "{row_number()|lag(v)|lag(v, 3, 0)|first_value(v)|last_value(v)|nth_value(v, 3)}",
		"$range", "{|RANGE $span PRECEDING {||EXCLUDE GROUP}|RANGE '1 day' PRECEDING|GROUPS 2 PRECEDING|RANGE BETWEEN {UNBOUNDED|$span} PRECEDING AND $span PRECEDING}",
		"$rows", "{|ROWS {2|UNBOUNDED} PRECEDING {||EXCLUDE CURRENT ROW}|ROWS BETWEEN {4|UNBOUNDED} PRECEDING AND 2 PRECEDING}",
		"$collect", "({right(string_agg(abs(v)::text, '' ORDER BY at, v), 4)|jsonb_agg(DISTINCT v) ->> 1|percentile_disc(0.5) WITHIN GROUP (ORDER BY v)})::bigint",
		"$next", "BETWEEN {UNBOUNDED PRECEDING|2 PRECEDING|CURRENT ROW|1 FOLLOWING} AND {1|3} FOLLOWING {||EXCLUDE CURRENT ROW}",
		"$soon", "RANGE BETWEEN {UNBOUNDED PRECEDING|$span PRECEDING|CURRENT ROW|$span FOLLOWING} AND {$span|$span|'1 day'} FOLLOWING",
		"$latest", "FROM $y y WHERE {x.k = y.k AND|x.k = y.k AND y.v > 1 AND|} {y.at <= x.at|x.at > y.at|y.at <= x.at {+|-} $span} "+
			"ORDER BY y.at DESC, y.v {|DESC} LIMIT 1",
		"$rank", "{row_number|rank|dense_rank}()",
		"$join", "{JOIN|JOIN|LEFT JOIN|RIGHT JOIN|FULL JOIN}",
		"$pair", "coalesce(x.k, y.k), coalesce(x.v, 0) + coalesce(y.v, 20), {x.at|y.at|coalesce(x.at, y.at)}",
		"$near", "{y.at BETWEEN x.at {|- $span} AND x.at + $span|y.at > x.at - $span AND y.at < x.at + $span|y.at = x.at|"+
			"y.at BETWEEN x.at AND x.at + x.v % 20 * interval '10 min'|date_trunc('hour', x.at) = date_trunc('hour', y.at)|"+
			"x.v = y.v AND {y.at <= x.at|y.at::date = x.at::date|y.at BETWEEN x.at - interval '1 day' AND x.at}}",
		"$recent", "{at {>|>=|<|<=|=|<>} {now()|current_timestamp} - {$span|interval '1 day'}|at BETWEEN now() - interval '3 hours' AND now() - $span|"+
			"at::date {=|<|>=} current_date {|- 1}|at >= {current_date|date_trunc('hour', now())}|localtimestamp - $span < at::timestamp|"+
			"at + interval '29 days' > now() + interval '1 month'|at - interval '30 days' > now() - interval '1 month'}",
	)
)

// Query returns a query over a and b. If `clock` is set, it uses now().
func (g *Timed) Query(clock bool) string {
	text := "WITH s0 AS (SELECT k, v, at FROM a WHERE id > 0), s1 AS (SELECT k, v, at FROM b WHERE id > 0)"
	depth := 1 + g.random.IntN(3)
	clockAt := g.random.IntN(depth)
	for i := range depth {
		form := g.pick(timedForms)
		if g.Windows && g.random.IntN(3) > 0 {
			form = g.pick(windowForms)
		}
		if clock && i == clockAt {
			form = g.pick(clockForms)
		}
		names := strings.NewReplacer("$x", fmt.Sprint("s", i+1), "$y", fmt.Sprint("s", g.random.IntN(i+2)), "$span", "interval '{15|30|60} min'",
			"$bin", g.expand("{date_bin('{20|45} min', at, '2001-01-01')|date_trunc('{hour|hour|day|month}', at)}"))
		text += fmt.Sprintf(",\ns%d (k, v, at) AS (%s)", i+2, g.expand(names.Replace(timedParts.Replace(form))))
	}
	return fmt.Sprintf("%s\nSELECT * FROM s%d", text, depth+1)
}
