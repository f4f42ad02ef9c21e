package jsoncodec

import (
	"encoding/binary"
	"math/bits"
	"time"
	"unicode/utf8"
)

// `ones` has a 1 in each byte of a word.
const ones = 0x0101010101010101

// The following functions read the value at the start of b, which is not empty. They return the value's length, or 0 if the value
// is not plain.

func plainString(b []byte) int {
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

// plainNull reads null.
func plainNull(b []byte) int {
	if len(b) >= 4 && string(b[:4]) == "null" {
		return 4
	}
	return 0
}

// plainScalar reads a value of any of the kinds above.
func plainScalar(b []byte) (n int) {
	switch b[0] {
	case '"':
		n = plainString(b)
	case 't', 'f':
		_, n = plainBool(b)
	case 'n':
		n = plainNull(b)
	default:
		_, n = plainFloat(b)
	}
	return n
}
