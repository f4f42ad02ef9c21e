package edgecodec

import (
	"encoding"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
)

// `message` returns the coder of a proto message.
func message(t reflect.Type) coder {
	return coder{takes: true, write: func(w *writer, v reflect.Value) {
		if v.IsNil() {
			w.uvarint(0)
			return
		}
		w.uvarint(1)
		b, err := proto.Marshal(v.Interface().(proto.Message))
		if err != nil && w.err == nil {
			w.err = err
		}
		w.bytes(b)
	}, read: func(r *reader, v reflect.Value) {
		if r.uvarint() == 0 || r.err != nil {
			return
		}
		v.Set(reflect.New(t.Elem()))
		if err := proto.Unmarshal(r.bytes(), v.Interface().(proto.Message)); err != nil {
			r.fail(err)
		}
	}}
}

// A `form` is a pair of methods with which a type marshals and unmarshals itself.
type form struct {
	to, from reflect.Type
	write    func(v any) ([]byte, error)
	read     func(v any, b []byte) error
}

var forms = []form{
	{
		reflect.TypeFor[encoding.BinaryMarshaler](), reflect.TypeFor[encoding.BinaryUnmarshaler](),
		func(v any) ([]byte, error) { return v.(encoding.BinaryMarshaler).MarshalBinary() },
		func(v any, b []byte) error { return v.(encoding.BinaryUnmarshaler).UnmarshalBinary(b) },
	},
	{
		reflect.TypeFor[gob.GobEncoder](), reflect.TypeFor[gob.GobDecoder](),
		func(v any) ([]byte, error) { return v.(gob.GobEncoder).GobEncode() },
		func(v any, b []byte) error { return v.(gob.GobDecoder).GobDecode(b) },
	},
	{
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
		func(v any) ([]byte, error) { return v.(encoding.TextMarshaler).MarshalText() },
		func(v any, b []byte) error { return v.(encoding.TextUnmarshaler).UnmarshalText(b) },
	},
}

// `marshaled` returns the coder of a struct that has unexported fields, if the type has methods to marshal and unmarshal itself.
func (c *compiler) marshaled(t reflect.Type, path string) (coder, error) {
	p := reflect.PointerTo(t)
	for _, f := range forms {
		if !p.Implements(f.to) || !p.Implements(f.from) || promoted(t, f) {
			continue
		}
		return coder{takes: true, write: func(w *writer, v reflect.Value) {
			if !v.CanAddr() { // the key or the value of a map
				a := reflect.New(t).Elem()
				a.Set(v)
				v = a
			}
			b, err := f.write(v.Addr().Interface())
			if err != nil && w.err == nil {
				w.err = err
			}
			w.bytes(b)
		}, read: func(r *reader, v reflect.Value) {
			b := r.bytes()
			if r.err != nil {
				return
			}
			if err := f.read(v.Addr().Interface(), append([]byte{}, b...)); err != nil {
				r.fail(err)
			}
		}}, nil
	}
	return coder{}, fmt.Errorf("%s is not exported and would be lost", path)
}

// `promoted` reports whether t gets the methods of f from an embedded field. Such methods ignore the other fields of t.
func promoted(t reflect.Type, f form) bool {
	for i := range t.NumField() {
		e := t.Field(i)
		if e.Anonymous && (e.Type.Implements(f.to) || reflect.PointerTo(e.Type).Implements(f.to)) {
			return true
		}
	}
	return false
}

// The kinds of time zone in an encoded time.
const (
	utc = iota
	local
	named
)

// writeTime encodes a time together with its zone. MarshalBinary would keep only the current offset, which is not enough, because a
// zone's offset can change from one day to the next.
func writeTime(w *writer, v reflect.Value) {
	t, ok := v.Interface().(time.Time)
	if !ok {
		return
	}
	w.b = binary.AppendVarint(w.b, t.Unix())
	w.uvarint(uint64(t.Nanosecond()))
	switch t.Location() {
	case time.UTC:
		w.uvarint(utc)
	case time.Local:
		w.uvarint(local)
	default:
		w.uvarint(named)
		_, offset := t.Zone()
		w.b = binary.AppendVarint(w.b, int64(offset))
		w.bytes([]byte(t.Location().String()))
	}
}

func readTime(r *reader, v reflect.Value) {
	t := time.Unix(r.varint(), int64(r.uvarint()))
	switch r.uvarint() {
	case utc:
		t = t.UTC()
	case named:
		offset := int(r.varint())
		t = t.In(location(zone{string(r.bytes()), offset}, t))
	}
	v.Set(reflect.ValueOf(t))
}

type zone struct {
	name   string
	offset int
}

var locations sync.Map // zone -> *time.Location

// `location` returns the named zone if it exists and has the recorded offset at time t.
func location(z zone, t time.Time) *time.Location {
	if l, ok := locations.Load(z); ok {
		return l.(*time.Location)
	}
	l := time.FixedZone(z.name, z.offset)
	if strings.Contains(z.name, "/") { // other names may be abbreviations of fixed zones
		if found, err := time.LoadLocation(z.name); err == nil {
			if _, offset := t.In(found).Zone(); offset == z.offset {
				l = found
			}
		}
	}
	locations.Store(z, l)
	return l
}
