package rowcodec

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"time"
	"unicode/utf8"
	"unsafe"
)

// flatStruct decodes the rows that a node produces for the columns of a plain struct. Such rows list all fields in order, without
// spaces, escapes or nulls. The decoder looks up no names, and allocates once for all strings. Any other row is left to the general
// decoder.
type flatStruct []flatField

type flatField struct {
	// `label` is the text that precedes the value, as in `,"name":`.
	label    string
	kind     flatKind
	optional bool
	offset   uintptr
}

type flatKind byte

const (
	flatString flatKind = iota
	flatBool
	flatInt32
	flatInt64
	flatFloat
	flatNumber
	flatTime
	flatBytes // is only encoded
)

var flatKinds = map[reflect.Type]flatKind{
	reflect.TypeFor[string](): flatString, reflect.TypeFor[bool](): flatBool, reflect.TypeFor[float64](): flatFloat,
	reflect.TypeFor[int32](): flatInt32, reflect.TypeFor[int](): flatInt64, reflect.TypeFor[int64](): flatInt64,
	reflect.TypeFor[json.Number](): flatNumber, reflect.TypeFor[time.Time](): flatTime, reflect.TypeFor[[]byte](): flatBytes,
}

var (
	flatStructs sync.Map // by reflect.Type
	plainName   = regexp.MustCompile(`^[\w -]+$`)
)

// flatOf returns the flatStruct for t. It returns nil unless t is a struct whose own fields all have a type listed in flatKinds.
func flatOf(t reflect.Type) flatStruct {
	s, known := flatStructs.Load(t)
	if !known {
		s, _ = flatStructs.LoadOrStore(t, newFlat(t))
	}
	return s.(flatStruct)
}

func newFlat(t reflect.Type) (s flatStruct) {
	if t.Kind() != reflect.Struct || decodesItself(t) || encodesItself(t) || slices.ContainsFunc(reflect.VisibleFields(t), isEmbedded) {
		return nil
	}
	before, seen := "{", map[string]bool{}
	for _, f := range fieldsOf(t) {
		kind, plain := flatKinds[f.Type]
		if kind == flatInt64 && f.Type.Size() == 4 {
			kind = flatInt32
		}
		if !plain || f.quoted || seen[f.name] || !plainName.MatchString(f.name) {
			return nil
		}
		s, before, seen[f.name] = append(s, flatField{before + `"` + f.name + `":`, kind, f.optional(), f.Offset}), ",", true
	}
	return s
}

func isEmbedded(f reflect.StructField) bool { return f.Anonymous }

// `decode` fills the struct at the given address, and reports whether the row had the expected form.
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
		case flatString:
			if n = plainString(row); n > 0 {
				text, texts = append(text, row[1:n-1]...), append(texts, textField{f.offset, n - 2})
			}
		case flatNumber:
			var digits []byte
			digits, n = plainNumber(row)
			text, texts = append(text, digits...), append(texts, textField{f.offset, len(digits)})
		case flatTime:
			if *(*time.Time)(at), n = plainInstant(row); n > 0 {
				break
			}
			if n = plainString(row); n > 0 && (*time.Time)(at).UnmarshalText(row[1:n-1]) != nil {
				return false
			}
		case flatInt32:
			var v int64
			if v, n = plainInt(row); int64(int32(v)) != v {
				return false
			}
			*(*int32)(at) = int32(v)
		case flatBool:
			*(*bool)(at), n = plainBool(row)
		case flatInt64:
			*(*int64)(at), n = plainInt(row)
		case flatFloat:
			*(*float64)(at), n = plainFloat(row)
		}
		row = row[n:]
		if n == 0 {
			return false
		}
	}
	all := string(text)
	for _, f := range texts {
		*(*string)(unsafe.Add(to, f.offset)), all = all[:f.length], all[f.length:]
	}
	return string(row) == "}"
}

// The following functions read the value at the start of b, which is not empty. They return the value's length, or 0 if the value
// is not plain.

func plainString(b []byte) int {
	const ones = 0x0101010101010101
	i := 1
	for ; i+8 <= len(b); i += 8 { // skips ASCII that needs no escape
		w := binary.LittleEndian.Uint64(b[i:])
		if m := (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & (ones * 0x80); m != 0 {
			i += bits.TrailingZeros64(m) / 8
			break
		}
	}
	var all byte
	for ; i < len(b) && b[i] != '"' && b[i] >= ' ' && b[i] != '\\'; i++ {
		all |= b[i]
	}
	if i == len(b) || b[i] != '"' || b[0] != '"' || all >= utf8.RuneSelf && !utf8.Valid(b[:i]) {
		return 0
	}
	return i + 1
}

// plainNumber reads a number with or without quotes, and also returns its text.
func plainNumber(b []byte) ([]byte, int) {
	if b[0] != '"' || len(b) == 1 {
		_, n := plainFloat(b)
		return b[:n], n
	}
	if _, n := plainFloat(b[1:]); n > 0 && n+1 < len(b) && b[n+1] == '"' {
		return b[1 : n+1], n + 2
	}
	return nil, 0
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

// plainFloat reads a number of up to 15 digits. Both the digits and the power of ten are exact as floats, so the quotient is
// correctly rounded.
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

// plainInstant reads a time in UTC, in the format that nodes write.
func plainInstant(b []byte) (time.Time, int) {
	n := len(`"2006-01-02T15:04:05`)
	if len(b) <= n || b[0] != '"' || b[5] != '-' || b[8] != '-' || b[11] != 'T' || b[14] != ':' || b[17] != ':' {
		return time.Time{}, 0
	}
	pair := func(i int) int {
		if tens, ones := b[i]-'0', b[i+1]-'0'; tens <= 9 && ones <= 9 {
			return int(10*tens + ones)
		}
		return 10_000 // too large for any part
	}
	year, month, day, hour, minute, second, nanos := 100*pair(1)+pair(3), pair(6), pair(9), pair(12), pair(15), pair(18), 0
	if n+1 < len(b) && b[n] == '.' && b[n+1]-'0' <= 9 {
		unit := uint32(1e8)
		for n++; n < len(b) && b[n]-'0' <= 9; n, unit = n+1, unit/10 {
			nanos += int(b[n]-'0') * int(unit)
		}
	}
	t := time.Date(year, time.Month(month), day, hour, minute, second, nanos, time.UTC)
	if n+1 >= len(b) || b[n] != 'Z' || b[n+1] != '"' || year > 9999 || month < 1 || month > 12 || day < 1 || hour > 23 || minute > 59 || second > 59 ||
		day > 28 && t.Day() != day {
		return time.Time{}, 0
	}
	return t, n + 2
}
