package plan

import (
	"cmp"
	"sync"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// pass rewrites one query. The result has the same columns and rows. A pass that refuses the query sets rewriter.err.
type pass struct {
	name  string
	apply func(*rewriter, *logical.Node) *logical.Node
}

// passes lists the rewrites in order. For each of them, testdata/passes.txt shows a whole tree before and after.
var passes = []pass{
	// Subqueries become joins (rules Q14 to Q16), or calls (rule Q120).
	//	a WHERE EXISTS (b WHERE b.k = a.k)  →  a JOIN (SELECT DISTINCT k FROM b) USING (k)
	{"unnest", (*rewriter).unnest},
	// Expressions that may fail move up, to where they see the fewest rows.
	//	(SELECT 1 / x FROM a) JOIN b  →  SELECT 1 / x FROM (a JOIN b)
	{"lift", (*rewriter).lift},
	// Conditions move down, and inner joins get their order.
	//	a, b WHERE a.k = b.k AND x > 0  →  (a WHERE x > 0) JOIN b ON a.k = b.k
	{"push", func(r *rewriter, n *logical.Node) *logical.Node { return r.push(n, nil) }},
	// Joins that several queries have in common get the columns of all.
	//	SELECT x FROM a JOIN b; SELECT y FROM a JOIN b  →  both over Shared (a JOIN b)
	{"share", (*rewriter).shareJoins},
	// Unused columns and calls go, and so do Named and Shared.
	//	SELECT k FROM (SELECT k, sum(x) FROM a GROUP BY k)  →  SELECT k FROM a GROUP BY k
	{"prune", func(_ *rewriter, n *logical.Node) *logical.Node { return narrowQuery(n) }},
	// Comparisons with now(), and steady values of the clock, get nodes of their own (rules Q25, Q51 and Q52).
	//	Filter at > now(), x > 0  →  Clock at > now() over Filter x > 0
	{"clock", (*rewriter).placeClocks},
	// A rank that has got no limit becomes an ordinary window function.
	//	Top without a limit  →  Window rank()
	{"ranks", func(_ *rewriter, n *logical.Node) *logical.Node { return n.Transform(unlimitedAsWindow) }},
	// What the database computes gets nodes of its own (rules Q60, Q61, Q64 and Q65).
	//	Project f(x) + 1  →  Project answer + 1 over Delegate f(x)
	{"delegate", func(r *rewriter, n *logical.Node) *logical.Node { return n.Transform(r.delegate) }},
	// A grouping by session merges with its sessions, or at least learns when they end.
	//	Aggregate count(*) over Sessions  →  Sessions count(*)
	{"sessions", func(_ *rewriter, n *logical.Node) *logical.Node { return n.Transform(followSessions) }},
}

// rewrite runs all passes over the queries of a script. The observer may be nil.
func rewrite(bound *bind.Script, observe logical.Observer) error {
	r := newRewriter(bound)
	for _, p := range passes {
		for _, o := range bound.Outputs {
			r.output = o
			r.budget = maxCopied
			r.subqueryRemover.work = 0
			before := o.Query
			o.Query = p.apply(r, before)
			if r.err != nil {
				return r.err
			}
			if observe != nil {
				observe(p.name, before, o.Query)
			}
		}
	}
	return nil
}

const (
	// maxCopied limits the parts of expressions that one pass copies in one query.
	maxCopied = 1_000_000
	// maxGrown is the size up to which a substitution may repeat expressions.
	maxGrown = 2000
)

// rewriter rewrites the queries of a script. It skips rewrites that would make them too large.
type rewriter struct {
	script *bind.Script
	// `output` has the query that is being rewritten.
	output *logical.Output
	budget int
	// err is the first refusal.
	err             error
	subqueryRemover *unnester
	// now returns the result of fixedNow. It must not be called while subqueries hide tables.
	now func() *planv1.Expr
	// commonJoins is nil until shareJoins has searched the script.
	commonJoins []*commonJoin
	// shared has the result of lift for each shared node.
	shared map[*logical.Node]*logical.Node
}

func newRewriter(script *bind.Script) *rewriter {
	r := &rewriter{script: script, shared: map[*logical.Node]*logical.Node{}}
	r.subqueryRemover = &unnester{rewriter: r, subqueries: &script.Subqueries, bodies: map[*logical.Subquery]*logical.Node{}}
	r.subqueryRemover.calls = map[*logical.Subquery][]*planv1.Expr{}
	r.now = sync.OnceValue(func() *planv1.Expr {
		if script.Obstacles.Incomplete() {
			return nil
		}
		return fixedNow(script.Outputs)
	})
	return r
}

// reject notes a refusal after which the tree is still valid, so that a search for all refusals can continue.
func (r *rewriter) reject(err error) { r.err = cmp.Or(r.err, r.script.Obstacles.Tolerate(err)) }

// substitute is logical.Substitute. It reports false if the result is too large to use.
func (r *rewriter) substitute(all, definitions []*planv1.Expr) ([]*planv1.Expr, bool) {
	if r.budget < 0 {
		return nil, false
	}
	limit := max(maxGrown, logical.Size(maxCopied, all...)+logical.Size(maxCopied, definitions...))
	result := logical.Substitute(all, definitions)
	size := logical.Size(limit, result...)
	r.budget -= size
	return result, size <= limit
}
