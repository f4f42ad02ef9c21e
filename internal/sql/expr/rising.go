package expr

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// nowNumber is the number of now(). Only the planner sees that call, so it is not in the table.
const nowNumber = 99

var nowFunction = &function{number: nowNumber, name: "now", traits: total}

// Now returns the call of now(). The planner must replace it, because it compiles to NULL.
func Now() *planv1.Expr { return newCall(nowNumber, value.TypeOf(timestamptz)) }

// IsNow reports whether e is the call of now().
func IsNow(e *planv1.Expr) bool { return e.GetCall().GetFunction() == nowNumber }

// HasNow reports whether a part of e is now().
func HasNow(e *planv1.Expr) bool { return IsNow(e) || slices.ContainsFunc(arguments(e), HasNow) }

// IsMoment reports whether a type is date or one of the timestamps.
func IsMoment(t *planv1.Type) bool { return isMoment(t.GetKind()) }

// Rising returns the only argument of a call that is not constant, if both are dates or timestamps, and the result rises with the
// argument. The result may fall back by up to a day, where a zone's clock changes or a month is short. For other calls Rising returns nil.
func Rising(e *planv1.Expr) (moving *planv1.Expr) {
	if !hasTrait(e, risesFirst|risesSecond) || !IsMoment(e.Type) {
		return nil
	}
	for i, arg := range arguments(e) {
		switch v, constant := collatedConstant(arg); {
		case !constant && moving == nil && IsMoment(arg.Type) && (i == 0 && hasTrait(e, risesFirst) || i == 1 && hasTrait(e, risesSecond)):
			moving = arg
		case !constant, v.IsNull(), kindOf(arg) == interval && !isModest(v.Interval()):
			return nil
		}
	}
	return moving
}

// isModest reports whether each part of an interval is within a thousand years, so that its microseconds cannot overflow.
func isModest(i value.Interval) bool {
	const days = 366_000
	return max(i.Months, -i.Months) <= days/30 && max(i.Days, -i.Days) <= days && max(i.Micros/value.Day, -(i.Micros/value.Day)) <= days
}

// Root returns the expression to which e applies rising calls, or e itself.
func Root(e *planv1.Expr) *planv1.Expr {
	if moving := Rising(e); moving != nil {
		return Root(moving)
	}
	return e
}

// WithMoving returns a rising call for another argument.
func WithMoving(e, moving *planv1.Expr) *planv1.Expr {
	args := slices.Clone(arguments(e))
	args[slices.Index(args, Rising(e))] = moving
	return newCall(e.GetCall().Function, e.Type, args...)
}

// Elapsed returns a constant interval of microseconds.
func Elapsed(micros int64) *planv1.Expr {
	v, _ := value.Interval{Micros: micros}.Value() // only months and days can be out of range
	return Constant(v, value.TypeOf(interval))
}

// Span returns the microseconds by which a constant interval compares.
func Span(e *planv1.Expr) (micros int64, ok bool) {
	v, ok := ConstantValue(e)
	if !ok || v.IsNull() || kindOf(e) != interval || !isModest(v.Interval()) {
		return 0, false
	}
	days, micros := v.Interval().Span()
	return days*value.Day + micros, true
}

// added returns what a rising + or - adds, and nothing for other calls.
func added(e *planv1.Expr) (i value.Interval) {
	sign := map[string]int64{"+": 1, "-": -1}[Name(e)]
	for _, arg := range arguments(e) {
		switch v, _ := ConstantValue(arg); {
		case kindOf(arg) == interval:
			i = v.Interval()
		case kindOf(arg) == timeOfDay:
			i.Micros = v.Int()
		case isInteger(kindOf(arg)):
			i.Days = v.Int()
		}
	}
	return value.Interval{Months: sign * i.Months, Days: sign * i.Days, Micros: sign * i.Micros}
}

// IsShift reports whether a call adds a constant number of microseconds to a timestamp.
func IsShift(e *planv1.Expr) bool {
	i := added(e)
	return Rising(e) != nil && isOperator(Name(e)) && kindOf(Rising(e)) != date && i.Months == 0 && i.Days == 0
}

// Grain returns roughly for how many microseconds of its Root an expression keeps its value.
func Grain(e *planv1.Expr) (micros int64) {
	moving := Rising(e)
	switch {
	case moving == nil:
		return 0
	case kindOf(e) == date:
		micros = value.Day
	case Name(e) == "date_bin":
		micros, _ = Span(arguments(e)[0])
	case Name(e) == "date_trunc":
		unit, _ := collatedConstant(arguments(e)[0])
		days, rest := truncationUnits[value.UnitName(unit.Text())].Span()
		micros = days*value.Day + rest
	}
	return max(micros, Grain(moving))
}

// clockChange is the most by which daylight saving moves a clock.
const clockChange = 2 * value.Hour

// gain returns the most by which the result of a rising call is later than its argument, once both have the same type.
func gain(e *planv1.Expr) int64 {
	from, to, i := kindOf(Rising(e)), kindOf(e), added(e)
	micros := (max(31*i.Months, 28*i.Months)+i.Days)*value.Day + i.Micros
	if from != to && from != date && to != date || from == timestamptz && (i.Months != 0 || i.Days != 0) {
		micros += clockChange
	}
	if e.Type.Modifier != nil {
		micros += value.Second
	}
	return micros
}

// ArgumentFloor returns a floor for the argument of a rising call, given a floor for its result.
func ArgumentFloor(e, floor *planv1.Expr) (_ *planv1.Expr, err error) {
	if Name(e) == "timezone" {
		floor, err = Apply("timezone", arguments(e)[0], floor)
	}
	if micros := gain(e); micros != 0 && err == nil {
		floor, err = Apply("-", floor, Elapsed(micros))
	}
	if kind := kindOf(Rising(e)); err == nil && kindOf(floor) != kind {
		return Cast(floor, value.TypeOf(kind), Explicit)
	}
	return floor, err
}
