package value

import (
	"bytes"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Record returns a row as a value of type t, or ErrTooLarge. The value is a text with the encoded row. The format is stored (rule Q55).
func Record(t *planv1.Type, fields Row) (Value, error) {
	if fields.Size() > MaxSize {
		return Value{}, ErrTooLarge
	}
	return printable(t, Text(string(AppendRow(nil, fields))), MaxSize)
}

// Fields returns the fields of a record. They refer to the record's memory.
func (v Value) Fields() Row {
	fields, _ := DecodeRow(nil, v.s) // Record has encoded them
	return fields
}

func parseRecord(*Session, *planv1.Type, string) (Value, error) {
	return Value{}, Errorf(CodeUnsupported, "reading a row from a text is not supported; write ROW(...)")
}

func printRecord(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	dst = append(dst, '(')
	var text []byte
	for i, field := range v.Fields() {
		if i > 0 {
			dst = append(dst, ',')
		}
		if field.IsNull() {
			continue
		}
		text = AppendText(text[:0], s, t.Fields[i].Type, field)
		if len(text) == 0 || bytes.ContainsAny(text, `(),"\`+spaces) {
			dst = appendEscaped(dst, text, '"')
		} else {
			dst = append(dst, text...)
		}
	}
	return append(dst, ')')
}

// AppendObject appends a record as an object of JSON, without spaces.
func AppendObject(dst []byte, t *planv1.Type, v Value, member func([]byte, *planv1.Type, Value) []byte) []byte {
	dst = append(dst, '{')
	for i, field := range v.Fields() {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = member(append(AppendQuoted(dst, t.Fields[i].Name), ':'), t.Fields[i].Type, field)
	}
	return append(dst, '}')
}

func recordToJSON(dst []byte, s *Session, t *planv1.Type, v Value) []byte {
	return AppendObject(dst, t, v, func(dst []byte, t *planv1.Type, field Value) []byte { return AppendJSON(dst, s, t, field) })
}
