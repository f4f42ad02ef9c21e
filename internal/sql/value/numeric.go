package value

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/apd/v3"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// The limits of a numeric, in digits before and after the point.
const (
	MaxWholeDigits = 131072
	MaxScale       = 16383
)

var powersOfTen = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18}

// NaN returns the numeric NaN.
func NaN() Value { return Value{n: 2, form: formSpecial} }

// InfiniteNumeric returns the infinite numeric with the sign 1 or -1. For the sign 0 it returns NaN.
func InfiniteNumeric(sign int) Value {
	if sign == 0 {
		return NaN()
	}
	return Value{n: int64(sign), form: formSpecial}
}

// Numeric returns coefficient / 10^scale, for a scale from 0 to MaxScale.
func Numeric(coefficient int64, scale int) Value {
	if coefficient == math.MinInt64 {
		return Value{s: "\x80\x00\x00\x00\x00\x00\x00\x00", n: -1, aux: int32(scale), form: formLarge}
	}
	return Value{n: coefficient, aux: int32(scale), form: formSmall}
}

// LargeNumeric returns coefficient / 10^scale, or ErrNumericRange. The scale may be negative.
func LargeNumeric(coefficient *apd.BigInt, scale int) (Value, error) {
	if scale < 0 {
		coefficient, scale = new(apd.BigInt).Mul(coefficient, PowerOfTen(-scale)), 0
	}
	if scale > MaxScale || coefficient.BitLen() > 3*MaxWholeDigits && coefficient.CmpAbs(PowerOfTen(MaxWholeDigits+scale)) >= 0 {
		return Value{}, ErrNumericRange
	}
	if coefficient.IsInt64() {
		return Numeric(coefficient.Int64(), scale), nil
	}
	return Value{s: string(coefficient.Bytes()), n: int64(coefficient.Sign()), aux: int32(scale), form: formLarge}, nil
}

var largePowersOfTen = func() (powers [64]*apd.BigInt) {
	powers[0] = apd.NewBigInt(1)
	for i := 1; i < len(powers); i++ {
		powers[i] = new(apd.BigInt).Mul(powers[i-1], apd.NewBigInt(10))
	}
	return powers
}()

// PowerOfTen returns 10^n, which the caller must not change.
func PowerOfTen(n int) *apd.BigInt {
	if n < len(largePowersOfTen) {
		return largePowersOfTen[n]
	}
	return new(apd.BigInt).Exp(apd.NewBigInt(10), apd.NewBigInt(int64(n)), nil)
}

// IsNaN reports whether a numeric is NaN.
func (v Value) IsNaN() bool { return v.form == formSpecial && v.n == 2 }

// IsSpecial reports whether a numeric is NaN or infinite.
func (v Value) IsSpecial() bool { return v.form == formSpecial }

// Sign returns the sign of a numeric. NaN is positive.
func (v Value) Sign() int { return cmp.Compare(v.n, 0) }

// Scale returns the number of decimals of a numeric.
func (v Value) Scale() int { return int(v.aux) }

// Small returns the coefficient of a numeric, if the numeric is finite and the coefficient has at most 63 bits.
func (v Value) Small() (int64, bool) { return v.n, v.form == formSmall }

// Coefficient sets z to a finite numeric times 10^scale, and returns z. The scale must be at least that of v.
func (v Value) Coefficient(z *apd.BigInt, scale int) *apd.BigInt {
	z.SetInt64(v.n)
	if v.form == formLarge {
		z.SetBytes([]byte(v.s))
		if v.n < 0 {
			z.Neg(z)
		}
	}
	if scale > v.Scale() && v.n != 0 {
		z.Mul(z, PowerOfTen(scale-v.Scale()))
	}
	return z
}

// AppendDigits appends the digits of a finite numeric, without sign, point or leading zeros.
func (v Value) AppendDigits(dst []byte) []byte {
	if v.form == formSmall {
		return strconv.AppendInt(dst, abs(v.n), 10)
	}
	return append(dst, new(apd.BigInt).SetBytes([]byte(v.s)).String()...)
}

