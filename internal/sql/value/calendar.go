package value

import (
	"bytes"
	"math"
	"strconv"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Lengths of time in microseconds.
const (
	Second int64 = 1_000_000
	Minute       = 60 * Second
	Hour         = 60 * Minute
	Day          = 24 * Hour
)

const (
	// Infinity is later than all other dates and timestamps.
	Infinity int64 = math.MaxInt64
	// MinusInfinity is earlier than all other dates and timestamps.
	MinusInfinity int64 = math.MinInt64
	// UnixEpoch is the timestamp 1970-01-01.
	UnixEpoch = -10957 * Day
	// FirstDate is the Julian day 0, in 4714 BC.
	FirstDate int64 = -2451545
	// EndOfTimestamps is the first date that is too late for a timestamp.
	EndOfTimestamps int64 = 106751983

	endOfDates     int64 = 2145031949
	daysIn400Years int64 = 146097
)

// Finite reports whether a date or timestamp is finite.
func Finite(n int64) bool { return n != Infinity && n != MinusInfinity }

// FloorDiv divides by a positive number, and rounds down.
func FloorDiv(a, b int64) int64 {
	if a%b < 0 {
		return a/b - 1
	}
	return a / b
}

// Date returns a finite date, or ErrDateRange.
func Date(days int64) (Value, error) {
	if days < FirstDate || days >= endOfDates {
		return Value{}, ErrDateRange
	}
	return Int(days), nil
}

// Timestamp returns a finite timestamp, or ErrTimestampRange.
func Timestamp(micros int64) (Value, error) {
	if micros < FirstDate*Day || micros >= EndOfTimestamps*Day {
		return Value{}, ErrTimestampRange
	}
	return Int(micros), nil
}

// At returns the timestamp of a date and a time of day in the zone, or ErrTimestampRange.
func (z *Zone) At(days, clock int64) (Value, error) {
	if days < FirstDate-2 || days > EndOfTimestamps+2 {
		return Value{}, ErrTimestampRange
	}
	return Timestamp(z.Instant(days*Day + clock))
}

// SplitTimestamp returns the date and the time of day.
func SplitTimestamp(micros int64) (days, clock int64) {
	days = FloorDiv(micros, Day)
	return days, micros - days*Day
}

// Days returns a date of the proleptic Gregorian calendar, in which the year 0 is 1 BC. The month is from 1 to 13.
func Days(year, month, day int64) int64 {
	// Years begin in March here, so that a leap day comes last.
	year -= 2000
	month -= 3
	if month < 0 {
		year--
		month += 12
	}
	era := FloorDiv(year, 400)
	year -= era * 400
	return era*daysIn400Years + year*365 + year/4 - year/100 + (153*month+2)/5 + day + 59
}

// Civil is the reverse of Days.
func Civil(days int64) (year, month, day int64) {
	days -= 60
	era := FloorDiv(days, daysIn400Years)
	days -= era * daysIn400Years
	year = (days - days/1460 + days/36524 - days/146096) / 365
	days -= year*365 + year/4 - year/100
	month = (5*days + 2) / 153
	day = days - (153*month+2)/5 + 1
	return 2000 + era*400 + year + month/10, (month+2)%12 + 1, day
}

// DaysInMonth returns the length of a month.
func DaysInMonth(year, month int64) int64 { return Days(year, month+1, 1) - Days(year, month, 1) }

// ValidDay reports whether a year has the month and the day.
func ValidDay(year, month, day int64) bool {
	return month >= 1 && month <= 12 && day >= 1 && (day <= 28 || day <= DaysInMonth(year, month))
}

// AppendPadded appends a number that is not negative, with zeros before it up to a width.
func AppendPadded(dst []byte, n int64, width int) []byte {
	if width == 2 && uint64(n) < 100 {
		return append(dst, '0'+byte(n/10), '0'+byte(n%10))
	}
	for ; width > 1 && n < powersOfTen[width-1]; width-- {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, n, 10)
}

func appendFraction(dst []byte, micros int64) []byte {
	if micros == 0 {
		return dst
	}
	return bytes.TrimRight(AppendPadded(append(dst, '.'), micros, 6), "0")
}

// appendClock appends the absolute value of a time.
func appendClock(dst []byte, micros int64) []byte {
	dst = append(AppendPadded(dst, abs(micros/Hour), 2), ':')
	dst = append(AppendPadded(dst, abs(micros/Minute%60), 2), ':')
	return appendFraction(AppendPadded(dst, abs(micros/Second%60), 2), abs(micros%Second))
}

func appendOffset(dst []byte, offset int64) []byte {
	sign := byte('+')
	if offset < 0 {
		sign = '-'
	}
	dst = appendClock(append(dst, sign), offset)
	switch {
	case offset%Hour == 0:
		return dst[:len(dst)-len(":00:00")]
	case offset%Minute == 0:
		return dst[:len(dst)-len(":00")]
	}
	return dst
}

// appendMoment appends a date or a timestamp. With the separator T, the zone must be UTC, and is written as Z.
func appendMoment(dst []byte, kind planv1.Kind, n int64, zone *Zone, separator byte) []byte {
	switch n {
	case Infinity:
		return append(dst, "infinity"...)
	case MinusInfinity:
		return append(dst, "-infinity"...)
	}
	var offset, clock int64
	if kind == planv1.Kind_KIND_TIMESTAMPTZ {
		offset = zone.Offset(n)
	}
	if kind != planv1.Kind_KIND_DATE {
		n, clock = SplitTimestamp(n + offset)
	}
	year, month, day := Civil(n)
	dst = append(AppendPadded(dst, max(year, 1-year), 4), '-')
	dst = append(AppendPadded(dst, month, 2), '-')
	dst = AppendPadded(dst, day, 2)
	if kind != planv1.Kind_KIND_DATE {
		dst = appendClock(append(dst, separator), clock)
	}
	switch {
	case kind != planv1.Kind_KIND_TIMESTAMPTZ:
	case separator == 'T':
		dst = append(dst, 'Z')
	default:
		dst = appendOffset(dst, offset)
	}
	if year <= 0 {
		dst = append(dst, " BC"...)
	}
	return dst
}
