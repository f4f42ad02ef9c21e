package expr

import (
	"cmp"
	"math"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// infiniteInterval returns the infinity with the sign of n. Zero stands for infinities that cancel, which is an error.
func infiniteInterval(n int) (value.Value, error) {
	if n == 0 {
		return null, value.ErrIntervalRange
	}
	return value.InfiniteInterval(n), nil
}

// sign returns -1 for the operator "-", and otherwise 1.
func (c *call) sign() int64 {
	if c.name == "-" {
		return -1
	}
	return 1
}

func combineIntervals(a, b value.Interval, sign int64) (value.Value, error) {
	if a.Infinite() != 0 || b.Infinite() != 0 {
		return infiniteInterval(a.Infinite() + int(sign)*b.Infinite())
	}
	micros, ok := value.AddInt(a.Micros, b.Micros)
	if sign < 0 {
		micros, ok = value.SubInt(a.Micros, b.Micros)
	}
	if !ok {
		return null, value.ErrIntervalRange
	}
	return value.Interval{Months: a.Months + sign*b.Months, Days: a.Days + sign*b.Days, Micros: micros}.Value()
}

func addIntervals(c *call) (Func, error) {
	sign := c.sign()
	return c.onBoth(func(a, b value.Value) (value.Value, error) { return combineIntervals(a.Interval(), b.Interval(), sign) })
}

func negateInterval(v value.Value) (value.Value, error) {
	return combineIntervals(value.Interval{}, v.Interval(), -1)
}

func multiplyInterval(c *call) (Func, error) {
	return c.onBoth(func(v, factor value.Value) (value.Value, error) {
		i, f := v.Interval(), factor.Float()
		if i.Infinite() != 0 || math.IsInf(f, 0) && c.InfiniteIntervals() {
			return infiniteInterval(cmp.Compare(cmp.Or(i.Span()), 0) * int(floatSign(f)))
		}
		return scaleInterval(float64(float64(i.Months)*f), float64(float64(i.Days)*f), float64(float64(i.Micros)*f))
	})
}

func divideInterval(v, divisor value.Value) (value.Value, error) {
	i, f := v.Interval(), divisor.Float()
	switch {
	case f == 0:
		return null, value.ErrDivisionByZero
	case i.Infinite() != 0:
		return infiniteInterval(i.Infinite() * int(floatSign(1/f)))
	}
	return scaleInterval(float64(i.Months)/f, float64(i.Days)/f, float64(i.Micros)/f)
}

// scaleInterval spills the fractions of months and days into the smaller parts, with PostgreSQL's roundings. Conversions of floats to
// float64 keep Go from fusing a product and a sum.
func scaleInterval(months, days, micros float64) (value.Value, error) {
	if fit := min(months, days) >= math.MinInt32 && max(months, days) < 1<<31; !fit {
		return null, value.ErrIntervalRange
	}
	round := func(f float64) float64 { return math.RoundToEven(f*1e6) / 1e6 }
	spilled := round((months - math.Trunc(months)) * 30)
	seconds := round((days - math.Trunc(days) + spilled - math.Trunc(spilled)) * daySeconds)
	carried := int64(seconds / daySeconds)
	seconds -= float64(carried * daySeconds)
	rest, ok := roundFloat(micros + float64(seconds*1e6))
	if !ok {
		return null, value.ErrIntervalRange
	}
	return value.Interval{Months: int64(months), Days: int64(days) + carried + int64(spilled), Micros: rest}.Value()
}

// carry moves whole units from the lower part to the higher one, and gives both the same sign.
func carry(high, low, unit int64) (int64, int64) {
	high, low = high+low/unit, low%unit
	switch {
	case high > 0 && low < 0:
		return high - 1, low + unit
	case high < 0 && low > 0:
		return high + 1, low - unit
	}
	return high, low
}

func justify(hours, days bool) builder {
	return ofOne(func(v value.Value) (value.Value, error) {
		i := v.Interval()
		if i.Infinite() != 0 {
			return v, nil
		}
		if hours && days {
			i.Months, i.Days = 0, i.Days+30*i.Months
		}
		if hours {
			i.Days, i.Micros = carry(i.Days, i.Micros, value.Day)
		}
		if days {
			i.Months, i.Days = carry(i.Months, i.Days, 30)
		}
		return i.Value()
	})
}

// makeInterval takes years, months, weeks, days, hours, minutes and seconds.
func makeInterval(c *call) (Func, error) {
	return c.onAll(func(v operands) (value.Value, error) {
		if seconds := v[6].Float(); c.Version >= 17 && math.IsInf(seconds*1e6, 0) && !math.IsInf(seconds, 0) {
			return null, errOverflow
		}
		return intervalOfParts(v)
	})
}

func intervalOfParts(v operands) (value.Value, error) {
	seconds, rounded := roundFloat(v[6].Float() * 1e6)
	micros, added := value.AddInt(v[4].Int()*value.Hour+v[5].Int()*value.Minute, seconds)
	months, days := 12*v[0].Int(), 7*v[2].Int()
	if !rounded || !added || !value.FitsInt(integer, months) || !value.FitsInt(integer, days) {
		return null, value.ErrIntervalRange
	}
	return value.Interval{Months: months + v[1].Int(), Days: days + v[3].Int(), Micros: micros}.Value()
}
