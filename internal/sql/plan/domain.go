package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// correlation removes the parameters from one subquery. Its domain has the distinct arguments of the outer rows.
type correlation struct {
	*unnester
	// Bindings has only the parameters that the subquery uses.
	logical.Bindings
	// The domain comes from the outer rows that pass the guard.
	outer *logical.Node
	guard guard
	// guarded is set if some outer rows do not evaluate the subquery.
	guarded bool
	offset  int32

	dependent map[*logical.Node]bool
	pulled    map[*logical.Node]pulled
}

// correlate takes the domain from the earliest stage that it can. Further values in the domain only harm a subquery that may fail.
func (o *outerRows) correlate(v invocation) *correlation {
	c := &correlation{
		unnester: o.unnester, guard: v.guard, guarded: len(v.guard) > 0, offset: v.Offset,
		dependent: map[*logical.Node]bool{}, pulled: map[*logical.Node]pulled{},
	}
	used := parametersIn(v.Query)
	for i, id := range v.Parameters {
		if used[id] {
			c.Parameters = append(c.Parameters, id)
			c.Arguments = append(c.Arguments, v.arguments[i])
		}
	}
	stage := o.filtered
	if !hasRisks(v.Query) && !anyRisky(c.Arguments) {
		stage = 0
		c.guard, _ = partition(c.guard, func(e *planv1.Expr) bool { return !isRisky(e) && usesOnly(e, 0, o.stages[0].Width()) })
	}
	for _, column := range logical.Used(slices.Concat(c.Arguments, c.guard)...) {
		for column >= o.stages[stage].Width() {
			stage++
		}
	}
	c.outer = o.stages[stage]
	return c
}

func parametersIn(n *logical.Node) map[int]bool {
	used := map[int]bool{}
	note := func(e *planv1.Expr) bool {
		used[expr.ParameterOf(e)] = true
		return false
	}
	n.Any(func(below *logical.Node) bool { return logical.AnyPart(note, below.Exprs...) })
	return used
}

// hasParameter reports whether e uses a parameter of this subquery. The parameters of outer subqueries count as constants.
func (c *correlation) hasParameter(e *planv1.Expr) bool {
	return slices.Contains(c.Parameters, expr.ParameterOf(e)) || c.anyParameter(logical.Arguments(e))
}

func (c *correlation) anyParameter(all []*planv1.Expr) bool {
	return slices.ContainsFunc(all, c.hasParameter)
}

func (c *correlation) isDependent(n *logical.Node) bool {
	if _, ok := c.dependent[n]; !ok {
		c.dependent[n] = c.anyParameter(n.Exprs) || slices.ContainsFunc(n.Inputs, c.isDependent)
	}
	return c.dependent[n]
}

// domainValues returns the columns of the domain for an outer row: the arguments, and then the spellings of the arguments that
// equality does not tell apart.
func (c *correlation) domainValues() []*planv1.Expr {
	if len(c.Arguments) == 0 {
		return []*planv1.Expr{logical.True()}
	}
	all := slices.Clone(c.Arguments)
	for _, e := range c.Arguments {
		if !value.HasOneForm(e.Type) || !value.HasEquality(e.Type) {
			all = append(all, logical.Apply("spelling", e))
		}
	}
	return all
}

// identical returns the conditions under which two rows of a domain are the same.
func identical(left, right []*planv1.Expr) (conditions []*planv1.Expr) {
	for i, e := range left {
		if value.HasEquality(e.Type) {
			conditions = append(conditions, withArguments(logical.Apply("is not distinct from", right[i], right[i]), e, right[i]))
		}
	}
	return conditions
}

// outerValues returns the distinct values that some expressions have for the outer rows.
func (c *correlation) outerValues(values ...*planv1.Expr) *logical.Node {
	c.outer.AddReader()
	in := c.counted(c.outer.Where(c.guard...).Select(values))
	if earlyFacts(in).isUnique(logical.Range(len(values))) {
		return in
	}
	return logical.New(logical.Aggregate{Keys: len(values), Label: "outer values"}, in)
}

// withDomain joins p with the domain, whose columns then replace the parameters. The result has no conditions and no default.
func (c *correlation) withDomain(p pulled) pulled {
	if p.domain != nil && !p.hasDefault {
		return p
	}
	domain := c.outerValues(c.domainValues()...)
	p = p.shifted(domain.Width())
	conditions := append(c.fillFrom(domain.Columns(), p.conditions), identical(p.domain, domain.Columns())...)
	return pulled{
		node:   joinNodes(domain, p.node, [2]bool{p.hasDefault}, conditions),
		values: c.fillFrom(domain.Columns(), p.values),
		domain: domain.Columns(),
	}
}

// fillFrom replaces the parameters with the columns of a domain, if there is one.
func (c *correlation) fillFrom(domain, all []*planv1.Expr) []*planv1.Expr {
	if domain == nil {
		return all
	}
	return logical.Bindings{Parameters: c.Parameters, Arguments: domain}.Fill(all...)
}

// onDemand makes the expressions below n that may fail see rows only while some outer row passes the guard.
func (c *correlation) onDemand(n *logical.Node) *logical.Node {
	if !c.guarded || !hasRisks(n) {
		return n
	}
	inputs := logical.Map(n.Inputs, c.onDemand)
	if anyRisky(n.Computed()) {
		for i, in := range inputs {
			inputs[i] = joinNodes(c.outerValues(logical.True()).Select(nil), in, [2]bool{}, nil)
		}
	}
	return n.With(inputs...)
}
