package value

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxTimeText is a length up to which PostgreSQL reads the text of every type of time.
const maxTimeText = 120

// moment reads the usual spellings of a date and a time.
type moment struct {
	cursor
	year, month, day, clock int64
	zone                    Zone
	badClock, badOffset     bool
}

// unreadTime returns the error for a spelling that Holdfast does not know. PostgreSQL may know it.
func unreadTime(kind planv1.Kind, text string) error {
	lower := strings.ToLower(text)
	for _, word := range []string{"now", "today", "tomorrow", "yesterday"} {
		if slices.Contains(strings.Fields(lower), word) {
			return Errorf(CodeUnsupported, "%s depends on the clock, which is not supported; write a fixed time", Quote(text))
		}
	}
	if !strings.ContainsAny(text, "0123456789") && !specialTime.MatchString(lower) {
		return Errorf(CodeDatetimeFormat, "invalid input syntax for type %s: %s", KindName(kind), Quote(text))
	}
	example := "2026-03-29 14:30:00+02"
	switch kind {
	case planv1.Kind_KIND_DATE:
		example = "2026-03-29"
	case planv1.Kind_KIND_TIME:
		example = "14:30:00"
	case planv1.Kind_KIND_INTERVAL:
		example = "1 year 2 days 03:00:00"
	}
	message := fmt.Sprintf("invalid or unsupported input for type %s: %s; write it like '%s'", KindName(kind), Quote(text), example)
	return &Error{Code: CodeUnsupported, Message: message, isCertain: !mayBeTime(kind, lower)}
}

var specialTime = regexp.MustCompile(`allballs|epoch|infinity|^pt|[./]|[a-z][-+]`)

func parseMoment(s *Session, kind planv1.Kind, text string) (Value, error) {
	m := moment{cursor: cursor{trim(text)}, zone: *s.Zone}
	if !isDigit(m.peek()) && kind != planv1.Kind_KIND_TIME {
		switch strings.ToLower(m.rest) {
		case "infinity":
			return Int(Infinity), nil
		case "-infinity":
			return Int(MinusInfinity), nil
		case "epoch":
			m.rest = "1970-01-01 00:00Z"
		}
	}
	if len(text) > maxTimeText || !m.read(s, kind) {
		return Value{}, unreadTime(kind, text)
	}
	m.badClock = m.badClock || m.clock > Day
	hasYear := m.year != 0
	if m.rest != "" && m.word("bc") {
		m.year = 1 - m.year
	}
	switch {
	case m.rest != "":
		return Value{}, unreadTime(kind, text)
	case m.badOffset && !m.badClock:
		return Value{}, Errorf(CodeZoneOverflow, "time zone displacement out of range: %s", Quote(text))
	case m.badClock || !hasYear || !ValidDay(m.year, m.month, m.day):
		return Value{}, Errorf(CodeDatetimeOverflow, "date/time field value out of range: %s", Quote(text))
	}
	days := Days(m.year, m.month, m.day)
	switch kind {
	case planv1.Kind_KIND_DATE:
		return Date(days)
	case planv1.Kind_KIND_TIME:
		return Int(m.clock), nil
	case planv1.Kind_KIND_TIMESTAMP:
		return UTC.At(days, m.clock)
	}
	return m.zone.At(days, m.clock)
}

func (m *moment) read(s *Session, kind planv1.Kind) bool {
	if kind == planv1.Kind_KIND_TIME {
		m.year, m.month, m.day = 2000, 1, 1
		return m.readClock() && m.readOffset() && m.rest == ""
	}
	if !m.readDate(s.dateOrder) {
		return false
	}
	if m.rest == "" {
		return true
	}
	marked := m.skip('T') || m.skip('t')
	if !marked && m.take(isSpace) == "" {
		return false
	}
	if (marked || isDigit(m.peek())) && !m.readClock() {
		return false
	}
	return m.readZone(s)
}

