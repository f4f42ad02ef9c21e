package expr

import (
	"cmp"
	"math"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var (
	errInfiniteDifference = value.Errorf(value.CodeDatetimeOverflow, "cannot subtract infinite dates or timestamps")
	errField              = value.Errorf(value.CodeDatetimeOverflow, "date/time field value out of range")
)

// infiniteSign returns the sign of an infinite date or timestamp, or 0.
func infiniteSign(v value.Value) int {
	if value.Finite(v.Int()) {
		return 0
	}
	return cmp.Compare(v.Int(), 0)
}

func addDays(c *call) (Func, error) {
	sign := c.sign()
	return c.onBoth(func(day, n value.Value) (value.Value, error) {
		if !value.Finite(day.Int()) {
			return day, nil
		}
		return value.Date(day.Int() + sign*n.Int())
	})
}

func subtractDates(a, b value.Value) (value.Value, error) {
	if !value.Finite(a.Int()) || !value.Finite(b.Int()) {
		return null, errInfiniteDifference
	}
	return value.Int(a.Int() - b.Int()), nil
}

func dateAtTime(day, clock value.Value) (value.Value, error) {
	if !value.Finite(day.Int()) {
		return day, nil
	}
	return value.UTC.At(day.Int(), clock.Int())
}

func addToTime(clock value.Value, i value.Interval, sign int64) (value.Value, error) {
	if i.Infinite() != 0 {
		return null, value.Errorf(value.CodeDatetimeOverflow, "a time cannot take an infinite interval")
	}
	_, result := value.SplitTimestamp(clock.Int() + sign*i.Micros)
	return value.Int(result), nil
}

func moveTime(c *call) (Func, error) {
	return c.onBoth(func(clock, i value.Value) (value.Value, error) { return addToTime(clock, i.Interval(), c.sign()) })
}

func subtractTimes(a, b value.Value) (value.Value, error) {
	return value.Interval{Micros: a.Int() - b.Int()}.Value()
}

// moveTimestamp adds an interval to a date or timestamp, or subtracts it.
func moveTimestamp(c *call) (Func, error) {
	isDate, zone, backwards := c.kind(0) == date, c.zoneOf(c.kind(0)), c.sign() < 0
	shift, isElapsed := elapsedConstant(c.exprs[1])
	if backwards {
		shift = -shift
	}
	return c.onBoth(func(at, by value.Value) (_ value.Value, err error) {
		if isElapsed && !isDate && isModerate(at.Int()) {
			return value.Timestamp(at.Int() + shift)
		}
		if isDate {
			at, err = dateAtTime(at, value.Int(0))
		}
		if err == nil && backwards && (value.Finite(at.Int()) || c.InfiniteIntervals()) {
			by, err = negateInterval(by)
		}
		if err != nil {
			return null, err
		}
		return addToTimestamp(zone, at, by.Interval())
	})
}

// addToTimestamp adds months and days on the zone's clock, and the rest as elapsed time.
func addToTimestamp(zone *value.Zone, at value.Value, i value.Interval) (_ value.Value, err error) {
	switch {
	case i.Infinite()*infiniteSign(at) < 0:
		return null, value.ErrTimestampRange
	case i.Infinite() != 0:
		return value.Int(i.Micros), nil
	case !value.Finite(at.Int()):
		return at, nil
	}
	if i.Months != 0 {
		days, clock := value.SplitTimestamp(zone.Local(at.Int()))
		year, month, day := value.Civil(days)
		months := 12*year + month - 1 + i.Months
		year = value.FloorDiv(months, 12)
		month = months - 12*year + 1
		at, err = zone.At(value.Days(year, month, min(day, value.DaysInMonth(year, month))), clock)
	}
	if i.Days != 0 && err == nil {
		days, clock := value.SplitTimestamp(zone.Local(at.Int()))
		at, err = zone.At(days+i.Days, clock)
	}
	sum, ok := value.AddInt(at.Int(), i.Micros)
	if err != nil || !ok {
		return null, value.ErrTimestampRange
	}
	return value.Timestamp(sum)
}

// between returns a function for the interval between two timestamps. `finite` is called if both are finite.
func between(finite func(zone *value.Zone, a, b int64) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		zone := c.zoneOf(c.kind(0))
		return c.onBoth(func(a, b value.Value) (value.Value, error) {
			switch {
			case value.Finite(a.Int()) && value.Finite(b.Int()):
				return finite(zone, a.Int(), b.Int())
			case c.InfiniteIntervals():
				return infiniteInterval(infiniteSign(a) - infiniteSign(b))
			case c.name == "age" && min(a.Int(), b.Int()) != value.MinusInfinity: // older versions take infinity for a late time
				return finite(zone, a.Int(), b.Int())
			}
			return null, errInfiniteDifference
		})
	}
}

