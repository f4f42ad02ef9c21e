package logical

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Observer is called with a query before and after each pass of the planner.
type Observer func(pass string, before, after *Node)

// CheckPass checks both trees of a pass, and that they emit the same types. Its error shows the trees.
func CheckPass(pass string, before, after *Node) error {
	if err := cmp.Or(Check(before), Check(after), checkTypes(after.Types, before.Types)); err != nil {
		return fmt.Errorf("pass %s: %w\n%s=>\n%s", pass, err, before, after)
	}
	return nil
}

// Check returns the first fault of a tree, such as a reference to a column that is missing or has another type.
func Check(n *Node) error { return check(n, map[*Node]bool{}) }

func check(n *Node, seen map[*Node]bool) error {
	if seen[n] {
		return nil
	}
	seen[n] = true
	for _, in := range n.Inputs {
		if err := check(in, seen); err != nil {
			return err
		}
	}
	err := n.checkOperation()
	if err == nil {
		err = checkTypes(n.Types, n.With(n.Inputs...).Types)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", n.heading(), err)
	}
	return nil
}

func (n *Node) checkOperation() (err error) {
	row := slices.Concat(Map(n.Inputs, func(in *Node) []*planv1.Type { return in.Types })...)
	inputs := 1
	switch op := n.Op.(type) {
	case Scan:
		inputs = 0
	case Values:
		inputs = 0
		for _, values := range op.Rows {
			err = cmp.Or(err, checkTypes(Map(values, (*planv1.Expr).GetType), n.Types), checkColumns(nil, values...))
		}
	case Union:
		inputs = max(1, len(n.Inputs))
		for _, in := range n.Inputs {
			err = cmp.Or(err, checkTypes(in.Types, n.Types))
		}
	case Join:
		inputs = 2
		err = checkConditions(n.Exprs)
	case AsOf:
		inputs = 2
		err = checkColumns(n.Inputs[len(n.Inputs)-1].Types, keyColumns(nil, op.Ties)...)
	case Filter, Clock:
		err = checkConditions(n.Exprs)
	case Delegate:
		err = op.check(row)
	case ClockRow:
		err = checkColumns([]*planv1.Type{expr.Now().Type}, op.Values...)
	case Expand:
		err = checkColumns(row, op.Calls...)
	case Lateral:
		row = n.Types
	case Aggregate:
		err = checkGrouping(row, op.Keys, op.Calls)
	case Sessions:
		err = checkGrouping(row, op.Keys+1, op.Calls)
	case Top:
		err = checkColumns(row, keyColumns(op.Partition, op.Order)...)
	case Window:
		err = checkColumns(row, op.operands()...)
	case Project, Repeat, Shared, Named, Hop:
	}
	if AnyPart(expr.ReturnsRows, n.Exprs...) {
		return errors.New("a function that returns rows is used as a value")
	}
	if len(n.Inputs) != inputs {
		return fmt.Errorf("expected %d inputs, got %d", inputs, len(n.Inputs))
	}
	return cmp.Or(err, checkColumns(row, n.Exprs...))
}

func checkConditions(all []*planv1.Expr) error {
	return checkTypes(Map(all, (*planv1.Expr).GetType), slices.Repeat([]*planv1.Type{True().Type}, len(all)))
}

func checkGrouping(row []*planv1.Type, keys int, calls []*planv1.AggregateCall) (err error) {
	if keys > len(row) {
		return fmt.Errorf("expected at least %d columns, got %d", keys, len(row))
	}
	for _, c := range calls {
		if c.Column != nil {
			err = cmp.Or(err, checkColumns(row, expr.Column(int(*c.Column), c.ArgumentType)))
		}
	}
	return err
}

// checkColumns checks the references of some expressions to a row.
func checkColumns(row []*planv1.Type, all ...*planv1.Expr) error {
	for _, e := range all {
		switch i, ok := ColumnOf(e); {
		case ok && i >= len(row):
			return fmt.Errorf("column %d is read, but the input has only %d columns", i, len(row))
		case ok && !interchangeable(row[i], e.Type):
			return fmt.Errorf("column %d is read as %s, but has the type %s", i, value.TypeName(e.Type), value.TypeName(row[i]))
		}
		if err := checkColumns(row, Arguments(e)...); err != nil {
			return err
		}
	}
	return nil
}

func checkTypes(got, want []*planv1.Type) error {
	if !slices.EqualFunc(got, want, interchangeable) {
		return fmt.Errorf("expected the types %q, got %q", Map(want, value.TypeName), Map(got, value.TypeName))
	}
	return nil
}

// storedAs has the kinds whose values need no conversion to become values of another kind.
var storedAs = map[planv1.Kind]planv1.Kind{
	planv1.Kind_KIND_UNSPECIFIED: planv1.Kind_KIND_TEXT, planv1.Kind_KIND_VARCHAR: planv1.Kind_KIND_TEXT, planv1.Kind_KIND_CHAR: planv1.Kind_KIND_TEXT,
	planv1.Kind_KIND_INT2: planv1.Kind_KIND_INT8, planv1.Kind_KIND_INT4: planv1.Kind_KIND_INT8, planv1.Kind_KIND_FLOAT4: planv1.Kind_KIND_FLOAT8,
}

func interchangeable(a, b *planv1.Type) bool {
	return cmp.Or(storedAs[a.GetKind()], a.GetKind()) == cmp.Or(storedAs[b.GetKind()], b.GetKind())
}
