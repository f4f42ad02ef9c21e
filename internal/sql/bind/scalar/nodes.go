package scalar

import (
	"cmp"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// content returns the message that a node wraps.
func content(n *ast.Node) protoreflect.Message {
	m := n.ProtoReflect()
	return m.Get(m.WhichOneof(m.Descriptor().Oneofs().Get(0))).Message()
}

// Offset returns the position of a node in the script, in bytes, or -1. For `a + b` it is the position of the plus sign.
func Offset(n *ast.Node) int32 {
	switch {
	case n.GetNode() == nil:
		return -1
	case n.GetAIndirection() != nil:
		return Offset(n.GetAIndirection().Arg)
	case n.GetSortBy() != nil:
		return Offset(n.GetSortBy().Node)
	case n.GetTypeCast().GetLocation() < 0:
		return Offset(n.GetTypeCast().Arg)
	}
	if node, ok := content(n).Interface().(interface{ GetLocation() int32 }); ok {
		return node.GetLocation()
	}
	return -1
}

// namesColumn reports whether a part of the parse tree has a reference to a column.
func namesColumn(m protoreflect.Message) bool {
	if n, ok := m.Interface().(*ast.Node); ok {
		return n.GetColumnRef() != nil || n.GetNode() != nil && n.GetAConst() == nil && namesColumn(content(n))
	}
	for field, v := range m.Range {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for i := range v.List().Len() {
				if namesColumn(v.List().Get(i).Message()) {
					return true
				}
			}
		case namesColumn(v.Message()):
			return true
		}
	}
	return false
}

// builtinName returns a name without the schema pg_catalog. With any other schema it returns the whole name, and false.
func builtinName(parts []*ast.Node) (string, bool) {
	var names []string
	for _, part := range parts {
		names = append(names, part.GetString_().GetSval())
	}
	if len(names) == 2 && names[0] == "pg_catalog" {
		names = names[1:]
	}
	return strings.Join(names, "."), len(names) == 1
}

func lastName(parts []*ast.Node) (name string) {
	for _, part := range parts {
		name = cmp.Or(part.GetString_().GetSval(), name)
	}
	return name
}

// ColumnName returns the name that PostgreSQL gives to a selected expression without AS.
func ColumnName(n *ast.Node) string {
	own, fallback := columnNames(n)
	return cmp.Or(own, fallback, "?column?")
}

// columnNames returns the name of a column or function, and a name that counts only without one.
func columnNames(n *ast.Node) (own, fallback string) {
	switch node := n.GetNode().(type) {
	case *ast.Node_ColumnRef:
		own = lastName(node.ColumnRef.Fields)
	case *ast.Node_FuncCall:
		own = lastName(node.FuncCall.Funcname)
	case *ast.Node_AIndirection:
		own, fallback = columnNames(node.AIndirection.Arg)
		own = cmp.Or(lastName(node.AIndirection.Indirection), own)
	case *ast.Node_CollateClause:
		return columnNames(node.CollateClause.Arg)
	case *ast.Node_TypeCast:
		own, _ = columnNames(node.TypeCast.Arg)
		fallback = lastName(node.TypeCast.TypeName.GetNames())
	case *ast.Node_CaseExpr:
		own, _ = columnNames(node.CaseExpr.Defresult)
		fallback = "case"
	case *ast.Node_SubLink:
		own = subqueryName(node.SubLink)
	case *ast.Node_AArrayExpr:
		own = "array"
	case *ast.Node_RowExpr:
		own = "row"
	case *ast.Node_XmlExpr:
		if node.XmlExpr.Op != ast.XmlExprOp_IS_DOCUMENT {
			own = strings.ToLower(strings.TrimPrefix(node.XmlExpr.Op.String(), "IS_"))
		}
	case *ast.Node_XmlSerialize:
		own = "xmlserialize"
	case *ast.Node_JsonFuncExpr:
		own = strings.ToLower(strings.TrimSuffix(node.JsonFuncExpr.Op.String(), "_OP"))
	case *ast.Node_JsonObjectConstructor:
		own = "json_object"
	case *ast.Node_JsonArrayConstructor:
		own = "json_array"
	case *ast.Node_GroupingFunc:
		own = "grouping"
	case *ast.Node_CoalesceExpr:
		own = "coalesce"
	case *ast.Node_MinMaxExpr:
		own = strings.ToLower(strings.TrimPrefix(node.MinMaxExpr.Op.String(), "IS_"))
	case *ast.Node_AExpr:
		if node.AExpr.Kind == ast.A_Expr_Kind_AEXPR_NULLIF {
			own = "nullif"
		}
	}
	return own, fallback
}
