package statecodec

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
)

var timeType = reflect.TypeFor[time.Time]()

// `copyable` reports whether `unsharer` can copy everything that decoding stores in a value of type t. `within` lists the types
// that contain t.
func copyable(t reflect.Type, within []reflect.Type) bool {
	if t == timeType {
		return true
	}
	if jsoncodec.HasMethods(t) || slices.Contains(within, t) {
		return false
	}
	within = append(within, t)
	switch t.Kind() {
	case reflect.Interface:
		return false
	case reflect.Map:
		return !jsoncodec.HasMethods(t.Key()) && copyable(t.Elem(), within)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return copyable(t.Elem(), within)
	case reflect.Struct:
		for f := range t.Fields() {
			if decoded(f) && !copyable(f.Type, within) {
				return false
			}
		}
	}
	return true
}

// `decoded` reports whether decoding may set a field, or one of its nested fields.
func decoded(f reflect.StructField) bool {
	return f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct
}

// sharedPart is a pointer, slice, array or map within a variable, with the unsharer for that part.
type sharedPart struct {
	value   reflect.Value
	unshare func(reflect.Value)
}

// sharedParts returns the parts of a variable that an assignment does not copy completely.
func sharedParts(v reflect.Value) (parts []sharedPart) {
	if v.Kind() != reflect.Struct {
		if unshare := unsharer(v.Type()); unshare != nil {
			parts = append(parts, sharedPart{v, unshare})
		}
		return parts
	}
	for f, field := range v.Fields() {
		if decoded(f) {
			parts = append(parts, sharedParts(field)...)
		}
	}
	return parts
}

// unsharer returns a function that replaces the pointers, slices and maps in a value of a copyable type by copies. It returns nil if
// there are none.
func unsharer(t reflect.Type) func(reflect.Value) {
	if t.Kind() == reflect.Struct {
		return fieldsUnsharer(t)
	}
	if !slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}, t.Kind()) {
		return nil
	}
	inner := unsharer(t.Elem())
	if t.Kind() == reflect.Array && inner == nil {
		return nil
	}
	copyOf := func(v reflect.Value) reflect.Value {
		p := reflect.New(t.Elem())
		p.Elem().Set(v)
		if inner != nil {
			inner(p.Elem())
		}
		return p
	}
	elements := func(v reflect.Value) {
		for i := 0; inner != nil && i < v.Len(); i++ {
			inner(v.Index(i))
		}
	}
	return func(v reflect.Value) {
		switch kind := v.Kind(); {
		case kind == reflect.Array:
			elements(v)
		case v.IsNil():
		case kind == reflect.Pointer:
			v.Set(copyOf(v.Elem()))
		case kind == reflect.Slice:
			list := reflect.MakeSlice(t, v.Len(), v.Len())
			reflect.Copy(list, v)
			elements(list)
			v.Set(list)
		default:
			m := reflect.MakeMapWithSize(t, v.Len())
			for key, value := range v.Seq2() {
				m.SetMapIndex(key, copyOf(value).Elem())
			}
			v.Set(m)
		}
	}
}

func fieldsUnsharer(t reflect.Type) func(reflect.Value) {
	type field struct {
		index   int
		unshare func(reflect.Value)
	}
	var fields []field
	for f := range t.Fields() {
		if !decoded(f) {
			continue
		}
		if unshare := unsharer(f.Type); unshare != nil {
			fields = append(fields, field{f.Index[0], unshare})
		}
	}
	if len(fields) == 0 {
		return nil
	}
	return func(v reflect.Value) {
		for _, f := range fields {
			f.unshare(v.Field(f.index))
		}
	}
}

// roundTrips reports whether each value of a copyable type is decoded exactly as it was encoded, provided that the value's strings
// are UTF-8. When in doubt, roundTrips returns false.
func roundTrips(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer: // a pointer to nil comes back as nil
		return !slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, t.Elem().Kind()) && roundTrips(t.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		return roundTrips(t.Elem())
	case reflect.Struct:
		return fieldsRoundTrip(t)
	}
	return t != reflect.TypeFor[json.Number]()
}

// plainTag matches the JSON tags that consist of a simple name and, optionally, omitempty.
var plainTag = regexp.MustCompile(`^\w*(,omitempty)?$`)

func fieldsRoundTrip(t reflect.Type) bool {
	var names []string
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, _, omits := strings.Cut(tag, ",")
		if name == "" {
			name = f.Name
		}
		// omitempty turns an empty slice or map into nil, and -0.0 into 0.
		omitsTooMuch := omits && slices.Contains([]reflect.Kind{reflect.Slice, reflect.Map, reflect.Float32, reflect.Float64}, f.Type.Kind())
		if !f.IsExported() || f.Anonymous || !plainTag.MatchString(tag) || omitsTooMuch || slices.Contains(names, name) || !roundTrips(f.Type) {
			return false
		}
		names = append(names, name)
	}
	return true
}
