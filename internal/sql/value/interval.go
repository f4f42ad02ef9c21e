package value

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Interval has the three independent parts of an interval. In a Value, months and days have 32 bits.
type Interval struct{ Months, Days, Micros int64 }

var (
	infiniteInterval      = Interval{math.MaxInt32, math.MaxInt32, math.MaxInt64}
	minusInfiniteInterval = Interval{math.MinInt32, math.MinInt32, math.MinInt64}
)

// Value returns a finite interval as a value, or ErrIntervalRange.
func (i Interval) Value() (Value, error) {
	if i.Months != int64(int32(i.Months)) || i.Days != int64(int32(i.Days)) || i.Infinite() != 0 {
		return Value{}, ErrIntervalRange
	}
	return i.pack(), nil
}

func (i Interval) pack() Value {
	var buffer [binary.MaxVarintLen64]byte
	months := binary.AppendVarint(buffer[:0], i.Months) // Go allocates no string of one byte
	return Value{s: string(months), n: i.Micros, aux: int32(i.Days), form: formInterval}
}

// InfiniteInterval returns the infinite interval with a sign.
func InfiniteInterval(sign int) Value {
	if sign < 0 {
		return minusInfiniteInterval.pack()
	}
	return infiniteInterval.pack()
}

// Infinite returns the sign of an infinite interval, or 0.
func (i Interval) Infinite() int {
	switch i {
	case infiniteInterval:
		return 1
	case minusInfiniteInterval:
		return -1
	}
	return 0
}

// Interval returns the parts of an interval.
func (v Value) Interval() Interval {
	months, _ := binary.Varint([]byte(v.s))
	return Interval{months, int64(v.aux), v.n}
}

// Span returns the length by which intervals compare: a month has 30 days, and micros is from zero to less than a day.
func (i Interval) Span() (days, micros int64) {
	days, micros = SplitTimestamp(i.Micros)
	return days + i.Days + 30*i.Months, micros
}

// intervalFields has the bits of the upper half of a modifier. The lower half has the decimals.
var intervalFields = []struct {
	bit  int32
	name string
}{{1 << 2, "year"}, {1 << 1, "month"}, {1 << 3, "day"}, {1 << 10, "hour"}, {1 << 11, "minute"}, {1 << 12, "second"}}

// fieldRange returns the first and the last field of a modifier, which may be -1.
func fieldRange(modifier int32) (first, last string) {
	for _, field := range intervalFields {
		if modifier>>16&field.bit != 0 {
			first, last = cmp.Or(first, field.name), field.name
		}
	}
	return first, last
}

func intervalTypeName(modifier int32) string {
	name := "interval"
	switch first, last := fieldRange(modifier); {
	case first == last:
		name += " " + first
	case first != "year" || last != "second":
		name += " " + first + " to " + last
	}
	if decimals := modifier & 0xffff; decimals <= 6 {
		name += fmt.Sprintf("(%d)", decimals)
	}
	return name
}

func fitInterval(t *planv1.Type, v Value, _ bool) (Value, error) {
	i, modifier := v.Interval(), *t.Modifier
	if i.Infinite() != 0 {
		return i.pack(), nil
	}
	switch _, last := fieldRange(modifier); last {
	case "year":
		i = Interval{Months: i.Months / 12 * 12}
	case "month":
		i = Interval{Months: i.Months}
	case "day":
		i.Micros = 0
	case "hour":
		i.Micros -= i.Micros % Hour
	case "minute":
		i.Micros -= i.Micros % Minute
	}
	rounded := roundMicros(i.Micros, modifier&0xffff)
	if rounded != 0 && rounded^i.Micros < 0 {
		return Value{}, ErrIntervalRange
	}
	i.Micros = rounded
	return i.Value()
}

func appendInterval(dst []byte, i Interval) []byte {
	if i.Infinite() != 0 {
		return appendMoment(dst, planv1.Kind_KIND_TIMESTAMP, i.Micros, UTC, ' ')
	}
	var previous int64
	begin := func(n int64) {
		if previous != 0 {
			dst = append(dst, ' ')
		}
		if n < 0 {
			dst = append(dst, '-')
		} else if previous < 0 {
			dst = append(dst, '+')
		}
		previous = n
	}
	units := [...]string{" year", " mon", " day"}
	for place, n := range [...]int64{i.Months / 12, i.Months % 12, i.Days} {
		if n == 0 {
			continue
		}
		begin(n)
		dst = append(strconv.AppendInt(dst, abs(n), 10), units[place]...)
		if n != 1 {
			dst = append(dst, 's')
		}
	}
	if i.Micros != 0 || previous == 0 {
		begin(i.Micros)
		dst = appendClock(dst, i.Micros)
	}
	return dst
}

func appendISOInterval(dst []byte, i Interval) []byte {
	if i.Infinite() != 0 {
		return appendInterval(dst, i)
	}
	if i == (Interval{}) {
		return append(dst, "PT0S"...)
	}
	dst = append(dst, 'P')
	for place, n := range [...]int64{i.Months / 12, i.Months % 12, i.Days, i.Micros / Hour, i.Micros / Minute % 60} {
		unit := "YMDHM"[place]
		if unit == 'H' && i.Micros != 0 {
			dst = append(dst, 'T')
		}
		if n != 0 {
			dst = append(strconv.AppendInt(dst, n, 10), unit)
		}
	}
	rest := i.Micros % Minute
	if rest == 0 {
		return dst
	}
	if rest < 0 {
		dst = append(dst, '-')
	}
	return append(appendFraction(strconv.AppendInt(dst, abs(rest)/Second, 10), abs(rest)%Second), 'S')
}
