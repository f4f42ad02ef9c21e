// Package jsoncodec reads and writes JSON with the same results as encoding/json, but several times faster.
//
// Except for flat structs, the work is done by github.com/goccy/go-json. encoding/json takes over in the few cases in which that library
// is known to differ, and whenever the library reports an error. Every error therefore comes from encoding/json, and has the
// type that programs expect.
package jsoncodec

import (
	"bytes"
	"encoding/json"
	"unsafe"

	fast "github.com/goccy/go-json"
)

// Decode returns the value that json.Unmarshal would decode from b. The value shares no memory with b.
func Decode[T any](b []byte) (v T, err error) {
	t := traitsOf[T]()
	if t.flat.tryDecode(b, unsafe.Pointer(&v)) {
		return v, nil
	}
	return decodeAny[T](t, b)
}

func decodeAny[T any](t *traits, b []byte) (v T, err error) {
	switch {
	case t.quoted || t.bytes && bytes.Contains(b, []byte("null")):
	case t.methods:
		if v, err := decodeOnHeap[T](b, fast.Unmarshal); err == nil {
			return v, nil
		}
	case fast.UnmarshalOf(b, &v) == nil:
		return v, nil
	}
	return decodeOnHeap[T](b, json.Unmarshal)
}

func decodeOnHeap[T any](b []byte, unmarshal func([]byte, any) error) (v T, err error) {
	err = unmarshal(b, &v)
	return v, err
}

// Append appends the bytes that json.Marshal returns for a pointer to v. With a pointer, the methods of *T apply too.
func Append[T any](dst []byte, v T) ([]byte, error) {
	t := traitsOf[T]()
	if out, ok := t.flat.tryEncode(dst, unsafe.Pointer(&v), nil); ok {
		return out, nil
	}
	switch {
	case t.float32 || t.quoted:
	case t.methods:
		if out, err := appendOnHeap(dst, v, fast.Marshal); err == nil {
			return out, nil
		}
	default:
		e, _ := t.encoders.Get().(*encoder[T])
		if e == nil {
			e = new(encoder[T])
			e.stream = fast.NewEncoder(&e.out)
		}
		e.value, e.out = v, dst
		err := e.stream.Encode(&e.value)
		out := e.out
		*e = encoder[T]{stream: e.stream}
		t.encoders.Put(e)
		if err == nil {
			return out, nil
		}
	}
	return appendOnHeap(dst, v, json.Marshal)
}

// An `encoder` writes a value through the library's streaming interface, which is the only one that does not allocate.
type encoder[T any] struct {
	stream *fast.Encoder
	value  T
	out    appender
}

// appender collects the JSON of a value, without the newline that the stream encoder appends.
type appender []byte

// Write implements io.Writer.
func (a *appender) Write(b []byte) (int, error) {
	*a = append(*a, bytes.TrimSuffix(b, []byte("\n"))...)
	return len(b), nil
}

func appendOnHeap[T any](dst []byte, v T, marshal func(any) ([]byte, error)) ([]byte, error) {
	b, err := marshal(&v)
	return append(dst, b...), err
}
