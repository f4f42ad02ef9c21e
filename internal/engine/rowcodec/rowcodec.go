// Package rowcodec maps the rows of connectors to Go values. A row is JSON in which decimals, NaN and the infinities are text.
//
// Package jsoncodec does most of the work. This package walks a value itself only if jsoncodec rejects the value, or if the
// value's row encoding differs from its JSON. Names, numbers and nulls follow clients/conformance/reading.json.
package rowcodec

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// Decode decodes a row into a T. In a map[string]any, numbers become json.Number, so that they lose no digits. A number or a boolean that is
// null or absent is an error, unless its field is a pointer or has the option omitempty or omitzero.
func Decode[T any](row []byte) (v T, err error) {
	err = DecodeInto(row, &v)
	return v, err
}

// DecodePartial is like Decode, but reads a number that is null or absent as 0.
func DecodePartial[T any](row []byte) (v T, err error) {
	_, err = decodeInto(jsoncodec.Cached[T](&readers), row, &v, false)
	return v, err
}

// DecodeInto is like Decode, but saves a copy of the value. *v must be the zero value.
func DecodeInto[T any](row []byte, v *T) error { return decodeWhole(row, v, false) }

// DecodeJSON is like DecodeInto, but a number without a declared type is a float64, unless it is an integer that a float64 may round.
func DecodeJSON[T any](text []byte, v *T) error { return decodeWhole(text, v, true) }

func decodeWhole[T any](row []byte, v *T, floats bool) error {
	r := jsoncodec.Cached[T](&readers)
	if !r.watching.Load() && jsoncodec.DecodeFlat(row, v) {
		return nil
	}
	row, err := decodeInto(r, row, v, floats)
	if err != nil || r.needs == nil || !r.needs.hasZero(reflect.ValueOf(v).Elem()) {
		return err
	}
	parsed, err := rows.ParseValue(row)
	if err != nil { // the row is nested too deeply to be looked at
		return nil //nolint:nilerr // it has been decoded
	}
	return r.needs.check(reflect.TypeFor[T](), parsed)
}

// decodeInto also returns the row with the exact names of its fields.
func decodeInto[T any](r *reader, row []byte, v *T, floats bool) (_ []byte, err error) {
	if r.watching.Load() {
		r.watch(row)
	}
	if !r.spellings.hasOther(row) {
		if *v, err = decodeAny[T](r, row, floats); err == nil {
			return row, nil
		}
	}
	if row, err = r.conform(row); err == nil {
		*v, err = decodeAny[T](r, row, floats)
	}
	return row, err
}

func decodeAny[T any](r *reader, row []byte, floats bool) (T, error) {
	if _, untyped := any((*T)(nil)).(*map[string]any); (floats || !untyped) && !r.sqlNull {
		v, err := jsoncodec.Decode[T](row)
		if err == nil && (!r.untyped || !hasLongDigits(row)) {
			return v, nil
		}
		floats = floats || err == nil
	}
	v := new(T)
	if !json.Valid(row) {
		return *v, json.Unmarshal(row, new(any))
	}
	err := decode(row, reflect.ValueOf(v).Elem())
	if err == nil && floats && r.untyped {
		err = useFloats(reflect.ValueOf(v).Elem())
	}
	return *v, err
}

// anyValue is the advice for a value that a database may have and Go's type cannot, such as NaN or a time after the year 9999.
const anyValue = "a field of the type string takes any value"

func decode(raw []byte, v reflect.Value) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	err := d.Decode(v.Addr().Interface())
	var text string
	switch t := v.Type(); {
	case isSQLNull(t):
		return decodeSQLNull(raw, v, err)
	case err != nil && isBig(t) && json.Unmarshal(raw, &text) == nil:
		return v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
	case err != nil && raw[0] == '"' && (t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[json.Number]()):
		return fmt.Errorf("%w; %s", err, anyValue)
	case decodesItself(t), err == nil && (!contentsOf(t).sqlNull || string(raw) == "null"):
		return err
	}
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
	case (v.CanInt() || v.CanUint()) && decodeInteger(raw, v):
		return nil
	case v.Type() == reflect.TypeFor[time.Duration]() && raw[0] == '"':
		return fmt.Errorf("%w; %s", err, anyValue)
	case kind == reflect.Slice && json.Unmarshal(raw, &elements) == nil:
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
		return decodeElements(elements, v)
	case kind == reflect.Array && json.Unmarshal(raw, &elements) == nil && len(elements) == v.Len():
		return decodeElements(elements, v)
	case isTextMap(v) && json.Unmarshal(raw, &members) == nil:
		return decodeMap(members, v)
	case kind == reflect.Struct && json.Unmarshal(raw, &members) == nil:
		return decodeStruct(members, v)
	}
	return err
}

// decodeSQLNull decodes a sql.Null or a similar type. It also accepts an object with the type's two fields, which is the form that
// release 0.2.0 wrote. asJSON is the error from decoding raw as such an object.
func decodeSQLNull(raw []byte, v reflect.Value, asJSON error) error {
	var members map[string]json.RawMessage
	if json.Unmarshal(raw, &members) == nil && len(members) == 2 && members["Valid"] != nil && members[v.Type().Field(0).Name] != nil {
		return asJSON
	}
	v.SetZero()
	if string(raw) == "null" {
		return nil
	}
	v.Field(1).SetBool(true)
	return decode(raw, v.Field(0))
}

func decodeElements(elements []json.RawMessage, v reflect.Value) error {
	for i, e := range elements {
		if err := decode(e, v.Index(i)); err != nil {
			return err
		}
	}
	return nil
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
		to, err := v.FieldByIndexErr(fields[i].Index) // the first try has allocated the embedded pointers
		if err == nil {
			err = decode(raw, to)
		}
		if err != nil {
			return fmt.Errorf("field %q: %w", name, err)
		}
	}
	return nil
}
