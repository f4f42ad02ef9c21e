package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// windowForms has an example of each function that adds window_start and window_end.
var windowForms = map[string]string{
	"tumble":  "tumble(table, time, size), as in tumble(clicks, at, '1 minute')",
	"hop":     "hop(table, time, slide, size), as in hop(clicks, at, '1 minute', '1 hour')",
	"session": "session(table, time, gap, key, ...), as in session(clicks, at, '30 minutes', user_id)",
}

// windowArguments has the number of arguments before the offset or the keys.
var windowArguments = map[string]int{"tumble": 3, "hop": 4, "session": 3}

// calendarUnits has the unit of date_trunc for each length of a calendar window.
var calendarUnits = map[value.Interval]string{{Months: 1}: "month", {Months: 3}: "quarter", {Months: 12}: "year"}

// maxHops limits the windows of one row.
const maxHops = 10_000

// timeWindows binds tumble, hop or session.
func (b *binder) timeWindows(env environment, name string, call *ast.FuncCall) (*relation, error) {
	args := call.Args
	var parts []string
	if extra := len(args) - windowArguments[name]; extra == 0 || extra == 1 || extra > 1 && name == "session" {
		parts = words(args[0].GetColumnRef().GetFields())
	}
	if len(parts) == 0 || len(parts) > 2 {
		return nil, refusal.At(call.Location, syntaxError, "expected %s", windowForms[name])
	}
	last := len(parts) - 1
	r, err := b.tableRef(env, &ast.RangeVar{Schemaname: strings.Join(parts[:last], ""), Relname: parts[last], Inh: true, Location: locate(args[0])})
	if err != nil {
		return nil, err
	}
	s := scope{binder: b, env: env, from: r, clause: "the arguments of " + name, timeless: true}
	n, err := s.windowed(name, args)
	if err != nil {
		return nil, err
	}
	q := withNewBounds(n, fieldNames(r.fields))
	return q.relation(tableName{name: parts[last]}), checkWidth(len(q.names)+len(args), call.Location)
}

// withNewBounds names the columns of a windowed input. The last two replace any bounds that the input has.
func withNewBounds(n *logical.Node, inputNames []string) *query {
	bounds := []string{"window_start", "window_end"}
	names := slices.Concat(inputNames, bounds)
	kept := slices.DeleteFunc(logical.Range(len(names)), func(i int) bool { return i < len(inputNames) && slices.Contains(bounds, names[i]) })
	return &query{node: n.Select(logical.Map(kept, n.Column)), names: logical.Map(kept, func(i int) string { return names[i] })}
}

func (s scope) windowed(name string, args []*ast.Node) (*logical.Node, error) {
	at, err := s.bindTyped(args[1])
	if err != nil {
		return nil, err
	}
	if !isTimestamp(at.Type) {
		return nil, refusal.At(scalar.Offset(args[1]), typeMismatch, "the time of %s must be a timestamp, not type %s", name, value.TypeName(at.Type))
	}
	if name == "tumble" && len(args) == 3 {
		if n, err := s.calendarWindows(at, args[2]); n != nil || err != nil {
			return n, err
		}
	}
	shift, err := s.windowShift(name, args)
	if err != nil {
		return nil, err
	}
	length, err := s.windowLength(args[2])
	switch {
	case err != nil:
		return nil, err
	case name == "hop":
		return s.hop(at, length, shift, args[3])
	case name == "session":
		return s.sessions(at, length, args[3:])
	}
	g := s.gridOf(at, length, shift)
	return s.from.node.Select(append(s.from.node.Columns(), g.bounds(g.start, length)...)), nil
}

// calendarWindows binds a tumble of months, quarters or years. It returns nil for another size.
func (s scope) calendarWindows(at *planv1.Expr, sizeArgument *ast.Node) (*logical.Node, error) {
	size, err := s.bindInterval(sizeArgument)
	if err != nil {
		return nil, err
	}
	v, constant := expr.ConstantValue(size)
	if !constant || v.IsNull() || calendarUnits[v.Interval()] == "" {
		return nil, nil
	}
	unit := calendarUnits[v.Interval()]
	g := grid{at: at}
	if s.followsZone(at) {
		g = localGrid(at)
	}
	start := truncateTime(unit, g.at)
	end := truncateTime(unit, logical.Apply("+", start, size))
	return s.from.node.Select(append(s.from.node.Columns(), g.instant(start), g.instant(end))), nil
}

func truncateTime(unit string, at *planv1.Expr) *planv1.Expr {
	return logical.Apply("date_trunc", expr.Constant(value.Text(unit), value.TypeOf(planv1.Kind_KIND_TEXT)), at)
}

func shiftTime(at *planv1.Expr, micros int64) *planv1.Expr {
	if micros == 0 {
		return at
	}
	return logical.Apply("+", at, expr.Elapsed(micros))
}

func (s scope) bindInterval(n *ast.Node) (*planv1.Expr, error) {
	e, err := s.bind(n)
	if err != nil {
		return nil, err
	}
	return s.scalar.Coerce(e, value.TypeOf(planv1.Kind_KIND_INTERVAL), scalar.Implicit, scalar.Offset(n))
}

