package jsoncodec

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// `traits` records the properties of a type that determine how its values are decoded and encoded.
type traits struct {
	// `flat` is nil unless the type is a flat struct. So is flatRow, which also needs the numbers.
	flat, flatRow *flatStruct
	// `methods` is set if the type contains a type that marshals or unmarshals itself. Such a method may keep the address of the
	// receiver, so the value must stay in place.
	methods bool
	// `quoted` is set if the type contains a field with the option "string". The library accepts more in the quotes than
	// encoding/json does, such as "+7".
	quoted bool
	// `bytes` is set if the type contains a []byte. If the field's key appears twice and the second value is null, the library does
	// not clear the field.
	bytes bool
	// float32 is set if the type contains a float32, or an interface that may hold one. Given two equally short decimals, the
	// library and encoding/json pick different ones.
	float32 bool
	// encoders holds idle values of *encoder[T].
	encoders sync.Pool
}

var knownTraits = TypeCache[*traits]{New: newTraits}

func traitsOf[T any]() *traits { return Cached[T](&knownTraits) }

func newTraits(typ reflect.Type) *traits {
	t := &traits{flat: newFlat(typ, false), flatRow: newFlat(typ, true)}
	t.add(typ, map[reflect.Type]bool{})
	return t
}

func (t *traits) add(typ reflect.Type, seen map[reflect.Type]bool) {
	if seen[typ] {
		return
	}
	seen[typ] = true
	t.methods = t.methods || HasMethods(typ)
	switch typ.Kind() {
	case reflect.Float32, reflect.Interface:
		t.float32 = true
	case reflect.Slice, reflect.Array, reflect.Pointer:
		t.bytes = t.bytes || typ.Kind() == reflect.Slice && typ.Elem().Kind() == reflect.Uint8
		t.add(typ.Elem(), seen)
	case reflect.Map:
		t.add(typ.Key(), seen)
		t.add(typ.Elem(), seen)
	case reflect.Struct:
		for f := range typ.Fields() {
			if f.IsExported() || f.Anonymous {
				t.quoted = t.quoted || slices.Contains(strings.Split(f.Tag.Get("json"), ",")[1:], "string")
				t.add(f.Type, seen)
			}
		}
	}
}

var methodSets = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
}

// HasMethods reports whether a type reads or writes its own JSON or text.
func HasMethods(t reflect.Type) bool {
	return slices.ContainsFunc(methodSets, reflect.PointerTo(t).Implements)
}
