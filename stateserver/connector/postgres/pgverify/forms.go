package pgverify

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A tolerance says which differences between two values do not count.
type tolerance struct {
	// `skipped` has the indexes of the columns that are left out.
	skipped map[int]bool
	// With `floats`, fewer digits are compared. With `lists`, a value's words and signs may have any order.
	floats, lists bool
}

func (t tolerance) isStrict() bool { return len(t.skipped) == 0 && !t.floats && !t.lists }

func isFloat(c *planv1.Column) bool {
	return c.Type.Kind == planv1.Kind_KIND_FLOAT4 || c.Type.Kind == planv1.Kind_KIND_FLOAT8
}

// formOf returns an expression that gives equal values of a column the same text.
func (v View) formOf(column int, t tolerance) string {
	const rounded = `CASE WHEN abs(%[1]s) < 1e308 THEN to_char(%[1]s::float8 + 0, '9.%[2]sEEEE')::float8 ELSE %[1]s END`
	const words = `ARRAY(SELECT w[1] COLLATE "C" FROM regexp_matches(ROW(%s)::text, '[[:alnum:]]+|.', 'g') w ORDER BY 1)`
	name, ofDouble, ofReal := fmt.Sprint("c", column), 9, 4
	if t.floats {
		ofDouble = 7
		ofReal = 3
	}
	switch kind := v.Columns[column].Type.Kind; {
	case t.skipped[column]:
		return "0"
	case kind == planv1.Kind_KIND_NUMERIC:
		return "trim_scale(" + name + ")"
	case kind == planv1.Kind_KIND_FLOAT8 && v.RoundsFloats:
		return fmt.Sprintf(rounded, name, strings.Repeat("9", ofDouble-1))
	case kind == planv1.Kind_KIND_FLOAT4 && v.RoundsFloats:
		return fmt.Sprintf(rounded, name, strings.Repeat("9", ofReal-1))
	case kind == planv1.Kind_KIND_TEXT && t.lists:
		return fmt.Sprintf(words, name)
	}
	return name
}

// textOfRow returns an expression over the columns of `from`.
func (v View) textOfRow(t tolerance) string {
	return "ROW(" + strings.Join(v.forms(t), ", ") + ")::text"
}

// `forms` returns the result of formOf for each column.
func (v View) forms(t tolerance) []string {
	return lists.Map(logical.Range(len(v.Columns)), func(i int) string { return v.formOf(i, t) })
}

// `from` returns a FROM clause that runs a query once, and gives its columns the names of formOf.
func (v View) from(query string) string {
	return fmt.Sprintf("FROM (SELECT * FROM (%s) q (%s) OFFSET 0) q", query, strings.Join(pgquery.Numbered("c", 0, len(v.Columns)), ", "))
}

// sorted returns a query for one bytea for each row, in the order of their bytes. So the database sorts, and no row needs much memory here.
// It has the start of the row's text, a zero and the hash of that text. The start of the strict text follows if that is another.
func (v View) sorted(query string, t tolerance) string {
	strict := "text ''"
	if !t.isStrict() {
		strict = v.textOfRow(tolerance{})
	}
	return fmt.Sprintf(`SELECT textsend(left(t, 500)) || decode('00', 'hex') || sha256(textsend(t)) || textsend(left(strict, 500))
		FROM (SELECT %s, %s %s OFFSET 0) q (t, strict) ORDER BY 1`, v.textOfRow(t), strict, v.from(query))
}

// splitRow returns the part of a row of [View.sorted] that is compared, and the text that is shown.
func splitRow(row []byte) (key, shown []byte) {
	start, _, _ := bytes.Cut(row, []byte{0})
	key = row[:min(len(start)+1+sha256.Size, len(row))]
	if len(key) < len(row) {
		return key, row[len(key):]
	}
	return key, start
}

// A digest describes the rows of a result, in any order.
type digest struct {
	Rows uint64
	// Whole is the sum of the hashes of the rows, and Columns has such a sum for each column.
	Whole   string
	Columns []string
}

// digested returns a query for one bytea with a digest as JSON. The tolerance applies only to its Columns.
func (v View) digested(query string, t tolerance) string {
	const sum = "sum(hashtextextended(%s, 0))::text"
	columns := lists.Join(v.forms(t), ", ", func(form string) string { return fmt.Sprintf(sum, "ROW("+form+")::text") })
	return fmt.Sprintf("SELECT textsend(json_build_object('rows', count(*), 'whole', %s, 'columns', ARRAY[%s])::text) %s",
		fmt.Sprintf(sum, v.textOfRow(tolerance{})), columns, v.from(query))
}
