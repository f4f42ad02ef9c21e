package rows

import (
	"encoding/binary"
	"math/bits"
)

// The functions in this file print eight characters at a time. A word holds them with the first character in its lowest byte.

// `ones` has a 1 in each byte of a word.
const ones = 0x0101010101010101

// appendWord appends the first n characters of a word. It may change up to eight bytes after the end of dst.
func appendWord(dst []byte, word uint64, n int) []byte {
	return binary.LittleEndian.AppendUint64(dst, word)[:len(dst)+n]
}

// eightDigits returns the digits of a number below 1e8, with leading zeros, as bytes from 0 to 9.
func eightDigits(n uint32) uint64 {
	fours := uint64(n/1e4) | uint64(n%1e4)<<32
	hundreds := fours * 10486 >> 20 & 0x7f_0000_007f // divides both halves by 100
	pairs := hundreds | (fours-100*hundreds)<<16
	tens := pairs * 103 >> 10 & 0xf_000f_000f_000f // divides all quarters by 10
	return tens | (pairs-10*tens)<<8
}

// appendScaled appends n with a decimal point before its last `scale` digits. `scale` is between 1 and 18.
func appendScaled(dst []byte, n int64, scale int) []byte {
	rest := uint64(n)
	if n < 0 {
		dst, rest = append(dst, '-'), -rest
	}
	if whole := 8 - scale; rest < 1e8 && whole > 0 {
		digits := eightDigits(uint32(rest))
		zeros, text := min(bits.TrailingZeros64(digits)/8, whole-1), digits+ones*'0'
		dst = append(appendWord(dst, text>>(8*zeros&63), whole-zeros), '.')
		return appendWord(dst, text>>(8*whole&63), scale)
	}
	var text [20]byte
	i, point := len(text), len(text)-scale-1
	for rest > 0 || i >= point {
		i--
		if i == point {
			text[i] = '.'
		} else {
			text[i], rest = '0'+byte(rest%10), rest/10
		}
	}
	return append(dst, text[i:]...)
}

// appendClock appends the rest of a time's JSON string, from the second of the day on.
func appendClock(dst []byte, second, nanos uint32, kind Kind) []byte {
	const midnight = 0x3030_3a_3030_3a_3030 // 00:00:00
	pairs := uint64(second/3600) | uint64(second/60%60)<<24 | uint64(second%60)<<48
	tens := pairs * 103 >> 10 & 0xf_00000f_00000f
	dst = appendWord(dst, midnight+tens+(pairs-10*tens)<<8, 8)
	if nanos != 0 {
		digits := eightDigits(nanos % 1e8)
		n := 8 - bits.LeadingZeros64(digits)/8/3*3 // trailing zeros are dropped in threes
		dst = appendWord(append(dst, '.', '0'+byte(nanos/1e8)), digits+ones*'0', n)
	}
	if kind == Instant {
		dst = append(dst, 'Z')
	}
	return append(dst, '"')
}
