package scalar

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// fold checks the calls that were just built around the `bound` expressions, and evaluates those whose value is constant. As in
// PostgreSQL, a constant that fails is an error even if no row would reach it.
func (b *Binder) fold(e *planv1.Expr, bound ...*planv1.Expr) (*planv1.Expr, error) {
	done := make(map[*planv1.Expr]bool, len(bound))
	for _, old := range bound {
		done[old] = true
		if name := expr.Name(old); name == "and" || name == "or" { // its terms may have moved up
			for _, term := range old.GetCall().Arguments {
				done[term] = true
			}
		}
	}
	return b.foldNew(e, done)
}

// foldShortcut is like fold, and then avoids an array where it can.
func (b *Binder) foldShortcut(e *planv1.Expr, bound ...*planv1.Expr) (*planv1.Expr, error) {
	e, err := b.fold(e, bound...)
	return expr.Shortcut(e), err
}

// foldCasts folds only the casts around an expression.
func (b *Binder) foldCasts(e *planv1.Expr) (*planv1.Expr, error) {
	inner := e
	for expr.Name(inner) == "cast" {
		inner = inner.GetCall().Arguments[0]
	}
	return b.fold(e, inner)
}

func (b *Binder) foldNew(e *planv1.Expr, done map[*planv1.Expr]bool) (*planv1.Expr, error) {
	call := e.GetCall()
	if call == nil || done[e] || expr.IsDelegated(e) {
		return e, nil
	}
	args, err := mapAll(call.Arguments, func(arg *planv1.Expr) (*planv1.Expr, error) { return b.foldNew(arg, done) })
	if err != nil {
		return nil, err
	}
	call.Arguments = args
	b.noteTypes(e)
	if expr.Name(e) == "collate" || expr.ReturnsRows(e) || expr.IsPlaceholder(e) || !hasConstantValue(e) {
		return e, expr.Check(b.Session, e)
	}
	session := *b.Session
	session.Meter = &value.Meter{Granted: maxFoldingBytes, More: func() error { return errTooLargeToFold }}
	evaluate, err := expr.Compile(&session, e)
	if err != nil {
		return nil, err
	}
	v, err := evaluate(nil)
	switch {
	case errors.Is(err, errTooLargeToFold):
		return e, nil
	case err != nil && b.unreachable && !slices.ContainsFunc(args, isLiteral):
		return e, nil
	case err != nil:
		return nil, err
	case v.Size() > maxFolded && !slices.ContainsFunc(args, isLiteral):
		return e, nil
	case expr.HasExplicitCollation(e):
		return expr.Collate(expr.Constant(v, e.Type), e.Type.Collation)
	}
	return expr.Constant(v, e.Type), nil
}

// maxFolded is the size of the largest computed constant that is stored in a plan.
const maxFolded = 4096

// maxFoldingBytes limits the memory for evaluating a constant. A larger one is left to the job, which has a budget.
const maxFoldingBytes = 8 << 20

var errTooLargeToFold = errors.New("the constant is too large to fold")

// constantValue returns the value of a constant, which may have COLLATE.
func constantValue(e *planv1.Expr) (value.Value, bool) {
	for expr.Name(e) == "collate" {
		e = e.GetCall().Arguments[0]
	}
	return expr.ConstantValue(e)
}

func varies(e *planv1.Expr) bool {
	_, ok := constantValue(e)
	return !ok
}

// hasConstantValue reports whether the constants among a call's arguments decide its value.
func hasConstantValue(e *planv1.Expr) bool {
	args := e.GetCall().Arguments
	switch name := expr.Name(e); name {
	case "and", "or":
		if slices.ContainsFunc(args, func(arg *planv1.Expr) bool { return isConstant(arg, value.Bool(name == "or")) }) {
			return true
		}
	case "coalesce":
		for len(args) > 1 && isConstant(args[0], value.Value{}) {
			args = args[1:]
		}
		return !varies(args[0])
	case "case":
		for ; len(args) > 1 && !varies(args[0]); args = args[2:] {
			if isConstant(args[0], value.Bool(true)) {
				return !varies(args[1])
			}
		}
	}
	return expr.IsStrictlyNull(e) || !slices.ContainsFunc(args, varies)
}

func isConstant(e *planv1.Expr, wanted value.Value) bool {
	v, ok := constantValue(e)
	return ok && v == wanted
}

// maxNodes limits an expression in which BETWEEN, IN or CASE repeat an operand. Nesting them would otherwise double it each time.
const maxNodes = 200_000

var errRepeatedTooOften = refusal.At(-1, "54001", "the expression is too complex").WithHint("compute its operand in a subquery in FROM")

func checkRepeated(operand *planv1.Expr, times int) error {
	if remainingNodes(operand, maxNodes/max(times, 1)) < 0 {
		return errRepeatedTooOften
	}
	return nil
}

func remainingNodes(e *planv1.Expr, budget int) int {
	budget -= 1 + len(e.GetConstant())/16
	for _, arg := range e.GetCall().GetArguments() {
		if budget >= 0 {
			budget = remainingNodes(arg, budget)
		}
	}
	return budget
}
