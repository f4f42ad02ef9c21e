package expr

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// These limit the type of a row, which could otherwise double with each subquery.
const (
	maxRecordDepth  = 12
	maxRecordFields = 1664
)

// Record returns a row as a value. No field may be a bare literal.
func Record(names []string, fields []*planv1.Expr) (*planv1.Expr, error) {
	t := value.TypeOf(record)
	for i, e := range fields {
		t.Fields = append(t.Fields, &planv1.Column{Name: names[i], Type: e.Type})
	}
	if countFields(t, 0) > maxRecordFields {
		return nil, refuse("54001", "a row may have at most %d fields in all, nested at most %d deep", maxRecordFields, maxRecordDepth)
	}
	return newCall(recordNumber, t, fields...), nil
}

// countFields counts the fields at all depths. It returns more than the limit for a type that is too deep.
func countFields(t *planv1.Type, depth int) (count int) {
	if depth > maxRecordDepth {
		return maxRecordFields + 1
	}
	for _, f := range fieldsOf(t) {
		count += 1 + countFields(f.Type, depth+1)
	}
	return count
}

// fieldsOf returns the fields of a row, or of the rows in an array.
func fieldsOf(t *planv1.Type) []*planv1.Column { return cmp.Or(t.GetElement(), t).GetFields() }

// comparesWith reports whether two types differ only in their modifiers and in the names of their fields.
func comparesWith(a, b *planv1.Type) bool {
	return a.Kind == b.Kind && a.Name == b.Name && proto.Equal(a.Collation, b.Collation) &&
		slices.EqualFunc(fieldsOf(a), fieldsOf(b), func(a, b *planv1.Column) bool { return comparesWith(a.Type, b.Type) })
}

// Field returns a field of a row, counted from 0.
func Field(row *planv1.Expr, i int) *planv1.Expr {
	if row.GetCall().GetFunction() == recordNumber && !HasExplicitCollation(arguments(row)[i]) {
		return arguments(row)[i] // as in PostgreSQL, the other fields are not evaluated
	}
	return newCall(fieldNumber, row.Type.Fields[i].Type, row, identifier(i))
}

func constructRecord(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		fields, err := c.evaluate(make(value.Row, 0, 8), row)
		if err != nil {
			return null, err
		}
		return value.Record(c.result, fields)
	}, nil
}

func selectField(c *call) (Func, error) {
	i := constantInt(c.exprs[1])
	return c.on(0, func(v value.Value) (value.Value, error) { return v.Fields()[i], nil })
}

// allFields returns IS NULL or IS NOT NULL for a row. A row with both kinds of fields is neither.
func allFields(areNull bool) builder {
	return func(c *call) (Func, error) {
		return func(row value.Row) (value.Value, error) {
			v, err := c.args[0](row)
			if err != nil || v.IsNull() {
				return value.Bool(areNull), err
			}
			return value.Bool(!slices.ContainsFunc(v.Fields(), func(f value.Value) bool { return f.IsNull() != areNull })), nil
		}, nil
	}
}
