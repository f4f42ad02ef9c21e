package logical

import (
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// ColumnIn returns the column of n from which e has its value, if e differs wherever that column does. Otherwise it returns -1.
func ColumnIn(n *Node, e *planv1.Expr) int {
	if i, ok := ColumnOf(Uncast(e)); ok && sameEquality(n.Types[i], Uncast(e).Type) {
		return i
	}
	return -1
}

// Uncast removes a cast that keeps different values different.
func Uncast(e *planv1.Expr) *planv1.Expr {
	if expr.Name(e) == "cast" && e.Type.Modifier == nil && sameEquality(Arguments(e)[0].Type, e.Type) {
		return Arguments(e)[0]
	}
	return e
}

// sameEquality reports whether values that differ as type a also differ as type b.
func sameEquality(a, b *planv1.Type) bool {
	if a.Element != nil && b.Element != nil {
		a, b = a.Element, b.Element
	}
	isText := func(t *planv1.Type) bool {
		return t.Kind == planv1.Kind_KIND_TEXT || t.Kind == planv1.Kind_KIND_VARCHAR
	}
	return a.Kind == b.Kind || isText(a) && isText(b) || IsInteger(a) && (IsInteger(b) || b.Kind == planv1.Kind_KIND_NUMERIC)
}

// IsInteger reports whether a type is smallint, integer or bigint.
func IsInteger(t *planv1.Type) bool {
	return t.Kind == planv1.Kind_KIND_INT2 || t.Kind == planv1.Kind_KIND_INT4 || t.Kind == planv1.Kind_KIND_INT8
}
