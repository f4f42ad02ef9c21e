package bind

import (
	"errors"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// errUndelegable means that the nodes' own refusal stands.
var errUndelegable = errors.New("the expression cannot be delegated")

// excerpt is one construct of an expression. Its operands are bound, and the parameters $1, $2 and so on take their places.
type excerpt struct {
	tree     *ast.Node
	operands []*planv1.Expr
}

// isSyntax reports whether a node belongs to the construct around it, and is not an operand.
func isSyntax(n *ast.Node) bool {
	switch n.Node.(type) {
	case nil, *ast.Node_String_, *ast.Node_List, *ast.Node_NamedArgExpr, *ast.Node_CaseWhen, *ast.Node_RowExpr, *ast.Node_AArrayExpr,
		*ast.Node_AIndices, *ast.Node_SortBy, *ast.Node_ResTarget, *ast.Node_JsonValueExpr, *ast.Node_JsonKeyValue, *ast.Node_JsonArgument:
		return true
	}
	return false
}

// excerptOf cuts a node out of its expression. If the database has printed the node, names without a schema are built in.
func excerptOf(n *ast.Node, printed bool, operand scalar.BindFunc) (*excerpt, error) {
	x := &excerpt{tree: proto.CloneOf(n)}
	qualified := func(name []*ast.Node) []*ast.Node {
		if printed && len(name) == 1 {
			return []*ast.Node{oliphant.MakeStrNode("pg_catalog"), name[0]}
		}
		return name
	}
	if err := x.replaceOperands(n.ProtoReflect(), x.tree.ProtoReflect(), operand); err != nil {
		return nil, err
	}
	if call := x.tree.GetFuncCall(); call != nil {
		call.Funcformat = ast.CoercionForm_COERCE_EXPLICIT_CALL
		call.Funcname = qualified(call.Funcname)
	}
	switch op := x.tree.GetAExpr(); op.GetKind() {
	case ast.A_Expr_Kind_AEXPR_LIKE, ast.A_Expr_Kind_AEXPR_ILIKE, ast.A_Expr_Kind_AEXPR_SIMILAR:
		op.Kind = ast.A_Expr_Kind_AEXPR_OP
	case ast.A_Expr_Kind_AEXPR_OP, ast.A_Expr_Kind_AEXPR_OP_ANY, ast.A_Expr_Kind_AEXPR_OP_ALL:
		op.Name = qualified(op.Name)
	}
	return x, nil
}

// replaceOperands walks a message and its copy. A bare literal stays, because the construct decides its type.
func (x *excerpt) replaceOperands(original, copied protoreflect.Message, operand scalar.BindFunc) error {
	copies := partsOf(copied)
	for i, part := range partsOf(original) {
		if _, isType := part.Interface().(*ast.TypeName); isType {
			continue
		}
		n, isNode := part.Interface().(*ast.Node)
		if !isNode || isSyntax(n) {
			if err := x.replaceOperands(part, copies[i], operand); err != nil {
				return err
			}
			continue
		}
		switch e, err := operand(n); {
		case err != nil:
			return err
		case !catalog.CanSend(e.Type):
			return errUndelegable
		case !isUntyped(e):
			copies[i].Interface().(*ast.Node).Node = oliphant.MakeParamRefNode(int32(logical.Intern(&x.operands, e)+1), 0).Node
		case e.GetConstant() == nil: // it has COLLATE
			x.operands = append(x.operands, e)
		}
	}
	return nil
}

// text returns the SQL of the construct. It checks that this means the same, because the database must run only what was bound.
func (x *excerpt) text() (string, error) {
	query := &ast.SelectStmt{
		TargetList: []*ast.Node{oliphant.MakeResTargetNodeWithVal(x.tree, 0)},
		Op:         ast.SetOperation_SETOP_NONE, LimitOption: ast.LimitOption_LIMIT_OPTION_DEFAULT,
	}
	statement := &ast.Node{Node: &ast.Node_SelectStmt{SelectStmt: query}}
	text, err := oliphant.Deparse(&ast.ParseResult{Stmts: []*ast.RawStmt{{Stmt: statement}}})
	if err != nil {
		return "", errUndelegable
	}
	parsed, err := parseOne(text)
	if err != nil || !scalar.SameSyntax(parsed.ProtoReflect(), statement.ProtoReflect()) {
		return "", errUndelegable
	}
	return strings.TrimPrefix(text, "SELECT "), nil
}

// template returns the construct with its constants written out, and the arguments for its parameters.
func (x *excerpt) template(session *value.Session) (_ *logical.Template, arguments []*planv1.Expr, _ error) {
	text, err := x.text()
	if err != nil {
		return nil, nil, err
	}
	all, err := phraseOf(text)
	t := &logical.Template{}
	part, copied := "", int32(0)
	for i, w := range all {
		if w.Token != ast.Token_PARAM {
			continue
		}
		number, _ := strconv.Atoi(w.text[1:]) // replaceOperands has written it
		e := x.operands[number-1]
		var before, after string
		if expr.HasExplicitCollation(e) {
			before, after = "(", catalog.Collate(e.Type.Collation)+")"
		} else if all[i+1:].begins(".", "[") {
			before, after = "(", ")"
		}
		part += text[copied:w.Start] + before
		copied = w.End
		if v, ok := expr.ConstantValue(e); ok && e.Type.Collation == nil {
			part += constantText(session, e.Type, v) + after
			continue
		}
		t.Parts = append(t.Parts, part)
		t.Slots = append(t.Slots, logical.Intern(&arguments, e))
		part = after
	}
	t.Parts = append(t.Parts, part+text[copied:])
	t.Parameters = logical.Map(arguments, (*planv1.Expr).GetType)
	return t, arguments, err
}

// constantText writes a constant of the query, whatever standard_conforming_strings is.
func constantText(session *value.Session, t *planv1.Type, v value.Value) string {
	text := "NULL"
	if !v.IsNull() {
		text = "'" + strings.ReplaceAll(string(value.AppendText(nil, session, t, v)), "'", "''") + "'"
	}
	if strings.Contains(text, `\`) {
		text = "E" + strings.ReplaceAll(text, `\`, `\\`)
	}
	return text + "::" + value.TypeName(t)
}
