package pgverify

import (
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// freedoms says in which ways two right answers to a query may differ, as far as its text shows.
type freedoms struct {
	clock, chance bool
	// `floats` is set if the query sums values that may be floats, and `ties` if it may choose among rows that its order does not separate.
	floats, ties bool
	// `lists` is set if the query collects rows in a value, and unorderedLists if it does so without ORDER BY.
	lists, unorderedLists bool
}

var (
	chance = regexp.MustCompile(`(?i)\b(random\w*|gen_random_\w+|uuid_generate_v[14]\w*|uuidv[47]|array_shuffle|array_sample)\s*\(|\bTABLESAMPLE\s`)
	sums   = regexp.MustCompile(`(?i)\b(sum|avg|corr|variance|stddev\w*|var_\w+|covar_\w+|regr_\w+)\s*\(`)
	ties   = regexp.MustCompile(`(?i)\b(LIMIT|OFFSET|FETCH)\s|\bDISTINCT\s+ON\b|\bROWS\s+(BETWEEN|UNBOUNDED|\d)|` +
		`\b(row_number|ntile|lag|lead|first_value|last_value|nth_value|any_value)\s*\(|\)\s*\[`)
	collects = regexp.MustCompile(`(?i)\b(array|(array|string|jsonb?|jsonb?_object)_agg\w*|xmlagg|json_(array|object)agg)\s*\(`)
	order    = regexp.MustCompile(`(?i)\bORDER\s+BY\b`)
)

// freedomsOf takes the texts of all views and functions that a query uses.
func freedomsOf(sql string) freedoms {
	f := freedoms{clock: pgquery.ReadsClock(sql), chance: chance.MatchString(sql), floats: sums.MatchString(sql), ties: ties.MatchString(sql)}
	for _, call := range collects.FindAllStringIndex(sql, -1) {
		f.lists = true
		f.unorderedLists = f.unorderedLists || !order.MatchString(arguments(sql[call[1]:]))
	}
	return f
}

// arguments takes the text after an opening parenthesis, and returns the part that is directly inside it.
func arguments(rest string) string {
	var own strings.Builder
	depth := 0
	for _, c := range rest {
		switch {
		case c == '(':
			depth++
		case c == ')' && depth == 0:
			return own.String()
		case c == ')':
			depth--
		case depth == 0:
			own.WriteRune(c)
		}
	}
	return own.String()
}
