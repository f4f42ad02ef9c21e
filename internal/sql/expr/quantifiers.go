package expr

import (
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Quantified returns `left operator ANY (right)`, or the same with ALL. The right side is an array. The call has the number of the
// resolved operator as its third argument.
func Quantified(operator string, isAll bool, left, right *planv1.Expr) (*planv1.Expr, error) {
	test, err := Apply(operator, left, Column(0, withCollation(value.ElementOf(right.Type), nil)))
	if err != nil {
		return nil, err
	}
	sides := []*planv1.Expr{arguments(test)[0], right}
	if converted := arguments(test)[1]; converted.GetCall().GetFunction() == castNumber {
		if sides[1], err = Cast(right, value.ArrayOf(converted.Type), Implicit); err != nil {
			return nil, err
		}
	}
	_, err = unifyCollations(sides)
	e := newCall(anyNumber, test.Type, sides[0], sides[1], identifier(int(test.GetCall().Function)))
	if isAll {
		e.GetCall().Function = allNumber
	}
	return e, err
}

func isQuantifier(e *planv1.Expr) bool {
	return e.GetCall().GetFunction() == anyNumber || e.GetCall().GetFunction() == allNumber
}

func constantInt(e *planv1.Expr) int64 {
	v, _ := ConstantValue(e)
	return v.Int()
}

// elementTest returns the condition of ANY or ALL, for a row with the left side and one element.
func elementTest(args []*planv1.Expr) *planv1.Expr {
	sides := []*planv1.Expr{Column(0, args[0].Type), Column(1, value.ElementOf(args[1].Type))}
	if isMoment(kindOf(sides[0])) {
		alignMoments(sides)
	}
	return newCall(uint32(constantInt(args[2])), value.TypeOf(boolean), sides...)
}

// quantifier returns ANY if true is decisive, and ALL if false is.
func quantifier(decisive bool) builder {
	return func(c *call) (Func, error) {
		test, err := Compile(c.Session, elementTest(c.exprs))
		return func(row value.Row) (value.Value, error) {
			sides, err := c.evaluate(make(value.Row, 0, 3), row)
			if err != nil || sides[1].IsNull() {
				return null, err
			}
			all, result := sides[1], value.Bool(!decisive)
			for e := range all.Elements {
				sides[1] = e
				switch v, err := test(sides); {
				case err != nil || v == value.Bool(decisive):
					return v, err
				case v.IsNull():
					result = null
				}
			}
			return result, nil
		}, err
	}
}
