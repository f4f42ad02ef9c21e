package statecodec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// `doubts` knows the parts of a type that JSON may change, so that most values need not be decoded to be checked. It does not look at
// strings. It is not changed after newDoubts has returned.
type doubts struct {
	compare comparison
	// `of` has nil for a type whose values always come back.
	of map[reflect.Type]*doubt
}

// A `doubt` says what to look at in the values of one type.
type doubt struct {
	// `irregular` is set for a struct whose JSON may lack even exported fields.
	irregular bool
	// `dropped` has the fields of a struct that are not stored, and `doubted` those that have doubts themselves.
	dropped, doubted []int
}

func newDoubts(t reflect.Type, compare comparison) *doubts {
	d := &doubts{compare: compare, of: map[reflect.Type]*doubt{}}
	d.add(t)
	return d
}

// `add` reports whether a type has doubts. A type that contains itself always has.
func (d *doubts) add(t reflect.Type) bool {
	if known, ok := d.of[t]; ok {
		return known != nil
	}
	own := &doubt{}
	d.of[t] = own
	doubted := false
	switch {
	case t.Kind() == reflect.Interface:
		doubted = true
	case t.Kind() == reflect.Struct:
		d.addFields(t, own)
		doubted = own.irregular || len(own.dropped)+len(own.doubted) > 0
	case hasElements(t):
		doubted = (t.Kind() == reflect.Pointer || !marshals(t)) && d.add(t.Elem())
	}
	if !doubted {
		d.of[t] = nil
	}
	return doubted
}

func (d *doubts) addFields(t reflect.Type, own *doubt) {
	if marshals(t) {
		own.irregular = embedsMarshaler(t) && t.NumField() > 1
		return
	}
	own.irregular = repeatsName(t, map[string]bool{}, 0)
	for f := range t.Fields() {
		switch {
		case d.compare.ignores(f):
		case !isStored(f) || f.Tag.Get("json") == "-":
			own.dropped = append(own.dropped, f.Index[0])
		case d.add(f.Type):
			own.doubted = append(own.doubted, f.Index[0])
		}
	}
}

// `clear` reports whether a value is certain to come back.
func (d *doubts) clear(v reflect.Value) bool {
	own := d.of[v.Type()]
	if own == nil {
		return true
	}
	switch v.Kind() {
	case reflect.Interface:
		return v.IsNil() || v.CanInterface() && isUntypedJSON(v.Interface())
	case reflect.Pointer:
		return v.IsNil() || d.clear(v.Elem())
	case reflect.Struct:
		return !own.irregular && d.clearFields(v, own)
	}
	if v.CanInterface() && v.Kind() == reflect.Map && isUntypedJSON(v.Interface()) {
		return true
	}
	for _, element := range v.Seq2() {
		if !d.clear(element) {
			return false
		}
	}
	return true
}

func (d *doubts) clearFields(v reflect.Value, own *doubt) bool {
	for _, i := range own.dropped {
		if !v.Field(i).IsZero() {
			return false
		}
	}
	for _, i := range own.doubted {
		if !d.clear(v.Field(i)) {
			return false
		}
	}
	return true
}

// isUntypedJSON reports whether a value has only the types that encoding/json decodes into an interface.
func isUntypedJSON(v any) bool {
	switch v := v.(type) {
	case nil, bool, float64, string:
		return true
	case []any:
		return !slices.ContainsFunc(v, func(element any) bool { return !isUntypedJSON(element) })
	case map[string]any:
		for _, element := range v {
			if !isUntypedJSON(element) {
				return false
			}
		}
		return true
	}
	return false
}

func hasElements(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map
}

// isStored reports whether encoding/json looks at a field: it is exported, or is an embedded struct whose own fields may be.
func isStored(f reflect.StructField) bool { return f.IsExported() || embeddedStruct(f) != nil }

func embeddedStruct(f reflect.StructField) reflect.Type {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if !f.Anonymous || t.Kind() != reflect.Struct {
		return nil
	}
	return t
}

// deepestEmbedding ends the search in a struct that embeds a pointer to itself.
const deepestEmbedding = 10

// repeatsName reports whether two fields of a struct, or of its embedded structs, have the same name in JSON.
func repeatsName(t reflect.Type, names map[string]bool, depth int) bool {
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		switch inner := embeddedStruct(f); {
		case tag == "-" || !isStored(f):
		case inner != nil && name == "":
			if depth == deepestEmbedding || repeatsName(inner, names, depth+1) {
				return true
			}
		case names[cmp.Or(name, f.Name)]:
			return true
		default:
			names[cmp.Or(name, f.Name)] = true
		}
	}
	return false
}
