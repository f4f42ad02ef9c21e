package slot

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Limits on the report about a failed record.
const (
	shownBytes  = 100
	maxWhyBytes = 2000
)

// RecordError is a failure of user code, together with the record that caused it.
type RecordError struct {
	Record source.Record
	// Operator is the uid of the operator whose code failed.
	Operator string
	Err      error
	// Stack is the stack of a panic, or empty.
	Stack string
	// Unit is "window", "pair" or "timer" if such a unit has failed instead of a whole record. Where then describes the unit for
	// messages, and Record is the unit's dead letter.
	Unit, Where string
	// Origin identifies the source record that the failed record is, or derives from.
	Origin Origin
	// `moved` describes a record from another subtask, and Decoded then holds that record's value. `moved` is nil if Record holds
	// the original source record.
	moved               *moved
	Decoded, decodedKey any
	// onEdge is set for any record from another subtask.
	onEdge bool
}

// `moved` describes a record from another subtask for error messages.
type moved struct{ from, key, value string }

// RecordError attaches record i of the run to an error from user code. A negative i means that the record is unknown. A record from
// another subtask is shown by the function given to ShowRecords.
func (rt *Runtime) RecordError(i int, operator string, err error, stack string) *RecordError {
	rt.a.noteCancellation()
	e := &RecordError{Operator: operator, Err: err, Stack: stack}
	if i < 0 {
		return e
	}
	r := rt.a.records.Record(i)
	e.Record, e.Origin = r, rt.a.records.Origin(i)
	e.onEdge = len(rt.a.edges) > 0
	if rt.a.original != nil {
		e.Record = rt.a.original(r)
		return e
	}
	if !e.onEdge {
		return e
	}
	e.moved = &moved{from: r.Topic}
	if rt.a.show != nil {
		key, value := rt.a.show(r)
		e.moved.key, e.moved.value, e.decodedKey, e.Decoded = ShownValue(key), ShownValue(value), key, value
	}
	return e
}

// ShowRecords sets the function that decodes a record from another subtask for error messages. That function returns nil for a
// missing key or value. The record's partition is the number of the operator's input.
func (rt *Runtime) ShowRecords(show func(source.Record) (key, value any)) { rt.a.show = show }

// ShowOriginals sets the function that turns a record of this chain into the source's record, for error messages and dead letters.
func (rt *Runtime) ShowOriginals(original func(source.Record) source.Record) {
	rt.a.original = original
}

// ShownValue returns the beginning of a key or a value, formatted for display.
func ShownValue(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return shown([]byte(v))
	case []byte:
		return shown(v)
	}
	return bounded(fmt.Sprintf("%+v", v), shownBytes)
}

// Error returns a message with the record's position and the beginning of its content.
func (e *RecordError) Error() string {
	if e.Unit != "" {
		where := e.Where
		if e.Origin.Split != nil {
			where = fmt.Sprintf("%s, %s", e.Origin, where)
		}
		if e.Unit == "timer" {
			return fmt.Sprintf("%s: operator %s: %s", where, e.Operator, e.Why())
		}
		return fmt.Sprintf("%s: operator %s: %s; value %s", where, e.Operator, e.Why(), shown(e.Record.Value))
	}
	where, value := e.Origin.String(), ""
	if m := e.moved; m != nil {
		where, value = fmt.Sprintf("%s from %q", where, m.from), m.value
		if m.key != "" {
			where += " with the key " + m.key
		}
	} else if len(e.Record.Value) == 0 { // such as a row of Parquet that could not be read
		return fmt.Sprintf("%s: operator %s: %s", where, e.Operator, e.Why())
	} else {
		value = shown(e.Record.Value)
	}
	return fmt.Sprintf("%s: operator %s: %s; value %s", where, e.Operator, e.Why(), value)
}

// Moved reports whether the record came from another subtask. Record then holds the bytes that were sent, and Origin may name the
// source's record.
func (e *RecordError) Moved() bool { return e.moved != nil && e.Unit == "" }

// Unwrap returns the error of the user code.
func (e *RecordError) Unwrap() error { return e.Err }

// Why returns the error text of the user code, shortened.
func (e *RecordError) Why() string { return bounded(e.Err.Error(), maxWhyBytes) }

// Metadata returns the place of the record as key-value pairs for programs.
func (e *RecordError) Metadata() map[string]string {
	m := map[string]string{"operator": e.Operator}
	if p := e.Origin.Split; p != nil {
		m["topic"], m["partition"], m["offset"] = p.GetTopic(), strconv.FormatUint(uint64(p.GetPartition()), 10), strconv.FormatInt(e.Origin.Offset, 10)
	}
	if e.moved != nil {
		m["from"], m["key"] = e.moved.from, e.moved.key
	}
	if e.onEdge {
		m["source"] = e.Origin.Split.GetOperatorUid()
	}
	if e.Stack != "" {
		m["stack"] = clip(e.Stack)
	}
	return m
}

// `blame` adds the record and the operator to a failure of user code. An error that already names both, or that no record has
// caused, is returned unchanged.
func (a *attempt) blame(err error, stack string) error {
	var f *failure
	var known *RecordError
	if errors.As(err, &f) || errors.As(err, &known) || errors.Is(err, ErrKeySpread) {
		return err
	}
	i, operator := a.task.Failing()
	if i < 0 || i >= a.records.Len() {
		return err
	}
	return (&Runtime{a}).RecordError(i, operator, err, stack)
}

// TooManyFailed returns the failure of an attempt in which more records failed than the job tolerates.
func TooManyFailed(last *RecordError, message string) error {
	return &failure{
		class: holdfastv1.FailureClass_FAILURE_CLASS_USER, reason: holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS,
		metadata: last.Metadata(), err: fmt.Errorf("%s", message),
	}
}

func bounded(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + " ..."
	}
	return strings.ToValidUTF8(text, "?")
}

// `shown` returns the beginning of a value in printable characters.
func shown(value []byte) string {
	if value == nil {
		return "null"
	}
	piece := value
	if len(piece) > shownBytes {
		piece = piece[:shownBytes]
		for i := 1; i < utf8.UTFMax; i++ {
			if last := piece[len(piece)-i:]; utf8.RuneStart(last[0]) {
				if !utf8.FullRune(last) {
					piece = piece[:len(piece)-i]
				}
				break
			}
		}
	}
	var b strings.Builder
	b.WriteByte('"')
	for len(piece) > 0 {
		r, n := utf8.DecodeRune(piece)
		switch {
		case r == '"' || r == '\\':
			b.WriteString("\\" + string(r))
		case r == utf8.RuneError && n == 1:
			fmt.Fprintf(&b, `\x%02x`, piece[0])
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			quoted := strconv.QuoteRuneToASCII(r)
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		piece = piece[n:]
	}
	if len(value) > shownBytes {
		return fmt.Sprintf(`%s..." of %d bytes`, b.String(), len(value))
	}
	return b.String() + `"`
}

// Panic is the error that a panic of user code becomes.
type Panic struct {
	Value any
	// Stack may be empty.
	Stack string
}

// StackTrace returns the stack of the panic.
func (p Panic) StackTrace() string { return p.Stack }

// Error implements error.
func (p Panic) Error() string { return fmt.Sprintf("panic: %v", p.Value) }

// Unwrap returns the value of the panic if it is an error.
func (p Panic) Unwrap() error {
	err, _ := p.Value.(error)
	return err
}
