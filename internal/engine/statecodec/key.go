package statecodec

import (
	"encoding/binary"
	"math"
	"reflect"
)

// KeyEncoder returns the encoder for keys (docs/internals/protocol.md 5.9). It does not allocate for the common key types.
func KeyEncoder[K any]() func(dst []byte, key K) []byte {
	var f any
	switch any(*new(K)).(type) {
	case string:
		f = func(dst []byte, k string) []byte { return append(dst, k...) }
	case []byte:
		f = func(dst []byte, k []byte) []byte { return append(dst, k...) }
	case int64:
		f = appendInt64
	case int:
		f = func(dst []byte, k int) []byte { return appendInt64(dst, int64(k)) }
	case int32:
		f = func(dst []byte, k int32) []byte { return appendInt64(dst, int64(k)) }
	case bool:
		f = appendBool
	case float64:
		f = appendFloatKey
	default:
		return appendReflected[K]
	}
	return f.(func([]byte, K) []byte)
}

// appendFloatKey writes -0 as 0, since the two are equal.
func appendFloatKey(dst []byte, key float64) []byte {
	if key == 0 {
		return appendInt64(dst, 0)
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(key))
}

func appendReflected[K any](dst []byte, key K) []byte {
	r := reflect.ValueOf(key)
	switch {
	case r.Kind() == reflect.String:
		return append(dst, r.String()...)
	case r.Kind() == reflect.Bool:
		return appendBool(dst, r.Bool())
	case r.CanInt():
		return appendInt64(dst, r.Int())
	case r.CanUint():
		return appendInt64(dst, int64(r.Uint()))
	case r.CanFloat():
		return appendFloatKey(dst, r.Float())
	}
	return append(dst, r.Bytes()...)
}

// KeyType returns the name of the key type in a job's specification.
func KeyType[K any]() string {
	if c, err := New[K](); err == nil && c.Name != "json" {
		return c.Name
	}
	return bytesCodec.Name // a type of its own
}
