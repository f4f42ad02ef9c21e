// Package edgecodec encodes and decodes the values that one subtask sends to another. A decoded value equals the emitted value and
// has the same type. Both ends run the same program, so the encoding is private to that program.
package edgecodec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"

	"google.golang.org/protobuf/encoding/protowire"
)

// Codec encodes and decodes values of one type. It is not safe for concurrent use.
type Codec[T any] struct {
	// Encode appends v to dst, which must not be nil. The result is nil only if v is a nil []byte.
	Encode func(dst []byte, v T) ([]byte, error)
	// Decode decodes a value. The result shares no memory with b.
	Decode func(b []byte) (T, error)
	// `first` decodes the first value in b and returns the remaining bytes. The field is nil if the encoding is not
	// self-delimiting.
	first func(b []byte) (T, []byte, error)
}

// Delimited reports whether the encoding is self-delimiting, so that other bytes may follow a value.
func (c *Codec[T]) Delimited() bool { return c.first != nil }

// DecodeFirst is like Decode, but if the codec is delimited, more bytes may follow the value. DecodeFirst returns those bytes as
// `rest`.
func (c *Codec[T]) DecodeFirst(b []byte) (v T, rest []byte, err error) {
	if c.first != nil {
		return c.first(b)
	}
	v, err = c.Decode(b)
	return v, nil, err
}

var errDamaged = errors.New("the bytes of a value are damaged, or another version of the program wrote them")

// New derives the codec of T. If T cannot be encoded completely, the error names the part that would be lost.
func New[T any]() (Codec[T], error) {
	if c, ok := scalar(*new(T)).(Codec[T]); ok {
		return c, nil
	}
	return derived[T]()
}

// scalar returns the Codec for the type of `zero`, or nil if the codec must be derived. It is not generic, since every program would
// compile all of its cases again for each type.
func scalar(zero any) any {
	switch zero.(type) {
	case string:
		return Codec[string]{
			Encode: func(dst []byte, v string) ([]byte, error) { return append(dst, v...), nil },
			Decode: func(b []byte) (string, error) { return string(b), nil },
		}
	case []byte:
		return Codec[[]byte]{Encode: encodeBytes, Decode: decodeBytes}
	case int64:
		return fixed(func(v int64) uint64 { return uint64(v) }, func(n uint64) int64 { return int64(n) })
	case int:
		return fixed(func(v int) uint64 { return uint64(v) }, func(n uint64) int { return int(n) })
	case int32:
		return fixed(func(v int32) uint64 { return uint64(v) }, func(n uint64) int32 { return int32(n) })
	case uint32:
		return fixed(func(v uint32) uint64 { return uint64(v) }, func(n uint64) uint32 { return uint32(n) })
	case uint64:
		return fixed(func(v uint64) uint64 { return v }, func(n uint64) uint64 { return n })
	case float64:
		return fixed(math.Float64bits, math.Float64frombits)
	case float32:
		return fixed(func(v float32) uint64 { return uint64(math.Float32bits(v)) }, func(n uint64) float32 { return math.Float32frombits(uint32(n)) })
	case bool:
		return fixed(func(v bool) uint64 {
			if v {
				return 1
			}
			return 0
		}, func(n uint64) bool { return n != 0 })
	}
	return nil
}

func encodeBytes(dst, v []byte) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	return append(dst, v...), nil
}

func decodeBytes(b []byte) ([]byte, error) {
	if b == nil {
		return nil, nil
	}
	return append([]byte{}, b...), nil
}

func fixed[T any](to func(T) uint64, from func(uint64) T) Codec[T] {
	return Codec[T]{
		Encode: func(dst []byte, v T) ([]byte, error) { return binary.LittleEndian.AppendUint64(dst, to(v)), nil },
		Decode: func(b []byte) (v T, err error) {
			if len(b) != 8 {
				return v, errDamaged
			}
			return from(binary.LittleEndian.Uint64(b)), nil
		},
	}
}

// derived builds a codec with reflection. It inspects the type once, instead of once for each value.
func derived[T any]() (Codec[T], error) {
	t := reflect.TypeFor[T]()
	c, err := (&compiler{known: map[reflect.Type]*coder{}}).compile(t, t.String())
	if err != nil {
		return Codec[T]{}, err
	}
	x := newVariable[T](c)
	return Codec[T]{
		first:  x.decode,
		Encode: x.encode,
		Decode: func(b []byte) (T, error) {
			v, rest, err := x.decode(b)
			if err == nil && len(rest) > 0 {
				err = errDamaged
			}
			return v, err
		},
	}, nil
}

// maxDepth is the deepest nesting of pointers, lists and maps that the codec accepts.
const maxDepth = 100_000

type writer struct {
	b     []byte
	depth int
	err   error
}

func (w *writer) uvarint(n uint64) { w.b = binary.AppendUvarint(w.b, n) }

func (w *writer) bytes(v []byte) {
	w.uvarint(uint64(len(v)))
	w.b = append(w.b, v...)
}

// `enter` descends one level, and returns false if the value is nested too deeply.
func (w *writer) enter() bool {
	w.depth++
	if w.depth > maxDepth && w.err == nil {
		w.err = fmt.Errorf("the value has more than %d levels of nested pointers, slices and maps; perhaps it refers to itself", maxDepth)
	}
	return w.err == nil
}

type reader struct {
	b   []byte
	err error
	// `tail` is a copy of the last bytes of b.
	tail string
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.b = nil
}

func (r *reader) advance(n int) {
	if n <= 0 || n > len(r.b) {
		r.fail(errDamaged)
		return
	}
	r.b = r.b[n:]
}

func (r *reader) uvarint() uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 {
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	v, n := protowire.ConsumeVarint(r.b)
	r.advance(n)
	return v
}

func (r *reader) varint() int64 {
	zigzag := r.uvarint()
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}

// `bytes` reads a byte string. The result points into the message, so the caller must copy the result.
func (r *reader) bytes() []byte {
	n := r.uvarint()
	if n > uint64(len(r.b)) {
		r.fail(errDamaged)
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// sharedBytes is the number of bytes at the end of an encoded value that the decoder copies in one piece. All strings within those
// bytes share the copy. The size is small because one short string keeps the whole copy alive.
const sharedBytes = 256

func (r *reader) string() string {
	before := r.b
	b := r.bytes()
	left := len(b) + len(r.b)
	if len(b) == 0 || left > sharedBytes {
		return string(b)
	}
	if r.tail == "" {
		r.tail = string(before[len(before)-left:])
	}
	return r.tail[len(r.tail)-left:][:len(b)]
}

func (r *reader) uint64() uint64 {
	if len(r.b) < 8 {
		r.fail(errDamaged)
		return 0
	}
	v := binary.LittleEndian.Uint64(r.b)
	r.b = r.b[8:]
	return v
}

// `length` reads the length of a list or map. The encoding stores the length plus one, and 0 for nil. If the elements take no
// bytes, the length is not limited by the size of the input.
func (r *reader) length(elements bool) (n int, null bool) {
	v := r.uvarint()
	if v == 0 {
		return 0, true
	}
	v--
	if elements && v > uint64(len(r.b)) || v > math.MaxInt32 {
		r.fail(errDamaged)
		return 0, true
	}
	return int(v), false
}
