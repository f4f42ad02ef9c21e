package jsoncodec

import (
	"time"
	"unicode/utf8"
	"unsafe"
)

// DecodeFlat is like Decode, but only for a flat struct, which must be empty. For any other type or text it returns false, and may have
// set some fields. It also does so if a number or a boolean without the option omitempty is null or absent.
func DecodeFlat[T any](b []byte, v *T) bool {
	return traitsOf[T]().flatRow.tryDecode(b, unsafe.Pointer(v))
}

// tryDecode fills the empty struct at the given address, and reports whether the text was flat. If not, it may have set some fields.
func (s *flatStruct) tryDecode(b []byte, to unsafe.Pointer) bool {
	if s == nil || !s.decodes.worthTrying() {
		return false
	}
	flat := s.decode(b, to)
	s.decodes.note(flat)
	return flat
}

// sharedBytes limits the strings that share one allocation, because each of them keeps all others in memory.
const sharedBytes = 256

// sharedStrings collects the short strings of a struct.
type sharedStrings struct {
	text         [sharedBytes]byte
	fields       [16]struct{ offset, length uint32 }
	bytes, count int
}

// `set` sets the string at an offset in the struct, now or in `finish`.
func (s *sharedStrings) set(to unsafe.Pointer, offset uintptr, text []byte) {
	if s.bytes+len(text) > sharedBytes || s.count == len(s.fields) {
		*(*string)(unsafe.Add(to, offset)) = string(text)
		return
	}
	s.add(offset, copy(s.text[s.bytes:], text))
}

// `add` gives the next n bytes of the text to the string at an offset.
func (s *sharedStrings) add(offset uintptr, n int) {
	s.fields[s.count].offset, s.fields[s.count].length = uint32(offset), uint32(n)
	s.bytes += n
	s.count++
}

func (s *sharedStrings) finish(to unsafe.Pointer) {
	all := string(s.text[:s.bytes])
	for _, f := range s.fields[:s.count] {
		*(*string)(unsafe.Add(to, f.offset)) = all[:f.length]
		all = all[f.length:]
	}
}

// `decode` accepts members in any order, and one space after each colon and comma.
func (s *flatStruct) decode(b []byte, to unsafe.Pointer) bool {
	if len(b) < 2 || b[0] != '{' || b[len(b)-1] != '}' {
		return false
	}
	var texts sharedStrings
	next, end := s.decodeOrdered(b, to, &texts)
	b = b[end:]
	if len(b) == 0 || end > 0 && len(b) > 1 && b[0] != ',' {
		return false
	}
	if s.needsLater && next < len(s.fields) {
		return false
	}
	seen := uint64(1)<<next - 1 // has a bit for each of the first 64 fields
	for len(b) > 1 {
		b = afterSpace(b[1:]) // the final brace stays, so b is never empty
		index, n := s.member(b, next)
		if n == 0 || n == len(b) {
			return false
		}
		b = afterSpace(b[n:])
		if index < 0 {
			n = plainScalar(b)
		} else if index < next && (index >= 64 || seen>>index&1 != 0) {
			return false // the key may be repeated
		} else {
			next, seen = max(next, index+1), seen|1<<index
			n = s.fields[index].decode(b, to, &texts)
		}
		if n == 0 || n >= len(b) || b[n] != ',' && n != len(b)-1 {
			return false
		}
		b = b[n:]
	}
	texts.finish(to)
	return seen&s.needed == s.needed
}

func afterSpace(b []byte) []byte {
	if b[0] == ' ' {
		return b[1:]
	}
	return b
}

// `member` reads a key and its colon. It returns the index of the key's field, or -1 if there is none. The field at the index `likely` is
// tried first. The length is 0 if the key is not plain, or differs from a field's name only by case and punctuation.
func (s *flatStruct) member(b []byte, likely int) (index, length int) {
	start := firstWord(b)
	for range s.fields {
		if likely == len(s.fields) {
			likely = 0
		}
		f := &s.fields[likely]
		if n := len(f.label); start&f.mask == f.start && (n <= 8 || len(b) >= n && string(b[8:n]) == f.label[8:]) {
			return likely, n
		}
		likely++
	}
	n := plainString(b)
	if n == 0 || n == len(b) || b[n] != ':' {
		return -1, 0
	}
	key := unsafe.String(&b[1], n-2)
	if utf8.RuneCountInString(key) != len(key) {
		return -1, 0
	}
	for i := range s.fields {
		if hasSameLetters(s.fields[i].name, key) {
			return -1, 0
		}
	}
	return -1, n + 1
}

// hasSameLetters reports whether two ASCII names may differ only in case, spaces, dots, hyphens and underscores.
func hasSameLetters(a, b string) bool {
	for i, j := 0, 0; ; i, j = i+1, j+1 {
		i, j = nextLetter(a, i), nextLetter(b, j)
		if i == len(a) || j == len(b) {
			return i == len(a) && j == len(b)
		}
		if a[i]|0x20 != b[j]|0x20 {
			return false
		}
	}
}

func nextLetter(name string, i int) int {
	for i < len(name) && (name[i] == '_' || name[i] <= '.') {
		i++
	}
	return i
}

// `decode` reads the field's value, and returns its length, or 0 if the value is not plain.
func (f *flatField) decode(b []byte, to unsafe.Pointer, texts *sharedStrings) (n int) {
	if b[0] == 'n' && !f.needed {
		return plainNull(b)
	}
	switch at := unsafe.Add(to, f.offset); f.kind {
	case flatString:
		if n = plainString(b); n > 2 {
			texts.set(to, f.offset, b[1:n-1])
		}
	case flatNumber:
		var digits []byte
		if digits, n = plainNumber(b); n > 0 {
			texts.set(to, f.offset, digits)
		}
	case flatTime:
		if *(*time.Time)(at), n = plainInstant(b); n > 0 {
			break
		}
		if n = plainString(b); n > 0 && (*time.Time)(at).UnmarshalText(b[1:n-1]) != nil {
			return 0
		}
	case flatInt32:
		var v int64
		if v, n = plainInt(b); int64(int32(v)) != v {
			return 0
		}
		*(*int32)(at) = int32(v)
	case flatBool:
		*(*bool)(at), n = plainBool(b)
	case flatInt64:
		*(*int64)(at), n = plainInt(b)
	case flatFloat:
		*(*float64)(at), n = plainFloat(b)
	}
	return n
}
