package rows

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"strconv"
)

// MaxDigits is the limit for both the digit count and the exponent of a decimal, so that a number such as "1e999999999" cannot
// exhaust memory.
const MaxDigits = 1000

// Number is an exact decimal number: Digits divided by ten to the power of Scale.
type Number struct {
	Negative bool
	Digits   []byte // ASCII without leading zeros; empty for zero
	Scale    int
}

// Bool converts true and false, also as text.
func (c *Converter) Bool(v Value) (bool, error) {
	switch string(c.bare(v)) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, v.Unexpected("true or false")
}

// Int converts a whole number that fits a signed integer of the given bit width. It accepts 3, "3", 3.0 and 3e0.
func (c *Converter) Int(v Value, bits int) (int64, error) {
	n, ok := smallInt(v)
	if !ok {
		text, err := c.whole(v)
		if err != nil {
			return 0, err
		}
		n, err = strconv.ParseInt(string(text), 10, 64)
		ok = err == nil
	}
	if !ok || n<<(64-bits)>>(64-bits) != n {
		return 0, Reject("the number does not fit an integer of %d bits", bits)
	}
	return n, nil
}

// Uint converts a whole number that fits an unsigned integer of the given bit width.
func (c *Converter) Uint(v Value, bits int) (uint64, error) {
	text, err := c.whole(v)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(string(text), 10, bits)
	if err != nil {
		return 0, Reject("the number does not fit an unsigned integer of %d bits", bits)
	}
	return n, nil
}

// smallInt parses at most 18 digits, which cannot overflow.
func smallInt(b []byte) (n int64, ok bool) {
	sign := int64(1)
	if at(b, 0) == '-' {
		sign, b = -1, b[1:]
	}
	for _, c := range b {
		if !isDigit(c) {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return sign * n, len(b) > 0 && len(b) <= 18
}

// `whole` returns the sign and digits of a number without a fraction.
func (c *Converter) whole(v Value) ([]byte, error) {
	n, ok := c.number(c.bare(v))
	if !ok {
		return nil, v.Unexpected("an integer")
	}
	if zeros := len(n.Digits) - len(bytes.TrimRight(n.Digits, "0")); len(n.Digits) > 0 && zeros < n.Scale {
		return nil, Reject("expected an integer, got a number with a fraction")
	}
	c.text = n.rescale(0).AppendPlain(c.text[:0])
	return c.text, nil
}

// Float converts a number, "NaN", "Infinity" or "-Infinity" to a float of 32 or 64 bits.
func (c *Converter) Float(v Value, bits int) (float64, error) {
	text := c.bare(v)
	f, err := strconv.ParseFloat(string(text), bits)
	if errors.Is(err, strconv.ErrRange) {
		return 0, Reject("the number does not fit a float of %d bits", bits)
	}
	if err != nil || v.IsText() && bytes.ContainsAny(text, "xX_") {
		return 0, v.Unexpected("a number")
	}
	return f, nil
}

// Decimal converts a number without passing through a float, and rounds the number half away from zero to `scale`. If `precision`
// is 0, the number keeps its own scale, which is then not negative.
func (c *Converter) Decimal(v Value, precision, scale int) (Number, error) {
	n, ok := c.number(c.bare(v))
	if !ok {
		return n, v.Unexpected("a decimal number of at most 1000 digits")
	}
	if precision == 0 {
		return n.rescale(max(n.Scale, 0)), nil
	}
	if n = n.rescale(scale); len(n.Digits) > precision {
		return n, Reject("the number does not fit DECIMAL(%d, %d)", precision, scale)
	}
	return n, nil
}

func (c *Converter) number(b []byte) (n Number, ok bool) {
	n.Negative = at(b, 0) == '-'
	if n.Negative || at(b, 0) == '+' {
		b = b[1:]
	}
	if cap(c.scratch) == 0 {
		c.scratch = make([]byte, 0, 64) // with room for rescale
	}
	i := skipDigits(b, 0)
	c.scratch = append(c.scratch[:0], b[:i]...)
	if at(b, i) == '.' {
		end := skipDigits(b, i+1)
		c.scratch, n.Scale, i = append(c.scratch, b[i+1:end]...), end-i-1, end
	}
	if i < len(b) {
		exponent, err := strconv.Atoi(string(b[i+1:]))
		if b[i]|0x20 != 'e' || err != nil || exponent > MaxDigits || exponent < -MaxDigits {
			return n, false
		}
		n.Scale -= exponent
	}
	for n.Digits = c.scratch; at(n.Digits, 0) == '0'; {
		n.Digits = n.Digits[1:]
	}
	return n, len(c.scratch) > 0 && len(n.Digits)-min(n.Scale, 0) <= MaxDigits && n.Scale <= MaxDigits
}

// rescale rounds or extends the digits in place.
func (n Number) rescale(scale int) Number {
	keep := len(n.Digits) + scale - n.Scale
	switch {
	case keep < 0 || len(n.Digits) == 0:
		n.Digits = n.Digits[:0]
	case keep >= len(n.Digits):
		n.Digits = appendZeros(n.Digits, keep-len(n.Digits))
	case n.Digits[keep] >= '5':
		n.Digits = increment(n.Digits[:keep])
	default:
		n.Digits = n.Digits[:keep]
	}
	return Number{n.Negative && len(n.Digits) > 0, n.Digits, scale}
}

func increment(digits []byte) []byte {
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i]++
		if digits[i] <= '9' {
			return digits
		}
		digits[i] = '0'
	}
	return appendZeros(append(digits[:0], '1'), len(digits))
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}

