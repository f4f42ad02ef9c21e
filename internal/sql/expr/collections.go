package expr

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const elementNumber = 64

// collectors computes the aggregates that need all their elements in order. Each gets at least one element.
var collectors = map[uint32]func(*planv1.AggregateCall, []unpacked) (value.Value, error){
	917: joinTexts, 918: joinArray, 919: joinObject, 920: continuousPercentile, 921: discretePercentile, 922: mostFrequent,
	pickNumber: elementAt, 924: collectElements, 925: collectArrays, 926: joinDocuments, 927: joinMembers, packedGroupNumber: packGroup,
}

// IsCollection reports whether an aggregate has no accumulator, and is computed by Collect.
func IsCollection(name string) bool {
	return byName[name] != nil && byName[name][0].has(lists|withinGroup)
}

// TakesWithinGroup reports whether an aggregate is written with WITHIN GROUP.
func TakesWithinGroup(name string) bool {
	return byName[name] != nil && byName[name][0].has(withinGroup)
}

// IsList reports whether the result of an aggregate shows the order of its rows.
func IsList(c *planv1.AggregateCall) bool { return byNumber[c.GetFunction()].has(lists) }

// Collects is IsCollection for a call.
func Collects(c *planv1.AggregateCall) bool { return IsCollection(AggregateName(c)) }

// Collection resolves a call of a collection, and converts its arguments in place. The value of WITHIN GROUP is the last argument.
func Collection(name string, args []*planv1.Expr) (*planv1.AggregateCall, error) {
	s, err := resolve(name, args)
	if err != nil {
		return nil, err
	}
	result, err := s.convert(args)
	if s.result == anyKind && err == nil {
		result = WithoutModifier(args[len(args)-1].Type)
	}
	return &planv1.AggregateCall{Function: s.number, ArgumentType: value.TypeOf(planv1.Kind_KIND_BYTEA), Type: result}, err
}

// WithoutModifier returns the type of a function's result that is one of its arguments.
func WithoutModifier(t *planv1.Type) *planv1.Type {
	return value.Variant(t, nil, t.Collation)
}

// Element returns the argument of a collection, which packs the value, any delimiter or fraction, and the sort keys. The value is a
// document for json_agg and jsonb_agg, and an object with one field for json_object_agg and jsonb_object_agg.
func Element(parts []*planv1.Expr) *planv1.Expr {
	return newCall(elementNumber, value.TypeOf(planv1.Kind_KIND_BYTEA), parts...)
}

// PartsOf returns the parts of an expression that Element has returned, or nil for any other expression.
func PartsOf(e *planv1.Expr) []*planv1.Expr {
	if e.GetCall().GetFunction() != elementNumber {
		return nil
	}
	return arguments(e)
}

func packElement(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		parts, err := c.evaluate(make(value.Row, 0, 8), row)
		return value.Text(string(value.AppendRow(nil, parts))), err
	}, nil
}

// Copies is a value of Element, with the number of its copies.
type Copies struct {
	Element string
	Count   int64
}

type unpacked struct {
	parts   value.Row
	sortKey []byte
	count   int64
}

// CollectBytes estimates the memory that Collect needs besides the elements, including the result while it grows.
func CollectBytes(c *planv1.AggregateCall, packed []Copies) int {
	const perElement = 160
	var bytes, joined int
	for _, p := range packed {
		bytes += perElement + min(len(c.Order), 1)*len(p.Element)
		joined += int(min(p.Count, value.MaxSize)) * len(p.Element)
	}
	switch {
	case AggregateName(c) == "jsonb_object_agg": // it joins all different elements before it checks the size
		for _, p := range packed {
			bytes += perElement + 4*len(p.Element)
		}
	case IsList(c) && c.Function != pickNumber:
		bytes += 3 * min(joined, value.MaxSize)
	}
	return bytes
}

// Collect returns the result of a collection. Tied elements keep their order.
func Collect(c *planv1.AggregateCall, packed []Copies) (value.Value, error) {
	f := byNumber[c.Function]
	all := make([]unpacked, 0, len(packed))
	for _, p := range packed {
		e, err := unpackElement(c, p)
		if err != nil {
			return null, err
		}
		if !e.parts[0].IsNull() || f.has(keepsNulls) {
			all = append(all, e)
		}
	}
	if len(all) == 0 {
		return null, nil
	}
	slices.SortStableFunc(all, func(a, b unpacked) int { return bytes.Compare(a.sortKey, b.sortKey) })
	if c.Distinct {
		all = slices.CompactFunc(all, func(a, b unpacked) bool { return bytes.Equal(a.sortKey, b.sortKey) })
	}
	return collectors[c.Function](c, all)
}

func unpackElement(c *planv1.AggregateCall, p Copies) (e unpacked, err error) {
	e.count = p.Count
	if c.Distinct {
		e.count = 1
	}
	e.parts, err = value.DecodeRow(nil, p.Element)
	for i := 0; i < len(c.Order) && err == nil; i++ {
		e.sortKey, err = value.AppendSortKey(e.sortKey, c.Order[i], e.parts[c.Order[i].Column])
	}
	return e, err
}

// joinElements concatenates the texts of all copies. Each but the first follows its delimiter.
func joinElements(all []unpacked, textOf func(value.Row) (delimiter, content string)) (string, error) {
	var out strings.Builder
	for i, e := range all {
		delimiter, content := textOf(e.parts)
		for n := range e.count {
			if i > 0 || n > 0 {
				out.WriteString(delimiter)
			}
			out.WriteString(content)
			if out.Len() > value.MaxSize {
				return "", value.ErrTooLarge
			}
		}
	}
	return out.String(), nil
}

func joinTexts(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	joined, err := joinElements(all, func(parts value.Row) (string, string) { return parts[1].Text(), parts[0].Text() })
	return value.Text(joined), err
}

func joinArray(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	joined, err := joinElements(all, func(parts value.Row) (string, string) { return ", ", cmp.Or(parts[0].Text(), "null") })
	return value.Text("[" + joined + "]"), err
}

// joinObject keeps the last value of each key.
func joinObject(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	seen := map[value.JSONB]bool{}
	var fields []string
	for _, e := range slices.Backward(all) {
		for key, member := range document(e.parts[0]).Members {
			if !seen[key] {
				seen[key] = true
				fields = append(fields, string(key+":"+member))
			}
		}
	}
	return parseDocument("{" + strings.Join(fields, ",") + "}")
}

// elementAt returns (array_agg(x))[n]. Its parts are n and then x, so a null x keeps its place.
func elementAt(_ *planv1.AggregateCall, all []unpacked) (value.Value, error) {
	n := all[0].parts[0].Int()
	for _, e := range all {
		if n >= 1 && n <= e.count {
			return e.parts[1], nil
		}
		n -= e.count
	}
	return null, nil
}
