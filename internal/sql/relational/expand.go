package relational

import (
	"cmp"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
)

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
	columns, count, err := expr.CallAll(e.expansions[i], row, &e.expanded)
	if err != nil {
		return e.fail(err, weight)
	}
	width := len(row) + len(columns)
	if spec.GetOrdinality() {
		width++
	}
	used := c.meter.Used
	for n := 0; (n < count || n == 0 && spec.GetOuter()) && e.expanded <= expr.MaxExpanded; n++ {
		wider := c.values.take(width)
		expr.FillResults(wider[copy(wider, row):], columns, n)
		if err := cmp.Or(e.putFrom(i+1, wider, weight), c.pace(0)); err != nil {
			return err
		}
		c.meter.Restore(used)
	}
	return nil
}
