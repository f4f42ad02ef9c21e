package expr

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// ArrayType returns the type of an array, or refuses the type of its elements.
func ArrayType(element *planv1.Type) (*planv1.Type, error) {
	if element.Kind == other { // it may be an array itself, or have another delimiter than the comma
		return nil, unsupported("an array of type "+element.Name, passedOnHint)
	}
	return value.ArrayOf(element), nil
}

// Array returns ARRAY[...]. All elements must have the given type, which may be an array too.
func Array(elements []*planv1.Expr, of *planv1.Type) (*planv1.Expr, error) {
	t, err := ArrayType(of)
	if of.Kind == array {
		return newCall(stackNumber, t, elements...), err
	}
	return newCall(arrayNumber, t, elements...), err
}

// Subscript returns an element of an array. The indexes are integers.
func Subscript(of *planv1.Expr, indexes ...*planv1.Expr) *planv1.Expr {
	return newCall(subscriptNumber, value.ElementOf(of.Type), append([]*planv1.Expr{of}, indexes...)...)
}

// Slice returns a part of an array. It takes a lower and an upper bound for each dimension.
func Slice(of *planv1.Expr, bounds ...*planv1.Expr) *planv1.Expr {
	return newCall(sliceNumber, of.Type, append([]*planv1.Expr{of}, bounds...)...)
}

func constructArray(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		var b value.ArrayBuilder
		for _, arg := range c.args {
			v, err := arg(row)
			if err := cmp.Or(err, b.Add(v)); err != nil {
				return null, err
			}
		}
		return b.List(c.result)
	}, nil
}

// stackArrays is ARRAY[...] of arrays, among which NULL counts as empty.
func stackArrays(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		all, err := c.evaluate(make(value.Row, 0, 8), row)
		if err != nil {
			return null, err
		}
		var b value.ArrayBuilder
		inner := all[0].Dimensions()
		for _, v := range all {
			if !slices.Equal(inner, v.Dimensions()) {
				return null, value.Errorf(value.CodeSubscript, "multidimensional arrays must have array expressions with matching dimensions")
			}
			if err := b.AddAll(v); err != nil {
				return null, err
			}
		}
		return b.Array(c.result, slices.Insert(inner, 0, value.Dimension{Lower: 1, Length: int64(len(all))})...)
	}, nil
}

// subscript returns a function of an array and its subscripts, which are not evaluated for NULL.
func subscript(f func(result *planv1.Type, v value.Value, subscripts value.Row) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		rest := call{args: c.args[1:]}
		return func(row value.Row) (value.Value, error) {
			v, err := c.args[0](row)
			if err != nil || v.IsNull() {
				return null, err
			}
			subscripts, err := rest.evaluate(nil, row)
			if err != nil || slices.Contains(subscripts, null) {
				return null, err
			}
			return f(c.result, v, subscripts)
		}, nil
	}
}

func elementByIndexes(_ *planv1.Type, v value.Value, indexes value.Row) (value.Value, error) {
	dimensions := v.Dimensions()
	var place int64
	for i, d := range dimensions {
		if len(indexes) != len(dimensions) || indexes[i].Int() < d.Lower || indexes[i].Int() > d.Upper() {
			return null, nil
		}
		place = place*d.Length + indexes[i].Int() - d.Lower
	}
	for e := range v.Elements {
		if place == 0 {
			return e, nil
		}
		place--
	}
	return null, nil
}

func sliceByBounds(t *planv1.Type, v value.Value, bounds value.Row) (value.Value, error) {
	whole, part := v.Dimensions(), v.Dimensions()
	if len(bounds) > 2*len(whole) {
		return value.EmptyArray(), nil
	}
	for i := range len(bounds) / 2 {
		part[i].Lower = max(whole[i].Lower, bounds[2*i].Int())
		part[i].Length = min(whole[i].Upper(), bounds[2*i+1].Int()) - part[i].Lower + 1
	}
	var b value.ArrayBuilder
	var place int64
	for e := range v.Elements {
		if isWithin(place, whole, part) {
			if err := b.Add(e); err != nil {
				return null, err
			}
		}
		place++
	}
	for i := range part {
		part[i].Lower = 1
	}
	return b.Array(t, part...)
}

// isWithin reports whether the element that follows `place` others belongs to a part of its array.
func isWithin(place int64, whole, part []value.Dimension) bool {
	for i, d := range slices.Backward(whole) {
		if index := d.Lower + place%d.Length; index < part[i].Lower || index > part[i].Upper() {
			return false
		}
		place /= d.Length
	}
	return true
}
