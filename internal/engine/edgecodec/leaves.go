package edgecodec

import (
	"encoding/binary"
	"reflect"
	"unsafe"

	"google.golang.org/protobuf/encoding/protowire"
)

// `variable` encodes and decodes the values of a type leaf by leaf. Leaves of the most common kinds are read and written where the value
// is. At the first other leaf the value moves into `room`, so that reflection causes no allocation.
type variable[T any] struct {
	room   *T
	leaves []leaf
	w      writer
	r      reader
}

// leaf is a part of a variable, with the coder for that part.
type leaf struct {
	*coder
	kind   leafKind
	offset uintptr
	// `value` is the part within `room`.
	value reflect.Value
}

type leafKind byte

const (
	otherLeaf leafKind = iota
	integerLeaf
	floatLeaf
	textLeaf
	pointerLeaf // needs no reflection while it is nil
)

func newVariable[T any](c *coder) *variable[T] {
	room := new(T)
	return &variable[T]{room: room, leaves: c.leaves(reflect.ValueOf(room).Elem(), 0)}
}

// `leaves` flattens a variable into its fields, recursively, so that the fields need not be looked up for each value.
func (c *coder) leaves(v reflect.Value, offset uintptr) (all []leaf) {
	if c.fields == nil {
		return []leaf{{coder: c, kind: leafKindOf(v.Type()), offset: offset, value: v}}
	}
	for _, f := range c.fields {
		all = append(all, f.of.leaves(v.Field(f.at), offset+v.Type().Field(f.at).Offset)...)
	}
	return all
}

func leafKindOf(t reflect.Type) leafKind {
	switch kind := t.Kind(); {
	case (kind == reflect.Int || kind == reflect.Int64) && t.Size() == 8:
		return integerLeaf
	case kind == reflect.Float64:
		return floatLeaf
	case kind == reflect.String:
		return textLeaf
	case kind == reflect.Pointer && !t.Implements(protoMessage):
		return pointerLeaf
	}
	return otherLeaf
}

// `encode` appends v to dst.
func (x *variable[T]) encode(dst []byte, v T) ([]byte, error) {
	var err error
	moved := false
	for i := range x.leaves {
		l := &x.leaves[i]
		switch at := unsafe.Add(unsafe.Pointer(&v), l.offset); {
		case l.kind == integerLeaf:
			dst = protowire.AppendVarint(dst, protowire.EncodeZigZag(*(*int64)(at)))
		case l.kind == textLeaf:
			dst = protowire.AppendString(dst, *(*string)(at))
		case l.kind == floatLeaf:
			dst = binary.LittleEndian.AppendUint64(dst, *(*uint64)(at))
		case l.kind == pointerLeaf && *(*unsafe.Pointer)(at) == nil:
			dst = append(dst, 0)
		default:
			if !moved {
				*x.room, moved = v, true
			}
			x.w = writer{b: dst, err: err}
			l.write(&x.w, l.value)
			dst, err = x.w.b, x.w.err
		}
	}
	if moved {
		*x.room = *new(T)
	}
	return dst, err
}

// `decode` decodes the first value in b, and returns the remaining bytes.
func (x *variable[T]) decode(b []byte) (v T, rest []byte, err error) {
	r, to := reader{b: b}, unsafe.Pointer(&v)
	for i := range x.leaves {
		l := &x.leaves[i]
		switch at := unsafe.Add(to, l.offset); {
		case l.kind == integerLeaf:
			*(*int64)(at) = r.varint()
		case l.kind == textLeaf:
			*(*string)(at) = r.string()
		case l.kind == floatLeaf:
			*(*uint64)(at) = r.uint64()
		case l.kind == pointerLeaf && len(r.b) > 0 && r.b[0] == 0:
			r.b = r.b[1:]
		default:
			if to != unsafe.Pointer(x.room) {
				*x.room, to = v, unsafe.Pointer(x.room)
			}
			x.r = r
			l.read(&x.r, l.value)
			r = x.r
		}
	}
	if to == unsafe.Pointer(x.room) {
		v, *x.room = *x.room, *new(T)
	}
	return v, r.b, r.err
}
