package expr

import (
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// leastGrain is the time for which a steady value of the clock must last.
const leastGrain = value.Hour / 60

// IsSteady reports whether e depends on now() and on constants alone, cannot fail, and changes at most once a minute.
func IsSteady(e *planv1.Expr) bool {
	if IsNow(Root(e)) {
		return Grain(e) >= leastGrain
	}
	if at, coarse := readsCalendar(e); at != nil {
		return coarse || IsSteady(at)
	}
	args := slices.Clone(arguments(e))
	for i, arg := range args {
		switch {
		case arg.GetConstant() != nil:
		case IsSteady(arg), IsNow(Root(arg)) && isOperator(Name(e)) && kindOf(e) == boolean && args[len(args)-1-i].GetConstant() != nil:
			args[i] = Column(0, arg.Type)
		default:
			return false
		}
	}
	return HasNow(e) && !MayFail(newCall(e.GetCall().Function, e.Type, args...))
}

var (
	coarseUnits  = strings.Fields("minute hour day dow isodow doy week month quarter year isoyear decade century millennium")
	showsSeconds = regexp.MustCompile(`(?i)[SMU]S|FF`)
)

// readsCalendar returns the time of the clock from which e takes a field or a text, or nil. If `coarse` is set, e ignores its seconds.
func readsCalendar(e *planv1.Expr) (at *planv1.Expr, coarse bool) {
	switch name, args := Name(e), arguments(e); {
	case (name == "extract" || name == "date_part") && IsNow(Root(args[1])):
		if unit, ok := ConstantValue(args[0]); ok {
			return args[1], slices.Contains(coarseUnits, value.UnitName(unit.Text()))
		}
	case name == "to_char" && IsNow(Root(args[0])):
		if pattern, ok := ConstantValue(args[1]); ok {
			return args[0], !showsSeconds.MatchString(pattern.Text())
		}
	}
	return nil, false
}