// AppendPlain appends the number without quotes or an exponent: -12.50.
func (n Number) AppendPlain(dst []byte) []byte {
	if n.Negative {
		dst = append(dst, '-')
	}
	switch whole := len(n.Digits) - n.Scale; {
	case n.Scale <= 0 && len(n.Digits) == 0:
		return append(dst, '0')
	case n.Scale <= 0:
		return appendZeros(append(dst, n.Digits...), -n.Scale)
	case whole <= 0:
		return append(appendZeros(append(dst, "0."...), -whole), n.Digits...)
	default:
		return append(append(append(dst, n.Digits[:whole]...), '.'), n.Digits[whole:]...)
	}
}

// Unscaled returns the digits, at most 18 of them, as a signed integer.
func (n Number) Unscaled() int64 {
	unscaled, _ := smallInt(n.Digits)
	if n.Negative {
		return -unscaled
	}
	return unscaled
}

// AppendBinary appends the digits as a big-endian two's complement integer of at least `size` bytes. Avro and Parquet store
// decimals this way.
func (n Number) AppendBinary(dst []byte, size int) []byte {
	var b []byte // the bytes of the number; for a negative number, the bytes of its complement
	var fill byte
	if n.Negative {
		fill = 0xff
	}
	if magnitude, _ := smallInt(n.Digits); len(n.Digits) <= 18 {
		b = bytes.TrimLeft(binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(magnitude)-uint64(fill&1)), "\x00")
	} else {
		large, _ := new(big.Int).SetString(string(n.Digits), 10)
		b = large.Sub(large, big.NewInt(int64(fill&1))).Bytes()
	}
	if len(b) == 0 || b[0] >= 0x80 {
		size = max(size, len(b)+1)
	}
	for range size - len(b) {
		dst = append(dst, fill)
	}
	for _, c := range b {
		dst = append(dst, c^fill)
	}
	return dst
}

// AppendDecimal appends an unscaled integer as the JSON string of a decimal.
func AppendDecimal(dst []byte, unscaled int64, scale int) []byte {
	if 0 < scale && scale <= 18 {
		return append(appendScaled(append(dst, '"'), unscaled, scale), '"')
	}
	return appendDigits(dst, strconv.AppendInt(make([]byte, 0, 20), unscaled, 10), scale)
}

func appendDigits(dst, signed []byte, scale int) []byte {
	n := Number{signed[0] == '-', signed, scale}
	if n.Negative || signed[0] == '0' {
		n.Digits = signed[1:]
	}
	return append(n.AppendPlain(append(dst, '"')), '"')
}

// AppendBinaryDecimal appends a big-endian two's complement as the JSON string of a decimal.
func AppendBinaryDecimal(dst, b []byte, scale int) ([]byte, error) {
	for len(b) > 8 && b[0] == byte(int8(b[1])>>7) {
		b = b[1:]
	}
	if len(b) > MaxDigits/2 || scale > MaxDigits || scale < -MaxDigits {
		return dst, Reject("the decimal has more than %d digits", MaxDigits)
	}
	if len(b) <= 8 {
		unscaled := int64(int8(at(b, 0)) >> 7)
		for _, c := range b {
			unscaled = unscaled<<8 | int64(c)
		}
		return AppendDecimal(dst, unscaled, scale), nil
	}
	large := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		large.Sub(large, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return appendDigits(dst, large.Append(nil, 10), scale), nil
}

// AppendFloat appends the shortest JSON that gives the same float of 32 or 64 bits. A whole number ends in ".0", so that the number
// stays a float in Python.
func AppendFloat(dst []byte, f float64, bits int) []byte {
	const scale, unit = 4, 1e4
	switch size := math.Abs(f); {
	case bits == 64 && 0 < size && size < 1e11 && math.RoundToEven(f*unit)/unit == f: // no other number of up to 15 digits rounds to this float
		n, digits := int64(math.RoundToEven(f*unit)), scale
		for ; digits > 1 && n%10 == 0; digits-- {
			n /= 10
		}
		return appendScaled(dst, n, digits)
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	case size >= 1e16 || size != 0 && size < 1e-6:
		return strconv.AppendFloat(dst, f, 'e', -1, bits)
	case f == math.Trunc(f):
		return append(strconv.AppendFloat(dst, f, 'f', -1, bits), ".0"...)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}
