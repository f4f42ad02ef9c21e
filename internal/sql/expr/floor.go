package expr

import (
	"cmp"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Floor returns the least value that an expression takes while its column is `from` or later. If the expression fails, the result is
// value.MinusInfinity. A Floor is not safe for concurrent use.
type Floor func(from int64) int64

// CompileFloor compiles an expression that consists of one column, of calls that are Rising, and of `least` with two arguments.
func CompileFloor(s *value.Session, e *planv1.Expr) (Floor, error) {
	moving := Rising(e)
	switch {
	case e.GetCall() == nil:
		return func(from int64) int64 { return from }, nil
	case Name(e) == "least" && len(arguments(e)) == 2:
		a, errA := CompileFloor(s, arguments(e)[0])
		b, errB := CompileFloor(s, arguments(e)[1])
		return func(from int64) int64 { return min(a(from), b(from)) }, cmp.Or(errA, errB)
	case moving == nil:
		return nil, fmt.Errorf("this release cannot derive a watermark from function number %d of the plan; upgrade this node", e.GetCall().GetFunction())
	}
	inner, innerErr := CompileFloor(s, moving)
	f, err := Compile(s, WithMoving(e, Column(0, moving.Type)))
	row := make(value.Row, 1)
	outer := func(at int64) int64 {
		row[0] = value.Int(at)
		if v, err := f(row); err == nil {
			return v.Int()
		}
		return value.MinusInfinity
	}
	if mayFallBack(e) {
		outer = lookingAhead(outer)
	}
	return func(from int64) int64 { return outer(inner(from)) }, cmp.Or(innerErr, err)
}

// mayFallBack reports whether a rising call depends on a zone's clock or on the length of a month.
func mayFallBack(e *planv1.Expr) bool {
	from := kindOf(Rising(e))
	if from == date || IsShift(e) || Name(e) == "date_bin" {
		return false
	}
	return from == timestamptz || kindOf(e) == timestamptz || added(e).Months != 0
}

// lookingAhead returns the least value of f from a time on. Clocks and days change at whole minutes, so f can fall only there.
func lookingAhead(f Floor) Floor {
	const minutes = (value.Day + clockChange) / value.Minute
	known, least := value.MinusInfinity, value.Infinity
	return func(at int64) int64 {
		if !value.Finite(at) {
			return at
		}
		if minute := value.FloorDiv(at, value.Minute); minute != known {
			known = minute
			least = value.Infinity
			for i := range minutes {
				least = min(least, f((minute+1+i)*value.Minute))
			}
		}
		return min(f(at), least)
	}
}
