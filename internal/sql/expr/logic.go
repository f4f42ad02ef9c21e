package expr

import (
	"cmp"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// junction returns AND if false is decisive, and OR if true is. PostgreSQL may reorder conditions, so an error counts only if no other
// argument decides the result.
func junction(decisive bool) builder {
	return func(c *call) (Func, error) {
		return func(row value.Row) (value.Value, error) {
			result := value.Bool(!decisive)
			var failure error
			for _, arg := range c.args {
				switch v, err := arg(row); {
				case err != nil:
					result, failure = null, cmp.Or(failure, err)
				case v.IsNull():
					result = null
				case v.Bool() == decisive:
					return v, nil
				}
			}
			return result, failure
		}, nil
	}
}

// CompileFilter is like Compile, for a condition of which only truth matters. NULL then decides an AND as false does, and so hides the
// errors of its other arguments.
func CompileFilter(s *value.Session, e *planv1.Expr) (Func, error) {
	if !MayFail(e) {
		return Compile(s, e)
	}
	return Compile(s, twoValued(e, "is true", "is not false"))
}

// twoValued applies a test to each condition below AND, OR and NOT.
func twoValued(e *planv1.Expr, test, testUnderNot string) *planv1.Expr {
	switch Name(e) {
	case "and", "or":
	case "not":
		test, testUnderNot = testUnderNot, test
	default:
		return newCall(byName[test][0].number, e.Type, e)
	}
	var args []*planv1.Expr
	for _, arg := range arguments(e) {
		args = append(args, twoValued(arg, test, testUnderNot))
	}
	return newCall(e.GetCall().Function, e.Type, args...)
}

func not(v value.Value) (value.Value, error) { return value.Bool(!v.Bool()), nil }

// negated returns the opposite of a boolean function.
func negated(build builder) builder {
	return func(c *call) (Func, error) {
		f, err := build(c)
		if err != nil {
			return nil, err
		}
		return (&call{args: []Func{f}}).on(0, not)
	}
}

func is(wanted value.Value) builder {
	return func(c *call) (Func, error) {
		arg := c.args[0]
		return func(row value.Row) (value.Value, error) {
			v, err := arg(row)
			return value.Bool(v == wanted), err
		}, nil
	}
}

func caseWhen(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		args := c.args
		for ; len(args) > 2; args = args[2:] {
			condition, err := args[0](row)
			if err != nil {
				return null, err
			}
			if condition.Bool() {
				return args[1](row)
			}
		}
		return args[0](row)
	}, nil
}

func coalesce(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		for _, arg := range c.args {
			if v, err := arg(row); err != nil || !v.IsNull() {
				return v, err
			}
		}
		return null, nil
	}, nil
}
