package bind

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// delegator has what the binder knows of the database that computes for a script (rule Q60).
// What the nodes cannot compute exactly is left to that database.
type delegator struct {
	*Inspector
	// `ids` has the id of each template by its encoded call, and `constants` the results of those without parameters.
	ids       map[string]int
	constants map[int]catalog.Answer
	// `definitions` has all on which the script depends, and `inlining` the functions whose bodies are being bound.
	definitions []*planv1.Definition
	inlining    []string
	// `queries` has the functions whose bodies have been resolved, by their descriptions and the search paths of their callers.
	queries map[[2]string]*queryFunction
}

// openDelegation lets the script's database compute.
func (b *binder) openDelegation() {
	if b.home == nil {
		return
	}
	database, ok := b.home.database.(catalog.Computer)
	if !ok {
		return
	}
	stored := map[string]string{}
	maps.Copy(stored, b.home.database.Info().Settings)
	stored["TimeZone"] = cmp.Or(b.script.Session.TimeZone, "UTC")
	b.script.Delegation = logical.Delegation{
		Database: &planv1.Connector{Name: logical.Postgres, Properties: keep(b.home.options, loginOptions)},
		Settings: stored, Everything: b.request.DelegateEverything,
	}
	b.delegator = &delegator{
		Inspector: NewInspector(database, stored), ids: map[string]int{}, constants: map[int]catalog.Answer{}, queries: map[[2]string]*queryFunction{},
	}
}

// delegates reports whether the script's database can compute the expressions of the scope.
func (s scope) delegates() bool {
	return s.delegator != nil && s.clause != inGenerated && (s.env.server == nil || s.isHome(s.env.server))
}

// isRefusalFinal reports whether the query of the scope belongs to an INSERT or reads a topic or files, and so cannot be recomputed.
func (s scope) isRefusalFinal() bool {
	isOutside := func(t *logical.Table) bool { return t.Endpoint.Connector != logical.Postgres }
	return s.inserts || s.from != nil && s.from.node != nil && s.from.node.Reads(isOutside)
}

// isStandalone reports whether no database could compute the expressions of the scope, or has stored their values (rule Q168).
func (s scope) isStandalone() bool {
	if s.clause == inGenerated {
		return s.env.server == nil
	}
	return s.home == nil
}

func (b *binder) isHome(s *server) bool {
	return s.database.Info().Identity == b.home.database.Info().Identity
}

// mayBeValid reports whether the database may accept what the nodes have refused with an error.
func mayBeValid(err error) bool {
	r, ok := errors.AsType[*refusal.Error](err)
	return ok && (r.Code == notSupported || strings.HasPrefix(r.Code, "42"))
}

// isDelegable reports whether a node computes one value from its operands.
func isDelegable(n *ast.Node) bool {
	switch n.GetNode().(type) {
	case *ast.Node_FuncCall, *ast.Node_AExpr, *ast.Node_TypeCast, *ast.Node_NullTest, *ast.Node_CaseExpr, *ast.Node_CoalesceExpr,
		*ast.Node_MinMaxExpr, *ast.Node_AIndirection, *ast.Node_AArrayExpr, *ast.Node_AConst, *ast.Node_XmlExpr, *ast.Node_XmlSerialize,
		*ast.Node_JsonIsPredicate, *ast.Node_JsonFuncExpr, *ast.Node_JsonObjectConstructor, *ast.Node_JsonArrayConstructor:
		return true
	}
	return false
}

func isEquality(n *ast.Node) bool {
	return slices.Contains(words(n.GetAExpr().GetName()), "=") && n.GetAExpr().Kind != ast.A_Expr_Kind_AEXPR_NULLIF
}

