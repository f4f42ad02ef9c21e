package value

import (
	"cmp"
	"fmt"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var kinds = [...]struct {
	name string
	oid  uint32
}{
	planv1.Kind_KIND_UNSPECIFIED: {"unknown", 705},
	planv1.Kind_KIND_BOOL:        {"boolean", 16},
	planv1.Kind_KIND_INT2:        {"smallint", 21},
	planv1.Kind_KIND_INT4:        {"integer", 23},
	planv1.Kind_KIND_INT8:        {"bigint", 20},
	planv1.Kind_KIND_FLOAT4:      {"real", 700},
	planv1.Kind_KIND_FLOAT8:      {"double precision", 701},
	planv1.Kind_KIND_NUMERIC:     {"numeric", 1700},
	planv1.Kind_KIND_TEXT:        {"text", 25},
	planv1.Kind_KIND_VARCHAR:     {"character varying", 1043},
	planv1.Kind_KIND_CHAR:        {"character", 1042},
	planv1.Kind_KIND_BYTEA:       {"bytea", 17},
	planv1.Kind_KIND_UUID:        {"uuid", 2950},
	planv1.Kind_KIND_DATE:        {"date", 1082},
	planv1.Kind_KIND_TIME:        {"time without time zone", 1083},
	planv1.Kind_KIND_TIMESTAMP:   {"timestamp without time zone", 1114},
	planv1.Kind_KIND_TIMESTAMPTZ: {"timestamp with time zone", 1184},
	planv1.Kind_KIND_INTERVAL:    {"interval", 1186},
	planv1.Kind_KIND_JSONB:       {"jsonb", 3802},
	planv1.Kind_KIND_ENUM:        {name: "enum"},
}

// TypeOf returns a new type without a modifier.
func TypeOf(kind planv1.Kind) *planv1.Type { return &planv1.Type{Kind: kind} }

// KindOfOID returns the kind of a built-in type, or OTHER.
func KindOfOID(oid uint32) planv1.Kind {
	for kind := planv1.Kind_KIND_BOOL; kind <= planv1.Kind_KIND_JSONB; kind++ {
		if kinds[kind].oid == oid {
			return kind
		}
	}
	return planv1.Kind_KIND_OTHER
}

// KindName returns the name that PostgreSQL's messages have for a kind.
func KindName(kind planv1.Kind) string {
	if kind < 0 || int(kind) >= len(kinds) {
		return "other"
	}
	return kinds[kind].name
}

// TypeName returns the name of a type with its modifier, as format_type does.
func TypeName(t *planv1.Type) string {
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
	if !hasModifier(t) {
		return v, nil
	}
	switch t.Kind {
	case planv1.Kind_KIND_VARCHAR, planv1.Kind_KIND_CHAR:
		return fitText(t, v.s, explicit)
	case planv1.Kind_KIND_NUMERIC:
		return fitNumeric(v, *t.Modifier)
	case planv1.Kind_KIND_TIME, planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ:
		if Finite(v.n) {
			v.n = roundMicros(v.n, *t.Modifier)
		}
	case planv1.Kind_KIND_INTERVAL:
		return fitInterval(v.Interval(), *t.Modifier)
	}
	return v, nil
}

func fitText(t *planv1.Type, text string, explicit bool) (Value, error) {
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
