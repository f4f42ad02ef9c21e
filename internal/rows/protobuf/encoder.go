package protobuf

import (
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/holdfast-io/holdfast/internal/rows"
)

type encoder struct {
	*rows.Converter
	binders map[protoreflect.FullName]*rows.Binder
}

// Encoder returns a function that converts rows to payloads of the named message, or of the schema's first message if `name` is
// empty.
func (s *Schema) Encoder(c *rows.Converter, name string) (rows.Transcoder, error) {
	descriptor, path := s.find(s.File.Messages(), name)
	if descriptor == nil {
		return nil, fmt.Errorf("the schema has no message %q", name)
	}
	if slices.Equal(path, []int{0}) {
		path = nil
	}
	indexes := binary.AppendVarint(nil, int64(len(path)))
	for _, i := range path {
		indexes = binary.AppendVarint(indexes, int64(i))
	}
	e := &encoder{c, map[protoreflect.FullName]*rows.Binder{}}
	return func(dst, row []byte) ([]byte, error) {
		m := dynamicpb.NewMessage(descriptor)
		v, err := rows.ParseValue(row)
		if err == nil {
			err = e.fill(m, v)
		}
		if err != nil {
			return dst, err
		}
		if dst, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(append(dst, indexes...), m); err != nil {
			return dst, rows.Reject("the row is not a valid %s: %v", descriptor.FullName(), err)
		}
		return dst, nil
	}, nil
}

// `find` returns the named message and its indexes. The name may omit the package.
func (s *Schema) find(messages protoreflect.MessageDescriptors, name string) (protoreflect.MessageDescriptor, []int) {
	for i, m := range s.countable(messages) {
		if full := string(m.FullName()); name == "" || full == name || full == string(m.ParentFile().Package())+"."+name {
			return m, []int{i}
		}
		if inner, path := s.find(m.Messages(), name); inner != nil {
			return inner, slices.Insert(path, 0, i)
		}
	}
	return nil, nil
}

func (e *encoder) binder(d protoreflect.MessageDescriptor) *rows.Binder {
	b := e.binders[d.FullName()]
	if b == nil {
		names := make([]string, d.Fields().Len())
		for i := range names {
			names[i] = string(d.Fields().Get(i).Name())
		}
		b = e.NewBinder(names)
		e.binders[d.FullName()] = b
	}
	return b
}

func (e *encoder) fill(m protoreflect.Message, v rows.Value) error {
	if form := formOf(m.Descriptor()); form != ordinary {
		return form.fill(e, m, v)
	}
	values, err := e.binder(m.Descriptor()).Bind(v)
	for i, v := range slices.Clone(values) { // a recursive type shares its Binder
		if f := m.Descriptor().Fields().Get(i); !v.IsNull() {
			if err := e.set(m, f, v); err != nil {
				return rows.InColumn(string(f.Name()), err)
			}
		}
	}
	return err
}

func (e *encoder) set(m protoreflect.Message, f protoreflect.FieldDescriptor, v rows.Value) error {
	switch oneof := f.ContainingOneof(); {
	case oneof != nil && m.WhichOneof(oneof) != nil:
		return rows.Reject("another field of the oneof %s is set too", oneof.Name())
	case f.IsMap():
		return e.fillMap(m.Mutable(f).Map(), f, v)
	case f.IsList():
		list, s := m.Mutable(f).List(), rows.Elements(v)
		for s.Next() {
			element, err := e.value(f, s.Value)
			if err != nil {
				return err
			}
			list.Append(element)
		}
		return s.Err
	}
	value, err := e.value(f, v)
	if err == nil {
		m.Set(f, value)
	}
	return err
}

func (e *encoder) fillMap(entries protoreflect.Map, f protoreflect.FieldDescriptor, v rows.Value) error {
	s := rows.Fields(v)
	for s.Next() {
		key, err := e.value(f.MapKey(), s.Key)
		if err != nil {
			return err
		}
		value, err := e.value(f.MapValue(), s.Value)
		if err != nil {
			return err
		}
		if entries.Has(key.MapKey()) {
			return rows.Reject("a key occurs twice")
		}
		entries.Set(key.MapKey(), value)
	}
	return s.Err
}

func (e *encoder) value(f protoreflect.FieldDescriptor, v rows.Value) (protoreflect.Value, error) {
	if v.IsNull() && (f.Message() == nil || formOf(f.Message()) != asJSON) {
		return protoreflect.Value{}, rows.ErrNull
	}
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		m := dynamicpb.NewMessage(f.Message())
		return protoreflect.ValueOfMessage(m), e.fill(m, v)
	case protoreflect.EnumKind:
		n, err := e.symbol(f.Enum(), v)
		return protoreflect.ValueOfEnum(n), err
	case protoreflect.BoolKind:
		b, err := e.Bool(v)
		return protoreflect.ValueOfBool(b), err
	case protoreflect.StringKind:
		text, err := e.Chars(v, 0)
		return protoreflect.ValueOfString(string(text)), err
	case protoreflect.BytesKind:
		b, err := e.Bytes(v, 0)
		return protoreflect.ValueOfBytes(slices.Clone(b)), err
	}
	return e.number(f.Kind(), v)
}

func (e *encoder) number(kind protoreflect.Kind, v rows.Value) (protoreflect.Value, error) {
	switch kind {
	case protoreflect.FloatKind:
		n, err := e.Float(v, 32)
		return protoreflect.ValueOfFloat32(float32(n)), err
	case protoreflect.DoubleKind:
		n, err := e.Float(v, 64)
		return protoreflect.ValueOfFloat64(n), err
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		n, err := e.Uint(v, 32)
		return protoreflect.ValueOfUint32(uint32(n)), err
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		n, err := e.Uint(v, 64)
		return protoreflect.ValueOfUint64(n), err
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		n, err := e.Int(v, 32)
		return protoreflect.ValueOfInt32(int32(n)), err
	}
	n, err := e.Int(v, 64)
	return protoreflect.ValueOfInt64(n), err
}

func (e *encoder) symbol(enum protoreflect.EnumDescriptor, v rows.Value) (protoreflect.EnumNumber, error) {
	name, err := e.Chars(v, 0)
	if symbol := enum.Values().ByName(protoreflect.Name(name)); symbol != nil {
		return symbol.Number(), err
	}
	if n, err := e.Int(v, 32); err == nil && !enum.IsClosed() {
		return protoreflect.EnumNumber(n), nil
	}
	return 0, v.Unexpected("a symbol of the enum " + string(enum.FullName()))
}
