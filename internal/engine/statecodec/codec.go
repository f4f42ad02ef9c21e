// Package statecodec converts state values and stream keys to and from the encoding specified in docs/internals/protocol.md, 5.9.
package statecodec

import (
	"encoding"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Codec encodes values of type T as docs/internals/protocol.md 5.9 specifies. Decode must not keep its input. Decode returns a new value each
// time, so a caller that modifies the value does not change the state.
type Codec[T any] struct {
	// Name is the type in the state's descriptor.
	Name string
	// Schema describes the fields of JSON values, and is empty for other types.
	Schema string
	// Migrates lists the older versions of the type that Decode can convert.
	Migrates []*holdfastv1.MigratedType
	// Mutable is set if values of T can share memory.
	Mutable bool
	Encode  func(dst []byte, v T) ([]byte, error)
	Decode  func(b []byte) (T, error)
}

var errSize = errors.New("the size of the stored value does not match its type")

// New returns the codec for T. Types other than scalars and proto messages are encoded as JSON.
//
// Every program compiles the generic functions again for each of its types, so they leave as much as they can to plain ones.
func New[T any]() (Codec[T], error) {
	t := reflect.TypeFor[T]()
	if c, ok := scalarCodecs[t].(Codec[T]); ok {
		return c, nil
	}
	if isInteger(t) {
		return reflectedInt[T](), nil
	}
	c, err := untypedCodec(t)
	switch {
	case err != nil:
		return Codec[T]{}, err
	case c == nil:
		return jsonCodec[T](), nil
	}
	return Codec[T]{
		Name:    c.Name,
		Mutable: c.Mutable,
		Encode:  func(dst []byte, v T) ([]byte, error) { return c.Encode(dst, v) },
		Decode: func(b []byte) (T, error) {
			decoded, err := c.Decode(b)
			v, _ := decoded.(T)
			return v, err
		},
	}, nil
}

var scalarCodecs = map[reflect.Type]any{
	reflect.TypeFor[int64]():   int64Codec,
	reflect.TypeFor[float64](): float64Codec,
	reflect.TypeFor[string]():  stringCodec,
	reflect.TypeFor[bool]():    boolCodec,
	reflect.TypeFor[[]byte]():  bytesCodec,
}

func isInteger(t reflect.Type) bool { return reflect.Int <= t.Kind() && t.Kind() <= reflect.Uint64 }

// untypedCodec returns the codec for a proto message or a named scalar type, and nil for a type that is encoded as JSON.
func untypedCodec(t reflect.Type) (*Codec[any], error) {
	if t.Kind() != reflect.Interface && t.Implements(reflect.TypeFor[proto.Message]()) {
		return protoCodec(t)
	}
	switch t.Kind() {
	case reflect.Float32, reflect.Float64:
		return reflected(t, float64Codec), nil
	case reflect.String:
		return reflected(t, stringCodec), nil
	case reflect.Bool:
		return reflected(t, boolCodec), nil
	case reflect.Uintptr, reflect.Complex64, reflect.Complex128,
		reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Interface:
		return nil, fmt.Errorf("values of type %s cannot be kept as state", t)
	}
	if h := hidden(t); h != nil {
		return nil, fmt.Errorf("values of type %s cannot be kept as state: none of its fields is exported, and encoding/json writes only exported fields", h)
	}
	if err := unsupported(t); err != nil {
		return nil, fmt.Errorf("values of type %s cannot be kept as state: %w", t, err)
	}
	return nil, nil
}

// `unsupported` returns an error if encoding/json cannot encode values of type t at all.
func unsupported(t reflect.Type) (err error) {
	defer func() { _ = recover() }() // a type may panic when its zero value is encoded
	for range 10 {
		_, err := json.Marshal(reflect.New(t).Interface())
		var never *json.UnsupportedTypeError
		var own *json.MarshalerError // the type itself rejects its zero value
		if errors.As(err, &never) && !errors.As(err, &own) {
			return err
		}
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
		default:
			return nil
		}
	}
	return nil
}

// `hidden` finds a type within t for which encoding/json writes no data.
func hidden(t reflect.Type) reflect.Type {
	marshaler, text := reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()
	for range 10 { // a type may be recursive
		if p := reflect.PointerTo(t); t.Implements(marshaler) || t.Implements(text) || p.Implements(marshaler) || p.Implements(text) {
			return nil
		}
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
			continue
		case reflect.Struct:
			for i := range t.NumField() {
				if f := t.Field(i); f.IsExported() || f.Anonymous {
					return nil
				}
			}
			if t.NumField() > 0 {
				return t
			}
		}
		return nil
	}
	return nil
}

var int64Codec = Codec[int64]{
	Name:   "int64",
	Encode: func(dst []byte, v int64) ([]byte, error) { return appendInt64(dst, v), nil },
	Decode: func(b []byte) (int64, error) {
		if len(b) != 8 {
			return 0, fmt.Errorf("%w int64: %d", errSize, len(b))
		}
		return int64(binary.LittleEndian.Uint64(b)), nil
	},
}

