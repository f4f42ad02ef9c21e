package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// recordSet binds jsonb_to_recordset and its kin. The call returns objects, and each defined column reads one of their fields.
func (s scope) recordSet(f *ast.RangeFunction, definitions []*ast.Node) (*relation, error) {
	item := f.Functions[0].GetList().Items[0]
	call := item.GetFuncCall()
	objects, err := s.fromCalls([]*ast.Node{item})
	if err != nil {
		return nil, err
	}
	n, results := expand(logical.Unit(), objects)
	var values []*planv1.Expr
	var names []string
	for _, node := range definitions {
		d := node.GetColumnDef()
		if slices.Contains(names, d.Colname) {
			return nil, refusal.At(d.Location, "42701", "column name %q specified more than once", d.Colname)
		}
		v, err := s.recordField(results[0], d)
		if err != nil {
			return nil, err
		}
		values = append(values, v)
		names = append(names, d.Colname)
	}
	r := &relation{node: n.Select(append(values, results[1])), sorted: true}
	r.positions = r.node.Columns()[len(names):]
	if f.Ordinality {
		names = append(names, "ordinality")
	}
	for i, name := range names {
		r.fields = append(r.fields, field{name: name, value: r.node.Column(i)})
	}
	r.tables = []rangeTable{{name: tableName{name: builtinName(call)}, fields: r.fields}}
	return r, checkWidth(len(names), call.Location)
}

// recordDefinitions returns the column definitions of an item of FROM that is one call of jsonb_to_recordset or its kin, or nil.
func recordDefinitions(f *ast.RangeFunction) []*ast.Node {
	item := f.Functions[0].GetList().Items
	if len(f.Functions) > 1 || !expr.ReturnsRecords(builtinName(item[0].GetFuncCall())) {
		return nil
	}
	if len(f.Coldeflist) > 0 {
		return f.Coldeflist
	}
	return item[len(item)-1].GetList().GetItems()
}

func (s scope) recordField(object *planv1.Expr, d *ast.ColumnDef) (*planv1.Expr, error) {
	t, err := s.binder.scalar.Type(d.TypeName)
	if err := cmp.Or(err, only(d, d.Location, "colname", "type_name", "is_local")); err != nil {
		return nil, err
	}
	name := expr.Constant(value.Text(d.Colname), value.TypeOf(planv1.Kind_KIND_TEXT))
	v, context := logical.Apply("->>", object, name), expr.Explicit
	switch {
	case value.IsDocument(t):
		v = logical.When(logical.Apply("is not null", v), logical.Apply("->", object, name))
	case value.IsCollatable(t): // a text that is too long is an error
		context = expr.Assignment
	}
	if v, err = expr.Cast(v, t, context); err != nil || value.IsContainer(t) || t.Kind == planv1.Kind_KIND_ENUM || t.Kind == planv1.Kind_KIND_OTHER {
		return nil, refusal.At(d.Location, notSupported, "a field of JSON cannot be read as %s here; define the column as jsonb or text", value.TypeName(t))
	}
	return v, nil
}

// checkDefined refuses a call of jsonb_to_recordset or its kin that recordSet has not bound.
func checkDefined(call *planv1.Expr, offset int32) error {
	if !expr.ReturnsRecords(expr.Name(call)) {
		return nil
	}
	return refusal.At(offset, notSupported, "%s must stand alone in FROM, with its columns, as in %[1]s(items) AS item (sku text, qty int)", expr.Name(call))
}
