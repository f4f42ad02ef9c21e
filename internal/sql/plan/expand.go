package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func liftOverExpand(in *logical.Node, op logical.Expand) *logical.Node {
	lower, upper := split(in, logical.Used(op.Calls...))
	op.Calls = logical.Substitute(op.Calls, upper)
	n := logical.New(op, lower)
	return n.Select(slices.Concat(upper, n.Columns()[lower.Width():]))
}

// pruneExpand keeps all calls, because each of them decides the number of rows.
func pruneExpand(in *logical.Node, op logical.Expand, needed columnSet) (*logical.Node, columnSet) {
	needed = setOf(needed, logical.Used(op.Calls...), columnSet(logical.Range(len(op.Calls))).shift(in.Width()))
	inputs, results := needed.cut(in.Width())
	op.Calls = logical.Renumber(op.Calls, inputs.position)
	op.Ordinality = len(results) > len(op.Calls)
	return logical.New(op, narrow(in, inputs)), needed
}

func (f *facts) ofExpand(op logical.Expand, in *facts) {
	width := copy(f.columns, in.columns)
	var distinct []int
	if len(op.Calls) == 1 && expr.IsSeries(op.Calls[0]) {
		distinct = append(distinct, width)
	}
	if op.Ordinality {
		distinct = append(distinct, width+len(op.Calls))
	}
	for _, column := range distinct {
		f.columns[column].notNull = !op.Outer
		for _, key := range in.keys {
			f.addKey(key, []int{column})
		}
	}
}

// pullExpand takes the domain if the calls read the outer row, or might fail for a row that no outer row needs.
func (c *correlation) pullExpand(op logical.Expand, p pulled) pulled {
	if calls := c.inline(op.Calls, p.values); c.anyParameter(calls) || anyRisky(calls) {
		p = c.withDomain(p)
	}
	op.Calls = c.inline(op.Calls, p.values)
	n, results := p.node.Expanded(op)
	p.node = n
	p.values = slices.Concat(p.values, results)
	return p
}

// expansionSteps returns the nodes of a subquery from the bottom up, if it reads only functions that return rows, and needs no state.
func expansionSteps(n *logical.Node) (steps []*logical.Node) {
	for ; len(n.Inputs) == 1 && isStateless(n); n = n.Inputs[0] {
		if logical.Is[logical.Project](n) || len(n.Computed()) > 0 {
			steps = append(steps, n)
		}
	}
	if !isUnit(n) || !slices.ContainsFunc(steps, logical.Is[logical.Expand]) {
		return nil
	}
	slices.Reverse(steps)
	return steps
}

// expandRows applies a lateral subquery directly to the outer rows, without a join. It returns nil unless that is possible.
//
//	t, LATERAL unnest(t.tags)  →  Expand unnest(tags) over t
func (o *outerRows) expandRows(v invocation, outer bool) *logical.Node {
	steps := expansionSteps(v.Query)
	if _, others := partition(steps, logical.Is[logical.Project]); len(others) == 0 || outer && len(others) > 1 {
		return nil
	}
	n := o.node()
	var values, results []*planv1.Expr
	for _, step := range steps {
		computed := v.bindings().Fill(o.inline(step.Computed(), values)...)
		switch op, expands := step.Op.(logical.Expand); {
		case o.err != nil:
			return nil
		case expands:
			n, results = n.Expanded(logical.Expand{Calls: computed, Ordinality: true, Outer: outer || op.Outer})
			values = slices.Concat(values, results)[:step.Width()]
			outer = outer && !op.Outer // the subquery then always has a row
		case logical.Is[logical.Filter](step):
			n = n.Where(computed...)
		default:
			values = computed
		}
	}
	for i, e := range values {
		if outer && logical.Index(results, e) < 0 {
			values[i] = logical.When(logical.Apply("is not null", results[len(results)-1]), e)
		}
	}
	return n.Select(append(o.stages[0].Columns(), values...))
}

// describeExpand returns the text of a step, and the names of the columns after it.
func describeExpand(e *planv1.Expand, columns []string) (string, []string) {
	calls := operands(e.Calls, columns)
	text := " FOR EACH " + list(calls)
	if e.Outer {
		text += " OR ONCE"
	}
	if e.Ordinality {
		calls = append(calls, "ordinality")
	}
	return text, slices.Concat(columns, calls)
}
