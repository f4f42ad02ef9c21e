package plan

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxGuardParts limits the condition of a delegated call. A weaker condition only costs answers that nobody reads.
const maxGuardParts = 100

// callList collects the delegated calls over the rows of one node.
type callList struct {
	*planv1.Delegate
	rewriter *rewriter
	input    *logical.Node
}

func (r *rewriter) newDelegate() *planv1.Delegate {
	return &planv1.Delegate{Database: r.script.Delegation.Database, Settings: r.script.Delegation.Settings}
}

func (r *rewriter) callsOver(in *logical.Node) *callList { return &callList{r.newDelegate(), r, in} }

// node returns the input with the answers.
func (l *callList) node() *logical.Node {
	if len(l.Calls) == 0 {
		return l.input
	}
	return logical.New(logical.Delegate{Delegate: l.Delegate}, l.input)
}

// extract replaces the delegated calls in e with their answers. Nobody evaluates e on a row for which one of the guards is false.
func (l *callList) extract(e *planv1.Expr, guards []*planv1.Expr) *planv1.Expr {
	switch {
	case expr.IsDelegated(e):
		return l.add(e, guards)
	case !logical.Delegates(e):
		return e
	}
	var arguments []*planv1.Expr
	name := expr.Name(e)
	for i, argument := range logical.Arguments(e) {
		with := func(test string) []*planv1.Expr {
			return append(slices.Clip(guards), logical.Apply(test, arguments[i-1]))
		}
		if i > 0 && undecided[name] != "" {
			guards = with(undecided[name])
		}
		own := guards
		if name == "case" && i%2 == 1 {
			own, guards = with("is true"), with("is not true")
		}
		arguments = append(arguments, l.extract(argument, own))
	}
	return withArguments(e, arguments...)
}

// add adds a call unless the list has it, and returns the expression that takes its place.
func (l *callList) add(e *planv1.Expr, guards []*planv1.Expr) *planv1.Expr {
	if expr.HasNow(e) {
		l.rewriter.refuseCall([]*planv1.Expr{e}, "with the clock as an argument")
	}
	t, arguments := l.rewriter.templateOf(e)
	call := t.Call()
	if t.Aggregates {
		call.Arguments = arguments
		l.Definitions = logical.AddDefinitions(l.Definitions, t.Definitions...)
	} else {
		call.Parameters = nil
		call.Sql = l.write(call, e)
	}
	call.Arguments = logical.Map(call.Arguments, func(argument *planv1.Expr) *planv1.Expr { return l.extract(argument, guards) })
	isSame := func(other *planv1.DelegatedCall) bool { return proto.Equal(other, call) }
	if !slices.ContainsFunc(l.Calls, isSame) {
		call.Condition = conditionOf(guards)
	}
	if !slices.ContainsFunc(l.Calls, isSame) {
		l.Calls = append(l.Calls, call)
	}
	packed := expr.Column(l.input.Width()+slices.IndexFunc(l.Calls, isSame), value.TypeOf(planv1.Kind_KIND_BYTEA))
	if t.Aggregates {
		return packed
	}
	return expr.Answer(packed, e.Type)
}

// write returns the SQL of e, and adds its arguments to a call. Nested calls become one, unless the inner one could impose a collation.
func (l *callList) write(call *planv1.DelegatedCall, e *planv1.Expr) string {
	t, arguments := l.rewriter.templateOf(e)
	l.Definitions = logical.AddDefinitions(l.Definitions, t.Definitions...)
	return t.SQL(func(i int) string {
		argument := arguments[i]
		if expr.IsDelegated(argument) && argument.Type.Collation == nil && !expr.HasExplicitCollation(argument) {
			return "(" + l.write(call, argument) + ")"
		}
		place := logical.Intern(&call.Arguments, logical.Relabel(argument, t.Parameters[i]))
		if place == len(call.Parameters) {
			call.Parameters = append(call.Parameters, t.Parameters[i])
		}
		return catalog.Parameter(place)
	})
}

// conditionOf combines as many of the innermost guards as fit. It returns nil for none.
func conditionOf(guards []*planv1.Expr) *planv1.Expr {
	var kept []*planv1.Expr
	room := maxGuardParts
	for _, e := range slices.Backward(guards) {
		if size := logical.Size(room, e); (size <= room || len(kept) == 0) && !expr.HasNow(e) {
			kept = append(kept, e)
			room -= size
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return logical.Apply("and", kept...)
}
