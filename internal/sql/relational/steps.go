package relational

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// step is a stateless step. The weight 0 drops the row. A step that multiplies rows is nil, because the edge runs it.
type step func(row value.Row, weight int64) (value.Row, int64, error)

func (c *Chain) compileSteps(all []*planv1.Step) (steps []step, _ error) {
	for _, s := range all {
		compiled, err := c.compileStep(s)
		if err != nil {
			return nil, err
		}
		steps = append(steps, compiled)
	}
	return steps, nil
}

func (c *Chain) compileStep(s *planv1.Step) (step, error) {
	switch kind := s.GetKind().(type) {
	case *planv1.Step_Filter:
		test, err := expr.CompileFilter(c.session, kind.Filter)
		return func(row value.Row, weight int64) (value.Row, int64, error) {
			if v, err := test(row); err != nil || !v.Bool() {
				return nil, 0, err
			}
			return row, weight, nil
		}, err
	case *planv1.Step_Project:
		if picks, ok := picksOf(kind.Project); ok {
			return c.pick(picks), nil
		}
		columns, err := c.compileAll(kind.Project.GetValues())
		return func(row value.Row, weight int64) (value.Row, int64, error) {
			projected, err := c.project(columns, row)
			return projected, weight, err
		}, err
	case *planv1.Step_Hop, *planv1.Step_Expand:
		return nil, nil
	case *planv1.Step_Repeat:
		times, err := expr.Compile(c.session, kind.Repeat)
		return func(row value.Row, weight int64) (value.Row, int64, error) {
			v, err := times(row)
			return row, weight * v.Int(), err
		}, err
	}
	return nil, errors.New("this release does not know a step of the plan")
}

func (c *Chain) project(columns []expr.Func, row value.Row) (_ value.Row, err error) {
	projected := c.values.take(len(columns))
	for i, f := range columns {
		if projected[i], err = f(row); err != nil {
			return nil, err
		}
	}
	return projected, nil
}

// picksOf returns the columns of a projection that computes nothing.
func picksOf(projection *planv1.Row) (picks []int, ok bool) {
	for _, e := range projection.GetValues() {
		column, ok := e.GetNode().(*planv1.Expr_Column)
		if !ok {
			return nil, false
		}
		picks = append(picks, int(column.Column))
	}
	return picks, true
}

// pick returns a step that picks columns. Consecutive ones need no copy.
func (c *Chain) pick(picks []int) step {
	consecutive := areConsecutive(picks)
	return func(row value.Row, weight int64) (value.Row, int64, error) {
		if consecutive {
			return slices.Clip(row[picks[0]:][:len(picks)]), weight, nil
		}
		picked := c.values.take(len(picks))
		for i, column := range picks {
			picked[i] = row[column]
		}
		return picked, weight, nil
	}
}

func areConsecutive(picks []int) bool {
	for i, column := range picks {
		if column != picks[0]+i {
			return false
		}
	}
	return len(picks) > 0
}

// copiesRows reports whether the rows that a step returns have slices of their own.
func copiesRows(s *planv1.Step) bool {
	picks, _ := picksOf(s.GetProject())
	return s.GetProject() != nil && !areConsecutive(picks)
}
