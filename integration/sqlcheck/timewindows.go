package sqlcheck

import (
	"cmp"
	"regexp"
	"strings"
)

// windowCall matches tumble, hop or session with plain arguments, and an AS after it.
var windowCall = regexp.MustCompile(`\b(tumble|hop|session)\(([^()]*)\)( AS)?`)

// windowDefinitions has the queries that define these functions. $keys is a PARTITION BY.
var windowDefinitions = map[string]string{
	"tumble": `SELECT *, date_bin($3, $2, 'epoch') AS window_start, date_bin($3, $2, 'epoch') + $3 AS window_end FROM $1`,
	"hop": `SELECT $1.*, window_start, window_start + $4 AS window_end
		FROM $1, generate_series(0, (extract(epoch FROM $4) / extract(epoch FROM $3))::int) i,
			LATERAL (SELECT date_bin($3, $2, 'epoch') - i * $3 AS window_start) w
		WHERE $2 < window_start + $4`,
	"session": `SELECT (r).*, min($2) OVER w AS window_start, max($2) OVER w + $3 AS window_end
		FROM (SELECT *, count(*) FILTER (WHERE begins) OVER ($keys ORDER BY $2) AS number
			FROM (SELECT *, $1 AS r, $2 > lag($2) OVER ($keys ORDER BY $2) + $3 AS begins FROM $1 WHERE isfinite($2)) x) y
		WINDOW w AS ($keys, number)`,
}

const calendarDefinition = `SELECT *, date_trunc('$unit', $2) AS window_start, date_trunc('$unit', date_trunc('$unit', $2) + $3) AS window_end FROM $1`

var calendarUnits = map[string]string{"'1 month'": "month", "'3 months'": "quarter", "'1 year'": "year"}

// WithoutWindowCalls returns a query that PostgreSQL can run. An alias of tumble, hop or session must have AS.
func WithoutWindowCalls(query string) string {
	return windowCall.ReplaceAllStringFunc(query, func(call string) string {
		parts := windowCall.FindStringSubmatch(call)
		args := strings.Split(parts[2], ", ")
		keys := "PARTITION BY " + strings.Join(append([]string{"0"}, args[3:]...), ", ")
		origin := "'epoch'"
		if last := len(args) - 1; parts[1] == "tumble" && last == 3 || parts[1] == "hop" && last == 4 {
			origin = "coalesce('epoch', " + args[1] + ") + " + args[last] // coalesce gives the epoch the type of the time
			args = args[:last]
		}
		definition := windowDefinitions[parts[1]]
		if unit := calendarUnits[strings.TrimPrefix(args[2], "interval ")]; unit != "" {
			definition = strings.ReplaceAll(calendarDefinition, "$unit", unit)
		}
		fill := strings.NewReplacer("'epoch'", origin, "$1", args[0], "$2", args[1], "$3", args[2], "$4", args[len(args)-1], "$keys", keys)
		return "(" + fill.Replace(definition) + ")" + cmp.Or(parts[3], " "+args[0])
	})
}
