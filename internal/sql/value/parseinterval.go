package value

import (
	"math"
	"strconv"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// timeUnit is a unit of an interval. Its first spelling is its name.
type timeUnit struct {
	spellings []string
	length    Interval
}

var timeUnits = []timeUnit{
	{[]string{"microsecond", "us", "usec", "usecs", "usecond", "useconds"}, Interval{Micros: 1}},
	{[]string{"millisecond", "ms", "msec", "msecs", "msecond", "mseconds"}, Interval{Micros: 1000}},
	{[]string{"second", "seconds", "s", "sec", "secs"}, Interval{Micros: Second}},
	{[]string{"minute", "minutes", "m", "min", "mins"}, Interval{Micros: Minute}},
	{[]string{"hour", "hours", "h", "hr", "hrs"}, Interval{Micros: Hour}},
	{[]string{"day", "days", "d"}, Interval{Days: 1}},
	{[]string{"week", "weeks", "w"}, Interval{Days: 7}},
	{[]string{"month", "months", "mon", "mons"}, Interval{Months: 1}},
	{[]string{"year", "years", "y", "yr", "yrs"}, Interval{Months: 12}},
	{[]string{"decade", "decades", "dec", "decs"}, Interval{Months: 120}},
	{[]string{"century", "centuries", "c", "cent"}, Interval{Months: 1200}},
	{[]string{"millennium", "millennia", "mil", "mils"}, Interval{Months: 12000}},
}

// Sets of timeUnits, with a bit for each index.
const (
	secondUnits = 0b111
	clockUnits  = 0b11111
)

// unitLetters is the number of letters of a unit that PostgreSQL compares.
const unitLetters = 10

var unitIndexes = func() map[string]int {
	indexes := map[string]int{}
	for i, unit := range timeUnits {
		for _, spelling := range unit.spellings {
			indexes[spelling[:min(len(spelling), unitLetters)]] = i
		}
	}
	return indexes
}()

func findUnit(word string) (int, bool) {
	i, ok := unitIndexes[strings.ToLower(word[:min(len(word), unitLetters)])]
	return i, ok
}

// UnitName returns the singular name of a unit of time, such as "minute" for "MINS". Other words are returned in lower case.
func UnitName(word string) string {
	if i, ok := findUnit(word); ok {
		return timeUnits[i].spellings[0]
	}
	return strings.ToLower(word)
}

// intervalReader reads amounts with units, a clock, and the durations of ISO 8601.
type intervalReader struct {
	cursor
	sum            Interval
	years          int64
	seen           int // a set of units
	amounts, signs int
	overflow       bool
	// truncates is set for PostgreSQL before 15, which does not round the fraction of a year.
	truncates bool
}

func parseInterval(s *Session, t *planv1.Type, text string) (Value, error) {
	r := intervalReader{cursor: cursor{trim(text)}, truncates: s.Version < 15}
	if special, ok := parseSpecial(r.rest); ok && s.InfiniteIntervals() && len(r.rest) >= len("infinity") {
		return InfiniteInterval(special.Sign()), nil
	}
	modifier := int32(-1)
	if hasModifier(t) {
		modifier = *t.Modifier
	}
	var ok bool
	if len(r.rest) == len(text) && r.skip('P') {
		ok = r.readISO()
	} else {
		ok = r.readWords(modifier)
		// In this style a single minus counts for all amounts.
		ok = ok && (s.IntervalStyle != "sql_standard" || r.signs != 1 || r.amounts == 1 || !strings.HasPrefix(strings.TrimLeft(trim(text), "@ "), "-"))
	}
	switch {
	case !ok || len(text) > maxTimeText:
		return Value{}, unreadTime(t.Kind, text)
	case r.overflow:
		return Value{}, Errorf(CodeIntervalOverflow, "interval field value out of range: %s", Quote(text))
	}
	r.sum.Months += 12 * r.years
	return r.sum.Value()
}

// amount reads a decimal number. The sign is also applied to both parts.
func (r *intervalReader) amount() (sign, whole int64, fraction float64, ok bool) {
	r.amounts++
	if r.peek() == '-' || r.peek() == '+' {
		r.signs++
	}
	sign = r.sign()
	digits := r.take(isDigit)
	return sign, sign * digitsValue(digits), float64(sign) * r.fraction(), digits != "" && len(digits) <= 18
}

func (r *intervalReader) readWords(modifier int32) bool {
	r.skip('@')
	for {
		r.take(isSpace)
		if !r.readPart(modifier) {
			return false
		}
		if r.word("ago") {
			r.overflow = r.overflow || r.sum.Micros == math.MinInt64 || min(r.sum.Days, r.sum.Months, r.years) == math.MinInt32
			r.sum, r.years = Interval{-r.sum.Months, -r.sum.Days, -r.sum.Micros}, -r.years
			return r.rest == ""
		}
		if r.rest == "" {
			return true
		}
		r.skip(',')
	}
}

func (r *intervalReader) readPart(modifier int32) bool {
	start := r.rest
	sign, whole, fraction, ok := r.amount()
	if !ok {
		return false
	}
	first, last := fieldRange(modifier)
	integral := !strings.Contains(start[:len(start)-len(r.rest)], ".")
	if integral && r.skip(':') {
		return r.readClock(sign, whole, first == "minute" && last == "second")
	}
	if integral && r.amounts == 1 && r.skip('-') {
		months, ok := r.twoDigits()
		return ok && months < 12 && r.rest == "" && abs(whole) < 1e9 && r.add("month", whole*12+sign*months, 0)
	}
	spaced := r.take(isSpace) != ""
	unit := r.take(isLetter)
	switch next, _, _ := strings.Cut(r.rest, " "); {
	case unit != "":
		ok = next == "" || next[0] == ',' || len(unit) == 1 && strings.Contains("ydhms", unit) && isDigit(next[0])
	case r.rest == "":
		unit = last
	case spaced && strings.Contains(next, ":"):
		unit = "day"
	}
	return ok && r.add(unit, whole, fraction)
}

// readClock reads the rest of hours:minutes[:seconds], which must be the last amount.
func (r *intervalReader) readClock(sign, hours int64, shortIsMinutes bool) bool {
	minutes, ok := r.twoDigits()
	var seconds, micros int64
	if ok && r.skip(':') {
		seconds, ok = r.twoDigits()
		micros = int64(math.RoundToEven(r.fraction() * 1e6))
	} else if shortIsMinutes {
		hours, minutes, seconds = 0, abs(hours), minutes
	}
	r.accumulate(&r.sum.Micros, hours, Hour)
	r.accumulate(&r.sum.Micros, sign, minutes*Minute+seconds*Second+micros)
	return ok && !r.overflow && minutes < 60 && seconds <= 60 && r.seen&clockUnits == 0 && (r.rest == "" || strings.EqualFold(r.rest, " ago"))
}

var (
	isoDateUnits  = map[byte]string{'Y': "year", 'M': "month", 'W': "week", 'D': "day"}
	isoClockUnits = map[byte]string{'H': "hour", 'M': "minute", 'S': "second"}
)

func (r *intervalReader) readISO() bool {
	units := isoDateUnits
	for r.rest != "" {
		if r.skip('T') {
			units = isoClockUnits
		}
		start := r.rest
		_, whole, _, ok := r.amount()
		// PostgreSQL reads the whole amount as a float here.
		amount, _ := strconv.ParseFloat(start[:len(start)-len(r.rest)], 64)
		if !ok || start[0] == '+' || abs(whole) >= 1e15 || !r.add(units[r.peek()], int64(amount), amount-math.Trunc(amount)) {
			return false
		}
		r.rest = r.rest[1:]
	}
	return r.amounts > 0
}

// add adds an amount of a unit that has not occurred yet. A fraction spills into the smaller parts.
func (r *intervalReader) add(unit string, whole int64, fraction float64) bool {
	index, ok := findUnit(unit)
	length := timeUnits[index].length
	set := 1 << index
	if length.Micros == Second && fraction != 0 {
		set = secondUnits
	}
	if !ok || r.seen&set != 0 {
		return false
	}
	r.seen |= set
	r.accumulate(&r.years, whole, length.Months/12)
	r.accumulate(&r.sum.Months, whole, length.Months%12)
	r.accumulate(&r.sum.Days, whole, length.Days)
	r.accumulate(&r.sum.Micros, whole, length.Micros)
	switch {
	case length.Months > 1 && r.truncates:
		r.sum.Months += int64(fraction * 12 * float64(length.Months/12))
	case length.Months > 1:
		r.sum.Months += int64(math.RoundToEven(fraction * float64(length.Months/12) * 12))
	case length.Micros == 0:
		days, rest := math.Modf(fraction * float64(length.Days+30*length.Months))
		r.sum.Days += int64(days)
		r.addMicros(rest * float64(Day))
	default:
		r.addMicros(fraction * float64(length.Micros))
	}
	for _, part := range [...]int64{r.years, r.sum.Months, r.sum.Days} {
		r.overflow = r.overflow || part != int64(int32(part))
	}
	return true
}

func (r *intervalReader) addMicros(micros float64) {
	whole, rest := math.Modf(micros)
	r.accumulate(&r.sum.Micros, int64(whole+math.RoundToEven(rest)), 1)
}

func (r *intervalReader) accumulate(part *int64, n, factor int64) {
	product, multiplied := MulInt(n, factor)
	sum, added := AddInt(*part, product)
	*part = sum
	r.overflow = r.overflow || !multiplied || !added
}
