package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func (b *binder) setOperation(env environment, s *ast.SelectStmt) (*query, error) {
	left, err := b.query(env, s.Larg)
	if err != nil {
		return nil, err
	}
	right, err := b.query(env, s.Rarg)
	if err != nil {
		return nil, err
	}
	name := strings.TrimPrefix(s.Op.String(), "SETOP_")
	offset := locateSelect(s.Rarg)
	sides, err := b.align(name, left, right, offset)
	if err != nil {
		return nil, err
	}
	q := &query{names: left.names, node: unionAll(sides...)}
	switch {
	case s.Op != ast.SetOperation_SETOP_UNION:
		q.node, err = b.compareSides(name, s.All, sides, offset)
	case !s.All:
		q.node, err = b.group(name, q.node, q.node.Width(), nil, offset)
	}
	return q, err
}

// align converts the columns of two queries to their common types.
func (b *binder) align(name string, left, right *query, offset int32) ([]*logical.Node, error) {
	if len(left.names) != len(right.names) {
		return nil, refusal.At(offset, syntaxError, "each %s query must have the same number of columns", name)
	}
	var lefts, rights []*planv1.Expr
	for i := range left.names {
		both, err := b.unifySides(name, offset, left.outputs[i], right.outputs[i])
		if err != nil {
			return nil, err
		}
		lefts = append(lefts, both[0])
		rights = append(rights, both[1])
	}
	return []*logical.Node{left.node.Select(lefts), right.node.Select(rights)}, nil
}

func unionAll(inputs ...*logical.Node) *logical.Node {
	return logical.UnionOf(inputs[0].Types, inputs...)
}

// group groups a node by its first columns.
func (b *binder) group(label string, in *logical.Node, keys int, calls []*planv1.AggregateCall, offset int32) (*logical.Node, error) {
	for _, t := range in.Types[:keys] {
		if err := b.tolerate(b.scalar.CheckEquality(t, offset)); err != nil {
			return nil, err
		}
	}
	return logical.New(logical.Aggregate{Keys: keys, Calls: calls, Label: label}, in), nil
}

// compareSides implements INTERSECT and EXCEPT by counting the copies of each row on both sides. The counts are the last two columns.
func (b *binder) compareSides(name string, all bool, sides []*logical.Node, offset int32) (*logical.Node, error) {
	width := sides[0].Width()
	var calls []*planv1.AggregateCall
	for i, side := range sides {
		marks := slices.Repeat([]*planv1.Expr{logical.Null(logical.True().Type)}, 2)
		marks[i] = logical.True()
		sides[i] = side.Select(append(side.Columns(), marks...))
		call, _, err := b.scalar.Aggregate("count", marks[i], false, offset)
		if err != nil {
			return nil, err
		}
		call.Column = new(uint32(width + i))
		calls = append(calls, call)
	}
	if all {
		name += " ALL"
	}
	counted, err := b.group(name, unionAll(sides...), width, calls, offset)
	if err != nil {
		return nil, err
	}
	left := counted.Column(width)
	right := counted.Column(width + 1)
	zero := expr.Constant(value.Int(0), left.Type)
	copies := logical.Apply("case", logical.Apply("<", left, right), left, right)
	switch name {
	case "INTERSECT":
		return counted.Where(logical.Apply(">", left, zero), logical.Apply(">", right, zero)), nil
	case "EXCEPT":
		return counted.Where(logical.Apply("=", right, zero)), nil
	case "EXCEPT ALL":
		copies = logical.Apply("-", left, copies)
	}
	return logical.Node{Op: logical.Repeat{}, Exprs: []*planv1.Expr{copies}}.With(counted), nil
}
