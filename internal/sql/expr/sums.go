package expr

import (
	"math"
	"math/big"
	"math/bits"
	"slices"

	"github.com/cockroachdb/apd/v3"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// The classes of values that a tally only counts. They are stored.
const (
	classNaN           = -1
	classInfinity      = -2
	classMinusInfinity = -3
	classMinusZero     = -4
)

func infiniteClass(positive bool) int64 {
	if positive {
		return classInfinity
	}
	return classMinusInfinity
}

// census returns the number of values, and the sum of those that are NaN or infinite. It settles the entries.
func (t *tally) census() (count int64, special float64) {
	for _, e := range t.settled() {
		count += e.count
		switch e.class {
		case classNaN:
			special = math.NaN()
		case classInfinity:
			special += math.Inf(1)
		case classMinusInfinity:
			special += math.Inf(-1)
		}
	}
	return count, special
}

// boolTally has the classes 0 and 1.
type boolTally struct {
	tally
	decisive bool
}

func (b *boolTally) Add(v value.Value, weight int64) { b.add(v.Int(), 0, weight) }

func (b *boolTally) Result() (value.Value, error) {
	switch entries := b.settled(); len(entries) {
	case 0:
		return null, nil
	case 1:
		return value.Bool(entries[0].class == 1), nil
	}
	return value.Bool(b.decisive), nil
}

// numericSum has a class for each scale, because a sum has the largest scale of the values that remain.
type numericSum struct {
	tally
	average bool
}

func (s *numericSum) Add(v value.Value, weight int64) {
	switch n, small := v.Small(); {
	case small:
		s.add(int64(v.Scale()), n, weight)
	case v.IsNaN():
		s.add(classNaN, 0, weight)
	case v.IsSpecial():
		s.add(infiniteClass(v.Sign() > 0), 0, weight)
	default:
		e := s.entry(int64(v.Scale()))
		e.count += weight
		e.addLarge(v.Coefficient(new(apd.BigInt), v.Scale()), weight)
	}
}

func (s *numericSum) Result() (value.Value, error) {
	count, special := s.census()
	switch {
	case count == 0:
		return null, nil
	case special != 0:
		return value.InfiniteNumeric(int(floatSign(special))), nil
	}
	var total, part apd.BigInt
	scale := s.tally[len(s.tally)-1].class
	for _, e := range s.tally {
		total.Add(&total, part.Mul(e.sum(&part), value.PowerOfTen(int(scale-e.class))))
	}
	sum, err := value.LargeNumeric(&total, int(scale))
	if err != nil || !s.average {
		return sum, err
	}
	return value.Div(sum, value.Numeric(count, 0))
}

// sum sets z to the sum of a settled entry, and returns z.
func (e *entry) sum(z *apd.BigInt) *apd.BigInt {
	if e.large != nil {
		return z.Set(e.large)
	}
	return z.SetInt64(e.small)
}

type integerSum struct {
	numericSum
	result planv1.Kind
}

func (s *integerSum) Add(v value.Value, weight int64) { s.add(0, v.Int(), weight) }

func (s *integerSum) Result() (value.Value, error) {
	if entries := s.settled(); s.result == bigint && len(entries) == 1 {
		return checkedInt(bigint, entries[0].small, entries[0].large == nil)
	}
	return s.numericSum.Result()
}

// floatSum adds up floats as exact multiples of the smallest one. The class n has the digit n of these multiples, in base 2^32.
type floatSum struct {
	tally
	average bool
	result  planv1.Kind
}

const (
	floatDigitBits   = 32
	smallestExponent = -1074
)

func (s *floatSum) Add(v value.Value, weight int64) {
	switch f := v.Float(); {
	case math.IsNaN(f):
		s.add(classNaN, 0, weight)
	case math.IsInf(f, 0):
		s.add(infiniteClass(f > 0), 0, weight)
	case f == 0 && math.Signbit(f):
		s.add(classMinusZero, 0, weight)
	default:
		raw := math.Float64bits(math.Abs(f))
		exponent := max(raw>>52, 1) - 1
		high, low := bits.Mul64(raw-exponent<<52, 1<<(exponent%floatDigitBits))
		class, signed := int64(exponent/floatDigitBits), weight*int64(floatSign(f))
		s.add(0, 0, weight)
		for i, digit := range [...]uint64{low & math.MaxUint32, low >> floatDigitBits, high} {
			s.entry(class+int64(i)).add(int64(digit), signed)
		}
	}
}

func (s *floatSum) Result() (value.Value, error) {
	count, special := s.census()
	switch {
	case count == 0:
		return null, nil
	case special != 0:
		return value.Float(special), nil
	case !s.average && len(s.tally) == 1 && s.tally[0].class == classMinusZero:
		return value.Float(math.Copysign(0, -1)), nil
	}
	var total, part apd.BigInt
	for _, e := range s.tally {
		total.Add(&total, part.Lsh(e.sum(&part), uint(max(e.class, 0)*floatDigitBits)))
	}
	exact := new(big.Float).SetInt(total.MathBigInt())
	sum, _ := exact.SetMantExp(exact, smallestExponent).Float64()
	if s.result == float4 {
		single, _ := exact.Float32()
		sum = float64(single)
	}
	if s.average {
		sum /= float64(count)
	}
	return checkedFloat(s.result, sum, false, true)
}

// intervalSum has the classes 0, 1 and 2 for microseconds, days and months. Only the first of them counts the values.
type intervalSum struct {
	tally
	average bool
}

func (s *intervalSum) Add(v value.Value, weight int64) {
	i := v.Interval()
	if i.Infinite() != 0 {
		s.add(infiniteClass(i.Infinite() > 0), 0, weight)
		return
	}
	s.add(0, i.Micros, weight)
	s.entry(1).add(i.Days, weight)
	s.entry(2).add(i.Months, weight)
}

func (s *intervalSum) Result() (value.Value, error) {
	count, special := s.census()
	switch {
	case count == 0:
		return null, nil
	case special != 0:
		return infiniteInterval(int(floatSign(special)))
	case slices.ContainsFunc(s.tally, func(e entry) bool { return e.large != nil }):
		return null, value.ErrIntervalRange
	}
	var parts value.Interval
	parts.Micros = s.entry(0).small
	parts.Days = s.entry(1).small
	parts.Months = s.entry(2).small
	sum, err := parts.Value()
	if err != nil || !s.average {
		return sum, err
	}
	return divideInterval(sum, value.Float(float64(count)))
}