// fallBack implements scalar.Binder.FallBack.
func (s scope) fallBack(n *ast.Node, own *planv1.Expr, refused error, operand scalar.BindFunc) (*planv1.Expr, error) {
	switch {
	case n.GetCollateClause() != nil && mayBeValid(refused):
		return s.databaseCollation(n.GetCollateClause(), refused, operand)
	case !isDelegable(n):
	case mayBeValid(refused):
		e, err := s.delegate(n, operand)
		s.noteSetting(e, refused)
		return e, betterRefusal(refused, err, scalar.Offset(n))
	case s.request.DelegateEverything && len(logical.Used(own)) > 0 && !isEquality(n) && !expr.HasNow(own):
		if e, err := s.delegate(n, operand); err == nil {
			return e, nil
		}
	}
	return own, refused
}

var printSetting = regexp.MustCompile(`DateStyle|IntervalStyle|extra_float_digits|bytea_output`)

// noteSetting records the setting because of which the nodes have refused a delegated call, if there is one. The call may be nil.
func (s scope) noteSetting(e *planv1.Expr, refused error) {
	if expr.IsDelegated(e) {
		id, _ := expr.DelegatedOf(e)
		s.script.Delegation.Templates[id].Setting = printSetting.FindString(refused.Error())
	}
}

// betterRefusal returns the error of an attempt to delegate, unless the nodes' own refusal says as much, and may have a hint.
func betterRefusal(own, err error, offset int32) error {
	first, _ := errors.AsType[*refusal.Error](own)
	failure, fromDatabase := errors.AsType[*value.Error](err)
	doubt, isDoubt := errors.AsType[doubtful](err)
	switch {
	case errors.Is(err, errUndelegable), fromDatabase && failure.Code == first.Code:
		return own
	case fromDatabase:
		return refusal.At(offset, failure.Code, "%s", failure.Message)
	case isDoubt && first.Code == notSupported && strings.HasPrefix(first.Message, "the function ") && len(doubt.Calls) == 1:
		return own
	case isDoubt:
		return refusal.At(offset, notSupported, "%s", doubt.Doubt)
	}
	return err
}

// doubtful is the error for a verdict with a doubt.
type doubtful catalog.Verdict

func (d doubtful) Error() string { return d.Doubt }

// delegate binds a node whose operands are bound as usual. The result is a constant, an inlined function, or a placeholder.
func (s scope) delegate(n *ast.Node, operand scalar.BindFunc) (*planv1.Expr, error) {
	x, err := excerptOf(n, s.env.server != nil, operand)
	if err != nil {
		return nil, err
	}
	overloads, err := s.overloadsOf(x.tree.GetFuncCall())
	if err != nil {
		return nil, err
	}
	isLazy := n.GetCaseExpr() != nil || n.GetCoalesceExpr() != nil
	if isLazy && slices.ContainsFunc(x.operands, failsOnNodes) {
		return nil, errUndelegable
	}
	mayBePlain := slices.ContainsFunc(overloads, isPlainFunction) // if it is not, the database refuses to describe it
	if i := slices.IndexFunc(overloads, func(o catalog.Object) bool { return o.ReturnsRows || o.Aggregate && !mayBePlain }); i >= 0 {
		return nil, refusal.Unsupported(scalar.Offset(n), "the "+overloads[i].Description+", which takes or returns several rows,", "")
	}
	id, arguments, err := s.describe(x, false)
	if doubt, ok := errors.AsType[doubtful](err); ok && doubt.ReadsTable {
		return s.queryValue(n, operand, doubt)
	}
	if err != nil {
		return nil, err
	}
	s.scalar.Uses.Exempt(n.GetFuncCall())
	t := s.script.Delegation.Templates[id]
	if e := s.inlineDatabaseCall(n.GetFuncCall(), overloads, operand); e != nil {
		return e, nil
	}
	e, err := s.foldDelegated(id)
	switch {
	case err != nil:
		return nil, err
	case e != nil:
	case len(s.delegator.inlining) > 0:
		return nil, errUndelegable
	default:
		e = expr.Delegated(id, t.Type, arguments)
	}
	return inheritCollate(e, x.operands...), nil
}

