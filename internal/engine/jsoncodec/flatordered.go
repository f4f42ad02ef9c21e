package jsoncodec

import (
	"encoding/binary"
	"math/bits"
	"unsafe"
)

// Most objects have their members in the order of the struct's fields, and no spaces. The functions in this file read such members
// eight bytes at a time.

// `lead` is the text between two values of such an object, as in `,"name":`.
type lead struct {
	text string
	// `words` holds the first 16 bytes of the text, and `masks` selects those.
	words, masks [2]uint64
}

func newLead(text string) lead {
	l := lead{text: text}
	for i := range min(len(text), 16) {
		l.words[i/8] |= uint64(text[i]) << (i % 8 * 8)
		l.masks[i/8] |= 0xff << (i % 8 * 8)
	}
	return l
}

// `words` is a text of at least eight bytes.
type words struct {
	first unsafe.Pointer
	// `last` is the position of the last eight bytes.
	last uint
}

// `at` returns the eight bytes at any position, with zeros for those after the end.
func (t words) at(i uint) uint64 {
	if i <= t.last {
		return binary.LittleEndian.Uint64((*[8]byte)(unsafe.Add(t.first, i))[:])
	}
	return binary.LittleEndian.Uint64((*[8]byte)(unsafe.Add(t.first, t.last))[:]) >> (8 * (i - t.last))
}

// `from` returns the text from a position on.
func (t words) from(i uint) []byte { return unsafe.Slice((*byte)(t.first), t.last+8)[i:] }

// decodeOrdered reads the leading members of an object for as long as they match the struct's fields. It returns the number of those
// members, and the position after the last one.
func (s *flatStruct) decodeOrdered(b []byte, to unsafe.Pointer, texts *sharedStrings) (done int, end uint) {
	if len(b) < 8 {
		return 0, 0
	}
	t := words{unsafe.Pointer(&b[0]), uint(len(b) - 8)}
	for i := range s.fields {
		f := &s.fields[i]
		l := &f.lead
		at := end + uint(len(l.text))
		if at >= t.last+8 || t.at(end)&l.masks[0] != l.words[0] || t.at(end+8)&l.masks[1] != l.words[1] ||
			len(l.text) > 16 && string(t.from(end)[:len(l.text)]) != l.text {
			return i, end
		}
		n := 0
		switch w, field := t.at(at), unsafe.Add(to, f.offset); f.kind {
		case flatString:
			n = texts.setASCII(f.offset, t, at)
		case flatInt64:
			if *(*int64)(field), n = shortInt(w); n == 0 {
				*(*int64)(field), n = longInt(w, t.at(at+8))
			}
		case flatInt32:
			var v int64
			v, n = shortInt(w)
			*(*int32)(field) = int32(v)
		case flatBool:
			*(*bool)(field), n = shortBool(w)
		case flatFloat:
			*(*float64)(field), n = shortFloat(w)
		case flatNumber:
			n = texts.setDecimal(f.offset, w, t.at(at+1))
		}
		if n == 0 {
			n = f.decode(t.from(at), to, texts)
		}
		if n == 0 {
			return i, end
		}
		end = at + uint(n)
	}
	return len(s.fields), end
}

// shortNumber returns the length of the number without a sign at the start of a word, and the length of its whole part. The first is 0
// unless the word also has the byte after the number.
func shortNumber(w uint64) (n, whole int) {
	others := nonDigits(w)
	whole = bits.TrailingZeros64(others) / 8
	n = whole
	if byte(w>>(8*whole&63)) == '.' {
		n = bits.TrailingZeros64(others&(others-1)) / 8
	}
	if whole == 0 || n == 8 || n == whole+1 || whole > 1 && byte(w) == '0' {
		return 0, 0
	}
	return n, whole
}

// nonDigits sets the highest bit of each byte that is not a digit.
func nonDigits(w uint64) uint64 {
	v := w ^ ones*'0'
	return (v | (v&(ones*0x7f) + ones*0x76)) & (ones * 0x80)
}

// valueOf returns the value of the first n digits of a word.
func valueOf(w uint64, n int) int64 {
	v := w & (ones * 0xf) << ((64 - 8*n) & 63)
	v = v * (10<<8 + 1) >> 8 & 0x00ff00ff00ff00ff
	v = v * (100<<16 + 1) >> 16 & 0x0000ffff0000ffff
	return int64(v * (10000<<32 + 1) >> 32)
}

// shortInt is like plainInt for a number of up to seven digits and no sign at the start of a word.
func shortInt(w uint64) (int64, int) {
	n := bits.TrailingZeros64(nonDigits(w)) / 8
	if n%8 == 0 || n > 1 && byte(w) == '0' {
		return 0, 0
	}
	return valueOf(w, n), n
}

var wholePowersOfTen = [8]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7}

// longInt is like shortInt for a number of 8 to 15 digits, such as a time in ms, at the start of two words.
func longInt(first, second uint64) (int64, int) {
	n := bits.TrailingZeros64(nonDigits(second)) / 8
	if nonDigits(first) != 0 || n == 8 || byte(first) == '0' {
		return 0, 0
	}
	if n == 0 {
		return valueOf(first, 8), 8
	}
	return valueOf(first, 8)*wholePowersOfTen[n&7] + valueOf(second, n), 8 + n
}

// shortBool is like plainBool for the start of a word.
func shortBool(w uint64) (bool, int) {
	const textFalse, textTrue = 0x65736c6166, 0x65757274
	isTrue := w >> 4 & 1 // a bit in which t and f differ
	n := 5 - isTrue
	if w&(1<<(8*n)-1) != textFalse^(textFalse^textTrue)*isTrue {
		return false, 0
	}
	return isTrue != 0, int(n)
}

var powersOfTen = [8]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7}

// shortFloat is like plainFloat for a number of up to seven characters and no sign at the start of a word.
func shortFloat(w uint64) (float64, int) {
	n, whole := shortNumber(w)
	if n == 0 {
		return 0, 0
	}
	before, decimals := uint64(1)<<(8*whole&63)-1, max(n-whole-1, 0)
	return float64(valueOf(w&before|w>>8&^before, whole+decimals)) / powersOfTen[decimals&7], n
}

// setDecimal is like setASCII for a short number in quotes. The word `inside` starts one byte after the word `quoted`.
func (s *sharedStrings) setDecimal(offset uintptr, quoted, inside uint64) int {
	n, _ := shortNumber(inside)
	if n == 0 || byte(quoted) != '"' || byte(inside>>(8*n&63)) != '"' || s.count == len(s.fields) || s.bytes+8 > sharedBytes {
		return 0
	}
	binary.LittleEndian.PutUint64(s.text[s.bytes:], inside)
	s.add(offset, n)
	return n + 2
}

// setASCII is like `set` for the JSON string at a position, and returns the string's length with its quotes. It returns 0 and
// sets nothing unless the string is ASCII, has no escapes, and fits.
func (s *sharedStrings) setASCII(offset uintptr, t words, at uint) int {
	if byte(t.at(at)) != '"' || s.count == len(s.fields) {
		return 0
	}
	for to := uint(s.bytes); to <= sharedBytes-8; to, at = to+8, at+8 {
		w := t.at(at + 1)
		binary.LittleEndian.PutUint64(s.text[to:], w)
		m := unplain(w)
		if m == 0 {
			continue
		}
		first := bits.TrailingZeros64(m) / 8
		if byte(w>>(8*first&63)) != '"' {
			break
		}
		n := int(to) + first - s.bytes
		s.add(offset, n)
		return n + 2
	}
	return 0
}
