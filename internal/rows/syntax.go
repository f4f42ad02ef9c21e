package rows

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// The skip functions validate the JSON that starts at b[i]. They return the index after that JSON, or one of these codes.
const (
	badSyntax = -1 - iota
	badUTF8
	badDepth
)

var errSyntax = Reject("the text is not valid JSON")

func syntaxError(code int) error {
	switch code {
	case badUTF8:
		return ErrNotUTF8
	case badDepth:
		return ErrTooDeep
	}
	return errSyntax
}

// `at` returns b[i], or 0 if i is past the end.
func at(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

func isDigit(c byte) bool { return c-'0' <= 9 }

func skipSpace(b []byte, i int) int {
	for i < len(b) && b[i] <= ' ' && (b[i] == ' ' || b[i] == '\n' || b[i] == '\t' || b[i] == '\r') {
		i++
	}
	return i
}

func skipDigits(b []byte, i int) int {
	for i < len(b) && isDigit(b[i]) {
		i++
	}
	return i
}

// skipPlain skips ASCII that needs no escape, eight bytes at a time.
func skipPlain(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		if m := unplain(binary.LittleEndian.Uint64(b[i:])); m != 0 {
			return i + bits.TrailingZeros64(m)/8
		}
	}
	for i < len(b) && b[i]-' ' < utf8.RuneSelf-' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// unplain returns a word whose lowest set bit is in the first byte of w that is not ASCII or needs an escape in JSON. It returns 0 if w
// has no such byte.
func unplain(w uint64) uint64 {
	return (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & (ones * 0x80)
}

func skipString(b []byte, i int) int {
	for i++; ; {
		i = skipPlain(b, i)
		switch c := at(b, i); {
		case c == '"':
			return i + 1
		case c >= utf8.RuneSelf:
			_, n := utf8.DecodeRune(b[i:])
			if n == 1 {
				return badUTF8
			}
			i += n
		case c == '\\' && unescaped[at(b, i+1)] != 0:
			i += 2
		case codeUnit(b[i:]) >= 0:
			i += 6
		default:
			return badSyntax
		}
	}
}

func skipNumber(b []byte, i int) int {
	if at(b, i) == '-' {
		i++
	}
	start := i
	if i = skipDigits(b, i); i == start || b[start] == '0' && i > start+1 {
		return badSyntax
	}
	if at(b, i) == '.' && isDigit(at(b, i+1)) {
		i = skipDigits(b, i+2)
	}
	if at(b, i)|0x20 == 'e' {
		i++
		if at(b, i) == '+' || at(b, i) == '-' {
			i++
		}
		if !isDigit(at(b, i)) {
			return badSyntax
		}
		i = skipDigits(b, i)
	}
	return i
}

func skipWord(b []byte, i int, word string) int {
	if len(b)-i < len(word) || string(b[i:i+len(word)]) != word {
		return badSyntax
	}
	return i + len(word)
}

// skipValue skips a value that is nested in `depth` objects or arrays.
func skipValue(b []byte, i, depth int) int {
	switch at(b, i) {
	case '"':
		return skipString(b, i)
	case '{':
		return skipMembers(b, i, depth+1, '}')
	case '[':
		return skipMembers(b, i, depth+1, ']')
	case 't':
		return skipWord(b, i, "true")
	case 'f':
		return skipWord(b, i, "false")
	case 'n':
		return skipWord(b, i, "null")
	}
	return skipNumber(b, i)
}

// skipName skips a field's name and colon. It also returns the index after the name's closing quote.
func skipName(b []byte, i int) (end, next int) {
	if at(b, i) != '"' {
		return 0, badSyntax
	}
	if end = skipString(b, i); end < 0 {
		return 0, end
	}
	if i = skipSpace(b, end); at(b, i) != ':' {
		return 0, badSyntax
	}
	return end, skipSpace(b, i+1)
}

func skipMembers(b []byte, i, depth int, closing byte) int {
	if depth > MaxDepth {
		return badDepth
	}
	if i = skipSpace(b, i+1); at(b, i) == closing {
		return i + 1
	}
	for {
		if closing == '}' {
			if _, i = skipName(b, i); i < 0 {
				return i
			}
		}
		if i = skipValue(b, i, depth); i < 0 {
			return i
		}
		if i = skipSpace(b, i); at(b, i) == closing {
			return i + 1
		} else if at(b, i) != ',' {
			return badSyntax
		}
		i = skipSpace(b, i+1)
	}
}
