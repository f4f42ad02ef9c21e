// Package rowcodec maps the rows of connectors to Go values. A row is JSON in which decimals, NaN and the infinities are text.
//
// Package jsoncodec does the work, except for flat structs. Only a value that it refuses is taken apart here, down to the number in question.
package rowcodec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
)

// Decode returns the value of a row. In a map[string]any, numbers are json.Number, so that none loses digits.
func Decode[T any](row []byte) (T, error) {
	var flat T
	if s := flatOf(reflect.TypeFor[T]()); s != nil && s.decode(row, unsafe.Pointer(&flat)) {
		return flat, nil
	}
	if _, untyped := any((*T)(nil)).(*map[string]any); !untyped {
		if v, err := jsoncodec.Decode[T](row); err == nil {
			return v, nil
		}
	}
	v := new(T)
	if !json.Valid(row) {
		return *v, json.Unmarshal(row, new(any))
	}
	err := decode(row, reflect.ValueOf(v).Elem())
	return *v, err
}

func decode(raw []byte, v reflect.Value) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	err := d.Decode(v.Addr().Interface())
	if err == nil || decodesItself(v.Type()) {
		return err
	}
	var text string
	var elements []json.RawMessage
	var members map[string]json.RawMessage
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return decode(raw, v.Elem())
	case v.CanFloat() && json.Unmarshal(raw, &text) == nil:
		f, err := strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(f)
		return err
	case (v.CanInt() || v.CanUint()) && json.Unmarshal(raw, &text) == nil && text != "null" && json.Unmarshal([]byte(text), v.Addr().Interface()) == nil:
		return nil
	case kind == reflect.Slice && json.Unmarshal(raw, &elements) == nil:
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
		for i, e := range elements {
			if err := decode(e, v.Index(i)); err != nil {
				return err
			}
		}
		return nil
	case isTextMap(v) && json.Unmarshal(raw, &members) == nil:
		return decodeMap(members, v)
	case kind == reflect.Struct && json.Unmarshal(raw, &members) == nil:
		return decodeStruct(members, v)
	}
	return err
}

func isTextMap(v reflect.Value) bool {
	return v.Kind() == reflect.Map && v.Type().Key().Kind() == reflect.String
}

func decodeMap(members map[string]json.RawMessage, v reflect.Value) error {
	v.Set(reflect.MakeMap(v.Type()))
	for name, raw := range members {
		e := reflect.New(v.Type().Elem()).Elem()
		if err := decode(raw, e); err != nil {
			return err
		}
		v.SetMapIndex(reflect.ValueOf(name).Convert(v.Type().Key()), e)
	}
	return nil
}

func decodeStruct(members map[string]json.RawMessage, v reflect.Value) error {
	fields := fieldsOf(v.Type())
	for _, name := range slices.Sorted(maps.Keys(members)) {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
		if i < 0 {
			i = slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.name, name) })
		}
		if i < 0 {
			continue
		}
		raw, text := members[name], "null"
		if fields[i].quoted && json.Unmarshal(raw, &text) == nil && json.Valid([]byte(text)) {
			raw = []byte(text)
		}
		to, err := v.FieldByIndexErr(fields[i].Index) // the first try has made embedded pointers
		if err == nil {
			err = decode(raw, to)
		}
		if err != nil {
			return fmt.Errorf("field %q: %w", name, err)
		}
	}
	return nil
}

// Append appends the row of a value.
func Append[T any](dst []byte, v T) ([]byte, error) {
	if s := flatOf(reflect.TypeFor[T]()); s != nil {
		if out, ok := s.encode(dst, unsafe.Pointer(&v)); ok {
			return out, nil
		}
	}
	if out, err := jsoncodec.Append(dst, v); err == nil {
		return out, nil
	}
	row, err := encode(reflect.ValueOf(new(v)).Elem(), 0)
	return append(dst, row...), err
}

// floatNames has the text of a row for each float that encoding/json refuses.
var floatNames = map[string]string{"NaN": "NaN", "+Inf": "Infinity", "-Inf": "-Infinity"}

// maxDepth ends the descent into a value that contains itself.
const maxDepth = 200

func encode(v reflect.Value, depth int) (json.RawMessage, error) {
	whole := v
	if v.CanAddr() {
		whole = v.Addr()
	}
	b, err := json.Marshal(whole.Interface())
	refused, _ := errors.AsType[*json.UnsupportedValueError](err)
	switch kind := v.Kind(); {
	case refused == nil || floatNames[refused.Str] == "" || depth > maxDepth || errors.As(err, new(*json.MarshalerError)):
	case v.CanFloat():
		return json.Marshal(floatNames[refused.Str])
	case kind == reflect.Pointer || kind == reflect.Interface:
		return encode(v.Elem(), depth+1)
	case kind == reflect.Slice || kind == reflect.Array:
		elements := make([]json.RawMessage, v.Len())
		for i := range elements {
			if elements[i], err = encode(v.Index(i), depth+1); err != nil {
				return nil, err
			}
		}
		return json.Marshal(elements)
	case kind == reflect.Struct || isTextMap(v):
		return encodeObject(v, depth)
	}
	return b, err
}

func encodeObject(v reflect.Value, depth int) (json.RawMessage, error) {
	var members [][]byte
	names, values := membersOf(v)
	for i, name := range names {
		value, err := encode(values[i], depth+1)
		if err != nil {
			return nil, err
		}
		label, _ := json.Marshal(name) // a string always has JSON
		members = append(members, slices.Concat(label, []byte(":"), value))
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}

// membersOf returns what JSON has of a struct or a map, in its order.
func membersOf(v reflect.Value) (names []string, values []reflect.Value) {
	if v.Kind() == reflect.Map {
		for _, key := range slices.SortedFunc(v.Seq(), func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) }) {
			names, values = append(names, key.String()), append(values, v.MapIndex(key))
		}
		return names, values
	}
	for _, f := range fieldsOf(v.Type()) {
		if value, err := v.FieldByIndexErr(f.Index); err == nil && (!f.optional || !value.IsZero()) {
			names, values = append(names, f.name), append(values, value)
		}
	}
	return names, values
}
