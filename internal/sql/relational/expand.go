package relational

import (
	"cmp"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// maxExpanded limits the rows that all steps of an edge make of one row. It never changes, because a retraction must fail as its row did.
const maxExpanded = 10_000_000

var errTooManyRows = value.Errorf(value.CodeLimit, "functions that return rows have exceeded Holdfast's limit of %d rows for one input row", maxExpanded)

// compileExpansions compiles the calls of each step that has functions which return rows.
func (e *edge) compileExpansions() error {
	e.expansions = make([][]expr.RowsFunc, len(e.planned))
	for i, s := range e.planned {
		for _, call := range s.GetExpand().GetCalls() {
			f, err := expr.CompileRows(e.from.chain.session, call)
			if err != nil {
				return err
			}
			e.expansions[i] = append(e.expansions[i], f)
		}
	}
	return nil
}

// multiply runs step i, which may make several rows of one.
func (e *edge) multiply(i int, row value.Row, weight int64) error {
	if e.planned[i].GetHop() != nil {
		return e.hop(i, row, weight)
	}
	return e.expand(i, row, weight)
}

// expand passes a row to the steps after step i, once for each result of that step's calls (rule Q50).
func (e *edge) expand(i int, row value.Row, weight int64) error {
	c, spec := e.from.chain, e.planned[i].GetExpand()
	columns, count, err := e.results(i, row)
	if err != nil {
		return e.fail(err, weight)
	}
	width := len(row) + len(columns)
	if spec.GetOrdinality() {
		width++
	}
	used := c.meter.Used
	for n := 0; (n < count || n == 0 && spec.GetOuter()) && e.expanded <= maxExpanded; n++ {
		wider := c.values.take(width)
		added := wider[copy(wider, row):]
		clear(added)
		for k, column := range columns {
			if n < len(column) {
				added[k] = column[n]
			}
		}
		if spec.GetOrdinality() && n < count {
			added[len(columns)] = value.Int(int64(n + 1))
		}
		if err := cmp.Or(e.putFrom(i+1, wider, weight), c.pace(0)); err != nil {
			return err
		}
		c.meter.Restore(used)
	}
	return nil
}

// results returns the results of each call of step i, and the length of the longest.
func (e *edge) results(i int, row value.Row) (columns [][]value.Value, count int, _ error) {
	for _, f := range e.expansions[i] {
		column, err := f(row)
		e.expanded += max(0, len(column)-count) // the results of a call that fails have taken time too
		if err != nil {
			return nil, 0, err
		}
		columns = append(columns, column)
		count = max(count, len(column))
	}
	if e.expanded > maxExpanded {
		return nil, 0, errTooManyRows
	}
	return columns, count, nil
}
