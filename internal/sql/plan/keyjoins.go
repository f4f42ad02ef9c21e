package plan

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// implied returns conditions on one member that follow from an OR over several: (a AND x) OR (b AND y) implies a OR b.
func (p *product) implied(m member) (all []*planv1.Expr) {
	isLocal := func(e *planv1.Expr) bool { return !isConstant(e) && !expr.MayFail(e) && every(logical.Used(e), m.has) }
	for _, e := range p.conditions {
		branches := terms("or", e)
		if len(branches) < 2 || len(branches) > maxCompared {
			continue
		}
		var parts []*planv1.Expr
		for _, branch := range branches {
			if local, _ := partition(terms("and", branch), isLocal); len(local) > 0 {
				parts = append(parts, logical.Apply("and", local...))
			}
		}
		if len(parts) == len(branches) {
			all = append(all, logical.Apply("or", parts...))
		}
	}
	return all
}

// reference says that each row of the member `from` has at most one partner in the member `to`.
type reference struct{ from, to int }

// joinReferences joins the members that refer to a key of another, because such a join never adds rows. It leaves the last join, which
// takes the conditions that may fail. Endless streams keep the written order, on which the bounds of their state depend.
func (p *product) joinReferences() {
	if len(p.members) < 3 || slices.ContainsFunc(p.members, func(m member) bool { return m.Reads(isEndlessStream) }) {
		return
	}
	known := logical.Map(p.members, func(m member) *facts { return earlyFacts(m.Node) })
	for len(p.members) > 2 {
		all := p.references(known)
		if len(all) == 0 {
			return
		}
		best := p.bestReference(all)
		i := min(best.from, best.to)
		j := max(best.from, best.to)
		both := member{columns: slices.Concat(p.members[i].columns, p.members[j].columns)}
		both.Node = logical.Node{Op: logical.Join{}, Exprs: both.own(p.take(both.has, false))}.With(p.members[i].Node, p.members[j].Node)
		p.members[i] = both
		known[i] = derive(both.Node, []*facts{known[i], known[j]})
		p.members = slices.Delete(p.members, j, j+1)
		known = slices.Delete(known, j, j+1)
	}
}

func isEndlessStream(t *logical.Table) bool {
	return !t.Changes && !t.Endpoint.Bounded
}

// references returns all references between the members, which have the given facts.
func (p *product) references(known []*facts) (all []reference) {
	equated := map[reference]columnSet{}
	for _, e := range p.conditions {
		a, b, _, ok := expr.Equality(e)
		if !ok || expr.MayFail(e) {
			continue
		}
		for _, sides := range [][]*planv1.Expr{{a, b}, {b, a}} {
			r := reference{p.ownerOf(sides[0]), p.ownerOf(sides[1])}
			if r.from < 0 || r.to < 0 {
				continue
			}
			to := p.members[r.to]
			equated[r] = setOf(equated[r], []int{logical.ColumnIn(to.Node, to.own(sides[1:])[0])})
			if known[r.to].isUnique(equated[r]) {
				all = append(all, r)
			}
		}
	}
	return all
}

// ownerOf returns the only member whose columns e uses, or -1.
func (p *product) ownerOf(e *planv1.Expr) int {
	used := logical.Used(e)
	return slices.IndexFunc(p.members, func(m member) bool { return len(used) > 0 && every(used, m.has) })
}

// bestReference prefers a join that removes rows, and first among the smaller tables, to which others refer. Otherwise it prefers a
// join of rows that are already filtered.
func (p *product) bestReference(all []reference) reference {
	filtered := logical.Map(p.members, func(m member) bool { return m.Any(logical.Is[logical.Filter]) })
	small := make([]bool, len(p.members))
	for _, r := range all {
		small[r.to] = true
	}
	rank := func(r reference) int {
		return slices.Index([]bool{filtered[r.to] && small[r.from], filtered[r.to], filtered[r.from], small[r.from], true}, true)
	}
	waits := func(r reference) bool { // the target would first lose rows through a reference of its own
		return slices.ContainsFunc(all, func(next reference) bool { return next.from == r.to && next.to != r.from && filtered[next.to] })
	}
	if _, ready := partition(all, waits); len(ready) > 0 {
		all = ready
	}
	return slices.MinFunc(all, func(a, b reference) int { return cmp.Or(rank(a)-rank(b), a.to-b.to) })
}
