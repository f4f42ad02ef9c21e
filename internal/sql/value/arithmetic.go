package value

import (
	"cmp"
	"math"
	"math/bits"

	"github.com/cockroachdb/apd/v3"
)

// AddInt returns a + b, and false if that overflows.
func AddInt(a, b int64) (int64, bool) {
	sum := a + b
	return sum, (sum^a)&(sum^b) >= 0
}

// SubInt returns a - b, and false if that overflows.
func SubInt(a, b int64) (int64, bool) {
	difference := a - b
	return difference, (a^b)&(a^difference) >= 0
}

// MulInt returns a * b, and false if that overflows.
func MulInt(a, b int64) (int64, bool) {
	high, low := bits.Mul64(uint64(a), uint64(b))
	return int64(low), int64(high)-a>>63&b-b>>63&a == int64(low)>>63
}

// divideRounding divides by a positive unit, and rounds halves away from zero.
func divideRounding(n, unit int64) int64 { return n/unit + n%unit*2/unit }

// smallAt returns the coefficient of a numeric at a scale that is at least its own, if 64 bits suffice.
func (v Value) smallAt(scale int) (int64, bool) {
	shift := scale - v.Scale()
	if v.form != formSmall || shift >= len(powersOfTen) {
		return 0, false
	}
	return MulInt(v.n, powersOfTen[shift])
}

// specialRank orders the special numerics around the finite ones, which have the rank 0.
func (v Value) specialRank() int {
	if v.IsSpecial() {
		return int(v.n)
	}
	return 0
}

// CompareNumerics orders two numerics. NaN is the greatest, and equals itself.
func CompareNumerics(a, b Value) int {
	scale := max(a.Scale(), b.Scale())
	m, aSmall := a.smallAt(scale)
	n, bSmall := b.smallAt(scale)
	switch {
	case aSmall && bSmall:
		return cmp.Compare(m, n)
	case a.IsSpecial() || b.IsSpecial():
		return cmp.Compare(a.specialRank(), b.specialRank())
	}
	var x, y apd.BigInt
	return a.Coefficient(&x, scale).Cmp(b.Coefficient(&y, scale))
}

// Neg returns the negative of a numeric.
func Neg(v Value) Value {
	if !v.IsNaN() {
		v.n = -v.n
	}
	return v
}

// Add returns the sum of two numerics.
func Add(a, b Value) (Value, error) {
	scale := max(a.Scale(), b.Scale())
	m, aSmall := a.smallAt(scale)
	n, bSmall := b.smallAt(scale)
	switch sum, ok := AddInt(m, n); {
	case aSmall && bSmall && ok:
		return Numeric(sum, scale), nil
	case a.IsNaN() || b.IsNaN():
		return NaN(), nil
	case a.IsSpecial() || b.IsSpecial():
		return InfiniteNumeric(cmp.Compare(a.specialRank(), -b.specialRank())), nil
	}
	var x, y apd.BigInt
	return LargeNumeric(x.Add(a.Coefficient(&x, scale), b.Coefficient(&y, scale)), scale)
}

// Sub returns the difference of two numerics.
func Sub(a, b Value) (Value, error) { return Add(a, Neg(b)) }

// Mul returns the product of two numerics.
func Mul(a, b Value) (Value, error) {
	scale := a.Scale() + b.Scale()
	switch product, ok := MulInt(a.n, b.n); {
	case ok && a.form == formSmall && b.form == formSmall && scale <= MaxScale:
		return Numeric(product, scale), nil
	case a.IsNaN() || b.IsNaN():
		return NaN(), nil
	case a.IsSpecial() || b.IsSpecial():
		return InfiniteNumeric(a.Sign() * b.Sign()), nil
	}
	var x, y apd.BigInt
	x.Mul(a.Coefficient(&x, a.Scale()), b.Coefficient(&y, b.Scale()))
	if scale > MaxScale {
		return Quotient(&x, PowerOfTen(scale-MaxScale), MaxScale, true)
	}
	return LargeNumeric(&x, scale)
}

// Quotient returns the numeric whose coefficient is x / y, either truncated or with halves rounded away from zero.
func Quotient(x, y *apd.BigInt, scale int, round bool) (Value, error) {
	var quotient, rest apd.BigInt
	quotient.QuoRem(x, y, &rest)
	if round && rest.Add(&rest, &rest).CmpAbs(y) >= 0 {
		quotient.Add(&quotient, rest.SetInt64(int64(x.Sign()*y.Sign())))
	}
	return LargeNumeric(&quotient, scale)
}

