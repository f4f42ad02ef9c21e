package jsoncodec

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
	"unsafe"
)

// AppendFlat is like Append, but only for a flat struct, and with the given encoding of []byte. It returns false for any other value.
func AppendFlat[T any](dst []byte, v T, appendBytes func(dst, b []byte) []byte) ([]byte, bool) {
	return traitsOf[T]().flat.tryEncode(dst, unsafe.Pointer(&v), appendBytes)
}

// tryEncode appends the struct at the given address, and reports whether it was flat. If appendBytes is nil, a []byte must be nil too.
func (s *flatStruct) tryEncode(dst []byte, from unsafe.Pointer, appendBytes func(dst, b []byte) []byte) ([]byte, bool) {
	if s == nil || !s.encodes.worthTrying() {
		return nil, false
	}
	out, flat := s.encode(dst, from, appendBytes)
	s.encodes.note(flat)
	return out, flat
}

// `encode` returns false if a value needs an escape or an exponent, or cannot be represented in JSON.
func (s *flatStruct) encode(dst []byte, from unsafe.Pointer, appendBytes func(dst, b []byte) []byte) ([]byte, bool) {
	dst = append(dst, '{')
	begin := len(dst)
	for i := range s.fields {
		f, ok := &s.fields[i], true
		at := unsafe.Add(from, f.offset)
		if f.omitEmpty && f.isEmpty(at) {
			continue
		}
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		dst = append(dst, f.label...)
		start := len(dst)
		switch f.kind {
		case flatString:
			dst = append(append(dst, '"'), *(*string)(at)...)
			ok = needsNoEscape(dst[start+1:])
			dst = append(dst, '"')
		case flatNumber:
			if dst = append(dst, *(*string)(at)...); len(dst) == start {
				return nil, false
			}
			_, n := plainFloat(dst[start:])
			ok = start+n == len(dst)
		case flatTime:
			text, err := (*time.Time)(at).AppendText(append(dst, '"'))
			dst, ok = append(text, '"'), err == nil
		case flatBytes, flatNil:
			if *(*unsafe.Pointer)(at) == nil {
				dst = append(dst, "null"...)
			} else if ok = f.kind == flatBytes && appendBytes != nil; ok {
				dst = appendBytes(dst, *(*[]byte)(at))
			}
		case flatInt32:
			dst = strconv.AppendInt(dst, int64(*(*int32)(at)), 10)
		case flatInt64:
			dst = strconv.AppendInt(dst, *(*int64)(at), 10)
		case flatBool:
			dst = strconv.AppendBool(dst, *(*bool)(at))
		case flatFloat:
			size := math.Abs(*(*float64)(at))
			dst, ok = strconv.AppendFloat(dst, *(*float64)(at), 'f', -1, 64), size == 0 || 1e-6 <= size && size < 1e21
		}
		if !ok {
			return nil, false
		}
	}
	return append(dst, '}'), true
}

// isEmpty reports whether the option omitempty leaves the field out. It misses an empty slice or map that is not nil, which is not flat.
func (f *flatField) isEmpty(at unsafe.Pointer) bool {
	switch f.kind {
	case flatString, flatNumber:
		return *(*string)(at) == ""
	case flatBool:
		return !*(*bool)(at)
	case flatInt32:
		return *(*int32)(at) == 0
	case flatInt64:
		return *(*int64)(at) == 0
	case flatFloat:
		return *(*float64)(at) == 0
	case flatBytes:
		return len(*(*[]byte)(at)) == 0
	case flatNil:
		return *(*unsafe.Pointer)(at) == nil
	}
	return false
}

// escapedASCII marks the printable characters that encoding/json escapes.
var escapedASCII = [256]bool{'"': true, '\\': true, '<': true, '>': true, '&': true}

func needsNoEscape(text []byte) bool {
	for ; len(text) >= 8; text = text[8:] { // skips ASCII that needs no escape
		w := binary.LittleEndian.Uint64(text)
		quoteOrAmpersand, bracket, backslash := (w|ones*4)^ones*'&', (w|ones*2)^ones*'>', w^ones*'\\'
		if (w|(w-ones*' ')|(quoteOrAmpersand-ones)|(bracket-ones)|(backslash-ones))&(ones*0x80) != 0 {
			break
		}
	}
	var all byte
	for _, c := range text {
		all |= c
		if c < ' ' || escapedASCII[c] {
			return false
		}
	}
	return all < utf8.RuneSelf || utf8.Valid(text) && !bytes.Contains(text, []byte("\u2028")) && !bytes.Contains(text, []byte("\u2029"))
}
