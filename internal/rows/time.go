package rows

import (
	"bytes"
	"strconv"
	"time"
)

const secondsPerDay = 24 * 60 * 60

// `steps` holds the resolution of a time with 0 to 9 fractional digits.
var steps = [...]time.Duration{1e9, 1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// Instant converts ISO 8601 with an offset, or without one if c.Zone is set. The result is in UTC.
func (c *Converter) Instant(v Value) (time.Time, error) {
	t, hasOffset, ok := parseTimestamp(c.bare(v))
	switch {
	case !ok:
		return t, v.Unexpected("an instant such as 2026-03-29T01:30:00Z")
	case hasOffset:
		return t, nil
	case c.Zone == nil:
		return t, Reject("a date or a time without an offset needs the time-zone of the format; set the one that the windows have, or UTC")
	}
	return inZone(t, c.Zone)
}

// HasOffset reports whether a text is a time in ISO 8601 with an offset.
func HasOffset(text []byte) bool {
	_, hasOffset, ok := parseTimestamp(text)
	return ok && hasOffset
}

// offsetAt returns the offset of a zone at an instant.
func offsetAt(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}

// inZone returns the instant at which the clocks of `zone` show the time `local`. It fails unless there is exactly one such
// instant.
func inZone(local time.Time, zone *time.Location) (time.Time, error) {
	offset := func(t time.Time) time.Duration { return offsetAt(t, zone) }
	before, after := offset(local.Add(-24*time.Hour)), offset(local.Add(24*time.Hour))
	first, second := local.Add(-before), local.Add(-after)
	if before == after {
		return first, nil
	}
	switch fitsFirst, fitsSecond := offset(first) == before, offset(second) == after; {
	case fitsFirst == fitsSecond:
		return local, Reject("the time occurs twice or never in %s, because the clocks change; add an offset, or use the zone UTC for the format and the windows "+
			"if the data ignores daylight saving time", zone)
	case fitsFirst:
		return first, nil
	}
	return second, nil
}

// Timestamp converts ISO 8601 without an offset, or with one if c.Zone is set. The result holds the local wall-clock time, with its
// zone set to UTC.
func (c *Converter) Timestamp(v Value) (time.Time, error) {
	return c.local(v, "a timestamp such as 2026-03-29T01:30:00")
}

func (c *Converter) local(v Value, expected string) (time.Time, error) {
	t, hasOffset, ok := parseTimestamp(c.bare(v))
	switch {
	case !ok:
		return t, v.Unexpected(expected)
	case !hasOffset:
		return t, nil
	case c.Zone == nil:
		return t, Reject("the time has an offset, but the column is a local time; remove the offset, or set time-zone")
	}
	_, offset := t.In(c.Zone).Zone()
	return t.Add(time.Duration(offset) * time.Second), nil
}

// Date converts a date, or a Timestamp at midnight, to days since 1970.
func (c *Converter) Date(v Value) (int32, error) {
	t, err := c.local(v, "a date such as 2026-03-29")
	if err == nil && (t.Unix()%secondsPerDay != 0 || t.Nanosecond() != 0) {
		err = Reject("expected a date, got a date with a time of day")
	}
	days := t.Unix() / secondsPerDay
	if err == nil && int64(int32(days)) != days {
		err = Reject("the date does not fit 32 bits in units of days")
	}
	return int32(days), err
}

// Time converts a time of day without an offset to the duration since midnight.
func (c *Converter) Time(v Value) (time.Duration, error) {
	d, rest, ok := parseClock(c.bare(v))
	if !ok || len(rest) > 0 {
		return 0, v.Unexpected("a time without an offset, such as 01:30:00")
	}
	return d, nil
}

// Ticks converts a value of the kind Time, Timestamp or Instant to a count of units since midnight or 1970. The unit is at most a
// second. Digits finer than the type's precision or the unit are truncated.
func (c *Converter) Ticks(v Value, t *Type, unit time.Duration) (int64, error) {
	when, err := c.moment(v, t)
	if err != nil {
		return 0, err
	}
	ticks := when.Unix()*int64(time.Second/unit) + int64(when.Nanosecond())/int64(unit)
	if FromTicks(ticks, unit).Unix() != when.Unix() {
		return 0, Reject("the time does not fit 64 bits in units of %s", unit)
	}
	return ticks, nil
}

// FromTicks returns the UTC time that lies `ticks` units after the start of 1970.
func FromTicks(ticks int64, unit time.Duration) time.Time {
	switch unit {
	case time.Millisecond:
		return time.UnixMilli(ticks).UTC()
	case time.Microsecond:
		return time.UnixMicro(ticks).UTC()
	}
	perSecond := int64(time.Second / unit)
	return time.Unix(ticks/perSecond, ticks%perSecond*int64(unit)).UTC()
}

// `moment` converts any kind of time, and truncates the time to the type's precision. A time of day is placed on the first day of
// 1970.
func (c *Converter) moment(v Value, t *Type) (when time.Time, err error) {
	switch t.Kind {
	case Instant:
		when, err = c.Instant(v)
	case Timestamp:
		when, err = c.Timestamp(v)
	default:
		var d time.Duration
		d, err = c.Time(v)
		when = time.Unix(0, int64(d)).UTC()
	}
	if finer := uint32(when.Nanosecond()) % uint32(steps[t.Precision]); finer != 0 {
		when = when.Add(-time.Duration(finer))
	}
	return when, err
}

// `pair` returns the value of the two digits at b[i], or else a number too large for any part of a time.
func pair(b []byte, i int) int {
	if i+1 < len(b) && isDigit(b[i]) && isDigit(b[i+1]) {
		return int(b[i]-'0')*10 + int(b[i+1]-'0')
	}
	return 100
}

func parseTimestamp(b []byte) (t time.Time, hasOffset, ok bool) {
	if t, b, ok = parseDate(b); !ok || len(b) == 0 {
		return t, false, ok
	}
	if b[0]|0x20 != 't' && b[0] != ' ' {
		return t, false, false
	}
	clock, b, ok := parseClock(b[1:])
	if !ok || len(b) == 0 {
		return t.Add(clock), false, ok
	}
	offset, ok := parseOffset(b)
	return t.Add(clock - offset), true, ok
}

// parseDate parses a date whose year has four digits, or a sign and up to seven, as PostgreSQL's dates may have.
func parseDate(b []byte) (t time.Time, rest []byte, ok bool) {
	n := 4
	if sign := at(b, 0); sign == '+' || sign == '-' {
		if n = skipDigits(b, 1); n < 5 || n > 8 {
			return t, nil, false
		}
	}
	month, day := pair(b, n+1), pair(b, n+4)
	if month < 1 || month > 12 || day < 1 || day > 31 || b[n] != '-' || b[n+3] != '-' {
		return t, nil, false
	}
	year, ok := smallInt(bytes.TrimPrefix(b[:n], []byte("+")))
	t = time.Date(int(year), time.Month(month), day, 0, 0, 0, 0, time.UTC)
	return t, b[n+6:], ok && (day <= 28 || t.Day() == day)
}

func parseClock(b []byte) (d time.Duration, rest []byte, ok bool) {
	hour, minute, second, i := pair(b, 0), pair(b, 3), 0, 5
	if at(b, 5) == ':' {
		second, i = pair(b, 6), 8
	}
	if hour > 23 || minute > 59 || second > 59 || b[2] != ':' {
		return 0, nil, false
	}
	d = time.Duration(hour*3600+minute*60+second) * time.Second
	if i == 8 && (at(b, 8) == '.' || at(b, 8) == ',') && isDigit(at(b, 9)) {
		for i = 9; isDigit(at(b, i)); i++ {
			if i-8 < len(steps) {
				d += time.Duration(b[i]-'0') * steps[i-8]
			}
		}
	}
	return d, b[i:], true
}

// parseOffset parses Z, UTC, +01, +0100, +01:00 or +01:00:00, and ignores a zone name that Java appends, such as [Europe/Berlin].
func parseOffset(b []byte) (offset time.Duration, ok bool) {
	if b[len(b)-1] == ']' {
		b, _, _ = bytes.Cut(b, []byte("["))
	}
	switch b = bytes.TrimPrefix(b, []byte(" ")); string(b) {
	case "Z", "z", "UTC", "GMT":
		return 0, true
	}
	i := 1
	for unit := time.Hour; unit >= time.Second && i < len(b); unit /= 60 {
		if i > 1 && b[i] == ':' {
			i++
		}
		if pair(b, i) > 59 {
			return 0, false
		}
		offset, i = offset+time.Duration(pair(b, i))*unit, i+2
	}
	ok = i > 1 && i == len(b) && offset < 24*time.Hour
	if at(b, 0) == '-' {
		return -offset, ok
	}
	return offset, ok && b[0] == '+'
}

// AppendDate appends days since 1970 as a JSON string.
func AppendDate(dst []byte, days int32) []byte {
	return AppendTime(dst, time.Unix(int64(days)*secondsPerDay, 0), Date)
}

// AppendTicks appends a count of units as the JSON string of a Time, Timestamp or Instant.
func AppendTicks(dst []byte, ticks int64, unit time.Duration, kind Kind) ([]byte, error) {
	t := FromTicks(ticks, unit)
	if kind == Time && (ticks < 0 || t.Unix() >= secondsPerDay) {
		return dst, Reject("the time of day is not within 24 hours")
	}
	return AppendTime(dst, t, kind), nil
}

// AppendTime appends t in UTC as the JSON string of a Date, Time, Timestamp or Instant, with 0, 3, 6 or 9 digits
// after the second.
func AppendTime(dst []byte, t time.Time, kind Kind) []byte {
	t, dst = t.UTC(), append(dst, '"')
	if kind != Time {
		year, month, day := t.Date()
		dst = appendPair(append(appendPair(append(appendYear(dst, year), '-'), int(month)), '-'), day)
		if kind == Date {
			return append(dst, '"')
		}
		dst = append(dst, 'T')
	}
	hour, minute, second := t.Clock()
	return appendClock(dst, uint32(hour*3600+minute*60+second), uint32(t.Nanosecond()), kind)
}

func appendYear(dst []byte, year int) []byte {
	if year < 0 {
		dst, year = append(dst, '-'), -year
	} else if year > 9999 {
		dst = append(dst, '+')
	}
	if year > 9999 {
		return strconv.AppendInt(dst, int64(year), 10)
	}
	return appendPair(appendPair(dst, year/100), year%100)
}

func appendPair(dst []byte, n int) []byte { return append(dst, '0'+byte(n)/10, '0'+byte(n)%10) }