// Div returns the quotient of two numerics, with at least 16 significant digits and the scale that PostgreSQL chooses.
func Div(a, b Value) (Value, error) {
	if a.IsSpecial() || b.IsSpecial() {
		return DivTo(a, b, 0, true)
	}
	aWeight, aDigit := a.Leading()
	bWeight, bDigit := b.Leading()
	weight := aWeight - bWeight
	if aDigit <= bDigit {
		weight--
	}
	return DivTo(a, b, min(max(16-4*weight, a.Scale(), b.Scale()), 1000), true)
}

// DivTo returns the quotient of two numerics, rounded or truncated to a scale.
func DivTo(a, b Value, scale int, round bool) (Value, error) {
	switch {
	case a.IsNaN() || b.IsNaN() || a.IsSpecial() && b.IsSpecial():
		return NaN(), nil
	case b.n == 0:
		return Value{}, ErrDivisionByZero
	case a.IsSpecial():
		return InfiniteNumeric(a.Sign() * b.Sign()), nil
	case b.IsSpecial():
		return Numeric(0, 0), nil
	}
	shift := scale + b.Scale() - a.Scale()
	if a.form == formSmall && b.form == formSmall && shift >= 0 && shift < len(powersOfTen) {
		high, low := bits.Mul64(uint64(abs(a.n)), uint64(powersOfTen[shift]))
		if divisor := uint64(abs(b.n)); high < divisor/2 || high == 0 && low < 1<<62 {
			quotient, rest := bits.Div64(high, low, divisor)
			if round && 2*rest >= divisor {
				quotient++
			}
			if quotient <= math.MaxInt64 {
				return Numeric(int64(quotient)*int64(a.Sign()*b.Sign()), scale), nil
			}
		}
	}
	var x, y apd.BigInt
	return Quotient(a.Coefficient(&x, a.Scale()+max(shift, 0)), b.Coefficient(&y, b.Scale()+max(-shift, 0)), scale, round)
}

// Mod returns the remainder of two numerics, which has the sign of a.
func Mod(a, b Value) (Value, error) {
	switch {
	case b.n == 0 && !a.IsNaN():
		return Value{}, ErrDivisionByZero
	case a.IsSpecial() || b.IsNaN():
		return NaN(), nil
	case b.IsSpecial():
		return a, nil
	}
	scale := max(a.Scale(), b.Scale())
	var x, y apd.BigInt
	return LargeNumeric(x.Rem(a.Coefficient(&x, scale), b.Coefficient(&y, scale)), scale)
}

// Round rounds a numeric to a scale, which may be negative. Halves go away from zero.
func Round(v Value, scale int) (Value, error) { return rescale(v, scale, true) }

// Trunc truncates a numeric to a scale, which may be negative.
func Trunc(v Value, scale int) (Value, error) { return rescale(v, scale, false) }

func rescale(v Value, scale int, round bool) (Value, error) {
	scale = min(scale, MaxScale)
	dropped := v.Scale() - scale
	var x apd.BigInt
	switch {
	case dropped == 0 || v.IsSpecial():
		return v, nil
	case dropped < 0:
		if n, ok := v.smallAt(scale); ok {
			return Numeric(n, scale), nil
		}
		return LargeNumeric(v.Coefficient(&x, scale), scale)
	case dropped > 20+3*len(v.s): // more digits than v has
		return Numeric(0, max(scale, 0)), nil
	case v.form != formSmall || scale < 0 || dropped >= len(powersOfTen):
		return Quotient(v.Coefficient(&x, v.Scale()), PowerOfTen(dropped), scale, round)
	case round:
		return Numeric(divideRounding(v.n, powersOfTen[dropped]), scale), nil
	}
	return Numeric(v.n/powersOfTen[dropped], scale), nil
}

// Rounded returns the integer that is nearest to a numeric, if that has at most 64 bits.
func (v Value) Rounded() (int64, bool) {
	v, _ = Round(v, 0)
	if v == Numeric(math.MinInt64, 0) {
		return math.MinInt64, true
	}
	return v.Small()
}
