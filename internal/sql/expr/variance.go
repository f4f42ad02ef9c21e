package expr

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"slices"

	"github.com/cockroachdb/apd/v3"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// statistic is the variance of a population or of a sample, or the square root of that variance.
type statistic struct{ sample, root bool }

var statistics = map[string]statistic{
	"var_pop":     {},
	"var_samp":    {sample: true},
	"variance":    {sample: true},
	"stddev_pop":  {root: true},
	"stddev_samp": {sample: true, root: true},
	"stddev":      {sample: true, root: true},
}

var statisticOverloads = each(integers+" numeric", "T: numeric") + ", " + each(floats, "T: float8")

// variance keeps the exact sums of the values and of their squares. Each value is an integer times the unit of its class c. That unit is
// 10^-c for a numeric, and 2^(32c) times the smallest float for a float.
type variance struct {
	statistic
	argument planv1.Kind
	// Only `sums` counts the values.
	sums, squares tally
}

func (s *variance) Add(v value.Value, weight int64) {
	switch n, small := v.Small(); {
	case isInteger(s.argument):
		s.addSmall(0, v.Int(), weight)
	case isFloat(s.argument):
		s.addFloat(v.Float(), weight)
	case small:
		s.addSmall(int64(v.Scale()), n, weight)
	case v.IsSpecial():
		s.sums.add(classNaN, 0, weight)
	default:
		s.addLarge(int64(v.Scale()), v.Coefficient(new(apd.BigInt), v.Scale()), weight)
	}
}

func (s *variance) addSmall(class, n, weight int64) {
	square, fits := value.MulInt(n, n)
	if !fits {
		s.addLarge(class, apd.NewBigInt(n), weight)
		return
	}
	s.sums.add(class, n, weight)
	s.squares.entry(class).add(square, weight)
}

// addLarge overwrites n.
func (s *variance) addLarge(class int64, n *apd.BigInt, weight int64) {
	s.squares.entry(class).addLarge(new(apd.BigInt).Mul(n, n), weight)
	e := s.sums.entry(class)
	e.count += weight
	e.addLarge(n, weight)
}

func (s *variance) addFloat(f float64, weight int64) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		s.sums.add(classNaN, 0, weight)
		return
	}
	raw := math.Float64bits(math.Abs(f))
	exponent := max(raw>>52, 1) - 1
	n := apd.NewBigInt(int64(raw-exponent<<52) * int64(floatSign(f)))
	s.addLarge(int64(exponent/floatDigitBits), n.Lsh(n, uint(exponent%floatDigitBits)), weight)
}

// Append writes the length of the sums as a uvarint, then the sums, and then the squares.
func (s *variance) Append(dst []byte) []byte {
	start := len(dst)
	dst = s.sums.Append(dst)
	var length [binary.MaxVarintLen64]byte
	dst = slices.Insert(dst, start, binary.AppendUvarint(length[:0], uint64(len(dst)-start))...)
	return s.squares.Append(dst)
}

func (s *variance) Merge(encoded []byte) error {
	length, size := binary.Uvarint(encoded)
	if size <= 0 || length > uint64(len(encoded)-size) {
		return errDamagedAccumulator
	}
	encoded = encoded[size:]
	return errors.Join(s.sums.Merge(encoded[:length]), s.squares.Merge(encoded[length:]))
}

func (s *variance) Result() (value.Value, error) {
	count, special := s.sums.census()
	switch {
	case count <= 0 || count == 1 && s.sample:
		return null, nil
	case special != 0 && isFloat(s.argument):
		return value.Float(math.NaN()), nil
	case special != 0:
		return value.NaN(), nil
	case isFloat(s.argument):
		return s.floatResult(count)
	}
	return s.numericResult(count)
}

// fraction returns the exact variance in a common unit, squared. `unit` returns the unit of a class as a multiple of the common one.
func (s *variance) fraction(count int64, unit func(class int64) *apd.BigInt) (numerator, denominator *apd.BigInt) {
	var sum, squares, part apd.BigInt
	for _, e := range s.sums {
		factor := unit(e.class)
		sum.Add(&sum, part.Mul(e.sum(&part), factor))
		square := s.squares.entry(e.class)
		square.settle()
		part.Mul(square.sum(&part), factor)
		squares.Add(&squares, part.Mul(&part, factor))
	}
	n := apd.NewBigInt(count)
	squares.Mul(&squares, n)
	squares.Sub(&squares, sum.Mul(&sum, &sum))
	if s.sample {
		count--
	}
	return &squares, n.Mul(n, apd.NewBigInt(count))
}

// numericResult rounds as PostgreSQL does: the variance as a quotient, and then the root of that quotient to the same scale.
func (s *variance) numericResult(count int64) (value.Value, error) {
	largest := max(int(s.sums[len(s.sums)-1].class), 0)
	x, y := s.fraction(count, func(class int64) *apd.BigInt { return value.PowerOfTen(largest - int(class)) })
	if x.Sign() <= 0 {
		return value.Numeric(0, 0), nil
	}
	scale := quotientScale(x, 2*largest, y)
	x.Mul(x, value.PowerOfTen(scale))
	y.Mul(y, value.PowerOfTen(2*largest))
	halveUp(x.Quo(x.Lsh(x, 1), y))
	if s.root {
		x.Mul(x, value.PowerOfTen(scale))
		halveUp(x.Sqrt(x.Lsh(x, 2)))
	}
	return value.LargeNumeric(x, scale)
}

// halveUp turns the whole part of twice a number into the integer that is nearest to that number.
func halveUp(z *apd.BigInt) { z.Rsh(z.Add(z, apd.NewBigInt(1)), 1) }

const maxQuotientScale = 1000

// quotientScale returns the scale of the quotient of x / 10^scale and y. The dividend may exceed the limits of a numeric. It then has so
// many digits that the quotient gets no further decimals.
func quotientScale(x *apd.BigInt, scale int, y *apd.BigInt) int {
	dividend, err := value.LargeNumeric(x, scale)
	if err != nil {
		return min(scale, maxQuotientScale)
	}
	divisor, _ := value.LargeNumeric(y, 0)      // a product of two counts
	quotient, _ := value.Div(dividend, divisor) // no larger than the dividend
	return quotient.Scale()
}

// floatResult returns the float that is nearest to the exact result.
func (s *variance) floatResult(count int64) (value.Value, error) {
	smallest := s.sums[0].class
	x, y := s.fraction(count, func(class int64) *apd.BigInt {
		return new(apd.BigInt).Lsh(apd.NewBigInt(1), uint((class-smallest)*floatDigitBits))
	})
	if x.Sign() <= 0 {
		return value.Float(0), nil
	}
	const extraBits = 256 // y has less than 128 bits, so even the root keeps 64
	exponent := 2*(int(smallest)*floatDigitBits+smallestExponent) - extraBits
	digits, rest := new(big.Int).QuoRem(x.Lsh(x, extraBits).MathBigInt(), y.MathBigInt(), new(big.Int))
	exact := rest.Sign() == 0
	if s.root {
		root := new(big.Int).Sqrt(digits)
		exact = exact && rest.Mul(root, root).Cmp(digits) == 0
		digits = root
		exponent /= 2
	}
	if !exact { // the truncated digits must not look like a tie
		digits.SetBit(digits, 0, 1)
	}
	result := new(big.Float).SetInt(digits)
	nearest, _ := result.SetMantExp(result, exponent).Float64()
	return checkedFloat(float8, nearest, false, true)
}
