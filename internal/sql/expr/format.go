package expr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Format writes an expression for people, with the given names of columns. Instants are shown in UTC.
func Format(e *planv1.Expr, columns []string) string {
	switch node := e.GetNode().(type) {
	case *planv1.Expr_Column:
		if int(node.Column) < len(columns) {
			return columns[node.Column]
		}
		return fmt.Sprintf("#%d", node.Column)
	case *planv1.Expr_Call:
		args := make([]string, len(node.Call.Arguments))
		for i, arg := range node.Call.Arguments {
			args[i] = Format(arg, columns)
			if outer := precedence(e); outer < enclosed && precedence(arg) <= outer && Name(arg) != "cast" {
				args[i] = "(" + args[i] + ")"
			}
		}
		return formatCall(e, args)
	}
	return formatConstant(e)
}

// enclosed is the precedence of an expression that needs no parentheses, neither around it nor around its arguments.
const enclosed = 7

func precedence(e *planv1.Expr) int {
	switch name := Name(e); {
	case name == "and" || name == "or":
		return 1
	case name == "not":
		return 2
	case name == "in" || strings.HasPrefix(name, "is ") || slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, name):
		return 3
	case isOperator(name):
		return 4
	case name == "collate":
		return 5
	case name == "cast":
		return 6
	}
	return enclosed
}

var keywords = map[string]string{"~~": "LIKE", "!~~": "NOT LIKE", "~~*": "ILIKE", "!~~*": "NOT ILIKE"}

func formatCall(e *planv1.Expr, args []string) string {
	name := Name(e)
	word := cmp.Or(keywords[name], strings.ToUpper(name))
	switch {
	case e.GetCall().Function == answerNumber:
		return args[0]
	case e.GetCall().Function == perRowNumber || e.GetCall().Function == perRowAnyNumber:
		return name + "(" + strings.Join(args[1:], ", ") + ")"
	case name == "cast":
		return args[0] + "::" + value.TypeName(e.Type)
	case name == "collate":
		return fmt.Sprintf("%s COLLATE %q", args[0], cmp.Or(e.Type.GetCollation().GetName(), "default"))
	case name == "in":
		return args[0] + " IN (" + strings.Join(args[1:], ", ") + ")"
	case name == "subscript":
		return "(" + args[0] + ")[" + strings.Join(args[1:], "][") + "]"
	case name == "array":
		return "ARRAY[" + strings.Join(args, ", ") + "]"
	case isQuantifier(e):
		operator := Name(elementTest(arguments(e)))
		return "(" + args[0] + " " + cmp.Or(keywords[operator], operator) + " " + word + " (" + args[1] + "))"
	case e.GetCall().Function == fieldNumber:
		return "(" + args[0] + ")." + arguments(e)[0].Type.Fields[constantInt(arguments(e)[1])].Name
	case isOperator(name) && hasTrait(e, hidden):
		return args[0] + " " + name + " ARRAY[" + strings.Join(args[1:], ", ") + "]"
	case name == "case":
		parts := []string{word}
		for ; len(args) > 1; args = args[2:] {
			parts = append(parts, "WHEN", args[0], "THEN", args[1])
		}
		return strings.Join(append(parts, "ELSE", args[0], "END"), " ")
	case precedence(e) == enclosed:
		return name + "(" + strings.Join(args, ", ") + ")"
	case len(args) != 1:
		return strings.Join(args, " "+word+" ")
	case strings.HasPrefix(name, "is "):
		return args[0] + " " + word
	}
	return word + " " + args[0]
}

func formatConstant(e *planv1.Expr) string {
	v, _ := ConstantValue(e)
	switch {
	case v.IsNull():
		return "NULL"
	case kindOf(e) == boolean:
		return strconv.FormatBool(v.Bool())
	}
	printed := string(value.AppendText(nil, &value.Session{Zone: value.UTC}, e.Type, v))
	if isNumber(kindOf(e)) && !strings.ContainsAny(printed, "NI") {
		return printed
	}
	return "'" + strings.ReplaceAll(printed, "'", "''") + "'"
}
