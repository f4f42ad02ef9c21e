package debezium

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `structured` holds the fields of all types that time.precision.mode=structured produces.
type structured struct {
	Year, Month, Day, Hour, Minute, Second, OffsetSeconds int32
	Years, Months, Days, Hours, Minutes                   int32
	Seconds                                               int64
	Nanos                                                 int32
	SpecialValue                                          string
}

// structuredFormat returns the text of a value that is not infinite.
type structuredFormat func(structured) string

var structuredFormats = map[string]structuredFormat{
	"io.debezium.time.StructuredDate":           structured.date,
	"io.debezium.time.StructuredTime":           structured.clock,
	"io.debezium.time.StructuredZonedTime":      func(s structured) string { return s.clock() + s.offset() },
	"io.debezium.time.StructuredTimestamp":      func(s structured) string { return s.date() + "T" + s.clock() },
	"io.debezium.time.StructuredZonedTimestamp": func(s structured) string { return s.date() + "T" + s.clock() + s.offset() },
	"io.debezium.time.StructuredDuration":       structured.duration,
}

func (format structuredFormat) convert(dst []byte, v rows.Value) ([]byte, error) {
	var s structured
	if json.Unmarshal(v, &s) != nil {
		return dst, v.Unexpected("the parts of a time")
	}
	switch s.SpecialValue {
	case "":
		return append(dst, rows.Quote(format(s))...), nil
	case "POSITIVE_INFINITY":
		return append(dst, rows.Infinity...), nil
	case "NEGATIVE_INFINITY":
		return append(dst, rows.MinusInfinity...), nil
	}
	return dst, rows.Reject("the time has an unknown special value")
}

// `date` formats the parts unchanged, so that an impossible date is rejected later instead of being normalized.
func (s structured) date() string {
	if s.Year < 0 || s.Year > 9999 {
		return fmt.Sprintf("%+05d-%02d-%02d", s.Year, s.Month, s.Day)
	}
	return fmt.Sprintf("%04d-%02d-%02d", s.Year, s.Month, s.Day)
}

func (s structured) clock() string {
	return fmt.Sprintf("%02d:%02d:%02d%s", s.Hour, s.Minute, s.Second, fraction(s.Nanos))
}

func (s structured) offset() string {
	zone := time.FixedZone("", int(s.OffsetSeconds))
	if s.OffsetSeconds%60 != 0 {
		return time.Time{}.In(zone).Format("Z07:00:00")
	}
	return time.Time{}.In(zone).Format("Z07:00")
}

// `duration` formats a duration with a separate sign for each part, as interval.handling.mode=string does.
func (s structured) duration() string {
	sign := ""
	if s.Seconds == 0 && s.Nanos < 0 {
		sign = "-"
	}
	return fmt.Sprintf("P%dY%dM%dDT%dH%dM%s%d%sS", s.Years, s.Months, s.Days, s.Hours, s.Minutes, sign, s.Seconds, fraction(max(s.Nanos, -s.Nanos)))
}

func fraction(nanos int32) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf(".%09d", nanos), "0"), ".")
}
