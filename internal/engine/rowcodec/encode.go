package rowcodec

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
)

// Append encodes v as a row and appends it to dst.
func Append[T any](dst []byte, v T) ([]byte, error) {
	if out, ok := jsoncodec.AppendFlat(dst, v, appendMarked); ok {
		return out, nil
	}
	if !contentsOf(reflect.TypeFor[T]()).special || !holdsSpecial(reflect.ValueOf(new(v)), 0) {
		if out, err := jsoncodec.Append(dst, v); err == nil {
			return out, nil
		}
	}
	out, err := encode(dst, reflect.ValueOf(new(v)).Elem(), 0)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// floatNames holds the row encoding of each float that encoding/json rejects.
var floatNames = map[string]string{"NaN": `"NaN"`, "+Inf": `"Infinity"`, "-Inf": `"-Infinity"`}

// maxDepth is the nesting depth at which this package stops descending into a value, in case the value is cyclic.
const maxDepth = 200

// `encode` appends a value. It delegates to encoding/json, unless the value contains a special type or a float that JSON cannot
// represent.
func encode(dst []byte, v reflect.Value, depth int) ([]byte, error) {
	if isBig(v.Type()) {
		number := reflect.New(v.Type())
		number.Elem().Set(v)
		return appendJSON(dst, number)
	}
	if holdsSpecial(v, depth) {
		return encodeParts(dst, v, depth)
	}
	out, err := appendJSON(dst, v)
	refused, _ := errors.AsType[*json.UnsupportedValueError](err)
	switch {
	case refused == nil || floatNames[refused.Str] == "" || depth > maxDepth || errors.As(err, new(*json.MarshalerError)):
		return out, err
	case v.CanFloat():
		return append(dst, floatNames[refused.Str]...), nil
	}
	return encodeParts(dst, v, depth)
}

func appendJSON(dst []byte, v reflect.Value) ([]byte, error) {
	if v.CanAddr() {
		v = v.Addr()
	}
	b, err := json.Marshal(v.Interface())
	return append(dst, b...), err
}

func encodeParts(dst []byte, v reflect.Value, depth int) ([]byte, error) {
	switch t := v.Type(); {
	case isBytes(t):
		return appendMarked(dst, v.Bytes()), nil
	case isSQLNull(t) && !v.Field(1).Bool():
		return append(dst, "null"...), nil
	case isSQLNull(t):
		return encode(dst, v.Field(0), depth+1)
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface:
		return encode(dst, v.Elem(), depth+1)
	case t.Kind() == reflect.Struct:
		return encodeStruct(dst, v, depth)
	case t.Kind() == reflect.Map:
		return encodeMap(dst, v, depth)
	}
	return encodeArray(dst, v, depth)
}

func encodeArray(dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
	dst = append(dst, '[')
	for i := range v.Len() {
		if dst, err = encode(dst, v.Index(i), depth+1); err != nil {
			return nil, err
		}
		dst = append(dst, ',')
	}
	return closed(dst, ']'), nil
}

func encodeMap(dst []byte, v reflect.Value, depth int) (_ []byte, err error) {
	members := map[string]reflect.Value{}
	for key, member := range v.Seq2() {
		name, err := keyText(key)
		if err != nil {
			return nil, err
		}
		members[name] = member
	}
	dst = append(dst, '{')
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if dst, err = encode(appendLabel(dst, name), members[name], depth+1); err != nil {
			return nil, err
		}
		dst = append(dst, ',')
	}
	return closed(dst, '}'), nil
}

func encodeStruct(dst []byte, v reflect.Value, depth int) ([]byte, error) {
	dst = append(dst, '{')
	for _, f := range fieldsOf(v.Type()) {
		member, err := v.FieldByIndexErr(f.Index)
		if err != nil || f.omits(member) { // err means a nil pointer to an embedded struct
			continue
		}
		dst = appendLabel(dst, f.name)
		start := len(dst)
		if dst, err = encode(dst, member, depth+1); err != nil {
			return nil, err
		}
		if text := string(dst[start:]); f.quotes(member, text) {
			dst = appendText(dst[:start], text)
		}
		dst = append(dst, ',')
	}
	return closed(dst, '}'), nil
}

// `omits` reports whether the field's "omitempty" or "omitzero" option leaves out the value v.
func (f field) omits(v reflect.Value) bool {
	if f.omitZero && (v.IsZero() || saysZero(v)) {
		return true
	}
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return f.omitEmpty && v.Len() == 0
	case reflect.Struct:
		return false
	}
	return f.omitEmpty && v.IsZero()
}

func saysZero(v reflect.Value) bool {
	if v.Kind() != reflect.Pointer && v.CanAddr() {
		v = v.Addr()
	}
	z, ok := v.Interface().(interface{ IsZero() bool })
	return ok && z.IsZero()
}

// `quotes` reports whether the field's "string" option puts the JSON of v in quotes.
func (f field) quotes(v reflect.Value, text string) bool {
	if v = reflect.Indirect(v); !f.quoted || !v.IsValid() || encodesItself(v.Type()) {
		return false
	}
	return v.Kind() == reflect.String && v.Type() != reflect.TypeFor[json.Number]() || scalarTypes[v.Kind()] != "" && text[0] != '"'
}

func appendText(dst []byte, text string) []byte {
	quoted, _ := json.Marshal(text) // a string always has JSON
	return append(dst, quoted...)
}

func appendLabel(dst []byte, name string) []byte { return append(appendText(dst, name), ':') }

// `closed` ends an object or array in which every member was appended with a trailing comma.
func closed(dst []byte, bracket byte) []byte {
	if last := len(dst) - 1; dst[last] == ',' {
		dst = dst[:last]
	}
	return append(dst, bracket)
}
