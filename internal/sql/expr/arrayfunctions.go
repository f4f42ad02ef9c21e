package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// codeNull is the SQLSTATE for a NULL that is not allowed.
const codeNull = "22004"

var (
	errIncompatible = value.Errorf(value.CodeSubscript, "cannot concatenate incompatible arrays")
	errNoList       = value.Errorf("22000", "argument must be empty or one-dimensional array")
)

// onArrays returns a function that also gets the arguments that are NULL.
func onArrays(f func(*call, operands) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		return func(row value.Row) (value.Value, error) {
			var all operands
			if _, err := c.evaluate(all[:0], row); err != nil {
				return null, err
			}
			return f(c, all)
		}, nil
	}
}

func concatenate(c *call, v operands) (value.Value, error) {
	outer, inner := v[0].Dimensions(), v[1].Dimensions()
	switch {
	case len(inner) == 0:
		return cmp.Or(v[0], v[1]), nil
	case len(outer) == 0:
		return v[1], nil
	case len(outer) < len(inner):
		outer, inner = inner, outer
	}
	added := int64(1)
	if len(outer) == len(inner) {
		added, inner = inner[0].Length, inner[1:]
	}
	if !slices.Equal(outer[1:], inner) {
		return null, errIncompatible
	}
	outer[0].Length += added
	var b value.ArrayBuilder
	if err := cmp.Or(b.AddAll(v[0]), b.AddAll(v[1])); err != nil {
		return null, err
	}
	return b.Array(c.result, outer...)
}

// lowerBound returns the first subscript of an array, and whether the array has at most one dimension.
func lowerBound(v value.Value) (lower int64, isList bool) {
	dimensions := v.Dimensions()
	if len(dimensions) == 0 {
		return 1, true
	}
	return dimensions[0].Lower, len(dimensions) == 1
}

// listLike returns the collected elements with the lower bound of another array.
func (c *call) listLike(model value.Value, b *value.ArrayBuilder, err error) (value.Value, error) {
	lower, isList := lowerBound(model)
	if err != nil || !isList {
		return null, cmp.Or(err, errNoList)
	}
	return b.Array(c.result, value.Dimension{Lower: lower, Length: b.Count()})
}

func appendElement(c *call, v operands) (value.Value, error) {
	var b value.ArrayBuilder
	return c.listLike(v[0], &b, cmp.Or(b.AddAll(v[0]), b.Add(v[1])))
}

func prependElement(c *call, v operands) (value.Value, error) {
	var b value.ArrayBuilder
	return c.listLike(v[1], &b, cmp.Or(b.Add(v[0]), b.AddAll(v[1])))
}

// matcher returns the test whether an element of the first argument is not distinct from a value.
func (c *call) matcher(sought value.Value) func(value.Value) bool {
	compare := value.Comparer(c.exprs[0].Type.Element)
	return func(v value.Value) bool {
		return v == sought || !v.IsNull() && !sought.IsNull() && compare(v, sought) == 0
	}
}

func findElement(c *call, v operands) (value.Value, error) {
	index, isList := lowerBound(v[0])
	if !isList {
		return null, value.Errorf(value.CodeUnsupported, "searching for elements in multidimensional arrays is not supported")
	}
	matches, hasStart := c.matcher(v[1]), len(c.args) == 3
	for e := range v[0].Elements {
		switch {
		case hasStart && v[2].IsNull() && (e.IsNull() || !v[1].IsNull()): // PostgreSQL first rules out a search for an absent NULL
			return null, value.Errorf(codeNull, "initial position must not be null")
		case matches(e) && (!hasStart || index >= v[2].Int()):
			return value.Int(index), nil
		}
		index++
	}
	return null, nil
}

func removeElement(c *call, v operands) (_ value.Value, err error) {
	switch {
	case v[0].IsNull():
		return null, nil
	case len(v[0].Dimensions()) > 1:
		return null, value.Errorf(value.CodeUnsupported, "removing elements from multidimensional arrays is not supported")
	}
	var b value.ArrayBuilder
	matches := c.matcher(v[1])
	for e := range v[0].Elements {
		if err == nil && !matches(e) {
			err = b.Add(e)
		}
	}
	return c.listLike(v[0], &b, err)
}

