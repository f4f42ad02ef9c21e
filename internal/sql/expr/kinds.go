package expr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	unknown     = planv1.Kind_KIND_UNSPECIFIED
	boolean     = planv1.Kind_KIND_BOOL
	smallint    = planv1.Kind_KIND_INT2
	integer     = planv1.Kind_KIND_INT4
	bigint      = planv1.Kind_KIND_INT8
	float4      = planv1.Kind_KIND_FLOAT4
	float8      = planv1.Kind_KIND_FLOAT8
	numeric     = planv1.Kind_KIND_NUMERIC
	text        = planv1.Kind_KIND_TEXT
	varchar     = planv1.Kind_KIND_VARCHAR
	char        = planv1.Kind_KIND_CHAR
	bytea       = planv1.Kind_KIND_BYTEA
	uuid        = planv1.Kind_KIND_UUID
	date        = planv1.Kind_KIND_DATE
	timeOfDay   = planv1.Kind_KIND_TIME
	timestamp   = planv1.Kind_KIND_TIMESTAMP
	timestamptz = planv1.Kind_KIND_TIMESTAMPTZ
	interval    = planv1.Kind_KIND_INTERVAL
	jsonb       = planv1.Kind_KIND_JSONB
	enum        = planv1.Kind_KIND_ENUM
	other       = planv1.Kind_KIND_OTHER
	array       = planv1.Kind_KIND_ARRAY
	record      = planv1.Kind_KIND_RECORD
	jsonText    = planv1.Kind_KIND_JSON

	// anyKind is a parameter that takes every type as it is.
	anyKind planv1.Kind = -1
	// elementKind is a parameter that takes the elements of a call's arrays.
	elementKind planv1.Kind = -2
)

func isInteger(k planv1.Kind) bool { return k >= smallint && k <= bigint }
func isFloat(k planv1.Kind) bool   { return k == float4 || k == float8 }
func isNumber(k planv1.Kind) bool  { return k >= smallint && k <= numeric }
func isString(k planv1.Kind) bool  { return k >= text && k <= char }
func isMoment(k planv1.Kind) bool  { return k == date || k == timestamp || k == timestamptz }

// category returns one kind for each of PostgreSQL's categories of types: the preferred type, if the category has one.
func category(k planv1.Kind) planv1.Kind {
	switch {
	case isNumber(k):
		return float8
	case isString(k):
		return text
	case isMoment(k) || k == timeOfDay:
		return timestamptz
	case k == bytea || k == uuid || k == jsonb || k == jsonText:
		return other
	}
	return k
}

func isPreferred(k planv1.Kind) bool {
	return k == float8 || k == text || k == timestamptz || k == interval || k == boolean
}

// sameType ignores modifiers and collations, except in the fields of a row.
func sameType(a, b *planv1.Type) bool {
	return a.GetKind() == b.GetKind() && a.GetName() == b.GetName() &&
		slices.EqualFunc(fieldsOf(a), fieldsOf(b), func(a, b *planv1.Column) bool { return proto.Equal(a, b) })
}

func sameModifier(a, b *planv1.Type) bool {
	return (a.Modifier == nil) == (b.Modifier == nil) && a.GetModifier() == b.GetModifier()
}

// baseName returns the name of a type without its modifier.
func baseName(t *planv1.Type) string { return cmp.Or(t.GetName(), value.KindName(t.GetKind())) }

func withCollation(t *planv1.Type, collation *planv1.Collation) *planv1.Type {
	return value.Variant(t, t.Modifier, collation)
}

// Context says where a cast happens. Each context allows the casts of those before it.
type Context int

// The contexts of casts.
const (
	Implicit Context = iota
	Assignment
	Explicit
	impossible
)

var widening = []planv1.Kind{smallint, integer, bigint, numeric, float4, float8, date, timestamp, timestamptz}

// castContext returns the first context that allows a cast.
func castContext(from, to planv1.Kind) Context {
	switch {
	case from == to, from == unknown, to == anyKind, to == elementKind && from != array, isString(from) && isString(to), from == timeOfDay && to == interval:
		return Implicit
	case isNumber(from) && isNumber(to), isMoment(from) && isMoment(to):
		if slices.Index(widening, from) < slices.Index(widening, to) {
			return Implicit
		}
		return Assignment
	case from == jsonText && to == jsonb, from == jsonb && to == jsonText:
		return Assignment
	case isString(to), to == timeOfDay && (from == timestamp || from == timestamptz || from == interval):
		return Assignment
	case isString(from), from == integer && to == boolean, from == boolean && to == integer, from == jsonb && (to == boolean || isNumber(to)):
		return Explicit
	}
	return impossible
}

