package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
)

// commonJoin is a join of tables, with the queries that have it and the columns that they need.
type commonJoin struct {
	node    *logical.Node
	queries map[int]bool
	needed  []int
}

// shareJoins gives the joins that several queries have in common the same columns, so that they become one operator (rule Q46).
func (r *rewriter) shareJoins(n *logical.Node) *logical.Node {
	if len(r.script.Outputs) < 2 {
		return n
	}
	if r.commonJoins == nil {
		r.findCommonJoins()
	}
	n = r.markCommonJoins(n)
	narrow(n, logical.Range(n.Width())) // it notes the needed columns
	return n
}

func (r *rewriter) findCommonJoins() {
	r.commonJoins = []*commonJoin{}
	for i, o := range r.script.Outputs {
		o.Query.Any(func(n *logical.Node) bool {
			if !logical.Is[logical.Join](n) || !sameRows(n, n) {
				return false
			}
			if r.commonJoinLike(n) == nil {
				r.commonJoins = append(r.commonJoins, &commonJoin{node: n, queries: map[int]bool{}})
			}
			r.commonJoinLike(n).queries[i] = true
			return false
		})
	}
	r.commonJoins = slices.DeleteFunc(r.commonJoins, func(j *commonJoin) bool { return len(j.queries) < 2 })
}

func (r *rewriter) commonJoinLike(n *logical.Node) *commonJoin {
	return lists.Find(r.commonJoins, func(j *commonJoin) bool { return sameRows(j.node, n) })
}

func (r *rewriter) markCommonJoins(n *logical.Node) *logical.Node {
	marked := n.With(logical.Map(n.Inputs, r.markCommonJoins)...)
	if j := r.commonJoinLike(n); j != nil {
		return logical.New(logical.Shared{Readers: len(j.queries), Needed: &j.needed}, marked)
	}
	return marked
}

// sameRows reports whether two nodes are equal, and only filter and join the stored columns of tables in PostgreSQL.
func sameRows(a, b *logical.Node) bool {
	if x, ok := a.Op.(logical.Scan); ok {
		y, _ := b.Op.(logical.Scan)
		return x.Table == y.Table && slices.Equal(x.Picks, y.Picks) && x.Table.Endpoint.Connector == logical.Postgres && len(x.Table.Computed) == 0
	}
	plain := logical.Is[logical.Filter](a) || logical.Is[logical.Project](a) && onlyColumns(a.Exprs) || logical.Is[logical.Join](a) && !isLookup(a)
	return plain && a.Op == b.Op && slices.EqualFunc(a.Exprs, b.Exprs, logical.Equal) && slices.EqualFunc(a.Inputs, b.Inputs, sameRows)
}
