package jsoncodec

import (
	"math"
	"reflect"
	"time"
	"unicode/utf8"
	"unsafe"
)

// Intact recognizes the values of a flat struct that decoding their JSON would return unchanged. Such a value refers to no memory that
// could change, so it can be kept in place of its JSON.
type Intact[T any] struct {
	// `checked` lists the fields that do not always come back unchanged.
	checked []flatField
	// `frame` is the most bytes of JSON apart from the content of strings.
	frame int
}

// mostScalarBytes limits the JSON of a number or a time, with a comma. mostEscapeBytes limits the JSON for one byte of a string.
const mostScalarBytes, mostEscapeBytes = 40, 6

// NewIntact returns nil unless T is a flat struct whose JSON has all of its fields.
func NewIntact[T any]() *Intact[T] {
	t := traitsOf[T]()
	if t.flat == nil || len(t.flat.fields) != reflect.TypeFor[T]().NumField() {
		return nil
	}
	in := &Intact[T]{frame: len("{}")}
	for _, f := range t.flat.fields {
		in.frame += len(f.label) + mostScalarBytes
		if f.kind != flatBool && f.kind != flatInt32 && f.kind != flatInt64 {
			in.checked = append(in.checked, f)
		}
	}
	return in
}

// Check reports whether v would come back unchanged. If so, it also returns the total length of v's strings.
func (in *Intact[T]) Check(v *T) (textBytes int, intact bool) {
	for i := range in.checked {
		f := &in.checked[i]
		switch at := unsafe.Add(unsafe.Pointer(v), f.offset); f.kind {
		case flatString:
			textBytes += len(*(*string)(at))
			intact = utf8.ValidString(*(*string)(at))
		case flatFloat:
			x := *(*float64)(at)
			intact = math.Abs(x) <= math.MaxFloat64 && (x != 0 || !math.Signbit(x))
		case flatTime:
			t := *(*time.Time)(at)
			intact = t == t.UTC() && t.Year() >= 0 && t.Year() <= 9999 //nolint:staticcheck // the zone and the monotonic clock count here
		case flatBytes, flatNil:
			intact = *(*unsafe.Pointer)(at) == nil
		default:
			intact = false
		}
		if !intact {
			return 0, false
		}
	}
	return textBytes, true
}

// MostBytes returns an upper bound for the JSON of a value whose strings have the given total length.
func (in *Intact[T]) MostBytes(textBytes int) int { return in.frame + mostEscapeBytes*textBytes }
