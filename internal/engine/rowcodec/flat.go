package rowcodec

import (
	"reflect"
	"regexp"
	"strconv"
	"sync"
	"unicode/utf8"
	"unsafe"
)

// flatStruct decodes the rows that a node makes for the columns of a plain struct: all fields in their order, without spaces, escapes or
// nulls. It needs no look-up of names, and one allocation for all strings. Any other row is left to the general decoder.
type flatStruct []flatField

type flatField struct {
	// label comes before the value, as in `,"name":`.
	label  string
	kind   reflect.Kind
	offset uintptr
}

var (
	flatStructs sync.Map // by reflect.Type
	plainName   = regexp.MustCompile(`^[\w -]+$`)
)

// flatOf returns nil unless t is a struct whose own fields all are strings, booleans, int, int64 or float64.
func flatOf(t reflect.Type) flatStruct {
	s, known := flatStructs.Load(t)
	if !known {
		s, _ = flatStructs.LoadOrStore(t, newFlat(t))
	}
	return s.(flatStruct)
}

func newFlat(t reflect.Type) (s flatStruct) {
	if t.Kind() != reflect.Struct || decodesItself(t) {
		return nil
	}
	before, seen := "{", map[string]bool{}
	for _, f := range fieldsOf(t) {
		kind := f.Type.Kind()
		if kind == reflect.Int && strconv.IntSize == 64 {
			kind = reflect.Int64
		}
		plain := kind == reflect.String || kind == reflect.Bool || kind == reflect.Int64 || kind == reflect.Float64
		if !plain || f.Type.PkgPath() != "" || len(f.Index) > 1 || f.quoted || seen[f.name] || !plainName.MatchString(f.name) {
			return nil
		}
		s, before, seen[f.name] = append(s, flatField{before + `"` + f.name + `":`, kind, f.Offset}), ",", true
	}
	return s
}

// decode fills the struct at to, and reports whether the row had the expected form.
func (s flatStruct) decode(row []byte, to unsafe.Pointer) bool {
	type textField struct {
		offset uintptr
		length int
	}
	text, texts := make([]byte, 0, 256), make([]textField, 0, 8)
	for i := range s {
		f, n := &s[i], 0
		if len(row) <= len(f.label) || string(row[:len(f.label)]) != f.label {
			return false
		}
		row = row[len(f.label):]
		switch at := unsafe.Add(to, f.offset); f.kind {
		case reflect.String:
			if n = plainString(row); n > 0 {
				text, texts = append(text, row[1:n-1]...), append(texts, textField{f.offset, n - 2})
			}
		case reflect.Bool:
			*(*bool)(at), n = plainBool(row)
		case reflect.Int64:
			*(*int64)(at), n = plainInt(row)
		default:
			*(*float64)(at), n = plainFloat(row)
		}
		if row = row[n:]; n == 0 {
			return false
		}
	}
	all := string(text)
	for _, f := range texts {
		*(*string)(unsafe.Add(to, f.offset)), all = all[:f.length], all[f.length:]
	}
	return string(row) == "}"
}

// The following functions read the value at the start of b, which is not empty. They return its length, or 0 if it is not plain.

func plainString(b []byte) int {
	var bits byte
	for i, c := range b[1:] {
		if bits |= c; c == '"' && b[0] == '"' && (bits < utf8.RuneSelf || utf8.Valid(b[:i+1])) {
			return i + 2
		}
		if c < ' ' || c == '\\' || c == '"' {
			break
		}
	}
	return 0
}

func plainBool(b []byte) (bool, int) {
	switch {
	case len(b) >= 4 && string(b[:4]) == "true":
		return true, 4
	case len(b) >= 5 && string(b[:5]) == "false":
		return false, 5
	}
	return false, 0
}

func plainInt(b []byte) (v int64, n int) {
	sign, first := int64(1), 0
	if b[0] == '-' {
		sign, first = -1, 1
	}
	for n = first; n < len(b) && b[n]-'0' <= 9; n++ {
		v = 10*v + int64(b[n]-'0')
	}
	if digits := n - first; digits == 0 || digits > 18 || digits > 1 && b[first] == '0' {
		return 0, 0
	}
	return sign * v, n
}

// plainFloat takes up to 15 digits. They and their power of ten are exact as floats, so the quotient is correctly rounded.
func plainFloat(b []byte) (float64, int) {
	whole, n := plainInt(b)
	digits, scale := max(whole, -whole), 1.0
	if n > 0 && n+1 < len(b) && b[n] == '.' && b[n+1]-'0' <= 9 {
		for n++; n < len(b) && b[n]-'0' <= 9; n++ {
			digits, scale = 10*digits+int64(b[n]-'0'), 10*scale
		}
	}
	if n > 15 {
		return 0, 0
	}
	if b[0] == '-' {
		scale = -scale
	}
	return float64(digits) / scale, n
}
