package protobuf

import (
	"bytes"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `form` says how a well-known message appears in a row.
type form int

const (
	ordinary form = iota
	asValue       // a wrapper of one field
	asJSON        // as in Protobuf's own JSON mapping
	asInstant
	asDate
	asTime
	asDecimal
)

func formOf(d protoreflect.MessageDescriptor) form {
	switch d.FullName() {
	case "google.protobuf.Timestamp":
		return asInstant
	case "google.type.Date":
		return asDate
	case "google.type.TimeOfDay":
		return asTime
	case "confluent.type.Decimal":
		return asDecimal
	case "google.protobuf.Struct", "google.protobuf.Value", "google.protobuf.ListValue", "google.protobuf.Duration":
		return asJSON
	}
	if d.ParentFile().Path() == "google/protobuf/wrappers.proto" {
		return asValue
	}
	return ordinary
}

func invalid(m protoreflect.Message) error {
	return rows.Reject("the value is not a valid %s", m.Descriptor().FullName())
}

func (f form) append(dst []byte, m protoreflect.Message) ([]byte, error) {
	fields := m.Descriptor().Fields()
	part := func(i int) int { return int(m.Get(fields.Get(i)).Int()) }
	switch f {
	case asValue:
		return appendValue(dst, fields.Get(0), m.Get(fields.Get(0)))
	case asDecimal:
		return rows.AppendBinaryDecimal(dst, m.Get(fields.Get(0)).Bytes(), part(2))
	case asInstant:
		if t := time.Unix(int64(part(0)), int64(part(1))).UTC(); t.Year() >= 1 && t.Year() <= 9999 {
			return rows.AppendTime(dst, t, rows.Instant), nil
		}
	case asDate:
		if t := time.Date(part(0), time.Month(part(1)), part(2), 0, 0, 0, 0, time.UTC); int(t.Month()) == part(1) && t.Day() == part(2) {
			return rows.AppendTime(dst, t, rows.Date), nil
		}
	case asTime:
		if t := time.Date(1970, 1, 1, part(0), part(1), part(2), part(3), time.UTC); t.Hour() == part(0) && t.Minute() == part(1) && t.Second() == part(2) {
			return rows.AppendTime(dst, t, rows.Time), nil
		}
	case asJSON:
		out := bytes.NewBuffer(dst)
		if text, err := protojson.Marshal(m.Interface()); err == nil && json.Compact(out, text) == nil { // its spaces vary by build
			return out.Bytes(), nil
		}
	}
	return dst, invalid(m)
}

func (f form) fill(e *encoder, m protoreflect.Message, v rows.Value) error {
	fields := m.Descriptor().Fields()
	setFrom := func(first int, parts ...int) {
		for i, part := range parts {
			m.Set(fields.Get(first+i), protoreflect.ValueOfInt32(int32(part)))
		}
	}
	switch f {
	case asValue:
		return e.set(m, fields.Get(0), v)
	case asDecimal:
		n, err := e.Decimal(v, 0, 0)
		if err == nil {
			m.Set(fields.Get(0), protoreflect.ValueOfBytes(n.AppendBinary(nil, 0)))
			m.Set(fields.Get(1), protoreflect.ValueOfUint32(uint32(max(len(n.Digits), 1))))
			setFrom(2, n.Scale)
		}
		return err
	case asInstant:
		t, err := e.Instant(v)
		m.Set(fields.Get(0), protoreflect.ValueOfInt64(t.Unix()))
		setFrom(1, t.Nanosecond())
		return err
	case asDate:
		days, err := e.Date(v)
		t := time.Date(1970, 1, 1+int(days), 0, 0, 0, 0, time.UTC)
		setFrom(0, t.Year(), int(t.Month()), t.Day())
		return err
	case asTime:
		d, err := e.Time(v)
		t := time.Time{}.Add(d)
		setFrom(0, t.Hour(), t.Minute(), t.Second(), t.Nanosecond())
		return err
	}
	if protojson.Unmarshal(v, m.Interface()) != nil {
		return invalid(m) // the library's error quotes the value
	}
	return nil
}