// WholeDigits returns the n for which 10^(n-1) <= |v| < 10^n. The numeric is finite, and not zero.
func (v Value) WholeDigits() int {
	var buffer [20]byte
	return len(v.AppendDigits(buffer[:0])) - v.Scale()
}

// Leading returns the exponent and the first digit of a finite numeric in base 10,000. PostgreSQL derives scales from them.
func (v Value) Leading() (weight int, digit int64) {
	if v.n == 0 {
		return 0, 0
	}
	var buffer [24]byte
	digits := v.AppendDigits(buffer[:0])
	exponent := len(digits) - v.Scale() - 1
	return exponent >> 2, digitsValue(string(append(digits, "000"...)[:exponent&3+1]))
}

func appendNumeric(dst []byte, v Value) []byte {
	if v.IsNaN() {
		return append(dst, "NaN"...)
	}
	if v.n < 0 {
		dst = append(dst, '-')
	}
	if v.IsSpecial() {
		return append(dst, "Infinity"...)
	}
	var buffer [20]byte
	digits := v.AppendDigits(buffer[:0])
	for range v.Scale() + 1 - len(digits) {
		dst = append(dst, '0')
	}
	dst = append(dst, digits...)
	if v.aux > 0 {
		dst = slices.Insert(dst, len(dst)-v.Scale(), '.')
	}
	return dst
}

func parseSpecial(text string) (Value, bool) {
	c := cursor{text}
	sign := c.sign()
	if (c.word("inf") || c.word("infinity")) && c.rest == "" && !isSpace(text[1]) {
		return InfiniteNumeric(int(sign)), true
	}
	return NaN(), strings.EqualFold(text, "nan")
}

// ParseNumeric reads a decimal number, NaN or an infinity.
func ParseNumeric(text string) (Value, error) {
	c := cursor{trim(text)}
	sign := c.sign()
	whole := c.take(isDigit)
	c.skip('.')
	decimals := c.take(isDigit)
	if whole == "" && decimals == "" {
		if special, ok := parseSpecial(trim(text)); ok {
			return special, nil
		}
		return Value{}, syntaxError(planv1.Kind_KIND_NUMERIC, text)
	}
	scale := len(decimals)
	if c.skip('e') || c.skip('E') {
		exponent, err := strconv.ParseInt(c.rest, 10, 31)
		if errors.Is(err, strconv.ErrRange) {
			return Value{}, ErrNumericRange
		}
		if err != nil {
			return Value{}, syntaxError(planv1.Kind_KIND_NUMERIC, text)
		}
		scale -= int(exponent)
	} else if c.rest != "" {
		return Value{}, syntaxError(planv1.Kind_KIND_NUMERIC, text)
	}
	if len(whole)+len(decimals) < len(powersOfTen) && scale >= 0 && scale <= MaxScale {
		return Numeric(sign*(digitsValue(whole)*powersOfTen[len(decimals)]+digitsValue(decimals)), scale), nil
	}
	return numericOfDigits(sign, strings.TrimLeft(whole+decimals, "0"), scale)
}

func numericOfDigits(sign int64, digits string, scale int) (Value, error) {
	if digits == "" {
		sign, digits, scale = 1, "0", max(scale, 0)
	}
	if scale > MaxScale || len(digits)-scale > MaxWholeDigits {
		return Value{}, ErrNumericRange
	}
	var z apd.BigInt
	z.SetString(digits, 10)
	if sign < 0 {
		z.Neg(&z)
	}
	return LargeNumeric(&z, scale)
}

func fitNumeric(t *planv1.Type, v Value, _ bool) (Value, error) {
	precision, scale := PrecisionAndScale(*t.Modifier)
	v, err := Round(v, scale)
	if err != nil || v.IsNaN() || v.form == formSmall && abs(v.n) < powersOfTen[min(max(precision, 0), 18)] {
		return v, err
	}
	if v.IsSpecial() || v.WholeDigits() > precision-scale {
		return Value{}, Errorf(CodeOutOfRange, "numeric field overflow: a numeric(%d,%d) must be less than 10^%d", precision, scale, precision-scale)
	}
	return v, nil
}
