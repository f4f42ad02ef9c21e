package plan

import (
	"slices"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// boundNumbers follows the bounds of windows through a projection that writes them as numbers. It only decides on warnings (rule Q167).
type boundNumbers struct {
	// `input` is nil unless the node is a projection.
	input *facts
	// `origins` has, for each column, the column of the input that it determines, or -1.
	origins []int
}

func findBoundNumbers(n *logical.Node, in *facts) boundNumbers {
	return boundNumbers{in, logical.Map(n.Exprs, func(e *planv1.Expr) int {
		if i, ok := logical.ColumnOf(epochOf(e)); ok && in.columns[i].spacing >= value.Second {
			return i
		}
		return logical.ColumnIn(n.Inputs[0], e)
	})}
}

// isUnique reports whether some columns include a key, if the number of a bound counts as that bound.
func (b boundNumbers) isUnique(columns []int) bool {
	return b.input != nil && b.input.isUnique(setOf(pick(b.origins, columns)))
}

// exactKinds can hold each second since 1970.
var exactKinds = []planv1.Kind{planv1.Kind_KIND_INT4, planv1.Kind_KIND_INT8, planv1.Kind_KIND_FLOAT8, planv1.Kind_KIND_NUMERIC}

// epochOf returns the timestamp that e gives in seconds since 1970, or in a finer unit. If there is none, it returns e.
func epochOf(e *planv1.Expr) *planv1.Expr {
	args := logical.Arguments(e)
	switch name := expr.Name(e); {
	case !slices.Contains(exactKinds, e.Type.Kind):
	case name == "cast", name == "*" && isAtLeastOne(args[1]):
		return epochOf(args[0])
	case name == "*" && isAtLeastOne(args[0]):
		return epochOf(args[1])
	case name == "extract", name == "date_part":
		if unit, ok := expr.ConstantValue(args[0]); ok && value.UnitName(unit.Text()) == "epoch" {
			return args[1]
		}
	}
	return e
}

func isAtLeastOne(e *planv1.Expr) bool {
	v, ok := expr.ConstantValue(e)
	if !ok || v.IsNull() {
		return false
	}
	number, err := strconv.ParseFloat(string(value.AppendText(nil, &value.Session{}, e.Type, v)), 64)
	return err == nil && number >= 1
}
