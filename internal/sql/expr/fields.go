package expr

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// fields has the parts of a date, time, timestamp or interval. The year 0 is 1 BC.
type fields struct{ year, month, day, days, clock, offset int64 }

func fieldsOn(days int64) fields {
	year, month, day := value.Civil(days)
	return fields{year: year, month: month, day: day, days: days}
}

func fieldsAt(zone *value.Zone, instant int64) fields {
	offset := zone.Offset(instant)
	days, clock := value.SplitTimestamp(instant)
	carried, clock := value.SplitTimestamp(clock + offset)
	f := fieldsOn(days + carried)
	f.clock, f.offset = clock, offset
	return f
}

// fieldsOf returns the fields of a finite value, or else the sign of the infinite value.
func (c *call) fieldsOf(kind planv1.Kind, v value.Value) (f fields, infinite int) {
	switch {
	case kind == interval:
		i := v.Interval()
		return fields{year: i.Months / 12, month: i.Months % 12, day: i.Days, clock: i.Micros}, i.Infinite()
	case !value.Finite(v.Int()):
		return f, infiniteSign(v)
	case kind == date:
		return fieldsOn(v.Int()), 0
	case kind == timeOfDay:
		return fields{clock: v.Int()}, 0
	}
	return fieldsAt(c.zoneOf(kind), v.Int()), 0
}

func (f fields) hour() int64        { return f.clock / value.Hour }
func (f fields) minute() int64      { return f.clock / value.Minute % 60 }
func (f fields) micros() int64      { return f.clock % value.Minute }
func (f fields) dayOfMonth() int64  { return f.day }
func (f fields) monthOfYear() int64 { return f.month }
func (f fields) quarter() int64     { return (f.month + 2) / 3 }
func (f fields) dayOfYear() int64   { return f.days - value.Days(f.year, 1, 0) }
func (f fields) isoDay() int64      { return (f.days%7+12)%7 + 1 }
func (f fields) isoWeek() int64     { return (f.thursday().dayOfYear() + 6) / 7 }

// thursday returns the day whose year is that of the ISO week.
func (f fields) thursday() fields { return fieldsOn(f.days + 4 - f.isoDay()) }

// period returns the number of the year, century or millennium. There is no number 0.
func (f fields) period(years int64) int64 {
	n := value.FloorDiv(f.year-1, years)
	if n >= 0 {
		n++
	}
	return n
}

// part is a field of extract.
type part struct {
	get   func(fields) int64
	scale int
	// unbounded is set if the field of an infinite value is infinite, and not NULL.
	unbounded bool
}

var (
	clockParts = map[string]part{
		"microsecond": {get: fields.micros},
		"millisecond": {get: fields.micros, scale: 3},
		"second":      {get: fields.micros, scale: 6},
		"minute":      {get: fields.minute},
		"hour":        {get: fields.hour},
	}
	dateParts = map[string]part{
		"day":        {get: fields.dayOfMonth},
		"dow":        {get: func(f fields) int64 { return f.isoDay() % 7 }},
		"isodow":     {get: fields.isoDay},
		"doy":        {get: fields.dayOfYear},
		"week":       {get: fields.isoWeek},
		"month":      {get: fields.monthOfYear},
		"quarter":    {get: fields.quarter},
		"year":       {get: func(f fields) int64 { return f.period(1) }, unbounded: true},
		"isoyear":    {get: func(f fields) int64 { return f.thursday().period(1) }, unbounded: true},
		"decade":     {get: func(f fields) int64 { return value.FloorDiv(f.year, 10) }, unbounded: true},
		"century":    {get: func(f fields) int64 { return f.period(100) }, unbounded: true},
		"millennium": {get: func(f fields) int64 { return f.period(1000) }, unbounded: true},
	}
	zoneParts = map[string]part{
		"timezone":        {get: func(f fields) int64 { return f.offset / value.Second }},
		"timezone_hour":   {get: func(f fields) int64 { return f.offset / value.Hour }},
		"timezone_minute": {get: func(f fields) int64 { return f.offset / value.Minute % 60 }},
	}
	intervalParts = map[string]part{
		"hour":       {get: fields.hour, unbounded: true},
		"day":        {get: fields.dayOfMonth, unbounded: true},
		"month":      {get: fields.monthOfYear},
		"year":       {get: func(f fields) int64 { return f.year }, unbounded: true},
		"decade":     {get: func(f fields) int64 { return f.year / 10 }, unbounded: true},
		"century":    {get: func(f fields) int64 { return f.year / 100 }, unbounded: true},
		"millennium": {get: func(f fields) int64 { return f.year / 1000 }, unbounded: true},
	}
	partsOfKinds = map[planv1.Kind][]map[string]part{
		date:        {dateParts},
		timeOfDay:   {clockParts},
		timestamp:   {clockParts, dateParts},
		timestamptz: {clockParts, dateParts, zoneParts},
		interval:    {clockParts, intervalParts},
	}
)

// findUnit looks up the first argument of a call among the units.
func findUnit[T any](c *call, units map[string]T) (found T, err error) {
	word, err := c.constantText(0, "unit")
	found, ok := units[value.UnitName(word)]
	if err != nil || ok {
		return found, err
	}
	construct := fmt.Sprintf("the unit %s for type %s", value.Quote(word), value.KindName(c.kind(1)))
	return found, unsupported(construct, "use one of "+strings.Join(slices.Sorted(maps.Keys(units)), ", "))
}