// failsOnNodes reports whether an operand may fail before the database could decide that it is not needed.
func failsOnNodes(e *planv1.Expr) bool {
	if expr.IsDelegated(e) && e.Type.Collation == nil {
		return slices.ContainsFunc(logical.Arguments(e), failsOnNodes)
	}
	return expr.MayFail(e)
}

// overloadsOf returns the functions of the database that a call may mean. The call may be nil.
func (s scope) overloadsOf(call *ast.FuncCall) ([]catalog.Object, error) {
	if call == nil || !s.delegates() {
		return nil, nil
	}
	m, err := s.delegator.lookUp(s.ctx, objectNamed(planv1.UseKind_USE_KIND_FUNCTION, "", words(call.Funcname)...))
	return m.overloads(call), err
}

// describeWork is what a question to the database counts against maxWork.
const describeWork = 20

// describe returns the id of a construct's template, and its arguments.
func (s scope) describe(x *excerpt, aggregates bool) (id int, _ []*planv1.Expr, _ error) {
	t, arguments, err := x.template(s.scalar.Session)
	if err != nil {
		return 0, nil, err
	}
	t.Aggregates = aggregates
	t.Equates = isEquality(x.tree)
	t.Offset = s.env.position(scalar.Offset(x.tree))
	if aggregates && len(arguments) == 0 {
		return 0, nil, errUndelegable
	}
	if err := s.checkParameters(t.Parameters...); err != nil {
		return 0, nil, err
	}
	key, _ := proto.Marshal(t.Call()) // its texts are valid UTF-8
	id, known := s.delegator.ids[string(key)]
	if known {
		return id, arguments, s.checkSearchPath(s.script.Delegation.Templates[id])
	}
	if err := s.complete(t); err != nil {
		return 0, nil, err
	}
	all := &s.script.Delegation.Templates
	s.delegator.ids[string(key)] = len(*all)
	*all = append(*all, t)
	return len(*all) - 1, arguments, cmp.Or(s.checkSearchPath(t), s.spend(describeWork))
}

// complete gives a template its type and its definitions, unless the database refuses the call or its result is in doubt.
func (s scope) complete(t *logical.Template) (err error) {
	d := s.delegator
	if t.Type, err = d.database.TypeOf(s.ctx, t.Call()); err != nil {
		return err
	}
	verdict, err := d.Inspect(s.ctx, "SELECT "+t.SQL(func(i int) string { return "(NULL::" + value.TypeName(t.Parameters[i]) + ")" }))
	switch {
	case err != nil:
		return err
	case verdict.Doubt != "":
		return doubtful(verdict)
	case t.Type == nil:
		return errUndelegable
	}
	t.Definitions = verdict.Definitions
	d.definitions = logical.AddDefinitions(d.definitions, t.Definitions...)
	return s.collateResult(t)
}

// foldDelegated returns the value of a call without parameters. It returns nil for any other, and for one that fails.
func (s scope) foldDelegated(id int) (*planv1.Expr, error) {
	t := s.script.Delegation.Templates[id]
	if len(t.Parameters) > 0 {
		return nil, nil
	}
	if _, known := s.delegator.constants[id]; !known {
		b := &catalog.Batch{Operator: &planv1.Delegate{Settings: s.delegator.settings}, Call: t.Call(), Rows: [][][]byte{nil}}
		if err := s.delegator.database.Compute(s.ctx, b); err != nil {
			return nil, refusal.At(t.Offset, notSupported, "for the constant %.100s, %v", b.Call.Sql, err)
		}
		s.delegator.constants[id] = b.Answers[0]
	}
	const maxBytes = 32 << 10
	if v, cause := s.delegator.constants[id].Value(s.scalar.Session, t.Type); cause == nil && v.Size() <= maxBytes {
		return expr.Constant(v, t.Type), nil
	}
	return nil, nil
}