func elapsed(_ *value.Zone, a, b int64) (value.Value, error) {
	micros, ok := value.SubInt(a, b)
	if !ok {
		return null, value.ErrIntervalRange
	}
	return value.Interval{Days: micros / value.Day, Micros: micros % value.Day}.Value()
}

// age subtracts field by field, and borrows days from the month of the earlier timestamp.
func age(zone *value.Zone, a, b int64) (value.Value, error) {
	late, early := fieldsAt(zone, max(a, b)), fieldsAt(zone, min(a, b))
	borrowed, micros := value.SplitTimestamp(late.clock - early.clock)
	i := value.Interval{Months: 12*(late.year-early.year) + late.month - early.month, Days: late.day - early.day + borrowed, Micros: micros}
	for i.Days < 0 {
		i.Days += value.DaysInMonth(early.year, early.month)
		i.Months--
	}
	if a < b {
		return combineIntervals(value.Interval{}, i, -1)
	}
	return i.Value()
}

// zoneArgument returns a function that finds the zone that the argument i names. A constant is looked up at once.
func (c *call) zoneArgument(i int) (func(string) (*value.Zone, error), error) {
	name, ok := collatedConstant(c.exprs[i])
	if !ok {
		return c.FindZone, nil
	}
	zone, err := c.FindZone(name.Text())
	return func(string) (*value.Zone, error) { return zone, nil }, err
}

func atTimeZone(c *call) (Func, error) {
	find, err := c.zoneArgument(0)
	if err != nil {
		return nil, err
	}
	return c.onBoth(func(name, at value.Value) (value.Value, error) {
		if !value.Finite(at.Int()) {
			return at, nil
		}
		zone, err := find(name.Text())
		switch {
		case err != nil:
			return null, err
		case c.result.Kind == timestamp:
			return value.Timestamp(zone.Local(at.Int()))
		}
		return value.Timestamp(zone.Instant(at.Int()))
	})
}

// inZone converts finite timestamps with the session's zone.
func inZone(convert func(*value.Zone, int64) int64) func(*call) (Func, error) {
	return func(c *call) (Func, error) {
		return ofOne(func(at value.Value) (value.Value, error) {
			if !value.Finite(at.Int()) {
				return at, nil
			}
			return value.Timestamp(convert(c.Zone, at.Int()))
		})(c)
	}
}

func dateBin(c *call) (Func, error) {
	if stride, ok := ConstantValue(c.exprs[0]); ok && stride.Interval().Months != 0 {
		return nil, unsupported("date_bin with months or years", "use date_trunc with 'month', 'quarter' or 'year'")
	}
	stride, hasStride := elapsedConstant(c.exprs[0])
	origin, hasOrigin := ConstantValue(c.exprs[2])
	if !hasStride || stride <= 0 || !hasOrigin || origin.IsNull() || !isModerate(origin.Int()) {
		return c.onAll(binStart)
	}
	given, _ := ConstantValue(c.exprs[0])
	timestamp := c.args[1]
	return func(row value.Row) (value.Value, error) {
		switch at, err := timestamp(row); {
		case err != nil || at.IsNull():
			return null, err
		case isModerate(at.Int()):
			return value.Timestamp(origin.Int() + value.FloorDiv(at.Int()-origin.Int(), stride)*stride)
		default:
			return binStart(operands{given, at, origin})
		}
	}, nil
}

