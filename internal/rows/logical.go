package rows

import (
	"math"
	"strconv"
	"time"
)

// The JSON values for an infinitely late and an infinitely early date or time.
const (
	Infinity      = `"infinity"`
	MinusInfinity = `"-infinity"`
)

// Temporal says how an integer stands for a Date, Time, Timestamp or Instant.
type Temporal struct {
	Kind Kind
	Unit time.Duration // unused for a Date, which counts days
}

// Temporals maps the names of the Avro, Kafka Connect and Debezium logical types for times to their meanings.
var Temporals = map[string]Temporal{
	"date":                   {Kind: Date},
	"time-millis":            {Time, time.Millisecond},
	"time-micros":            {Time, time.Microsecond},
	"timestamp-millis":       {Instant, time.Millisecond},
	"timestamp-micros":       {Instant, time.Microsecond},
	"timestamp-nanos":        {Instant, time.Nanosecond},
	"local-timestamp-millis": {Timestamp, time.Millisecond},
	"local-timestamp-micros": {Timestamp, time.Microsecond},
	"local-timestamp-nanos":  {Timestamp, time.Nanosecond},

	"org.apache.kafka.connect.data.Date":      {Kind: Date},
	"org.apache.kafka.connect.data.Time":      {Time, time.Millisecond},
	"org.apache.kafka.connect.data.Timestamp": {Instant, time.Millisecond},

	"io.debezium.time.Date":           {Kind: Date},
	"io.debezium.time.Time":           {Time, time.Millisecond},
	"io.debezium.time.MicroTime":      {Time, time.Microsecond},
	"io.debezium.time.NanoTime":       {Time, time.Nanosecond},
	"io.debezium.time.Timestamp":      {Timestamp, time.Millisecond},
	"io.debezium.time.MicroTimestamp": {Timestamp, time.Microsecond},
	"io.debezium.time.NanoTimestamp":  {Timestamp, time.Nanosecond},
}

// Append appends the JSON string of the time that n stands for. The numbers for infinity are those of Debezium and of PostgreSQL's JDBC driver.
func (t Temporal) Append(dst []byte, n int64) ([]byte, error) {
	switch t.Kind {
	case Date:
		switch n {
		case 2146033979, -2147472692: // older versions of Debezium overflow
			return append(dst, Infinity...), nil
		case -2147472691:
			return append(dst, MinusInfinity...), nil
		}
		return AppendDate(dst, int32(n)), nil
	case Time:
		if n == int64(24*time.Hour/t.Unit) {
			return append(dst, `"24:00:00"`...), nil
		}
	case Timestamp, Instant:
		if t.Unit == time.Nanosecond { // with this unit, these numbers are ordinary times
			break
		}
		switch n {
		case math.MaxInt64, 9223372036825200000:
			return append(dst, Infinity...), nil
		case math.MinInt64, -9223372036832400000:
			return append(dst, MinusInfinity...), nil
		}
	}
	return AppendTicks(dst, n, t.Unit, t.Kind)
}

// Printer returns a function like Append that reuses the text of the previous date. The function is not safe for concurrent use.
func (t Temporal) Printer() func(dst []byte, n int64) ([]byte, error) {
	if t.Kind != Timestamp && t.Kind != Instant {
		return t.Append
	}
	const dateBytes = len(`"2006-01-02T`)
	perDay := int64(24 * time.Hour / t.Unit)
	var date [dateBytes]byte
	var midnight, next int64
	return func(dst []byte, n int64) ([]byte, error) {
		if midnight <= n && n < next {
			nanos := uint64(n-midnight) * uint64(t.Unit)
			return appendClock(append(dst, date[:]...), uint32(nanos/1e9), uint32(nanos%1e9), t.Kind), nil
		}
		out, err := t.Append(dst, n)
		if text := out[len(dst):]; n >= 0 && n < math.MaxInt64-perDay && len(text) > dateBytes && text[dateBytes-1] == 'T' {
			date, midnight = [dateBytes]byte(text), n-n%perDay
			next = midnight + perDay
		}
		return out, err
	}
}

// AppendDuration appends `ticks` as a JSON string with an ISO 8601 duration, such as "-PT1H30M0.5S". `unit` is at most a second.
func AppendDuration(dst []byte, ticks int64, unit time.Duration) []byte {
	dst = append(dst, '"')
	size, perSecond := uint64(ticks), uint64(time.Second/unit)
	if ticks < 0 {
		dst, size = append(dst, '-'), -size
	}
	seconds := size / perSecond
	dst = append(dst, "PT"...)
	if seconds >= 3600 {
		dst = append(strconv.AppendUint(dst, seconds/3600, 10), 'H')
	}
	if minutes := seconds / 60 % 60; minutes > 0 {
		dst = append(strconv.AppendUint(dst, minutes, 10), 'M')
	}
	if rest := size % (60 * perSecond); rest > 0 || size == 0 {
		dst = append(strconv.AppendFloat(dst, float64(rest)/float64(perSecond), 'f', -1, 64), 'S') // it has at most 11 digits
	}
	return append(dst, '"')
}

// Parse is the reverse of Append.
func (t Temporal) Parse(c *Converter, v Value) (int64, error) {
	if t.Kind == Date {
		days, err := c.Date(v)
		return int64(days), err
	}
	return c.Ticks(v, &Type{Kind: t.Kind, Precision: 9}, t.Unit)
}
