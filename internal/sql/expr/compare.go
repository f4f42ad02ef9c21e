package expr

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// comparison returns the operator that has the given results.
func comparison(less, equal, greater bool) builder {
	results := &[3]value.Value{value.Bool(less), value.Bool(equal), value.Bool(greater)}
	return func(c *call) (Func, error) {
		switch kind := c.kind(0); {
		case value.Has(c.exprs[0].Type, enum) && less != greater:
			return c.onBoth(func(a, b value.Value) (value.Value, error) {
				order, err := value.CompareByLabels(c.exprs[0].Type, a, b)
				return results[order+1], err
			})
		case isInteger(kind) || isMoment(kind):
			return c.onBoth(func(a, b value.Value) (value.Value, error) { return results[cmp.Compare(a.Int(), b.Int())+1], nil })
		}
		compare := value.Comparer(c.exprs[0].Type)
		return c.onBoth(func(a, b value.Value) (value.Value, error) { return results[compare(a, b)+1], nil })
	}
}

func notDistinct(c *call) (Func, error) {
	compare := value.Comparer(c.exprs[0].Type)
	return func(row value.Row) (value.Value, error) {
		v, err := c.evaluate(make(value.Row, 0, 2), row)
		if err != nil {
			return null, err
		}
		if v[0].IsNull() || v[1].IsNull() {
			return value.Bool(v[0] == v[1]), nil
		}
		return value.Bool(compare(v[0], v[1]) == 0), nil
	}, nil
}

func nullIf(c *call) (Func, error) {
	left, right := c.kind(0), c.kind(1)
	compare := value.Comparer(c.exprs[0].Type)
	if isMoment(left) {
		compare = func(a, b value.Value) int {
			return cmp.Compare(c.widen(a.Int(), left, max(left, right)), c.widen(b.Int(), right, max(left, right)))
		}
	}
	return func(row value.Row) (value.Value, error) {
		v, err := c.evaluate(make(value.Row, 0, 2), row)
		if err != nil || v[0].IsNull() || !v[1].IsNull() && compare(v[0], v[1]) == 0 {
			return null, err
		}
		return v[0], nil
	}, nil
}

// outermost returns GREATEST for the direction 1, and LEAST for -1.
func outermost(direction int) builder {
	return func(c *call) (Func, error) {
		compare, hasLabels := value.Comparer(c.result), value.Has(c.result, enum)
		return func(row value.Row) (value.Value, error) {
			values, err := c.evaluate(make(value.Row, 0, 4), row)
			result := null
			for _, v := range values {
				order := direction
				switch {
				case v.IsNull() || err != nil:
					continue
				case result.IsNull():
				case hasLabels:
					order, err = value.CompareByLabels(c.result, v, result)
				default:
					order = compare(v, result)
				}
				if order == direction {
					result = v
				}
			}
			return result, err
		}, nil
	}
}

func inConstants(c *call) (Func, error) {
	var members []value.Value
	otherwise := value.Bool(false)
	for _, e := range c.exprs[1:] {
		if v, _ := ConstantValue(e); v.IsNull() {
			otherwise = null
		} else {
			members = append(members, v)
		}
	}
	compare := value.Comparer(c.exprs[0].Type)
	slices.SortFunc(members, compare)
	return c.on(0, func(v value.Value) (value.Value, error) {
		if _, found := slices.BinarySearchFunc(members, v, compare); found {
			return value.Bool(true), nil
		}
		return otherwise, nil
	})
}