// extract is also date_part, whose result is a float.
func extract(c *call) (Func, error) {
	kind, exact := c.kind(1), c.result.Kind == numeric
	if kind == date && !exact {
		kind = timestamp
		c.args[1], _ = c.on(1, func(v value.Value) (value.Value, error) { return dateAtTime(v, value.Int(0)) })
	}
	parts := map[string]part{"epoch": {unbounded: true}}
	for _, more := range partsOfKinds[kind] {
		maps.Copy(parts, more)
	}
	p, err := findUnit(c, parts)
	if err != nil {
		return nil, err
	}
	return c.on(1, func(v value.Value) (value.Value, error) {
		f, infinite := c.fieldsOf(kind, v)
		switch {
		case infinite != 0 && !p.unbounded:
			return null, nil
		case infinite != 0 && exact:
			return value.InfiniteNumeric(infinite), nil
		case infinite != 0:
			return value.Float(math.Inf(infinite)), nil
		case p.get == nil && exact:
			return exactEpoch(kind, v.Int(), f)
		case p.get == nil:
			return value.Float(floatEpoch(kind, v.Int(), f)), nil
		case exact:
			return value.Numeric(p.get(f), p.scale), nil
		}
		n, unit := p.get(f), math.Pow10(p.scale)
		return value.Float(float64(n-n%value.Second)/unit + float64(n%value.Second)/unit), nil
	})
}

// The seconds that the epoch of an interval counts.
const (
	daySeconds   = 86400
	monthSeconds = 30 * daySeconds
	yearSeconds  = 365.25 * daySeconds
)

func exactEpoch(kind planv1.Kind, n int64, f fields) (value.Value, error) {
	switch {
	case kind == date:
		return value.Numeric(n*daySeconds-value.UnixEpoch/value.Second, 0), nil
	case !isMoment(kind):
		return value.Add(value.Numeric(f.clock, 6), value.Numeric(f.year*yearSeconds+f.month*monthSeconds+f.day*daySeconds, 0))
	case n < math.MaxInt64+value.UnixEpoch:
		return value.Numeric(n-value.UnixEpoch, 6), nil
	}
	// In the last thirty years of its range, PostgreSQL keeps only four decimals.
	return value.Round(value.Numeric((n+50)/100-value.UnixEpoch/100, 4), 6)
}

func floatEpoch(kind planv1.Kind, n int64, f fields) float64 {
	switch {
	case !isMoment(kind):
		return float64(f.clock)/1e6 + float64(f.year*yearSeconds) + float64(f.month*monthSeconds) + float64(f.day*daySeconds)
	case n < math.MaxInt64+value.UnixEpoch:
		return float64(n-value.UnixEpoch) / 1e6
	}
	return (float64(n) - float64(value.UnixEpoch)) / 1e6
}

var truncationUnits = map[string]value.Interval{
	"microsecond": {Micros: 1}, "millisecond": {Micros: 1000}, "second": {Micros: value.Second}, "minute": {Micros: value.Minute},
	"hour": {Micros: value.Hour}, "day": {Days: 1}, "week": {Days: 7}, "month": {Months: 1}, "quarter": {Months: 3},
	"year": {Months: 12}, "decade": {Months: 120}, "century": {Months: 1200}, "millennium": {Months: 12000},
}

func dateTrunc(c *call) (Func, error) {
	unit, err := findUnit(c, truncationUnits)
	if err != nil {
		return nil, err
	}
	if len(c.args) == 2 {
		zone := c.zoneOf(c.kind(1))
		return c.on(1, func(v value.Value) (value.Value, error) { return truncateTimestamp(zone, v.Int(), unit) })
	}
	find, err := c.zoneArgument(2)
	if err != nil {
		return nil, err
	}
	return c.onAll(func(v operands) (value.Value, error) {
		zone, err := find(v[2].Text())
		if err != nil {
			return null, err
		}
		return truncateTimestamp(zone, v[1].Int(), unit)
	})
}

func truncateTimestamp(zone *value.Zone, at int64, unit value.Interval) (value.Value, error) {
	if !value.Finite(at) {
		return value.Int(at), nil
	}
	days, clock := value.SplitTimestamp(zone.Local(at))
	switch years := unit.Months / 12; {
	case unit.Micros != 0: // the offset stays, so a repeated hour remains two hours
		return value.Timestamp(at - clock%unit.Micros)
	case unit.Days != 0:
		days -= (fields{days: days}.isoDay() - 1) % unit.Days
	case years == 0:
		f := fieldsOn(days)
		days = value.Days(f.year, f.month-(f.month-1)%unit.Months, 1)
	case years < 100:
		days = value.Days(value.FloorDiv(fieldsOn(days).year, years)*years, 1, 1)
	default:
		days = value.Days(value.FloorDiv(fieldsOn(days).year-1, years)*years+1, 1, 1)
	}
	return zone.At(days, 0)
}

func truncateInterval(c *call) (Func, error) {
	units := maps.Clone(truncationUnits)
	delete(units, "week")
	unit, err := findUnit(c, units)
	if err != nil {
		return nil, err
	}
	return c.on(1, func(v value.Value) (value.Value, error) {
		i := v.Interval()
		switch {
		case i.Infinite() != 0:
			return v, nil
		case unit.Micros != 0:
			i.Micros -= i.Micros % unit.Micros
		case unit.Days != 0:
			i.Micros = 0
		default:
			i = value.Interval{Months: i.Months - i.Months%unit.Months}
		}
		return i.Value()
	})
}
