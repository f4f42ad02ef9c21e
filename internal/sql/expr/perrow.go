package expr

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	perRowNumber    = 74
	perRowAnyNumber = 75
)

var (
	errUnknownBody = errors.New("the plan has a subquery that this release cannot compute")
	// errFound ends a subquery at its first match.
	errFound = errors.New("the subquery has a matching row")
)

// PerRow returns a call that computes a subquery with one column from its arguments alone (rule Q120). Its result is the value in the
// only row, or else, if isAny is set, the OR of all rows.
//
// The body is stored. It begins with one empty row. Each operator has one input, whose steps read the operator before it. The last
// operator has no kind, and the others are aggregates or tops. The expressions of a step see the arguments before the row's own columns.
func PerRow(body *planv1.Plan, isAny bool, t *planv1.Type, args []*planv1.Expr) (*planv1.Expr, error) {
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(body)
	e := newCall(perRowNumber, t, append([]*planv1.Expr{Constant(value.Text(string(encoded)), value.TypeOf(bytea))}, args...)...)
	if isAny {
		e.GetCall().Function = perRowAnyNumber
	}
	return e, err
}

// subqueryRun is the computation of a subquery for one outer row.
type subqueryRun struct {
	args  value.Row
	meter *value.Meter
	// kept is the part of the meter that aggregates and tops hold until the run ends.
	kept int
}

// rowSource passes each of its rows to `emit`, and stops at the first error. A row begins with the arguments, and is valid until `emit` returns.
type rowSource func(r *subqueryRun, emit func(value.Row) error) error

func perRow(result func(*subqueryRun, rowSource) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		rows, err := compileBody(c.Session, c.exprs[0])
		return func(row value.Row) (value.Value, error) {
			args, err := c.evaluate(nil, row)
			if err != nil {
				return null, err
			}
			r := &subqueryRun{args: args[1:], meter: c.Meter}
			if r.meter == nil {
				r.meter = &value.Meter{Granted: math.MaxInt}
			}
			defer r.meter.Restore(r.meter.Used)
			if r.meter.Rows == 0 { // otherwise the count belongs to a subquery around this one
				defer func() { r.meter.Rows = 0 }()
			}
			return result(r, rows)
		}, err
	}
}

func onlyValue(r *subqueryRun, rows rowSource) (result value.Value, err error) {
	found := false
	err = rows(r, func(row value.Row) error {
		if found {
			return errSeveralRows
		}
		found = true
		result = row[len(r.args)].Clone()
		return r.keep(result.Size())
	})
	return result, err
}

func anyValue(r *subqueryRun, rows rowSource) (value.Value, error) {
	result := value.Bool(false)
	err := rows(r, func(row value.Row) error {
		switch v := row[len(r.args)]; {
		case v.IsNull():
			result = null
		case v.Bool():
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return value.Bool(true), nil
	}
	return result, err
}

func (r *subqueryRun) keep(bytes int) error {
	r.kept += bytes
	return r.meter.Use(bytes)
}

// pass emits a row, and then gives back the memory that later steps have used for it but not kept.
func (r *subqueryRun) pass(emit func(value.Row) error, row value.Row) error {
	transient := r.meter.Used - r.kept
	err := emit(row)
	r.meter.Restore(transient + r.kept)
	return err
}

func compileBody(s *value.Session, constant *planv1.Expr) (rows rowSource, err error) {
	var body planv1.Plan
	if encoded, ok := ConstantValue(constant); !ok || proto.Unmarshal([]byte(encoded.Text()), &body) != nil {
		return nil, errUnknownBody
	}
	rows = func(r *subqueryRun, emit func(value.Row) error) error { return emit(r.args) }
	for _, op := range body.Operators {
		if len(op.Inputs) != 1 {
			return nil, errUnknownBody
		}
		for _, step := range op.Inputs[0].Steps {
			if rows, err = withStep(s, rows, step); err != nil {
				return nil, err
			}
		}
		switch {
		case op.GetAggregate() != nil:
			rows = withAggregate(rows, op.GetAggregate())
		case op.GetTop() != nil:
			rows = withTop(rows, op.GetTop())
		case op.Kind != nil:
			return nil, errUnknownBody
		}
	}
	return rows, nil
}

func withStep(s *value.Session, in rowSource, step *planv1.Step) (rowSource, error) {
	switch kind := step.Kind.(type) {
	case *planv1.Step_Filter:
		return withFilter(s, in, kind.Filter)
	case *planv1.Step_Project:
		return withProjection(s, in, kind.Project.Values)
	case *planv1.Step_Expand:
		return withExpansion(s, in, kind.Expand)
	}
	return nil, errUnknownBody
}

func withFilter(s *value.Session, in rowSource, condition *planv1.Expr) (rowSource, error) {
	test, err := CompileFilter(s, condition)
	return func(r *subqueryRun, emit func(value.Row) error) error {
		return in(r, func(row value.Row) error {
			if v, err := test(row); err != nil || !v.Bool() {
				return err
			}
			return emit(row)
		})
	}, err
}

func compileEach[F any](s *value.Session, all []*planv1.Expr, compile func(*value.Session, *planv1.Expr) (F, error)) (_ []F, err error) {
	compiled := make([]F, len(all))
	for i := 0; i < len(all) && err == nil; i++ {
		compiled[i], err = compile(s, all[i])
	}
	return compiled, err
}

func withProjection(s *value.Session, in rowSource, values []*planv1.Expr) (rowSource, error) {
	columns, err := compileEach(s, values, Compile)
	return func(r *subqueryRun, emit func(value.Row) error) error {
		projected := slices.Concat(r.args, make(value.Row, len(columns)))
		return in(r, func(row value.Row) (err error) {
			for i, f := range columns {
				if projected[len(r.args)+i], err = f(row); err != nil {
					return err
				}
			}
			return emit(projected)
		})
	}, err
}

func withExpansion(s *value.Session, in rowSource, spec *planv1.Expand) (rowSource, error) {
	calls, err := compileEach(s, spec.Calls, CompileRows)
	added := len(calls)
	if spec.Ordinality {
		added++
	}
	return func(r *subqueryRun, emit func(value.Row) error) error {
		return in(r, func(row value.Row) error {
			columns, count, err := CallAll(calls, row, &r.meter.Rows)
			wider := slices.Concat(row, make(value.Row, added))
			for n := 0; err == nil && (n < count || n == 0 && spec.Outer); n++ {
				FillResults(wider[len(row):], columns, n)
				err = cmp.Or(r.pass(emit, wider), checkExpanded(r.meter.Rows)) // OR may have hidden that error of an inner subquery
			}
			return err
		})
	}, err
}