// typeContext is castContext for whole types. An array converts as its elements do.
func typeContext(from, to *planv1.Type) Context {
	if from.Kind == array && to.Kind == array {
		from, to = from.Element, to.Element
	}
	return castContext(from.Kind, to.Kind)
}

// Cast converts an expression to a type. A text keeps its collation, unless the type has one.
func Cast(e *planv1.Expr, to *planv1.Type, context Context) (*planv1.Expr, error) {
	from := e.Type
	if from.Kind == unknown && e.GetCall().GetFunction() == collateNumber {
		literal, err := Cast(arguments(e)[0], to, context)
		if err != nil || !value.IsCollatable(to) {
			return literal, err
		}
		return Collate(literal, from.Collation)
	}
	if value.IsCollatable(to) && to.Collation == nil {
		to = withCollation(to, from.Collation)
	}
	if sameType(from, to) && sameModifier(from, to) && proto.Equal(from.Collation, to.Collation) {
		return e, nil
	}
	if v, ok := ConstantValue(e); ok && v.IsNull() && from.Kind == unknown {
		return Constant(null, to), nil
	}
	if err := checkCast(from, to, context); err != nil {
		return nil, err
	}
	if context != Explicit && value.IsCollatable(to) && to.Modifier != nil {
		return newCall(assignNumber, to, e), nil
	}
	return newCall(castNumber, to, e), nil
}

func checkCast(from, to *planv1.Type, context Context) error {
	needed := typeContext(from, to)
	switch {
	case sameType(from, to):
	case value.Has(to, record):
		return unsupported("converting a value to a row of another type", "give all rows the same names and types of fields")
	case from.Kind == array && to.Kind == array:
		if err := checkCast(from.Element, to.Element, Explicit); err != nil {
			return err
		}
	case from.Kind == other && from.Name == "json" && to.Kind == jsonb, from.Kind == jsonb && to.Kind == other && to.Name == "json":
		needed = Assignment // plans of release 0.4.0 have json as another type
	case to.Kind == other, from.Kind == other && (!isString(to.Kind) || !castsAsPrinted(from)):
		return unsupported(fmt.Sprintf("a cast from %s to %s", baseName(from), baseName(to)), passedOnHint)
	case from.Kind == bytea && isInteger(to.Kind), isInteger(from.Kind) && to.Kind == bytea: // PostgreSQL 18 has these
		return unsupported("a cast between bytea and an integer", "use to_hex, encode or decode")
	case from.Kind == to.Kind:
		needed = impossible
	}
	switch {
	case needed == impossible:
		return refuse("42846", "cannot cast type %s to %s", baseName(from), baseName(to))
	case needed > context:
		return refuse("42804", "expected type %s, got type %s", baseName(to), baseName(from)).WithHint("add a cast with ::%s", baseName(to))
	}
	return nil
}

const passedOnHint = "values of a type that Holdfast does not know can only be selected; a citext can be cast to text"

// castsAsPrinted reports whether the cast of another type to text gives the type's output, in every session. The
// arrays and json are other types in plans of release 0.4.0.
func castsAsPrinted(t *planv1.Type) bool {
	name := t.Name[strings.LastIndexByte(t.Name, '.')+1:]
	return slices.Contains([]string{"json", "citext", "ltree", "hstore", "cidr", "macaddr", "oid", "text[]", "integer[]", "bigint[]", "uuid[]"}, name)
}

// CommonType returns the type to which a construct such as UNION or CASE converts its inputs.
func CommonType(construct string, all []*planv1.Expr) (*planv1.Type, error) {
	common := value.TypeOf(unknown)
	for _, e := range all {
		switch next := kindOf(e); {
		case next == unknown:
		case common.Kind == unknown:
			common = e.Type
		case category(next) != category(common.Kind):
			return nil, refuse("42804", "%s types %s and %s cannot be matched", construct, baseName(common), baseName(e.Type))
		case typeContext(common, e.Type) == Implicit && typeContext(e.Type, common) != Implicit:
			common = e.Type
		}
	}
	common = withCollation(common, nil)
	common.Kind = cmp.Or(common.Kind, text)
	for _, e := range all {
		if value.Has(common, record) && value.Has(e.Type, record) && !sameType(e.Type, common) {
			return nil, checkCast(e.Type, common, Implicit)
		}
		if kindOf(e) != unknown && checkCast(e.Type, common, Implicit) != nil {
			return nil, refuse("42846", "%s could not convert type %s to %s", construct, baseName(e.Type), baseName(common))
		}
		if !sameType(e.Type, common) || !sameModifier(e.Type, common) {
			common.Modifier = nil
		}
	}
	var err error
	if value.IsCollatable(common) {
		common.Collation, err = CommonCollation(all)
	}
	return common, err
}
