package rowcodec

import (
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const noNumber = "expected a value, but it is null or absent; check the name, or make the field a pointer, or give it the option omitempty to read 0 or false"

// `needs` knows the numbers of a type that a row must have, because they would otherwise be read as 0. Booleans count as numbers here.
type needs struct {
	isNumber bool
	// `element` is set for a pointer, a slice, an array or a map.
	element *needs
	fields  []neededField
}

type neededField struct {
	field
	*needs
}

// needsOf returns nil if a type has no such numbers. A field with the tag `row:"partial"` needs none.
func needsOf(t reflect.Type, known map[reflect.Type]*needs) *needs {
	if n, ok := known[t]; ok {
		return n
	}
	n := new(needs)
	known[t] = n
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case kind != reflect.Pointer && (decodesItself(t) || isBytes(t) || isSQLNull(t)):
	case zero.CanInt() || zero.CanUint() || zero.CanFloat() || kind == reflect.Bool:
		n.isNumber = true
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array || isTextMap(zero):
		n.element = needsOf(t.Elem(), known)
		if kind == reflect.Pointer && n.element != nil && n.element.isNumber {
			n.element = nil
		}
	case kind == reflect.Struct:
		for _, f := range fieldsOf(t) {
			_, behindPointer := zero.FieldByIndexErr(f.Index)
			inner := needsOf(f.Type, known)
			mayLack := f.optional() && (f.Type.Kind() == reflect.Struct || inner != nil && inner.isNumber) || f.Tag.Get("row") == "partial"
			if inner != nil && behindPointer == nil && !mayLack {
				n.fields = append(n.fields, neededField{f, inner})
			}
		}
	}
	if !n.isNumber && n.element == nil && n.fields == nil {
		known[t] = nil
	}
	return known[t]
}

// hasZero reports whether a needed number is 0 in a decoded value. If none is, the row has had them all.
func (n *needs) hasZero(v reflect.Value) bool {
	switch kind := v.Kind(); {
	case n.isNumber:
		return v.IsZero()
	case kind == reflect.Struct:
		for i := range n.fields {
			if f := &n.fields[i]; f.hasZero(v.FieldByIndex(f.Index)) {
				return true
			}
		}
	case n.element == nil:
	case kind == reflect.Pointer:
		return !v.IsNil() && n.element.hasZero(v.Elem())
	case kind == reflect.Map:
		return v.Len() > 0 // to look at its values would cost more than to look at the row
	default:
		for i := range v.Len() {
			if n.element.hasZero(v.Index(i)) {
				return true
			}
		}
	}
	return false
}

// `check` returns an error if JSON with exact names lacks a needed number of a type. The JSON is nil for an absent field.
func (n *needs) check(t reflect.Type, v rows.Value) error {
	isMissing := v == nil || v.IsNull()
	switch kind := t.Kind(); {
	case n.isNumber && isMissing:
		return &rows.Rejection{Reason: noNumber}
	case kind == reflect.Struct:
		return n.checkFields(v)
	case n.element == nil || isMissing:
		return nil
	case kind == reflect.Pointer:
		return n.element.check(t.Elem(), v)
	}
	members := rows.Elements(v)
	if t.Kind() == reflect.Map {
		members = rows.Fields(v)
	}
	for members.Next() {
		if err := n.element.check(t.Elem(), members.Value); err != nil {
			return err
		}
	}
	return nil
}

func (n *needs) checkFields(object rows.Value) error {
	var room [16]rows.Value
	found := slices.Grow(room[:0], len(n.fields))[:len(n.fields)]
	if object != nil && !object.IsNull() {
		for members := rows.Fields(object); members.Next(); {
			if i := slices.IndexFunc(n.fields, func(f neededField) bool { return f.name == string(members.Name) }); i >= 0 {
				found[i] = members.Value
			}
		}
	}
	for i, f := range n.fields {
		if err := f.check(f.Type, found[i]); err != nil {
			return rows.InColumn(f.name, err)
		}
	}
	return nil
}
