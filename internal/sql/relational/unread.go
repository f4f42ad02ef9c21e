package relational

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A table stores a value that the nodes cannot read as its text. The row fails on each edge that reads that value (rule Q175).

var (
	errLongValue  = fmt.Errorf("a value may have at most %d MiB as a text", rows.MaxRecord>>20)
	errOnceUnread = errors.New("an earlier release could not read the value")
)

// parseColumn reads a value that a database has printed.
func parseColumn(s *value.Session, t *planv1.Type, text string) (value.Value, error) {
	if tuple.IsStandIn(text) {
		return value.Value{}, errLongValue
	}
	return value.Parse(s, t, text)
}

// putUnread runs the steps of an edge up to the one that drops the last unread value, or the row. The row fails if a step needs such a value.
func (e *edge) putUnread(row value.Row, weight int64) error {
	for i, s := range e.planned {
		if needed := neededBy(s, row); needed.HasUnread() {
			return e.fail(e.whyUnread(needed), weight)
		}
		next, nextWeight, err := e.steps[i](row, weight)
		switch {
		case err != nil:
			return e.fail(err, weight)
		case nextWeight == 0:
			return nil
		case !next.HasUnread():
			return e.putFrom(i+1, next, nextWeight)
		}
		row, weight = next, nextWeight
	}
	return e.fail(e.whyUnread(row), weight)
}

// neededBy returns the values of a row from which a step computes something. A column that is only passed on is not among them.
func neededBy(s *planv1.Step, row value.Row) value.Row {
	var computed []*planv1.Expr
	switch {
	case s.GetFilter() != nil:
		computed = append(computed, s.GetFilter())
	case s.GetProject() != nil:
		computed = lists.Filter(s.GetProject().GetValues(), func(e *planv1.Expr) bool { return e.GetCall() != nil })
	default:
		return row
	}
	return lists.Map(logical.Used(computed...), func(column int) value.Value { return row[column] })
}

// whyUnread returns the error for the first unread one of some values, which come from the table's current row.
func (e *edge) whyUnread(values value.Row) error {
	table, v := e.from, lists.Find(values, value.Value.IsUnread)
	columns := table.chain.relationOf(table.spec).GetColumns()
	if e.parts != nil {
		columns = lists.FlatMap(e.parts, func(part uint32) []*planv1.Column {
			return partRelation(table.chain.plan, table.spec, int(part)).GetColumns()
		})
	}
	column := columns[slices.Index(e.row, v)]
	_, err := parseColumn(table.session.WithAllSpellings(), column.GetType(), v.Text())
	// The error has no code, because a limit would have the view recomputed for good.
	return fmt.Errorf("the value of the column %q cannot be read: %s", column.GetName(), cmp.Or(err, errOnceUnread).Error())
}

// withoutUnread returns a row with nulls in place of its unread values.
func withoutUnread(row value.Row) value.Row {
	if !row.HasUnread() {
		return row
	}
	return lists.Map(row, func(v value.Value) value.Value {
		if v.IsUnread() {
			return value.Value{}
		}
		return v
	})
}
