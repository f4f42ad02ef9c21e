package statecodec

import "reflect"

// copier makes deep copies of the values of a copyable type.
type copier[T any] struct {
	// `room` is the variable into which values are copied. `shared` lists the parts of that variable that refer to other memory.
	room   *T
	shared []sharedPart
}

func newCopier[T any]() copier[T] {
	room := new(T)
	return copier[T]{room: room, shared: sharedParts(reflect.ValueOf(room).Elem())}
}

// `copy` puts a deep copy of v into c.room, and reports whether that took more than an assignment.
func (c *copier[T]) copy(v *T) (shares bool) {
	*c.room = *v
	for _, p := range c.shared {
		if !p.value.IsZero() {
			p.unshare(p.value)
			shares = true
		}
	}
	return shares
}

// Unsharer returns a function that replaces a value with a deep copy, for use instead of encoding and decoding it. The result is nil if T
// cannot be copied, or if its encoding would leave out a field. The function is not safe for concurrent use.
func Unsharer[T any]() func(*T) {
	t := reflect.TypeFor[T]()
	if !copyable(t, nil) || !keepsAllFields(t) {
		return nil
	}
	c := newCopier[T]()
	return func(v *T) {
		if len(c.shared) > 0 && c.copy(v) {
			*v = *c.room
		}
	}
}

// keepsAllFields reports whether the JSON of a copyable type has all of the type's fields.
func keepsAllFields(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return keepsAllFields(t.Elem())
	case reflect.Struct:
		if t == timeType {
			return true
		}
		for f := range t.Fields() {
			if !decoded(f) || f.Tag.Get("json") == "-" || !keepsAllFields(f.Type) {
				return false
			}
		}
	}
	return true
}
