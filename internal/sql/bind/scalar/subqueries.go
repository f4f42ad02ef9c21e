package scalar

import (
	"cmp"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var opposites = map[string]string{"=": "<>", "<>": "=", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}

// RowTest binds the comparison of IN, ANY or ALL with one row of a subquery. For ALL it returns the opposite comparison.
func (b *Binder) RowTest(link *ast.SubLink, left, right []*planv1.Expr) (*planv1.Expr, error) {
	name, _ := builtinName(link.OperName)
	name = cmp.Or(name, "=")
	switch {
	case len(left) < len(right):
		return nil, refusal.At(link.Location, "42601", "subquery has too many columns")
	case len(left) > len(right):
		return nil, refusal.At(link.Location, "42601", "subquery has too few columns")
	}
	isRow := len(left) > 1
	test, err := b.compare(name, operand{left, isRow}, operand{right, isRow})
	switch {
	case err != nil:
	case kindOf(test) != planv1.Kind_KIND_BOOL:
		err = refusal.At(-1, "42804", "ANY and ALL need an operator that compares two values")
	case link.SubLinkType != ast.SubLinkType_ALL_SUBLINK:
	case opposites[name] != "":
		test, err = b.compare(opposites[name], operand{left, isRow}, operand{right, isRow})
	default:
		test, err = b.apply("not", test)
	}
	return test, located(err, link.Location)
}

// NameSubquery records the name of a scalar subquery's column for ColumnName, in a field that the parser leaves empty. The text
// alone does not give the name, as in (SELECT * FROM t).
func NameSubquery(link *ast.SubLink, name string) {
	link.OperName = []*ast.Node{{Node: &ast.Node_String_{String_: &ast.String{Sval: name}}}}
}

func subqueryName(link *ast.SubLink) string {
	switch link.SubLinkType {
	case ast.SubLinkType_EXISTS_SUBLINK:
		return "exists"
	case ast.SubLinkType_ARRAY_SUBLINK:
		return "array"
	case ast.SubLinkType_EXPR_SUBLINK:
		return lastName(link.OperName)
	}
	return ""
}

// SameSyntax reports whether two parts of a parse tree differ only in their positions.
func SameSyntax(a, b protoreflect.Message) bool { return includes(a, b) && includes(b, a) }

// includes reports whether b has all fields of a, except for positions.
func includes(a, b protoreflect.Message) bool {
	for field, v := range a.Range {
		name := string(field.Name())
		isPosition := strings.HasSuffix(name, "location") || strings.HasSuffix(name, "list_start") || strings.HasSuffix(name, "list_end")
		if !isPosition && (!b.Has(field) || !includesValue(field, v, b.Get(field))) {
			return false
		}
	}
	return true
}

func includesValue(field protoreflect.FieldDescriptor, a, b protoreflect.Value) bool {
	switch {
	case field.Message() == nil:
		return a.Equal(b)
	case !field.IsList():
		return includes(a.Message(), b.Message())
	}
	same := a.List().Len() == b.List().Len()
	for i := 0; same && i < a.List().Len(); i++ {
		same = includes(a.List().Get(i).Message(), b.List().Get(i).Message())
	}
	return same
}
