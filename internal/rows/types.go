// Package rows defines the row, a JSON object that connectors exchange with programs. The package defines the types of a row's
// columns, how fields are found and converted, and the interfaces of formats. It links no format library. See DESIGN.md.
package rows

import (
	"fmt"
	"strings"
)

// Limits on input. They are checked before memory is taken.
const (
	MaxRecord  = 16 << 20 // bytes of one record, unpacked
	MaxDepth   = 100      // levels of nesting
	MaxSchema  = 1 << 20  // bytes of one schema
	MaxSchemas = 10_000   // schemas that one reader caches
)

// Kind is a type without its parameters.
type Kind uint8

// The kinds of Flink SQL, plus UUID and JSON.
const (
	JSON Kind = iota // any value
	Boolean
	TinyInt
	SmallInt
	Int
	BigInt
	Float
	Double
	Decimal
	String
	Bytes
	UUID
	Date
	Time
	Timestamp // without a time zone
	Instant   // TIMESTAMP_LTZ
	Array
	Map
	Row
)

var kindNames = [...]string{
	"JSON", "BOOLEAN", "TINYINT", "SMALLINT", "INT", "BIGINT", "FLOAT", "DOUBLE", "DECIMAL", "STRING", "BYTES", "UUID",
	"DATE", "TIME", "TIMESTAMP", "TIMESTAMP_LTZ", "ARRAY", "MAP", "ROW",
}

func (k Kind) String() string { return kindNames[k] }

// Bits returns the width of an integer or floating-point kind.
func (k Kind) Bits() int {
	if k >= Float {
		return 32 << (k - Float)
	}
	return 8 << (k - TinyInt)
}

// Temporal reports whether the kind is a date, a time or both.
func (k Kind) Temporal() bool { return k >= Date && k <= Instant }

// Numeric reports whether the kind is an integer, a float or a decimal.
func (k Kind) Numeric() bool { return k >= TinyInt && k <= Decimal }

// Type is the type of a column.
type Type struct {
	Kind    Kind
	NotNull bool
	// Precision is the number of digits of a Decimal, the maximum length of a String in characters, or the maximum length of Bytes;
	// 0 means any. For times, Precision is the number of digits after the second.
	Precision int
	Scale     int     // digits of a Decimal after the point
	Key       *Type   // of a Map
	Elem      *Type   // elements of an Array, values of a Map
	Fields    Columns // of a Row
	// OptionalZone lets an Instant without an offset stay a local time, unless a zone is set. Python's datetime can hold either.
	OptionalZone bool
	// Inferred is set if the type comes from a sample. A numeric type then rejects text such as 007, which a number would not preserve.
	Inferred bool
	// Unread is set for a column that takes part in matching names and in finding a file's layout, but is left out of the rows.
	Unread bool
}

// String returns the type in the notation of ParseColumns.
func (t Type) String() string {
	s := t.Kind.String()
	switch {
	case t.Kind == Array:
		s += fmt.Sprintf("<%s>", t.Elem)
	case t.Kind == Map:
		s += fmt.Sprintf("<%s, %s>", t.Key, t.Elem)
	case t.Kind == Row:
		s += fmt.Sprintf("<%s>", t.Fields)
	case t.Kind == Decimal && t.Precision > 0:
		s += fmt.Sprintf("(%d, %d)", t.Precision, t.Scale)
	case t.Kind >= Time || t.Precision > 0:
		s += fmt.Sprintf("(%d)", t.Precision)
	}
	if t.NotNull {
		s += " NOT NULL"
	}
	return s
}

// Column is a name and a type.
type Column struct {
	Name string
	Type Type
}

// Columns are the columns of a row, in their declared order.
type Columns []Column

// Names returns the names of the columns.
func (cs Columns) Names() []string {
	names := make([]string, len(cs))
	for i, c := range cs {
		names[i] = c.Name
	}
	return names
}

// String returns the columns in the notation of ParseColumns.
func (cs Columns) String() string {
	parts := make([]string, len(cs))
	for i, c := range cs {
		parts[i] = "`" + strings.ReplaceAll(c.Name, "`", "``") + "` " + c.Type.String()
	}
	return strings.Join(parts, ", ")
}

// UnmarshalText calls ParseColumns, so that columns can be a setting.
func (cs *Columns) UnmarshalText(text []byte) (err error) {
	*cs, err = ParseColumns(string(text))
	return err
}
