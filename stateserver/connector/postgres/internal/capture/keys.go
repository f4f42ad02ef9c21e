package capture

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// keyColumns returns the quoted columns of the key.
func (t *Table) keyColumns() []string { return lists.Map(t.Key, pgquery.Quote) }

func (t *Table) keyList() string { return strings.Join(t.keyColumns(), ", ") }

// keyOf returns the expressions that convert the texts of a key into values which compare as those in the table do. `format` gives
// the text of one column from a number, which is `first` for the first column.
func (t *Table) keyOf(format string, first int) []string {
	values := make([]string, len(t.Key))
	for i, name := range t.Key {
		c := t.Column(name)
		values[i] = "(" + fmt.Sprintf(format, first+i) + ")::text::" + c.Cast + c.Collation
	}
	return values
}

// `equal` returns the condition that two keys agree in the columns that `a` has.
func (t *Table) equal(a, b []string) string {
	conditions := []string{"true"}
	for i := range a {
		conditions = append(conditions, fmt.Sprintf("%s %s %s", a[i], t.Column(t.Key[i]).Equal, b[i]))
	}
	return strings.Join(conditions, " AND ")
}

// `greater` returns conditions of which exactly one holds if the key `a` is sorted after the key `b`. Each is one range of the key's
// index. A comparison of rows has one operator for all columns, so columns with different operators need a condition each.
func (t *Table) greater(a, b []string) (ranges []string) {
	first := t.Column(t.Key[0]).Greater
	if !slices.ContainsFunc(t.Key, func(name string) bool { return t.Column(name).Greater != first }) {
		return []string{fmt.Sprintf("(%s) %s (%s)", strings.Join(a, ", "), first, strings.Join(b, ", "))}
	}
	for i, name := range t.Key {
		ranges = append(ranges, fmt.Sprintf("%s AND %s %s %s", t.equal(a[:i], b), a[i], t.Column(name).Greater, b[i]))
	}
	return ranges
}

// ChunkQuery returns the query for the first rows in the order of the key. The rows lie between the keys Last and End of the reading,
// whose texts are the parameters.
func (t *Table) ChunkQuery(columns string, progress *Reading, limit int) string {
	ranges, bound := []string{"true"}, ""
	if progress.Last != nil {
		ranges = t.greater(t.keyColumns(), t.keyOf("$%d", 1))
	}
	if progress.End != nil {
		bound = " AND NOT (" + strings.Join(t.greater(t.keyColumns(), t.keyOf("$%d", len(progress.Last)+1)), " OR ") + ")"
	}
	order := fmt.Sprintf("ORDER BY %s LIMIT %d", t.keyList(), limit)
	queries := lists.Map(ranges, func(condition string) string {
		return fmt.Sprintf("SELECT %s FROM %s WHERE %s %s", columns, t.Alone(), condition+bound, order)
	})
	if len(queries) == 1 {
		return queries[0]
	}
	return "(" + strings.Join(queries, ") UNION ALL (") + ") " + order
}
