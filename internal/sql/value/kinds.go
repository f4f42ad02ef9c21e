package value

import (
	"cmp"
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// behaviour is all that the values of one kind do. No function gets NULL.
type behaviour struct {
	// name is the one in PostgreSQL's messages, and typname the one in pg_type.
	name, typname string
	oid           uint32
	facts         facts
	// parse and print convert from and to PostgreSQL's text.
	parse parser
	print printer
	// fromJSON and toJSON convert from and to a field of a connector's row.
	fromJSON parser
	toJSON   printer
	// compare is nil if values compare by their keys.
	compare func(a, b Value) int
	// fit applies a modifier. It is nil if the kind has none.
	fit func(t *planv1.Type, v Value, explicit bool) (Value, error)
}

type (
	parser  func(s *Session, t *planv1.Type, text string) (Value, error)
	printer func(dst []byte, s *Session, t *planv1.Type, v Value) []byte
)

type facts uint8

const (
	long          facts = 1 << iota // a value may have any size
	collatable                      // has a collation
	severalForms                    // equal values may differ, as 1.0 and 1.00 do
	modifierFixes                   // but not under a modifier
	noEquality                      // PostgreSQL has no equality, or Holdfast does not know it
)

// kinds is the table of types. It is filled by init, because arrays and rows refer to it.
var kinds [planv1.Kind_KIND_JSON + 1]behaviour

func init() {
	integer := func(name, typname string, oid uint32) behaviour {
		return behaviour{name, typname, oid, 0, parseInteger, printInteger, unquoting(parseWholeNumber), printInteger, compareInts, nil}
	}
	float := func(name, typname string, oid uint32) behaviour {
		return behaviour{name, typname, oid, severalForms, parseReal, printFloat, unquoting(parseReal), floatToJSON, compareFloats, nil}
	}
	text := func(name, typname string, oid uint32, f facts) behaviour {
		return behaviour{name, typname, oid, f, plain(ParseText), printText, textFromJSON, textToJSON, compareTexts, nil}
	}
	timestamp := func(name, typname string, oid uint32) behaviour {
		return behaviour{name, typname, oid, 0, parseTime, printMoment, timeFromJSON, timestampToJSON, compareInts, fitTime}
	}
	kinds = [...]behaviour{
		planv1.Kind_KIND_UNSPECIFIED: text("unknown", "", 0, 0),
		planv1.Kind_KIND_BOOL:        {"boolean", "bool", 16, 0, plain(parseBool), printBool, unquoting(Parse), boolToJSON, compareInts, nil},
		planv1.Kind_KIND_INT2:        integer("smallint", "int2", 21),
		planv1.Kind_KIND_INT4:        integer("integer", "int4", 23),
		planv1.Kind_KIND_INT8:        integer("bigint", "int8", 20),
		planv1.Kind_KIND_FLOAT4:      float("real", "float4", 700),
		planv1.Kind_KIND_FLOAT8:      float("double precision", "float8", 701),
		planv1.Kind_KIND_NUMERIC: {"numeric", "numeric", 1700, severalForms | modifierFixes,
			parseDecimal, printNumeric, unquoting(Parse), inQuotes, CompareNumerics, fitNumeric},
		planv1.Kind_KIND_TEXT: text("text", "text", 25, long|collatable),
		planv1.Kind_KIND_VARCHAR: {"character varying", "varchar", 1043, long | collatable,
			plain(ParseText), printText, textFromJSON, textToJSON, compareTexts, fitText},
		planv1.Kind_KIND_CHAR: {"character", "bpchar", 1042, long | collatable | severalForms | modifierFixes,
			plain(ParseText), printText, textFromJSON, textToJSON, compareChars, fitText},
		planv1.Kind_KIND_BYTEA:       {"bytea", "bytea", 17, long, plain(parseBytes), printBytes, bytesFromJSON, bytesToJSON, compareTexts, nil},
		planv1.Kind_KIND_UUID:        {"uuid", "uuid", 2950, 0, plain(parseUUID), printUUID, unquoting(Parse), inQuotes, compareTexts, nil},
		planv1.Kind_KIND_DATE:        {"date", "date", 1082, 0, parseTime, printMoment, timeFromJSON, inQuotes, compareInts, nil},
		planv1.Kind_KIND_TIME:        {"time without time zone", "time", 1083, 0, parseTime, printClock, timeFromJSON, inQuotes, compareInts, fitTime},
		planv1.Kind_KIND_TIMESTAMP:   timestamp("timestamp without time zone", "timestamp", 1114),
		planv1.Kind_KIND_TIMESTAMPTZ: timestamp("timestamp with time zone", "timestamptz", 1184),
		planv1.Kind_KIND_INTERVAL: {"interval", "interval", 1186, severalForms,
			parseInterval, printInterval, unquoting(Parse), intervalToJSON, compareIntervals, fitInterval},
		planv1.Kind_KIND_JSONB:  {"jsonb", "jsonb", 3802, long | severalForms, plain(parseJSONB), printText, Parse, printText, compareDocuments, nil},
		planv1.Kind_KIND_ENUM:   text("enum", "", 0, 0),
		planv1.Kind_KIND_OTHER:  text("other", "", 0, long|noEquality),
		planv1.Kind_KIND_ARRAY:  {"array", "", 0, long, parseArray, printArray, arrayFromJSON, arrayToJSON, nil, fitArray},
		planv1.Kind_KIND_RECORD: {"record", "", 0, long, parseRecord, printRecord, parseRecord, recordToJSON, nil, nil},
		planv1.Kind_KIND_JSON:   {"json", "json", 114, long | noEquality, plain(parseDocument), printText, parseCopy, compactDocument, nil, nil},
	}
}

// plain returns a parser that needs neither the session nor the type.
func plain(parse func(string) (Value, error)) parser {
	return func(_ *Session, _ *planv1.Type, text string) (Value, error) { return parse(text) }
}

func behaviourOf(kind planv1.Kind) *behaviour {
	if uint(kind) >= uint(len(kinds)) {
		kind = planv1.Kind_KIND_OTHER
	}
	return &kinds[kind]
}

func is(t *planv1.Type, f facts) bool { return behaviourOf(t.GetKind()).facts&f != 0 }

// KindName returns the name that PostgreSQL's messages have for a kind.
func KindName(kind planv1.Kind) string { return behaviourOf(kind).name }

// OID returns the OID of a kind, or 0 if the kind has several types.
func OID(kind planv1.Kind) uint32 { return behaviourOf(kind).oid }

// KindOfOID returns the kind that has an OID, or OTHER.
func KindOfOID(oid uint32) planv1.Kind {
	for kind := range kinds {
		if oid != 0 && kinds[kind].oid == oid {
			return planv1.Kind(kind)
		}
	}
	return planv1.Kind_KIND_OTHER
}

// BuiltinKinds returns the kinds that have an OID, by their names in pg_type.
func BuiltinKinds() map[string]planv1.Kind {
	all := map[string]planv1.Kind{}
	for kind := range kinds {
		if name := kinds[kind].typname; name != "" {
			all[name] = planv1.Kind(kind)
		}
	}
	return all
}

// IsLong reports whether the values of a type's kind may have any size.
func IsLong(t *planv1.Type) bool { return is(t, long) }

// IsCollatable reports whether a type has a collation.
func IsCollatable(t *planv1.Type) bool { return is(cmp.Or(t.GetElement(), t), collatable) }

// HasOneForm reports whether equal values of a type are identical. For example, the numbers 1.0 and 1.00 are not.
func HasOneForm(t *planv1.Type) bool {
	return !slices.ContainsFunc(Scalars(t), func(t *planv1.Type) bool { return is(t, severalForms) && (t.Modifier == nil || !is(t, modifierFixes)) })
}

// HasEquality reports whether AppendKey has PostgreSQL's equality for a type.
func HasEquality(t *planv1.Type) bool {
	return !slices.ContainsFunc(Scalars(t), func(t *planv1.Type) bool { return is(t, noEquality) || t.GetCollation().GetNondeterministic() })
}
