package logical

import (
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Expanded applies an Expand whose calls may have any arguments. The new node begins with the columns of n. The results refer to the
// columns of the calls, and then to the ordinality.
func (n *Node) Expanded(op Expand) (_ *Node, results []*planv1.Expr) {
	columns := n.Columns()
	op.Calls = Map(op.Calls, func(call *planv1.Expr) *planv1.Expr {
		return Rewrite(call, func(part *planv1.Expr) *planv1.Expr {
			if part == call || part.GetConstant() != nil {
				return nil
			}
			return expr.Column(Intern(&columns, part), part.Type)
		})
	})
	n = New(op, n.Select(columns))
	return n, n.Columns()[len(columns):]
}

// Computed returns the expressions that a node evaluates for each row.
func (n *Node) Computed() []*planv1.Expr {
	if op, ok := n.Op.(Expand); ok {
		return op.Calls
	}
	return n.Exprs
}
