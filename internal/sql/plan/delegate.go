package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// delegate moves what the database computes for a node into nodes before it.
func (r *rewriter) delegate(n *logical.Node) *logical.Node {
	switch {
	case r.script.Delegation.Database == nil:
		return n
	case logical.Is[logical.Aggregate](n):
		return r.delegateExtremes(n)
	case logical.Is[logical.Top](n), logical.Is[logical.Window](n):
		return r.delegateOrder(n)
	case logical.Is[logical.ClockRow](n):
		return r.delegateInClockRow(n)
	case !slices.ContainsFunc(n.Exprs, logical.Delegates):
		return n
	case logical.Is[logical.Join](n):
		return r.delegateInJoin(n)
	case logical.Is[logical.Filter](n):
		return r.delegateInFilter(n.Inputs[0], n.Exprs)
	}
	calls := r.callsOver(n.Inputs[0])
	n.Exprs = logical.Map(n.Exprs, func(e *planv1.Expr) *planv1.Expr { return calls.extract(e, nil) })
	n = n.With(calls.node())
	if logical.Is[logical.Project](n) {
		return n
	}
	return withoutAnswers(n, calls.input.Width(), len(calls.Calls))
}

// delegateInClockRow leaves only the arguments of delegated calls to the clock.
func (r *rewriter) delegateInClockRow(n *logical.Node) *logical.Node {
	op := n.Op.(logical.ClockRow)
	if !slices.ContainsFunc(op.Values, logical.Delegates) {
		return n
	}
	var parts []*planv1.Expr
	upper := logical.Map(op.Values, func(e *planv1.Expr) *planv1.Expr {
		return logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			if logical.Delegates(part) || isConstant(part) {
				return nil
			}
			return expr.Column(logical.Intern(&parts, part), part.Type)
		})
	})
	op.Values = parts
	return r.delegate(logical.New(op, n.Inputs...).Select(upper))
}

func withoutAnswers(n *logical.Node, first, count int) *logical.Node {
	return n.Select(slices.Delete(n.Columns(), first, first+count))
}

// refuseCall refuses the first delegated call in some expressions.
func (r *rewriter) refuseCall(all []*planv1.Expr, place string) {
	logical.AnyPart(func(e *planv1.Expr) bool {
		t, _ := r.templateOf(e)
		if t != nil {
			call := readable(t.SQL(func(i int) string { return value.TypeName(t.Parameters[i]) })) + clause(" under this ", t.Setting)
			r.reject(refusal.At(t.Offset, refusal.CodeUnsupported, "only the database can compute %s, which is not supported %s", call, place))
		}
		return t != nil
	}, all...)
}

// templateOf returns the template and the arguments of a delegated call, or nil for any other expression. It reports the
// refusal of a column that has turned out to be needed.
func (r *rewriter) templateOf(e *planv1.Expr) (*logical.Template, []*planv1.Expr) {
	if !expr.IsDelegated(e) {
		return nil, nil
	}
	id, arguments := expr.DelegatedOf(e)
	t := r.script.Delegation.Templates[id]
	r.reject(t.Refusal)
	return t, arguments
}

func (r *rewriter) delegateInFilter(in *logical.Node, conditions []*planv1.Expr) *logical.Node {
	first := slices.IndexFunc(conditions, logical.Delegates)
	if first < 0 {
		return in.Where(conditions...)
	}
	calls := r.callsOver(in.Where(conditions[:first]...))
	var rest, guards []*planv1.Expr
	for _, e := range conditions[first:] {
		e = calls.extract(e, guards)
		rest = append(rest, e)
		guards = append(guards, logical.Apply("is true", e))
	}
	return calls.node().Where(rest...).Select(in.Columns())
}

