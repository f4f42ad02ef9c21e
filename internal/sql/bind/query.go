package bind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// query is a bound SELECT, VALUES or set operation.
type query struct {
	// node emits a column for each name, and then any that only `order` needs.
	node  *logical.Node
	names []string
	// outputs has the columns as a set operation or INSERT sees them: a bare literal has no type yet, and COLLATE still takes precedence.
	outputs []*planv1.Expr
	order   []*planv1.SortKey
	// sortOffset is the position of an ORDER BY that chooses no rows for LIMIT or DISTINCT ON, or else 0.
	sortOffset int32
	// unsortable is the refusal for a caller that needs the order, if Holdfast cannot sort in that order.
	unsortable error
	// sorted is set if PostgreSQL emits the rows in the order of an ORDER BY, of this query or of a subquery.
	sorted bool
	// materialized is set for a view that the script maintains. The views of its database read its query too, and not its table.
	materialized bool
}

// withQuery is an element of the list of visible WITH queries.
type withQuery struct {
	name  string
	query *query
	outer *withQuery
}

func (q *query) visible() *logical.Node { return q.node.Select(q.node.Columns()[:len(q.names)]) }

func (q *query) columns() (all []*planv1.Column) {
	for i, name := range q.names {
		all = append(all, &planv1.Column{Name: name, Type: q.node.Types[i]})
	}
	return all
}

// named returns q as a view or WITH query, with other names for its first columns.
func (q *query) named(aliases []string, offset int32) (*query, error) {
	if len(aliases) > len(q.names) {
		return nil, refusal.At(offset, badReference, "the query has %d columns available but %d columns specified", len(q.names), len(aliases))
	}
	node := logical.New(logical.Named{}, q.visible())
	return &query{node: node, names: slices.Concat(aliases, q.names[len(aliases):]), sorted: q.sorted}, nil
}

// relation returns q as an item of FROM. The name may be empty.
func (q *query) relation(name tableName) *relation {
	r := &relation{node: q.visible(), sorted: q.sorted}
	for i, column := range q.names {
		r.fields = append(r.fields, field{name: column, value: r.node.Column(i)})
	}
	if q.unsortable == nil && !slices.ContainsFunc(q.order, func(k *planv1.SortKey) bool { return int(k.Column) >= len(q.names) }) {
		r.order = q.order
	}
	if name.name != "" {
		r.tables = []rangeTable{{name, r.fields}}
	}
	return r
}

func (b *binder) subquery(env environment, n *ast.Node) (*query, error) {
	if n.GetSelectStmt() == nil {
		return nil, refusal.Unsupported(-1, kindOf(n)+" as a query", "write a SELECT")
	}
	return b.query(env, n.GetSelectStmt())
}

func (b *binder) query(env environment, s *ast.SelectStmt) (*query, error) {
	offset := locateSelect(s)
	b.depth++
	defer func() { b.depth-- }()
	if b.depth > maxDepth {
		return nil, tooDeep(offset)
	}
	if err := only(s, offset, "with_clause", "distinct_clause", "target_list", "from_clause", "where_clause", "group_clause", "group_distinct",
		"having_clause", "window_clause", "values_lists", "op", "all", "larg", "rarg",
		"sort_clause", "limit_offset", "limit_count", "limit_option"); b.tolerate(err) != nil {
		return nil, err
	}
	env.lateral = nil
	env.needsNoColumns = env.needsNoColumns && s.Larg == nil
	view := env.view
	env.view = nil
	env, err := b.with(env, s.WithClause)
	if err != nil {
		return nil, err
	}
	var q *query
	switch {
	case s.Larg != nil:
		sides := env
		sides.view = view
		q, err = b.setOperation(sides, s)
	case len(s.ValuesLists) > 0:
		q, err = b.values(env, s.ValuesLists, nil)
	default:
		return b.plainSelect(env, s, view)
	}
	if err != nil {
		return nil, err
	}
	all := b.newSelection(env, s, q.relation(tableName{}))
	all.scope = all.plain("ORDER BY")
	all.addFields(all.from.fields, offset)
	return all.finish()
}

func (b *binder) with(env environment, w *ast.WithClause) (environment, error) {
	if err := only(w, w.GetLocation(), "ctes"); b.tolerate(err) != nil {
		return env, err
	}
	seen := map[string]bool{}
	for _, n := range w.GetCtes() {
		c := n.GetCommonTableExpr()
		if err := only(c, c.Location, "ctename", "aliascolnames", "ctequery", "ctematerialized"); b.tolerate(err) != nil {
			return env, err
		}
		if seen[c.Ctename] {
			return env, refusal.At(c.Location, duplicateAlias, "WITH query name %q specified more than once", c.Ctename)
		}
		seen[c.Ctename] = true
		q, err := b.subquery(env, c.Ctequery)
		if err == nil {
			q, err = q.named(words(c.Aliascolnames), c.Location)
		}
		if err == nil {
			env.with = &withQuery{c.Ctename, q, env.with}
		} else if b.leaveOut(err) != nil {
			return env, err
		}
	}
	return env, nil
}

// values binds VALUES. If there are target columns, it assigns each value to its column.
func (b *binder) values(env environment, lists []*ast.Node, target []*planv1.Column) (*query, error) {
	width := len(lists[0].GetList().Items)
	for _, list := range lists {
		if len(list.GetList().Items) != width {
			return nil, refusal.At(locate(list), syntaxError, "VALUES lists must all be the same length")
		}
	}
	s := scope{binder: b, env: env, from: &relation{}, clause: "VALUES"}
	q := &query{}
	rows := make([][]*planv1.Expr, len(lists))
	for i := range width {
		var column []*planv1.Expr
		for _, list := range lists {
			n := list.GetList().Items[i]
			e, err := s.bind(n)
			if err == nil && i < len(target) {
				e, err = b.assign(e, target[i], scalar.Offset(n))
			}
			if err := cmp.Or(err, forbid(scalar.IsStar(n), scalar.Offset(n), "* in VALUES", "name the columns")); err != nil {
				return nil, err
			}
			column = append(column, e)
		}
		column, err := b.unify("VALUES", scalar.Offset(lists[0].GetList().Items[i]), column...)
		if err != nil {
			return nil, err
		}
		for row, e := range column {
			rows[row] = append(rows[row], e)
		}
		q.names = append(q.names, fmt.Sprint("column", i+1))
	}
	q.node = computedRows(rows)
	q.outputs = q.node.Columns()
	return q, checkWidth(width, locate(lists[0]))
}
