package jsoncodec

import (
	"encoding/binary"
	"math/bits"
	"time"
	"unicode/utf8"
)

// `ones` has a 1 in each byte of a word.
const ones = 0x0101010101010101

// unplain returns a word whose lowest set bit is in the first byte of w that is not ASCII or needs an escape. It returns 0 if w has no
// such byte.
func unplain(w uint64) uint64 {
	return (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & (ones * 0x80)
}

// The following functions read the value at the start of b, which is not empty. They return the value's length, or 0 if the value
// is not plain.

func plainString(b []byte) int {
	i := 1
	for ; i+8 <= len(b); i += 8 { // skips ASCII that needs no escape
		if m := unplain(binary.LittleEndian.Uint64(b[i:])); m != 0 {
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
	if len(b) <= n || b[0] != '"' {
		return time.Time{}, 0
	}
	// The masks have a 1 for each digit of "2006-01-", "01-02T15" and "15:04:05".
	first, okFirst := pairsOf(b[1:9], 0x2d_3030_2d_30303030, 0x00_0101_00_01010101)
	second, okSecond := pairsOf(b[6:14], 0x3030_54_3030_2d_3030, 0x0101_00_0101_00_0101)
	clock, okClock := pairsOf(b[12:20], 0x3030_3a_3030_3a_3030, 0x0101_00_0101_00_0101)
	year, month, day := 100*uint32(byte(first))+uint32(byte(first>>16)), uint32(byte(second)), uint32(byte(second>>24))
	hours, minutes, seconds := int64(byte(clock)), int64(byte(clock>>24)), int64(byte(clock>>48))
	if !okFirst || !okSecond || !okClock || month-1 > 11 || day < 1 || hours > 23 || minutes > 59 || seconds > 59 {
		return time.Time{}, 0
	}
	nanos := int64(0)
	if n+1 < len(b) && b[n] == '.' && b[n+1]-'0' <= 9 {
		unit := uint32(1e8)
		for n++; n < len(b) && b[n]-'0' <= 9; n, unit = n+1, unit/10 {
			nanos += int64(b[n]-'0') * int64(unit)
		}
	}
	days := daysBefore(year, month) + int64(day-1)
	if n+1 >= len(b) || b[n] != 'Z' || b[n+1] != '"' || day > 28 && days >= daysBefore(year, month+1) {
		return time.Time{}, 0
	}
	return time.Unix(((24*days+hours)*60+minutes)*60+seconds, nanos).UTC(), n + 2
}

// pairsOf reports whether eight bytes equal `zero` except for the digits that the mask selects. Each byte of the result is the number
// of two digits that starts there.
func pairsOf(b []byte, zero, mask uint64) (pairs uint64, ok bool) {
	v := binary.LittleEndian.Uint64(b) ^ zero
	return 10*v + v>>8, (v|(v+ones*0x7f-9*mask))&(ones*0x80) == 0
}

// daysBefore returns the days from 1970 to the start of a month between 1 and 13. It counts in years that begin with March, from the year
// -400 on.
func daysBefore(year, month uint32) int64 {
	const before1970 = 865565
	year += 400
	if month < 3 {
		year, month = year-1, month+12
	}
	return int64(365*year+year/4-year/100+year/400+(153*(month-3)+2)/5) - before1970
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
