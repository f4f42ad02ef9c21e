package bind

import (
	"cmp"
	"errors"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// groupAggregate binds an aggregate over a group. The database computes one that the nodes cannot (rule Q64).
func (s scope) groupAggregate(name string, call *ast.FuncCall) (aggregate, error) {
	if s.picker != nil {
		return s.pickValue(name, call)
	}
	own, refused := s.bindAggregate(name, call)
	isExtreme := (name == "min" || name == "max") && len(call.Args) == 1
	switch {
	case !s.delegates():
	case mayBeValid(refused):
		a, err := s.delegateAggregate(name, call, isExtreme)
		return a, betterRefusal(refused, err, call.Location)
	case refused == nil && s.request.DelegateEverything:
		if a, err := s.delegateAggregate(name, call, isExtreme); err == nil {
			return a, nil
		}
	}
	return own, refused
}

func (s scope) delegateAggregate(name string, call *ast.FuncCall, isExtreme bool) (a aggregate, err error) {
	filter, err := s.withoutWindows("FILTER").condition(call.AggFilter)
	if err != nil {
		return a, err
	}
	x, err := s.aggregateExcerpt(name, call)
	if err != nil {
		return a, err
	}
	overloads, err := s.overloadsOf(x.tree.GetFuncCall())
	if err == nil && slices.ContainsFunc(overloads, isPlainFunction) {
		err = s.checkAggregates(x)
	}
	if err != nil {
		return a, err
	}
	id, arguments, err := s.describe(x, true)
	if err != nil {
		return a, err
	}
	t := s.script.Delegation.Templates[id].Type
	a.origins = x.operands
	isUsual := !slices.ContainsFunc(overloads, func(o catalog.Object) bool { return !isTrusted(name, o) })
	isUnordered := len(call.AggOrder) == 0 && !call.AggDistinct
	switch first := arguments[0]; {
	case isExtreme && len(call.AggOrder) == 0 && (isText(first.Type) || isUsual && value.TypeName(first.Type) == value.TypeName(t)):
		a.call = expr.PlannedAggregate(name, t)
		a.call.Order = []*planv1.SortKey{{Type: t, Descending: name == "max"}}
		a.argument = logical.Relabel(first, t)
	case (s.from.sorted || s.env.call != nil) && isUnordered && len(s.from.listOrder()) == 0:
		return a, cmp.Or(checkOwnOrder(&planv1.Top{}, s.from.sorted, name, call.Location), s.checkOrdered(true, name, call.Location))
	default:
		a.call = groupOf(arguments, call.AggDistinct)
		if isUnordered {
			a.call.Order = keysAmong(&arguments, s.from.listOrder(), s.from.node)
		}
		a.argument = expr.Element(arguments)
		a.finish = func(group *planv1.Expr) *planv1.Expr { return expr.Answer(expr.DelegatedGroup(id, group), t) }
		s.scalar.Uses.Add(&planv1.Use{Kind: planv1.UseKind_USE_KIND_SETTING, Name: "array_nulls"}, -1) // a group is sent as arrays
	}
	if isUsual || a.finish != nil {
		s.scalar.Uses.Exempt(call)
	}
	if filter != nil {
		a.argument = logical.When(filter[0], a.argument)
	}
	return a, nil
}

// groupOf returns the collection of an aggregate's arguments. With DISTINCT, it has only one of those that the nodes know to be equal.
func groupOf(arguments []*planv1.Expr, distinct bool) *planv1.AggregateCall {
	call := expr.Group()
	call.Distinct = distinct
	for i := 0; i < len(arguments) && distinct; i++ {
		call.Order = append(call.Order, &planv1.SortKey{Column: uint32(i), Type: arguments[i].Type})
	}
	return call
}

// aggregateExcerpt returns a call without its FILTER, which the nodes apply.
func (s scope) aggregateExcerpt(name string, call *ast.FuncCall) (*excerpt, error) {
	call = proto.CloneOf(call)
	call.AggFilter = nil
	return excerptOf(&ast.Node{Node: &ast.Node_FuncCall{FuncCall: call}}, s.env.server != nil, func(n *ast.Node) (*planv1.Expr, error) {
		e, err := s.bind(n)
		switch {
		case err != nil || !slices.Contains(call.Args, n):
		case call.AggWithinGroup && e.GetConstant() == nil:
			return nil, errUndelegable
		case name == "jsonb_agg" && !call.AggDistinct && !catalog.CanSend(e.Type): // a row cannot be a parameter
			return expr.Apply("to_jsonb", e)
		}
		return e, err
	})
}

// databaseCall binds an aggregate of the database. It also reports whether the database has any function that the call may mean.
func (s scope) databaseCall(name string, call *ast.FuncCall) (_ *planv1.Expr, found bool, _ error) {
	overloads, err := s.overloadsOf(call)
	if err != nil || !slices.ContainsFunc(overloads, func(o catalog.Object) bool { return o.Aggregate }) {
		return nil, len(overloads) > 0, err
	}
	if slices.ContainsFunc(overloads, isPlainFunction) && call.AggFilter == nil {
		x, err := s.aggregateExcerpt(name, call)
		if err == nil {
			err = s.checkAggregates(x)
		}
		if errors.Is(err, errUndelegable) {
			return nil, true, nil
		}
		if err != nil {
			return nil, true, err
		}
	}
	e, err := s.ownedAggregate(name, call)
	return e, true, err
}

func isPlainFunction(o catalog.Object) bool { return !o.Aggregate }

// checkAggregates returns errUndelegable unless a call means an aggregate. A name such as ST_Union has plain overloads too, and the
// database accepts FILTER only for the others.
func (s scope) checkAggregates(x *excerpt) error {
	t, _, err := x.template(s.scalar.Session)
	if err != nil || len(t.Parameters) == 0 {
		return cmp.Or(err, errUndelegable)
	}
	probe := t.Call()
	probe.Sql += " FILTER (WHERE true)"
	probe.Aggregates = true
	if _, err = s.delegator.database.TypeOf(s.ctx, probe); errors.As(err, new(*value.Error)) {
		err = errUndelegable
	}
	return cmp.Or(s.spend(describeWork), err)
}
