package statecodec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// numberForm is the first byte of JSON whose untyped numbers are json.Number. It is white space, so every other reader skips it.
const numberForm = '\t'

// Whole is like New for values that an operator stores on behalf of a program. The program has declared no state, so a tag says
// nothing about state, and a value also fails if it would lose a field that is tagged `json:"-"`.
func Whole[T any]() (Codec[T], error) { return checked[T](comparison{exact: true}) }

// `checked` is like New, but its codec fails to encode a value that would not come back equal.
func checked[T any](compare comparison) (Codec[T], error) {
	c, err := New[T]()
	if err != nil || c.Name != "json" {
		return c, err
	}
	t, plain := reflect.TypeFor[T](), c
	doubts := newDoubts(t, compare)
	certain := doubts.of[t] == nil
	c.Encode = func(dst []byte, v T) ([]byte, error) {
		out, err := plain.Encode(dst, v)
		if err != nil {
			return out, err
		}
		// Only copies of v are given to reflection. Taking &v would make v escape to the heap in every call.
		text := out[len(dst):]
		if !hasReplacements(text) && (certain || doubts.clear(reflect.ValueOf(new(v)).Elem())) {
			return out, nil
		}
		asNumbers, err := compare.check(reflect.ValueOf(new(v)).Elem(), text)
		if asNumbers {
			out = slices.Insert(out, len(dst), numberForm)
		}
		return out, err
	}
	c.Decode = func(b []byte) (T, error) {
		if len(b) == 0 || b[0] != numberForm {
			return plain.Decode(b)
		}
		v := new(T)
		err := decodeWithNumbers(b, v)
		return *v, err
	}
	return c, nil
}

// hasReplacements reports whether JSON has U+FFFD, which may stand for bytes that were not UTF-8.
func hasReplacements(text []byte) bool {
	return mayHaveReplacements(text) && (bytes.Contains(text, []byte(`\ufffd`)) || bytes.Contains(text, []byte("\uFFFD")))
}

func decodeWithNumbers(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// `check` returns an error unless v comes back from its JSON. asNumbers is set if that needs the numberForm.
func (c comparison) check(v reflect.Value, text []byte) (asNumbers bool, _ error) {
	back := reflect.New(v.Type())
	if err := json.Unmarshal(text, back.Interface()); err != nil {
		return false, fmt.Errorf("encoding/json can encode this value but cannot decode it: %w", err)
	}
	what := c.lost(v, back.Elem())
	if what == "" {
		return false, nil
	}
	if back = reflect.New(v.Type()); decodeWithNumbers(text, back.Interface()) == nil && c.lost(v, back.Elem()) == "" {
		return true, nil
	}
	advice := "export each field, and give it a concrete type"
	switch {
	case what == invalidText:
		advice = "use []byte for such data"
	case c.exact:
		advice += "; a field that is tagged `json:\"-\"` must be empty"
	}
	return false, fmt.Errorf("a value of the type %s would change when it is stored as JSON%s; %s", v.Type(), what, advice)
}

// CheckFields returns an error if T is stored as JSON, and has an unexported field that is not tagged `json:"-"`.
func CheckFields[T any](c Codec[T]) error {
	if c.Name != "json" {
		return nil
	}
	return unexportedField(reflect.TypeFor[T](), map[reflect.Type]bool{})
}

func unexportedField(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] || marshals(t) {
		return nil
	}
	seen[t] = true
	if hasElements(t) {
		return unexportedField(t.Elem(), seen)
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for f := range t.Fields() {
		// A library's optional part, such as the user of a URL, is checked only in the values that have it.
		isOptional := f.Type.Kind() == reflect.Pointer && f.Type.Elem().PkgPath() != "main" && !strings.Contains(f.Type.Elem().PkgPath(), ".")
		switch {
		case (comparison{}).ignores(f):
		case !isStored(f):
			return fmt.Errorf("the field %s of %s is not exported, so it would not be stored; export it, or tag it `json:\"-\"` if it need not be kept", f.Name, t)
		case !isOptional:
			if err := unexportedField(f.Type, seen); err != nil {
				return err
			}
		}
	}
	return nil
}
