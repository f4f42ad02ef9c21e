package protobuf

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var errIndexes = rows.Reject("the message indexes name no message of the Protobuf schema")

// Decode is the rows.Transcoder that converts payloads to rows. A field that has presence and is not set is null.
func (s *Schema) Decode(dst, payload []byte) ([]byte, error) {
	descriptor, payload := s.indexed(payload)
	if descriptor == nil || descriptor.IsMapEntry() {
		return dst, errIndexes
	}
	if err := checkFootprint(descriptor, payload); err != nil {
		return dst, err
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := unmarshal(payload, m); err != nil {
		return dst, rows.Reject("the message is not a valid %s: %v", descriptor.FullName(), err)
	}
	return appendMessage(dst, m)
}

// `unmarshal` decodes a payload, and turns the library's panic into an error. The library panics if a map entry repeats the entry's
// key with another wire type.
func unmarshal(payload []byte, m proto.Message) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("a field has the wrong wire type")
		}
	}()
	return proto.UnmarshalOptions{RecursionLimit: rows.MaxDepth, DiscardUnknown: true}.Unmarshal(payload, m)
}

// `indexed` reads the message indexes at the start of a payload. It returns the type that the indexes name, or nil, and the
// remaining bytes. An empty list of indexes means the first type.
func (s *Schema) indexed(payload []byte) (found protoreflect.MessageDescriptor, rest []byte) {
	next := func() int64 {
		v, n := binary.Varint(payload)
		if n <= 0 {
			return -1
		}
		payload = payload[n:]
		return v
	}
	messages, count := s.File.Messages(), next()
	if count == 0 && messages.Len() > 0 {
		found = messages.Get(0)
	}
	for range count {
		index := next()
		found = nil
		for i, m := range s.countable(messages) {
			if int64(i) == index {
				found = m
			}
		}
		if found == nil {
			return nil, nil
		}
		messages = found.Messages()
	}
	return found, payload
}

func appendMessage(dst []byte, m protoreflect.Message) (_ []byte, err error) {
	if len(dst) > rows.MaxRecord {
		return dst, rows.ErrTooLarge
	}
	if form := formOf(m.Descriptor()); form != ordinary {
		return form.append(dst, m)
	}
	fields := m.Descriptor().Fields()
	dst = append(dst, '{')
	for i := range fields.Len() {
		f := fields.Get(i)
		dst = append(append(append(dst, '"'), f.Name()...), `":`...)
		switch {
		case f.IsMap():
			dst, err = appendMap(dst, f, m.Get(f).Map())
		case f.IsList():
			dst, err = appendList(dst, f, m.Get(f).List())
		case f.HasPresence() && !f.HasDefault() && !m.Has(f):
			dst = append(dst, "null"...)
		default:
			dst, err = appendValue(dst, f, m.Get(f))
		}
		dst = append(dst, ',')
		if err != nil {
			return dst, rows.InColumn(string(f.Name()), err)
		}
	}
	return rows.Close(dst, '}'), nil
}

func appendList(dst []byte, f protoreflect.FieldDescriptor, list protoreflect.List) (_ []byte, err error) {
	dst = append(dst, '[')
	for i := 0; i < list.Len() && err == nil; i++ {
		dst, err = appendValue(dst, f, list.Get(i))
		dst = append(dst, ',')
	}
	return rows.Close(dst, ']'), err
}

// appendMap sorts the keys, so that a message always gives the same row.
func appendMap(dst []byte, f protoreflect.FieldDescriptor, entries protoreflect.Map) (_ []byte, err error) {
	var keys []protoreflect.MapKey
	for key := range entries.Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return strings.Compare(a.String(), b.String()) })
	dst = append(dst, '{')
	for i := 0; i < len(keys) && err == nil; i++ {
		if dst, err = rows.AppendText(dst, []byte(keys[i].String())); err == nil {
			dst, err = appendValue(append(dst, ':'), f.MapValue(), entries.Get(keys[i]))
		}
		dst = append(dst, ',')
	}
	return rows.Close(dst, '}'), err
}

func appendValue(dst []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) ([]byte, error) {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return appendMessage(dst, v.Message())
	case protoreflect.BoolKind:
		return strconv.AppendBool(dst, v.Bool()), nil
	case protoreflect.StringKind:
		return rows.AppendText(dst, []byte(v.String()))
	case protoreflect.BytesKind:
		return rows.AppendBytes(dst, v.Bytes()), nil
	case protoreflect.FloatKind:
		return rows.AppendFloat(dst, v.Float(), 32), nil
	case protoreflect.DoubleKind:
		return rows.AppendFloat(dst, v.Float(), 64), nil
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return strconv.AppendUint(dst, v.Uint(), 10), nil
	case protoreflect.EnumKind:
		if symbol := f.Enum().Values().ByNumber(v.Enum()); symbol != nil {
			return rows.AppendText(dst, []byte(symbol.Name()))
		}
		return rows.AppendText(dst, []byte(strconv.Itoa(int(v.Enum()))))
	}
	return strconv.AppendInt(dst, v.Int(), 10), nil
}
