package value

import (
	"cmp"
	"math"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// An array is a text with an encoded row: the number of dimensions, the lower bound and the length of each, and then the elements, with
// the last subscript changing fastest. An empty array has no dimensions. The format is stored (rule Q55).

// MaxDimensions is PostgreSQL's limit for an array.
const MaxDimensions = 6

// CodeSubscript is the SQLSTATE for dimensions that do not fit.
const CodeSubscript = "2202E"

var (
	errDimensions = Errorf(CodeLimit, "number of array dimensions exceeds the maximum allowed (%d)", MaxDimensions)
	errBounds     = Errorf(CodeLimit, "array bound is out of range")
)

// Dimension is the range of one subscript.
type Dimension struct{ Lower, Length int64 }

// Upper returns the highest subscript.
func (d Dimension) Upper() int64 { return d.Lower + d.Length - 1 }

// ArrayOf returns the type of an array. An array of arrays has the type of those arrays.
func ArrayOf(t *planv1.Type) *planv1.Type {
	if t.Kind == planv1.Kind_KIND_ARRAY {
		return t
	}
	return &planv1.Type{
		Kind: planv1.Kind_KIND_ARRAY, Name: cmp.Or(t.Name, KindName(t.Kind)) + "[]", Modifier: t.Modifier, Collation: t.Collation,
		Element: Variant(t, nil, nil),
	}
}

// BuiltinArray returns the array of a built-in kind that has the given name, such as "integer[]", or nil.
func BuiltinArray(name string) *planv1.Type {
	for kind := range kinds {
		if b := &kinds[kind]; b.oid != 0 && (name == b.name+"[]" || name == b.typname+"[]") {
			return ArrayOf(TypeOf(planv1.Kind(kind)))
		}
	}
	return nil
}

// ElementOf returns the type of an array's elements. Any other type is returned as it is.
func ElementOf(t *planv1.Type) *planv1.Type {
	if t.GetElement() == nil {
		return t
	}
	return Variant(t.Element, t.Modifier, t.Collation)
}

// EmptyArray returns the array without elements.
func EmptyArray() Value { return Text(string(rune(shortInt))) }

// Dimensions returns the dimensions of an array. NULL has none.
func (v Value) Dimensions() []Dimension {
	d := rowDecoder{rest: v.s}
	var all []Dimension
	for range min(d.next().n, MaxDimensions) {
		all = append(all, Dimension{d.next().n, d.next().n})
	}
	return all
}

// Cardinality returns the number of an array's elements.
func (v Value) Cardinality() int64 {
	dimensions := v.Dimensions()
	count := int64(min(len(dimensions), 1))
	for _, d := range dimensions {
		count *= d.Length
	}
	return count
}

// elements returns a decoder at the first element of an array.
func (v Value) elements() rowDecoder {
	d := rowDecoder{rest: v.s}
	for range 2 * min(d.next().n, MaxDimensions) {
		d.next()
	}
	return d
}

// Elements yields the elements of all dimensions of an array. They refer to the array's memory.
func (v Value) Elements(yield func(Value) bool) {
	for d := v.elements(); d.rest != ""; {
		if !yield(d.next()) {
			return
		}
	}
}

// ArrayBuilder collects the elements of an array. The zero value is ready for use.
type ArrayBuilder struct {
	packed []byte
	count  int64
	// input is the size of the value from which the array is made. An array that is not much larger may exceed MaxSize.
	input int
}

func (b *ArrayBuilder) limit() int { return max(MaxSize, 8*b.input) }

// Add adds an element, or returns ErrTooLarge.
func (b *ArrayBuilder) Add(v Value) error {
	if len(b.packed)+len(v.s) > b.limit() {
		return ErrTooLarge
	}
	b.packed = AppendRow(b.packed, Row{v})
	b.count++
	return nil
}

// AddAll adds the elements of an array, or returns ErrTooLarge.
func (b *ArrayBuilder) AddAll(array Value) error {
	if len(b.packed)+len(array.s) > b.limit() {
		return ErrTooLarge
	}
	b.packed = append(b.packed, array.elements().rest...)
	b.count += array.Cardinality()
	return nil
}

// Count returns the number of elements.
func (b *ArrayBuilder) Count() int64 { return b.count }

// List returns the elements as an array of type t with one dimension, which starts at 1.
func (b *ArrayBuilder) List(t *planv1.Type) (Value, error) { return b.Array(t, Dimension{1, b.count}) }

// Array returns the elements as an array of type t. The product of the lengths must be their number.
func (b *ArrayBuilder) Array(t *planv1.Type, dimensions ...Dimension) (Value, error) {
	switch {
	case len(dimensions) > MaxDimensions:
		return Value{}, errDimensions
	case b.count == 0:
		return EmptyArray(), nil
	}
	header := AppendRow(make([]byte, 0, 16), Row{Int(int64(len(dimensions)))})
	for _, d := range dimensions {
		if d.Lower < math.MinInt32 || d.Upper() >= math.MaxInt32 {
			return Value{}, errBounds
		}
		header = AppendRow(header, Row{Int(d.Lower), Int(d.Length)})
	}
	return printable(t, Text(string(header)+string(b.packed)), b.limit())
}

// MapArray returns an array of type t with the dimensions of v, and the result of f for each element that is not NULL.
func MapArray(t *planv1.Type, v Value, f func(Value) (Value, error)) (_ Value, err error) {
	var b ArrayBuilder
	b.input = len(v.s) / 4 // a chain of casts must not multiply the size
	for element := range v.Elements {
		if !element.IsNull() {
			element, err = f(element)
		}
		if err := cmp.Or(err, b.Add(element)); err != nil {
			return Value{}, err
		}
	}
	return b.Array(t, v.Dimensions()...)
}

func fitArray(t *planv1.Type, v Value, explicit bool) (Value, error) {
	of := ElementOf(t)
	return MapArray(t, v, func(element Value) (Value, error) { return Fit(of, element, explicit) })
}

// printable returns an array or a row, unless its text would be far longer than the limit. So printing needs no limit of its own.
func printable(t *planv1.Type, v Value, limit int) (Value, error) {
	if printedSize(t, v, 0) > 4*limit {
		return Value{}, ErrTooLarge
	}
	return v, nil
}

// printedSize estimates the length of a value's text or JSON. Each array or row around the value doubles its quotes.
func printedSize(t *planv1.Type, v Value, depth int) int {
	size := 2 << depth
	switch {
	case v.form == formSmall || v.form == formLarge:
		size += 3*len(v.s) + v.Scale() + 8
	case v.form != formText:
		size += 8
	case t.Kind == planv1.Kind_KIND_ARRAY:
		for d := v.elements(); d.rest != ""; {
			size += printedSize(t.Element, d.next(), depth+1)
		}
	case t.Kind == planv1.Kind_KIND_RECORD:
		d := rowDecoder{rest: v.s}
		for _, f := range t.Fields {
			size += len(f.Name) + printedSize(f.Type, d.next(), depth+1)
		}
	default:
		size += len(v.s) + (strings.Count(v.s, `"`)+strings.Count(v.s, `\`))<<depth
	}
	return size
}
