package scalar

import (
	"fmt"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// IsStar reports whether a node is a reference such as t.*.
func IsStar(n *ast.Node) bool {
	parts := n.GetColumnRef().GetFields()
	return len(parts) > 0 && parts[len(parts)-1].GetAStar() != nil
}

// rowFields binds the list of ROW(...), in which t.* stands for all columns of t.
func (b *Binder) rowFields(row *ast.RowExpr) (all []*planv1.Expr, _ error) {
	for _, n := range row.Args {
		e, err := b.Bind(n)
		if err != nil {
			return nil, err
		}
		if !IsStar(n) {
			all = append(all, e)
			continue
		}
		for i := range e.Type.Fields {
			all = append(all, expr.Field(e, i))
		}
	}
	return all, nil
}

func (b *Binder) rowConstructor(row *ast.RowExpr) (*planv1.Expr, error) {
	fields, err := b.rowFields(row)
	if err != nil {
		return nil, err
	}
	return b.asValue(operand{fields, true})
}

// asValue returns an operand as one value. The fields of a row are named f1, f2 and so on.
func (b *Binder) asValue(o operand) (*planv1.Expr, error) {
	if !o.isRow {
		return o.fields[0], nil
	}
	var names []string
	fields, err := mapAll(o.fields, func(e *planv1.Expr) (*planv1.Expr, error) {
		names = append(names, fmt.Sprint("f", len(names)+1))
		return b.typed(e)
	})
	if err != nil {
		return nil, err
	}
	return b.Record(names, fields, -1)
}

// typed takes a bare literal as text.
func (b *Binder) typed(e *planv1.Expr) (*planv1.Expr, error) {
	if isLiteral(e) {
		return b.Coerce(e, value.TypeOf(planv1.Kind_KIND_TEXT), Implicit, -1)
	}
	return e, nil
}

// Record returns a row as a value.
func (b *Binder) Record(names []string, fields []*planv1.Expr, offset int32) (*planv1.Expr, error) {
	e, err := expr.Record(names, fields)
	if err == nil {
		e, err = b.fold(e, fields...)
	}
	return e, located(err, offset)
}

// field binds (row).name.
func (b *Binder) field(row *planv1.Expr, step *ast.Node) (*planv1.Expr, error) {
	name := step.GetString_().GetSval()
	i := slices.IndexFunc(row.Type.Fields, func(f *planv1.Column) bool { return f.Name == name })
	switch {
	case step.GetAStar() != nil:
		return nil, unsupported("(row).*", "name the fields")
	case kindOf(row) != planv1.Kind_KIND_RECORD:
		return nil, refusal.At(-1, "42809", "column notation .%s applied to type %s, which is not a composite type", name, value.TypeName(row.Type))
	case i < 0:
		return nil, refusal.At(-1, "42703", "could not identify column %q in record data type", name)
	}
	return b.fold(expr.Field(row, i), append([]*planv1.Expr{row}, row.GetCall().GetArguments()...)...)
}