var float64Codec = Codec[float64]{
	Name: "float64",
	Encode: func(dst []byte, v float64) ([]byte, error) {
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v)), nil
	},
	Decode: func(b []byte) (float64, error) {
		if len(b) != 8 {
			return 0, fmt.Errorf("%w float64: %d", errSize, len(b))
		}
		return math.Float64frombits(binary.LittleEndian.Uint64(b)), nil
	},
}

var stringCodec = Codec[string]{
	Name:   "string",
	Encode: func(dst []byte, v string) ([]byte, error) { return append(dst, v...), nil },
	Decode: func(b []byte) (string, error) { return string(b), nil },
}

var boolCodec = Codec[bool]{
	Name:   "bool",
	Encode: func(dst []byte, v bool) ([]byte, error) { return appendBool(dst, v), nil },
	Decode: func(b []byte) (bool, error) {
		if len(b) != 1 || b[0] > 1 {
			return false, fmt.Errorf("%w bool: %d", errSize, len(b))
		}
		return b[0] == 1, nil
	},
}

var bytesCodec = Codec[[]byte]{
	Name:    "bytes",
	Mutable: true,
	Encode:  func(dst []byte, v []byte) ([]byte, error) { return append(dst, v...), nil },
	Decode:  func(b []byte) ([]byte, error) { return append([]byte{}, b...), nil },
}

func appendInt64(dst []byte, v int64) []byte {
	return binary.LittleEndian.AppendUint64(dst, uint64(v))
}

func appendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reflectedInt returns the int64 codec for any other integer type that fits into int64.
func reflectedInt[T any]() Codec[T] {
	return Codec[T]{
		Name:   int64Codec.Name,
		Encode: func(dst []byte, v T) ([]byte, error) { return encodeInt(dst, v) },
		Decode: func(b []byte) (v T, err error) {
			err = decodeInt(b, &v)
			return v, err
		},
	}
}

func encodeInt(dst []byte, v any) ([]byte, error) {
	r := reflect.ValueOf(v)
	if r.CanInt() {
		return appendInt64(dst, r.Int()), nil
	}
	if r.Uint() > math.MaxInt64 {
		return dst, fmt.Errorf("%d is too large for state of type %s; the limit is %d", r.Uint(), r.Type(), math.MaxInt64)
	}
	return appendInt64(dst, int64(r.Uint())), nil
}

func decodeInt(b []byte, pointer any) error {
	n, err := int64Codec.Decode(b)
	if err != nil {
		return err
	}
	r := reflect.ValueOf(pointer).Elem()
	if r.CanInt() && !r.OverflowInt(n) {
		r.SetInt(n)
		return nil
	}
	if r.CanUint() && n >= 0 && !r.OverflowUint(uint64(n)) {
		r.SetUint(uint64(n))
		return nil
	}
	return fmt.Errorf("the stored number %d does not fit into %s", n, r.Type())
}

// `reflected` returns a codec for a named type, based on the codec of its underlying type.
func reflected[B any](named reflect.Type, base Codec[B]) *Codec[any] {
	underlying := reflect.TypeFor[B]()
	return &Codec[any]{
		Name: base.Name,
		Encode: func(dst []byte, v any) ([]byte, error) {
			return base.Encode(dst, reflect.ValueOf(v).Convert(underlying).Interface().(B))
		},
		Decode: func(b []byte) (any, error) {
			d, err := base.Decode(b)
			if err != nil {
				return nil, err
			}
			return reflect.ValueOf(d).Convert(named).Interface(), nil
		},
	}
}

func jsonCodec[T any]() Codec[T] {
	c := Codec[T]{
		Name:    "json",
		Schema:  schemaOf(reflect.TypeFor[T]()),
		Mutable: true,
		Encode:  jsoncodec.Append[T],
		Decode: func(b []byte) (v T, err error) {
			if v, err = jsoncodec.Decode[T](b); err != nil {
				err = fmt.Errorf("%w; if %T has changed, raise TypeVersion and convert older values with MigrateFrom", err, v)
			}
			return v, err
		},
	}
	if encode := c.Encode; unreadable(reflect.TypeFor[T](), map[reflect.Type]bool{}) {
		c.Encode = func(dst []byte, v T) ([]byte, error) {
			out, err := encode(dst, v)
			if err == nil {
				_, err = readAgain[T](out[len(dst):])
			}
			return out, err
		}
	}
	return c
}

func protoCodec(t reflect.Type) (*Codec[any], error) {
	if t.Kind() != reflect.Pointer {
		return nil, fmt.Errorf("values of type %s cannot be kept as state: use a pointer to the proto message", t)
	}
	fresh := func() proto.Message { return reflect.New(t.Elem()).Interface().(proto.Message) }
	return &Codec[any]{
		Name:    "proto:" + string(fresh().ProtoReflect().Descriptor().FullName()),
		Mutable: true,
		Encode: func(dst []byte, v any) ([]byte, error) {
			return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, v.(proto.Message))
		},
		Decode: func(b []byte) (any, error) {
			m := fresh()
			return m, proto.Unmarshal(b, m)
		},
	}, nil
}
