package statecodec

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"sync"
	"unicode/utf8"
)

// EncodeIntact encodes a value, and fails if decoding would not restore it exactly. It also counts fields that are tagged
// `json:"-"` as lost.
func EncodeIntact[T any](c Codec[T], v T) ([]byte, error) {
	out, err := c.Encode(nil, v)
	if err != nil || c.Name != "json" {
		return out, err
	}
	back, err := c.Decode(out)
	if err != nil {
		return nil, err
	}
	if what := (comparison{exact: true}).lost(reflect.ValueOf(&v).Elem(), reflect.ValueOf(&back).Elem()); what != "" {
		return nil, fmt.Errorf("encoding/json does not keep the value%s", what)
	}
	return out, nil
}

// A `comparison` compares a value with the result of encoding and decoding it. If `exact` is set, the comparison also covers
// fields that are not meant to be stored.
type comparison struct{ exact bool }

// readAgain decodes a freshly encoded value, and returns an error if later records could not read the value.
func readAgain[T any](b []byte) (back T, err error) {
	if err = json.Unmarshal(b, &back); err != nil {
		err = fmt.Errorf("encoding/json can encode this value but cannot decode it: %w", err)
	}
	return back, err
}

// `lost` returns a description of a part of v that is empty or has another type in the decoded value. It returns "" if nothing is
// lost.
func (c comparison) lost(v, back reflect.Value) string {
	if v.Kind() != reflect.Struct && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface && marshals(v.Type()) {
		return ""
	}
	switch v.Kind() {
	case reflect.Interface:
		if v.IsNil() || back.IsNil() {
			return ""
		}
		if was, is := v.Elem().Type(), back.Elem().Type(); was != is {
			return fmt.Sprintf(": a value of the type %s comes back as %s", was, is)
		}
		return c.lost(v.Elem(), back.Elem())
	case reflect.Pointer:
		if v.IsNil() || back.IsNil() {
			return ""
		}
		return c.lost(v.Elem(), back.Elem())
	case reflect.Slice, reflect.Array:
		for i := range min(v.Len(), back.Len()) {
			if what := c.lost(v.Index(i), back.Index(i)); what != "" {
				return what
			}
		}
	case reflect.Map:
		return c.lostEntry(v, back)
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return invalidText
		}
	case reflect.Struct:
		return c.lostField(v, back)
	}
	return ""
}

const invalidText = ": a string is not valid UTF-8"

func (c comparison) lostEntry(v, back reflect.Value) string {
	for entries := v.MapRange(); entries.Next(); {
		what := c.lost(entries.Key(), entries.Key())
		if found := back.MapIndex(entries.Key()); what == "" && found.IsValid() {
			what = c.lost(entries.Value(), found)
		}
		if what != "" {
			return what
		}
	}
	return ""
}

// `ignores` reports whether a field need not come back.
func (c comparison) ignores(f reflect.StructField) bool {
	isLock := f.Type == reflect.TypeFor[sync.Mutex]() || f.Type == reflect.TypeFor[sync.RWMutex]()
	return isLock || f.Name == "_" || f.Type.Size() == 0 || f.Tag.Get("json") == "-" && !c.exact
}

func (c comparison) lostField(v, back reflect.Value) string {
	t := v.Type()
	if marshals(t) && !embedsMarshaler(t) {
		return ""
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if c.ignores(f) {
			continue
		}
		if !v.Field(i).IsZero() && back.Field(i).IsZero() && !hollow(v.Field(i)) {
			return fmt.Sprintf(": the field %s of %s comes back empty", f.Name, t)
		}
		if what := c.lost(v.Field(i), back.Field(i)); what != "" {
			return what
		}
	}
	return ""
}

// `hollow` reports whether v is an empty but non-nil slice or map, which omitempty turns into nil.
func hollow(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
}

// `marshals` reports whether a type has its own marshaling method.
func marshals(t reflect.Type) bool {
	for _, m := range []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()} {
		if t.Implements(m) || reflect.PointerTo(t).Implements(m) {
			return true
		}
	}
	return false
}

// embedsMarshaler reports whether a type's marshaling method may be promoted from an embedded field, and so ignore the other
// fields.
func embedsMarshaler(t reflect.Type) bool {
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous && marshals(f.Type) {
			return true
		}
	}
	return false
}

// `unreadable` reports whether type t may have values that encoding/json can encode but not decode. encoding/json cannot decode
// into an interface that has methods.
func unreadable(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || marshals(t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return t.NumMethod() > 0
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return unreadable(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			f := t.Field(i)
			embedded := f.Anonymous && f.Type.Kind() == reflect.Pointer && !f.IsExported()
			if f.Tag.Get("json") != "-" && (embedded || f.IsExported() && unreadable(f.Type, seen)) {
				return true
			}
		}
	}
	return false
}