func replaceElement(c *call, v operands) (value.Value, error) {
	if v[0].IsNull() {
		return null, nil
	}
	var b value.ArrayBuilder
	matches := c.matcher(v[1])
	for e := range v[0].Elements {
		if matches(e) {
			e = v[2]
		}
		if err := b.Add(e); err != nil {
			return null, err
		}
	}
	return b.Array(c.result, v[0].Dimensions()...)
}

// hasElements returns && if an element that the left side has is decisive, and @> if one that it lacks is. NULL equals nothing.
func hasElements(decisive bool) builder {
	return func(c *call) (Func, error) {
		compare := value.Comparer(c.exprs[0].Type.Element)
		return c.onBoth(func(left, right value.Value) (value.Value, error) {
			count := int(left.Cardinality())
			if c.Meter != nil {
				defer c.Meter.Restore(c.Meter.Used)
			}
			if err := c.Meter.Use(count * null.Size()); err != nil {
				return null, err
			}
			members := slices.DeleteFunc(slices.AppendSeq(make(value.Row, 0, count), left.Elements), value.Value.IsNull)
			slices.SortFunc(members, compare)
			for e := range right.Elements {
				var found bool
				if !e.IsNull() {
					_, found = slices.BinarySearchFunc(members, e, compare)
				}
				if found == decisive {
					return value.Bool(decisive), nil
				}
			}
			return value.Bool(!decisive), nil
		})
	}
}

func cardinality(v value.Value) (value.Value, error) { return value.Int(v.Cardinality()), nil }

func dimensionCount(v value.Value) (value.Value, error) {
	if v == value.EmptyArray() {
		return null, nil
	}
	return value.Int(int64(len(v.Dimensions()))), nil
}

func ofDimension(f func(value.Dimension) int64) builder {
	return ofTwo(func(v, n value.Value) (value.Value, error) {
		dimensions := v.Dimensions()
		if n.Int() < 1 || n.Int() > int64(len(dimensions)) {
			return null, nil
		}
		return value.Int(f(dimensions[n.Int()-1])), nil
	})
}

func arrayToString(c *call) (Func, error) {
	if err := c.checkOutputs(); err != nil {
		return nil, err
	}
	return onArrays(joinPrinted)(c)
}

func joinPrinted(c *call, v operands) (value.Value, error) {
	if v[0].IsNull() || v[1].IsNull() {
		return null, nil
	}
	var out []byte
	var separator string
	for e := range v[0].Elements {
		switch {
		case len(out) > value.MaxSize:
			return null, value.ErrTooLarge
		case !e.IsNull():
			out = value.AppendText(append(out, separator...), c.Session, c.exprs[0].Type.Element, e)
		case v[2].IsNull():
			continue
		default:
			out = append(append(out, separator...), v[2].Text()...)
		}
		separator = v[1].Text()
	}
	return limited(string(out))
}

func stringToArray(c *call, v operands) (value.Value, error) {
	switch {
	case v[0].IsNull():
		return null, nil
	case v[0].Text() == "":
		return value.EmptyArray(), nil
	case v[1].IsNull(): // each character is an element
		return c.split(v[0].Text(), "", v[2])
	}
	return c.split(v[0].Text(), cmp.Or(v[1].Text(), "\x00"), v[2]) // an empty delimiter never matches
}

// split returns the parts of a text, with NULL for each part that equals `missing`.
func (c *call) split(s, delimiter string, missing value.Value) (value.Value, error) {
	var b value.ArrayBuilder
	for part := range strings.SplitSeq(s, delimiter) {
		v := value.Text(part)
		if v == missing {
			v = null
		}
		if err := b.Add(v); err != nil {
			return null, err
		}
	}
	return b.List(c.result)
}
