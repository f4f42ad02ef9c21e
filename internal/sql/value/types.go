package value

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// TypeOf returns a new type without a modifier.
func TypeOf(kind planv1.Kind) *planv1.Type { return &planv1.Type{Kind: kind} }

// Variant returns a type with another modifier and collation.
func Variant(t *planv1.Type, modifier *int32, collation *planv1.Collation) *planv1.Type {
	return &planv1.Type{Kind: t.Kind, Name: t.Name, Labels: t.Labels, Element: t.Element, Fields: t.Fields, Modifier: modifier, Collation: collation}
}

// Scalars returns the types within an array or a row that are neither. For any other type it returns that type.
func Scalars(t *planv1.Type) (all []*planv1.Type) {
	t = ElementOf(t)
	if t.GetKind() != planv1.Kind_KIND_RECORD {
		return []*planv1.Type{t}
	}
	for _, f := range t.Fields {
		all = append(all, Scalars(f.Type)...)
	}
	return all
}

// Has reports whether a type, or a type within it, has a kind.
func Has(t *planv1.Type, kind planv1.Kind) bool {
	return t.GetKind() == kind || t.GetElement() != nil && Has(t.Element, kind) ||
		slices.ContainsFunc(t.GetFields(), func(f *planv1.Column) bool { return Has(f.Type, kind) })
}

// IsContainer reports whether a type is an array or a row.
func IsContainer(t *planv1.Type) bool {
	return t.GetKind() == planv1.Kind_KIND_ARRAY || t.GetKind() == planv1.Kind_KIND_RECORD
}

// TypeName returns the name of a type with its modifier, as format_type does.
func TypeName(t *planv1.Type) string {
	if t.GetElement() != nil {
		return TypeName(ElementOf(t)) + "[]"
	}
	name := cmp.Or(t.GetName(), KindName(t.GetKind()))
	if !hasModifier(t) {
		if t.GetKind() == planv1.Kind_KIND_CHAR {
			return "bpchar"
		}
		return name
	}
	modifier := t.GetModifier()
	switch t.Kind {
	case planv1.Kind_KIND_VARCHAR, planv1.Kind_KIND_CHAR:
		return fmt.Sprintf("%s(%d)", name, modifier-ModifierBias)
	case planv1.Kind_KIND_NUMERIC:
		precision, scale := PrecisionAndScale(modifier)
		return fmt.Sprintf("numeric(%d,%d)", precision, scale)
	case planv1.Kind_KIND_TIME, planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ:
		return strings.Replace(name, " ", fmt.Sprintf("(%d) ", modifier), 1)
	case planv1.Kind_KIND_INTERVAL:
		return intervalTypeName(modifier)
	}
	return name
}

// ModifierBias is what PostgreSQL adds to the modifiers of varchar, char and numeric.
const ModifierBias = 4

func hasModifier(t *planv1.Type) bool { return t != nil && t.Modifier != nil && *t.Modifier >= 0 }

// PrecisionAndScale unpacks the modifier of a numeric. The scale may be negative.
func PrecisionAndScale(modifier int32) (precision, scale int) {
	packed := int(modifier - ModifierBias)
	return packed >> 16, (packed&0x7ff ^ 1024) - 1024
}

// Fit applies the modifier of a type to a value that is not NULL. An explicit cast cuts a text that is too long.
func Fit(t *planv1.Type, v Value, explicit bool) (Value, error) {
	if fit := behaviourOf(t.GetKind()).fit; fit != nil && hasModifier(t) {
		return fit(t, v, explicit)
	}
	return v, nil
}

func fitTime(t *planv1.Type, v Value, _ bool) (Value, error) {
	if Finite(v.n) {
		v.n = roundMicros(v.n, *t.Modifier)
	}
	return v, nil
}

func fitText(t *planv1.Type, v Value, explicit bool) (Value, error) {
	text := v.s
	room := int(*t.Modifier - ModifierBias)
	if t.Kind == planv1.Kind_KIND_VARCHAR && len(text) <= room {
		return Text(text), nil
	}
	for i := range text {
		if room <= 0 {
			if !explicit && Unpadded(text[i:]) != "" {
				return Value{}, Errorf(CodeTooLong, "value too long for type %s", TypeName(t))
			}
			return Text(text[:i]), nil
		}
		room--
	}
	if t.Kind == planv1.Kind_KIND_CHAR && room > 0 {
		text += strings.Repeat(" ", room)
	}
	return Text(text), nil
}

// Unpadded returns a char without its trailing spaces.
func Unpadded(text string) string { return strings.TrimRight(text, " ") }

// roundMicros rounds microseconds to a number of decimals of a second, with halves away from zero.
func roundMicros(n int64, decimals int32) int64 {
	if decimals >= 6 {
		return n
	}
	unit := powersOfTen[6-decimals]
	return divideRounding(n, unit) * unit
}

// FitsInt reports whether an integer type has room for n.
func FitsInt(kind planv1.Kind, n int64) bool {
	switch kind {
	case planv1.Kind_KIND_INT2:
		return n == int64(int16(n))
	case planv1.Kind_KIND_INT4:
		return n == int64(int32(n))
	}
	return true
}
