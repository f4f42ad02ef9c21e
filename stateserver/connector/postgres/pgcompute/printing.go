package pgcompute

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
)

// exactPrinting has the settings under which the server prints values as the nodes read them, and without losing digits.
var exactPrinting = map[string]string{"DateStyle": "ISO", "IntervalStyle": "postgres", "extra_float_digits": "3"}

// printsExactly reports whether the settings of a plan print as exactPrinting does. A missing setting counts as its default.
func printsExactly(settings map[string]string) bool {
	digits, err := strconv.Atoi(settings["extra_float_digits"])
	dates, intervals := settings["DateStyle"], settings["IntervalStyle"]
	return (err != nil || digits > 0) && (dates == "" || strings.HasPrefix(dates, "ISO")) && (intervals == "" || intervals == "postgres")
}

// printedExactly returns a query with the answers of another, which are computed under the given settings and printed under
// exactPrinting (rule Q130). The count makes the server compute all answers before it changes the settings.
func printedExactly(sql string, settings map[string]string) string {
	if printsExactly(settings) {
		return sql
	}
	changes := lists.Join(slices.Sorted(maps.Keys(exactPrinting)), ", ", func(name string) string {
		return fmt.Sprintf("pg_catalog.set_config('%s', '%s', true)", name, exactPrinting[name])
	})
	return fmt.Sprintf("WITH answers AS MATERIALIZED (%s) SELECT * FROM answers WHERE (SELECT pg_catalog.concat(pg_catalog.count(*), %s) FROM answers) IS NOT NULL",
		sql, changes)
}
