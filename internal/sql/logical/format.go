package logical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// String prints a tree, with each input indented below its reader. In an expression, #2 is column 2 of the inputs.
func (n *Node) String() string {
	var text strings.Builder
	n.print(&text, "")
	return text.String()
}

func (n *Node) print(text *strings.Builder, indent string) {
	text.WriteString(indent + n.heading() + "\n")
	for _, in := range n.Inputs {
		in.print(text, indent+"  ")
	}
}

func (n *Node) heading() string {
	parts := []string{strings.TrimPrefix(fmt.Sprintf("%T", n.Op), "logical."), n.settings(), formatAll(n.Exprs)}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}

// settings prints the fields of a node's operation.
func (n *Node) settings() string {
	switch op := n.Op.(type) {
	case Scan:
		return fmt.Sprint(op.Table.Name, " ", Map(op.Picks, func(i int) string { return op.Table.Columns[i].Name }))
	case Values:
		return fmt.Sprint(Map(op.Rows, func(row []*planv1.Expr) string { return "(" + formatAll(row) + ")" }))
	case Aggregate:
		return fmt.Sprintf("{Keys:%d Calls:%s}", op.Keys, Map(op.Calls, formatCall))
	case Sessions:
		return fmt.Sprintf("{Keys:%d Gap:%d Grouped:%t Calls:%s}", op.Keys, op.Gap, op.Grouped, Map(op.Calls, formatCall))
	case Top:
		return fmt.Sprintf("{Partition:%s Order:%s %s Offset:%d Limit:%d}", formatKeys(op.Partition), formatKeys(op.Order), op.Ranking, op.Offset, op.GetLimit())
	case Window:
		return fmt.Sprintf("{Partition:%s Order:%s Calls:%s}", formatKeys(op.Partition), formatKeys(op.Order), Map(op.Calls, formatWindowCall))
	case AsOf:
		return fmt.Sprintf("{Keys:%d Strict:%t Ties:%s}", op.Keys, op.Strict, formatKeys(op.Ties))
	case Delegate:
		return op.format()
	case ClockRow:
		return formatAll(op.Values)
	case Expand:
		return fmt.Sprintf("{Ordinality:%t Outer:%t} %s", op.Ordinality, op.Outer, formatAll(op.Calls))
	case Shared:
		return fmt.Sprintf("{Readers:%d}", op.Readers)
	case Join, Lateral, Named, Hop:
		return fmt.Sprintf("%+v", op)
	case Filter, Project, Repeat, Union, Clock:
	}
	return ""
}

func formatAll(all []*planv1.Expr) string {
	return strings.Join(Map(all, func(e *planv1.Expr) string { return expr.Format(e, nil) }), ", ")
}

func formatKeys(keys []*planv1.SortKey) []string {
	return Map(keys, func(k *planv1.SortKey) string {
		if k.Descending {
			return fmt.Sprintf("#%d DESC", k.Column)
		}
		return fmt.Sprint("#", k.Column)
	})
}

func formatCall(c *planv1.AggregateCall) string {
	if c.Column == nil {
		return expr.AggregateName(c) + "(*)"
	}
	return fmt.Sprintf("%s(#%d)", expr.AggregateName(c), *c.Column)
}

func formatWindowCall(c *planv1.WindowCall) string {
	return WindowName(c) + "(" + formatAll(c.Arguments) + ")"
}
