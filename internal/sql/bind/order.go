package bind

import (
	"cmp"
	"math"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// sortTarget returns the target that an item of ORDER BY or DISTINCT ON means, and adds one if necessary.
func (s *selection) sortTarget(n *ast.Node, clause string) (int, error) {
	i, err := s.namedTarget(n, clause)
	if err != nil {
		return 0, err
	}
	if i >= 0 {
		s.targets[i] = typed(s.targets[i])
		return logical.Index(s.targets, s.targets[i]), nil
	}
	e, err := s.bindTyped(n)
	if err != nil {
		e, err = s.omitTarget(n, err)
	}
	if err != nil {
		return 0, err
	}
	i = logical.Intern(&s.targets, e)
	return i, cmp.Or(checkWidth(len(s.targets), scalar.Offset(n)),
		forbid(s.stmt.Larg != nil, scalar.Offset(n), "an expression in the ORDER BY of a set operation", "move the set operation into FROM"))
}

func sortKey(by *ast.SortBy, column int, t *planv1.Type) (*planv1.SortKey, error) {
	key := &planv1.SortKey{Column: uint32(column), Type: t, Descending: by.SortbyDir == ast.SortByDir_SORTBY_DESC}
	key.NullsFirst = key.Descending
	if by.SortbyNulls > ast.SortByNulls_SORTBY_NULLS_DEFAULT {
		key.NullsFirst = by.SortbyNulls == ast.SortByNulls_SORTBY_NULLS_FIRST
	}
	return key, only(by, scalar.Offset(by.Node), "node", "sortby_dir", "sortby_nulls")
}

func hasColumn(keys []*planv1.SortKey, column uint32) bool {
	return slices.ContainsFunc(keys, func(k *planv1.SortKey) bool { return k.Column == column })
}

func (s *selection) orderBy(q *query) error {
	for _, n := range s.stmt.SortClause {
		by := n.GetSortBy()
		i, err := s.sortTarget(by.Node, "ORDER BY")
		if err != nil {
			return err
		}
		key, err := sortKey(by, i, s.targets[i].Type)
		if err != nil {
			return err
		}
		if !hasColumn(q.order, key.Column) {
			q.order = append(q.order, key)
			q.unsortable = cmp.Or(q.unsortable, s.scalar.CheckOrder(key.Type, scalar.Offset(by.Node)))
		}
	}
	return nil
}

// distinctOn returns the Top that implements DISTINCT ON, or nil.
func (s *selection) distinctOn(order []*planv1.SortKey) (*planv1.Top, error) {
	list := s.stmt.DistinctClause
	if len(list) == 0 || list[0].GetNode() == nil {
		return nil, nil
	}
	top := &planv1.Top{Ranking: planv1.Ranking_RANKING_ROW_NUMBER, Limit: new(uint64(1))}
	for _, n := range list {
		i, err := s.sortTarget(n, "DISTINCT ON")
		if err != nil {
			return nil, err
		}
		if err := s.tolerate(s.scalar.CheckEquality(s.targets[i].Type, scalar.Offset(n))); err != nil {
			return nil, err
		}
		if !hasColumn(top.Partition, uint32(i)) {
			top.Partition = append(top.Partition, &planv1.SortKey{Column: uint32(i), Type: s.targets[i].Type})
		}
	}
	offset := scalar.Offset(list[0])
	for i, key := range order {
		if hasColumn(top.Partition, key.Column) {
			continue
		}
		if i < len(top.Partition) {
			return nil, refusal.At(offset, badReference, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions")
		}
		if err := s.checkRankable(key.Type, scalar.Offset(s.stmt.SortClause[i].GetSortBy().Node)); err != nil {
			return nil, err
		}
		top.Order = append(top.Order, key)
	}
	choosesRow := slices.ContainsFunc(s.targets, func(e *planv1.Expr) bool { return !hasColumn(top.Partition, uint32(logical.Index(s.targets, e))) })
	return top, s.tolerate(cmp.Or(checkOwnOrder(top, s.from.sorted && choosesRow, "DISTINCT ON", offset),
		s.checkOrdered(choosesRow && len(top.Order) == 0, "DISTINCT ON", offset)))
}

// checkOwnOrder refuses a Top that relies on the order of a subquery. PostgreSQL does not promise that order, but usually keeps it.
func checkOwnOrder(top *planv1.Top, sorted bool, construct string, offset int32) error {
	return forbid(sorted && len(top.Order) == 0, offset, construct+" that relies on the order of a subquery or view",
		"repeat the ORDER BY here; for the rows of a function, order by the column of WITH ORDINALITY")
}

// limit applies LIMIT and OFFSET to q and, if byRank is set, to its window function.
func (s *selection) limit(q *query, byRank bool) error {
	count, limited, err := s.rowCount(s.stmt.LimitCount, "LIMIT", "2201W")
	if err != nil {
		return err
	}
	skip, _, err := s.rowCount(s.stmt.LimitOffset, "OFFSET", "2201X")
	if err != nil {
		return err
	}
	if limited {
		q.sortOffset = 0
	}
	top := &planv1.Top{Order: q.order, Ranking: planv1.Ranking_RANKING_ROW_NUMBER, Offset: skip}
	if s.stmt.LimitOption == ast.LimitOption_LIMIT_OPTION_WITH_TIES {
		if s.stmt.LimitCount.GetAConst().GetIsnull() {
			return refusal.At(scalar.Offset(s.stmt.LimitCount), "2201W", "row count cannot be null in FETCH FIRST ... WITH TIES clause")
		}
		top.Ranking = planv1.Ranking_RANKING_RANK
	}
	switch {
	case !limited && skip == 0:
		return nil
	case limited && count == 0:
		q.node = q.node.Where(logical.Apply("not", logical.True()))
		return nil
	case limited && skip+count < math.MaxInt64:
		top.Limit = new(skip + count)
	}
	if byRank {
		s.lastRank.Limit = top.Limit
	}
	offset := scalar.Offset(cmp.Or(s.stmt.LimitCount, s.stmt.LimitOffset))
	open := s.checkOrdered(s.choosesAnyRows(q), "choosing among several rows", offset)
	q.node = logical.New(logical.Top{Top: top}, q.node)
	for i, key := range q.order[:min(len(q.order), len(s.stmt.SortClause))] { // a function's ordinality orders rows without ORDER BY
		err = cmp.Or(err, s.checkRankable(key.Type, scalar.Offset(s.stmt.SortClause[i])))
	}
	return cmp.Or(err, checkOwnOrder(top, q.sorted, "LIMIT or OFFSET", offset), open)
}

// rowCount evaluates the argument of LIMIT or OFFSET. A negative number is refused with the given code.
func (s *selection) rowCount(n *ast.Node, clause, code string) (count uint64, present bool, _ error) {
	if n == nil {
		return 0, false, nil
	}
	e, err := s.plain(clause).bind(n)
	if err != nil {
		return 0, false, err
	}
	offset := scalar.Offset(n)
	if e, err = s.scalar.Coerce(e, value.TypeOf(planv1.Kind_KIND_INT8), scalar.Assignment, offset); err != nil {
		return 0, false, err
	}
	v, ok := expr.ConstantValue(e)
	switch {
	case !ok:
		return 0, false, refusal.At(offset, badReference, "argument of %s must be a constant", clause)
	case v.IsNull():
		return 0, false, nil
	case v.Int() < 0:
		return 0, false, refusal.At(offset, code, "%s must not be negative", clause)
	}
	return uint64(v.Int()), true, nil
}