// windowShift returns the microseconds of the optional offset of tumble or hop.
func (s scope) windowShift(name string, args []*ast.Node) (int64, error) {
	if name == "session" || len(args) == windowArguments[name] {
		return 0, nil
	}
	n := args[len(args)-1]
	e, err := s.bindInterval(n)
	if err != nil {
		return 0, err
	}
	micros, ok := expr.Span(e)
	if v, _ := expr.ConstantValue(e); !ok || v.Interval().Months != 0 {
		return 0, refusal.At(scalar.Offset(n), badParameter, "the offset of a window must be a constant interval without months, of at most 1,000 years")
	}
	return micros, nil
}

// windowLength returns the microseconds of a constant interval.
func (s scope) windowLength(n *ast.Node) (int64, error) {
	offset := scalar.Offset(n)
	e, err := s.bindInterval(n)
	if err != nil {
		return 0, err
	}
	micros, ok := expr.Span(e)
	if !ok || micros <= 0 {
		return 0, refusal.At(offset, badParameter, "the length of a window must be a constant interval, above zero and of at most 1,000 years")
	}
	v, _ := expr.ConstantValue(e)
	return micros, forbid(v.Interval().Months != 0, offset, "this window of months or years",
		"use tumble with '1 month', '3 months' or '1 year' and no offset, or group by date_trunc")
}

// A grid divides time into slides. Slides of whole hours follow the job's time zone, so that a day begins at local midnight.
type grid struct {
	// `start` is the start of the slide that contains `at`.
	at, start *planv1.Expr
	// `local` is set if both are local times, which stand for instants.
	local bool
}

func (s scope) followsZone(at *planv1.Expr) bool {
	return at.Type.Kind == planv1.Kind_KIND_TIMESTAMPTZ && !slices.Contains([]string{"", "UTC", "Etc/UTC", "GMT"}, s.script.Session.GetTimeZone())
}

// localGrid uses a local clock that never goes back, so that each row lies between the bounds of its window (rule Q94).
func localGrid(at *planv1.Expr) grid { return grid{at: logical.Apply("local_clock", at), local: true} }

func (s scope) gridOf(at *planv1.Expr, slide, shift int64) grid {
	g := grid{at: at}
	shift %= slide
	switch {
	case !s.followsZone(at) || slide%value.Hour != 0:
	case slide == value.Hour: // an hour that a change of the clock repeats stays two windows
		g.start = shiftTime(truncateTime("hour", shiftTime(at, -shift)), shift)
		return g
	default:
		g = localGrid(at)
	}
	g.start = logical.Apply("date_bin", expr.Elapsed(slide), g.at, expr.Constant(value.Int(value.UnixEpoch+shift), value.TypeOf(g.at.Type.Kind)))
	return g
}

// bounds returns window_start and window_end.
func (g grid) bounds(start *planv1.Expr, size int64) []*planv1.Expr {
	return []*planv1.Expr{g.instant(start), g.instant(logical.Apply("+", start, expr.Elapsed(size)))}
}

func (g grid) instant(bound *planv1.Expr) *planv1.Expr {
	if g.local {
		return logical.Apply("first_instant", bound)
	}
	return bound
}

func (s scope) hop(at *planv1.Expr, slide, shift int64, sizeArgument *ast.Node) (*logical.Node, error) {
	size, err := s.windowLength(sizeArgument)
	if err != nil {
		return nil, err
	}
	count := (size + slide - 1) / slide
	if size < slide || count > maxHops {
		return nil, refusal.At(scalar.Offset(sizeArgument), badParameter, "the size of hop must be from 1 to %d times its slide", maxHops).
			WithHint("write %s", windowForms["hop"])
	}
	in := s.from.node.Where(logical.Apply("isfinite", at))
	g := s.gridOf(at, slide, shift)
	n := logical.New(logical.Hop{Slide: slide, Count: count}, in.Select(append(in.Columns(), g.start)))
	start := n.Column(in.Width())
	if size%slide != 0 {
		n = n.Where(logical.Apply("<", g.at, logical.Apply("+", start, expr.Elapsed(size))))
	}
	return n.Select(append(in.Columns(), g.bounds(start, size)...)), nil
}

func (s scope) sessions(at *planv1.Expr, gap int64, keys []*ast.Node) (*logical.Node, error) {
	var inputs []*planv1.Expr
	for _, key := range keys {
		e, err := s.bindTyped(key)
		if err != nil {
			return nil, err
		}
		if err := s.scalar.CheckEquality(e.Type, scalar.Offset(key)); err != nil {
			return nil, err
		}
		logical.Intern(&inputs, e)
	}
	op := logical.Sessions{Keys: len(inputs), Gap: gap}
	inputs = append(inputs, at)
	places := logical.Map(s.from.node.Columns(), func(e *planv1.Expr) int { return logical.Intern(&inputs, e) })
	n := logical.New(op, s.from.node.Where(logical.Apply("isfinite", at)).Select(inputs))
	return n.Select(logical.Map(append(places, len(inputs), len(inputs)+1), n.Column)), nil
}