func (m *moment) readDate(order string) bool {
	start := m.cursor
	first := m.take(isDigit)
	separator := m.peek()
	if separator != '-' && separator != '/' && separator != '.' {
		if len(first) == len("20260329") {
			m.year, m.month, m.day = digitsValue(first[:4]), digitsValue(first[4:6]), digitsValue(first[6:])
			return true
		}
		m.cursor = start
		return order != "YMD" && m.readWordyDate()
	}
	m.skip(separator)
	second, ok := m.twoDigits()
	if !ok || first == "" || !m.skip(separator) {
		return false
	}
	third := m.take(isDigit)
	if len(first) >= 4 {
		m.year, m.month, m.day = digitsValue(first), second, digitsValue(third)
		return len(first) <= 7 && (len(third) == 1 || len(third) == 2)
	}
	m.year, m.month, m.day = digitsValue(third), digitsValue(first), second
	if order == "DMY" {
		m.month, m.day = m.day, m.month
	}
	return len(first) <= 2 && len(third) == 4 && order != "YMD"
}

// readWordyDate reads "March 29, 2026" or "29 Mar 2026".
func (m *moment) readWordyDate() bool {
	monthFirst := m.readMonth()
	if monthFirst && !m.skip(' ') {
		return false
	}
	day, ok := m.twoDigits()
	if !ok || !monthFirst && (m.peek() != ' ' || !m.readMonth()) {
		return false
	}
	m.skip(',')
	spaced := m.skip(' ')
	year := m.take(isDigit)
	m.year, m.day = digitsValue(year), day
	return spaced && len(year) == 4 && day >= 1 && day <= 31
}

func (m *moment) readMonth() bool {
	for month := time.January; month <= time.December; month++ {
		if m.word(month.String()) || m.word(month.String()[:3]) {
			m.month = int64(month)
			return true
		}
	}
	return false
}

func (m *moment) readClock() bool {
	hour, ok := m.twoDigits()
	if !ok || !m.skip(':') {
		return false
	}
	minute, ok := m.twoDigits()
	var second, micros int64
	if ok && m.skip(':') {
		second, ok = m.twoDigits()
		micros = int64(math.RoundToEven(m.fraction() * 1e6))
	}
	m.badClock = minute > 59 || second > 60
	if afternoon := m.word("pm"); afternoon || m.word("am") {
		m.badClock = m.badClock || hour > 12
		ok = ok && (m.rest == "" || m.peek() == ' ')
		hour %= 12
		if afternoon {
			hour += 12
		}
	}
	m.clock = hour*Hour + minute*Minute + second*Second + micros
	return ok
}

func (m *moment) readZone(s *Session) bool {
	m.take(isSpace)
	if !isLetter(m.peek()) {
		return m.readOffset()
	}
	if strings.EqualFold(m.rest, "bc") {
		return true
	}
	name := m.take(func(c byte) bool { return !isSpace(c) })
	if name == "Z" {
		m.zone = *UTC
		return true
	}
	zone, err := s.FindZone(name)
	if err == nil {
		m.zone = *zone
	}
	return err == nil
}

// readOffset reads +2, +02:00, +0200 or +02:00:00, if a sign comes next.
func (m *moment) readOffset() bool {
	if m.peek() != '+' && m.peek() != '-' {
		return true
	}
	sign := m.sign()
	digits := m.take(isDigit)
	hours := digitsValue(digits)
	var minutes, seconds int64
	ok := digits != "" && len(digits) <= 4
	if len(digits) > 2 {
		hours, minutes = hours/100, hours%100
	} else if ok && m.skip(':') {
		minutes, ok = m.twoDigits()
		if ok && m.skip(':') {
			seconds, ok = m.twoDigits()
		}
	}
	m.badOffset = hours > 15 || minutes > 59 || seconds > 59
	m.zone = Zone{offset: sign * (hours*Hour + minutes*Minute + seconds*Second)}
	return ok
}
