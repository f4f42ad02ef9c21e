package scalar

import (
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Collection returns the call of string_agg or one of its kin, and the first parts of its expr.Element. It converts the arguments in place.
func (b *Binder) Collection(name string, args []*planv1.Expr, offset int32) (*planv1.AggregateCall, []*planv1.Expr, error) {
	written := slices.Clone(args)
	call, err := expr.Collection(name, args)
	for i := 0; i < len(args) && err == nil; i++ {
		args[i], err = b.fold(args[i], written[i])
	}
	if err != nil {
		return nil, nil, located(err, offset)
	}
	parts := slices.Clone(args)
	switch name {
	case "jsonb_agg":
		if parts[0], err = b.typed(args[0]); err == nil {
			parts[0], err = b.apply("to_jsonb", parts[0])
		}
	case "json_agg":
		delimiter := ", "
		if value.IsContainer(args[0].Type) {
			delimiter = ", \n "
		}
		parts = append(parts, constant(value.Text(delimiter), planv1.Kind_KIND_TEXT))
		parts[0], err = b.apply("to_json", args...)
	case "json_object_agg":
		parts = parts[:1]
		parts[0], err = b.apply("json_build_object", args...)
	case "jsonb_object_agg":
		parts = parts[:1]
		parts[0], err = b.apply("jsonb_build_object", args...)
	case "percentile_cont", "percentile_disc":
		slices.Reverse(parts)
		err = checkFraction(args[0])
	}
	return call, parts, located(err, offset)
}

func checkFraction(e *planv1.Expr) error {
	v, ok := expr.ConstantValue(e)
	switch f := v.Float(); {
	case !ok:
		return unsupported("a percentile that is not constant", "choose between several calls with CASE")
	case f < 0 || f > 1 || math.IsNaN(f):
		return value.Errorf(value.CodeOutOfRange, "percentile value %g is not between 0 and 1", f)
	}
	return nil
}