// delegateInJoin computes the calls over one side before the join, and the calls over both sides after it.
func (r *rewriter) delegateInJoin(n *logical.Node) *logical.Node {
	after := r.takePairConditions(n)
	width := n.Inputs[0].Width()
	left, right := r.callsOver(n.Inputs[0]), r.callsOver(n.Inputs[1])
	// Until their number is known, the left side's answers have columns far beyond all others.
	const far = 1 << 24
	conditions := logical.Map(n.Exprs, func(e *planv1.Expr) *planv1.Expr {
		return logical.Rewrite(e, func(part *planv1.Expr) *planv1.Expr {
			switch {
			case usesOnly(part, 0, width):
				return shift(left.extract(part, nil), far)
			case usesOnly(part, width, n.Width()):
				return shift(right.extract(shift(part, -width), nil), width)
			}
			return nil
		})
	})
	n.Exprs = logical.Renumber(conditions, func(i int) int {
		if i >= far {
			return i - far
		}
		return i + len(left.Calls)
	})
	joined := n.With(left.node(), right.node())
	return r.delegateInFilter(joined.Select(slices.Delete(joined.Columns(), width, width+len(left.Calls))[:n.Width()]), after)
}

// takePairConditions removes and returns the conditions of a join with calls over both sides, and the later ones that they may guard.
func (r *rewriter) takePairConditions(n *logical.Node) (taken []*planv1.Expr) {
	width := n.Inputs[0].Width()
	equates := false
	takesPair := func(e *planv1.Expr) bool {
		t, _ := r.templateOf(e)
		both := t != nil && !usesOnly(e, 0, width) && !usesOnly(e, width, n.Width())
		equates = equates || both && t.Equates
		return both
	}
	var kept []*planv1.Expr
	for _, e := range n.Exprs {
		if logical.AnyPart(takesPair, e) || len(taken) > 0 && expr.MayFail(e) {
			taken = append(taken, e)
		} else {
			kept = append(kept, e)
		}
	}
	n.Exprs = kept
	switch {
	case len(taken) == 0:
	case equates:
		r.refuseCall(taken, "as the equality of a join")
	case !isInner(n):
		r.refuseCall(taken, "between the two sides of an outer join or a subquery")
	case !r.script.Delegation.Everything && !r.script.Obstacles.Incomplete() && n.Any(isProduct):
		r.refuseCall(taken, "in a join without an equality")
	}
	return taken
}

// isProduct reports whether a node is a join that pairs many rows with all of many others.
func isProduct(n *logical.Node) bool {
	isOneRow := func(in *logical.Node) bool { return earlyFacts(in).isUnique(nil) }
	return logical.Is[logical.Join](n) && len(joinOf(n).Left.Keys) == 0 && !slices.ContainsFunc(n.Inputs, isOneRow)
}

// readable shortens the SQL of a delegated call for people.
func readable(sql string) string {
	return shorten(strings.ReplaceAll(builtInOperator.ReplaceAllString(sql, "$1"), "pg_catalog.", ""), maxName)
}

var builtInOperator = regexp.MustCompile(`OPERATOR\(pg_catalog\.([^)]+)\)`)

func (d *described) delegate(spec *planv1.Delegate, in side) {
	columns := slices.Clone(in.columns)
	if top := spec.Top; top != nil {
		d.key = list(pick(columns, logical.SortColumns(top.Partition)))
		d.summary = "in the database:" + clause(" PARTITION BY ", d.key) + orderBy(top.Order, columns)
		d.columns = [][]string{append(columns, "place")}
		d.keeps("the rows of each partition, and the order of the first ones", in.grows)
		return
	}
	for _, c := range spec.Calls {
		var names []string
		for i, argument := range operands(c.Arguments, columns) {
			names = append(names, catalog.Parameter(i), argument)
		}
		sql := strings.NewReplacer(names...).Replace(c.Sql)
		if c.Aggregates {
			sql = c.Sql + " over " + names[1]
		}
		columns = append(columns, readable(sql))
	}
	d.summary = "in the database: " + list(columns[len(in.columns):])
	d.columns = [][]string{columns}
	if !d.Appends {
		d.keeps("the results for the current arguments", in.grows)
	}
}
