// Package value has the values of PostgreSQL's types, their text and JSON, and the encodings of rows and keys.
//
// A Value does not know its type. The types share these representations:
//
//	Int       boolean, the integers, date (days since 2000), time (microseconds), timestamps (microseconds since 2000)
//	Float     real, double precision
//	Text      text, varchar, char (with its padding), bytea, uuid (16 bytes), enums (the label), json, jsonb and others (as printed),
//	          arrays and rows (encoded)
//	Numeric   numeric
//	Interval  interval
package value

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unsafe"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// form is the representation of a value. The numbers are stored in rows.
type form uint8

const (
	formNull     form = iota
	formInt           // n
	formFloat         // n has the bits
	formText          // s
	formSmall         // the numeric n / 10^aux; n is never math.MinInt64
	formLarge         // any other finite numeric: n is the sign, s the big-endian magnitude, and aux the scale
	formSpecial       // the numeric -Infinity, Infinity or NaN, for n = -1, 1 or 2
	formInterval      // n microseconds and aux days; s has the months as a varint
	formUnread        // s is the text of a table's value that the nodes could not read
)

// Value is immutable. Two values are == if they are identical, so 1.0 differs from 1.00. The zero Value is NULL.
type Value struct {
	s    string
	n    int64
	aux  int32
	form form
}

// Row has a value for each column.
type Row []Value

// MaxSize limits the bytes of a value that is computed from much smaller ones.
const MaxSize = 16 << 20

// Int returns an integer, a date, a time or a timestamp.
func Int(n int64) Value { return Value{n: n, form: formInt} }

// Bool returns a boolean.
func Bool(b bool) Value {
	if b {
		return Int(1)
	}
	return Int(0)
}

// Text returns a text, or a value of another type that is represented as a string.
func Text(s string) Value { return Value{s: s, form: formText} }

// Float returns a floating-point number. All NaNs are identical. For a real, f must be exact as a float32.
func Float(f float64) Value {
	if math.IsNaN(f) {
		return Value{n: 0x7ff8 << 48, form: formFloat}
	}
	return Value{n: int64(math.Float64bits(f)), form: formFloat}
}

// Unread returns the stand-in for a value of a table that could not be read from its text. It has a key, and can be stored in a row, but
// no expression may get it (rule Q175).
func Unread(text string) Value { return Value{s: text, form: formUnread} }

// IsUnread reports whether v is a result of the function Unread, whose argument is then v.Text().
func (v Value) IsUnread() bool { return v.form == formUnread }

// HasUnread reports whether any value of a row is a result of the function Unread.
func (r Row) HasUnread() bool {
	for i := range r {
		if r[i].form == formUnread {
			return true
		}
	}
	return false
}

// IsNull reports whether v is NULL.
func (v Value) IsNull() bool { return v.form == formNull }

// Int returns the argument of the function Int.
func (v Value) Int() int64 { return v.n }

// Bool reports whether a boolean is true. NULL is not.
func (v Value) Bool() bool { return v.n != 0 }

// Text returns the argument of the function Text.
func (v Value) Text() string { return v.s }

// Float returns the argument of the function Float.
func (v Value) Float() float64 { return math.Float64frombits(uint64(v.n)) }

// Size returns the bytes that v takes in memory.
func (v Value) Size() int { return int(unsafe.Sizeof(v)) + len(v.s) }

// Clone returns a copy that does not keep alive the string from which v was parsed or decoded.
func (v Value) Clone() Value {
	v.s = strings.Clone(v.s)
	return v
}

// Error is the failure of a computation. The same input always gives the same error.
type Error struct {
	// Code is a SQLSTATE.
	Code, Message string
	// isCertain is set for a spelling that PostgreSQL rejects too, although not necessarily with this code.
	isCertain bool
}

func (e *Error) Error() string { return e.Message }

// The SQLSTATEs of computations.
const (
	CodeUnsupported      = "0A000"
	CodeTooLong          = "22001"
	CodeOutOfRange       = "22003"
	CodeDatetimeFormat   = "22007"
	CodeDatetimeOverflow = "22008"
	CodeZoneOverflow     = "22009"
	CodeIntervalOverflow = "22015"
	CodeEncoding         = "22021"
	CodeInvalidParameter = "22023"
	CodeSyntax           = "22P02"
	CodeLimit            = "54000"
)

// Errors that several computations share.
var (
	ErrDivisionByZero = Errorf("22012", "division by zero")
	ErrNumericRange   = Errorf(CodeOutOfRange, "value overflows numeric format")
	ErrDateRange      = Errorf(CodeDatetimeOverflow, "date out of range")
	ErrTimestampRange = Errorf(CodeDatetimeOverflow, "timestamp out of range")
	ErrIntervalRange  = Errorf(CodeDatetimeOverflow, "interval out of range")
	ErrTooLarge       = Errorf(CodeLimit, "the result would exceed %d MiB, which is Holdfast's limit for a computed value", MaxSize>>20)
)

// Errorf returns an *Error.
func Errorf(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Quote returns the start of a text in double quotes, for a message.
func Quote(text string) string {
	const shown = 80
	if len(text) > shown {
		text = strings.ToValidUTF8(text[:shown], "") + "..."
	}
	return strconv.Quote(text)
}

func syntaxError(kind planv1.Kind, text string) error {
	return Errorf(CodeSyntax, "invalid input syntax for type %s: %s", KindName(kind), Quote(text))
}

func rangeError(kind planv1.Kind, text string) error {
	return Errorf(CodeOutOfRange, "value %s is out of range for type %s", Quote(text), KindName(kind))
}