// isModerate reports whether a few such numbers of microseconds can be added without an overflow.
func isModerate(micros int64) bool { return -1<<60 < micros && micros < 1<<60 }

// elapsedConstant returns the microseconds of a constant, moderate interval without days and months, such as the size of a window.
func elapsedConstant(e *planv1.Expr) (micros int64, ok bool) {
	v, ok := ConstantValue(e)
	if !ok || v.IsNull() {
		return 0, false
	}
	i := v.Interval()
	return i.Micros, i.Months == 0 && i.Days == 0 && isModerate(i.Micros)
}

func binStart(v operands) (value.Value, error) {
	stride, at, origin := v[0].Interval(), v[1].Int(), v[2].Int()
	days, multiplied := value.MulInt(stride.Days, value.Day)
	width, added := value.AddInt(days, stride.Micros)
	distance, subtracted := value.SubInt(at, origin)
	switch {
	case !value.Finite(at):
		return v[1], nil
	case !value.Finite(origin) || stride.Infinite() != 0:
		return null, value.Errorf(value.CodeDatetimeOverflow, "the origin and the stride of date_bin must be finite")
	case stride.Months != 0:
		return null, value.Errorf(value.CodeUnsupported, "timestamps cannot be binned into intervals containing months or years")
	case !multiplied || !added || !subtracted:
		return null, value.ErrIntervalRange
	case width <= 0:
		return null, value.Errorf(value.CodeDatetimeOverflow, "stride must be greater than zero")
	}
	start, ok := value.SubInt(at, distance-value.FloorDiv(distance, width)*width)
	if !ok {
		return null, value.ErrTimestampRange
	}
	return value.Timestamp(start)
}

func fromUnixSeconds(v value.Value) (value.Value, error) {
	switch {
	case math.IsInf(v.Float(), 1):
		return value.Int(value.Infinity), nil
	case math.IsInf(v.Float(), -1):
		return value.Int(value.MinusInfinity), nil
	}
	micros, ok := roundFloat((v.Float() + float64(value.UnixEpoch/value.Second)) * 1e6)
	if !ok {
		return null, value.ErrTimestampRange
	}
	return value.Timestamp(micros)
}

func isFinite(c *call) (Func, error) {
	if c.kind(0) == interval {
		return c.on(0, func(v value.Value) (value.Value, error) { return value.Bool(v.Interval().Infinite() == 0), nil })
	}
	return c.on(0, func(v value.Value) (value.Value, error) { return value.Bool(value.Finite(v.Int())), nil })
}

func makeDate(v operands) (value.Value, error) {
	year, month, day := v[0].Int(), v[1].Int(), v[2].Int()
	if year < 0 {
		year++
	}
	if v[0].Int() == 0 || !value.ValidDay(year, month, day) {
		return null, errField
	}
	return value.Date(value.Days(year, month, day))
}

func makeTime(v operands) (value.Value, error) {
	hour, minute := v[0].Int(), v[1].Int()
	micros, ok := roundFloat(v[2].Float() * 1e6)
	clock := hour*value.Hour + minute*value.Minute + micros
	if !ok || min(hour, minute, micros) < 0 || minute > 59 || micros > value.Minute || clock > value.Day {
		return null, errField
	}
	return value.Int(clock), nil
}

func makeTimestamp(c *call) (Func, error) {
	return c.onAll(func(v operands) (value.Value, error) {
		day, dayErr := makeDate(v)
		clock, clockErr := makeTime(operands{v[3], v[4], v[5]})
		if err := cmp.Or(dayErr, clockErr); err != nil {
			return null, err
		}
		return c.zoneOf(c.result.Kind).At(day.Int(), clock.Int())
	})
}
