package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// infixLabels has the keywords that PostgreSQL accepts as a column's label without AS, but that the parser always takes for operators.
var infixLabels = []string{"and", "at", "between", "collate", "ilike", "in", "is", "like", "operator", "or", "similar"}

// afterLabel has the tokens that can follow an item of a select list. None of them can follow an operator.
var afterLabel = []ast.Token{
	',', ')', ';', ast.Token_FROM, ast.Token_INTO, ast.Token_WHERE, ast.Token_GROUP_P, ast.Token_HAVING, ast.Token_WINDOW, ast.Token_ORDER,
	ast.Token_LIMIT, ast.Token_OFFSET, ast.Token_FETCH, ast.Token_FOR, ast.Token_UNION, ast.Token_INTERSECT, ast.Token_EXCEPT, ast.Token_WITH,
	ast.Token_ON, ast.Token_RETURNING,
}

// parseWithLabels is oliphant.Parse for a text that may have such labels. After an error, it parses the text again with identifiers of
// the same length in their places, so that all locations stay valid. It also returns the text to which an error refers.
func parseWithLabels(text string, tokens []*ast.ScanToken) (*ast.ParseResult, string, error) {
	tree, err := oliphant.Parse(text)
	if err == nil {
		return tree, text, nil
	}
	masked, labels := maskLabels(text, tokens)
	if len(labels) == 0 {
		return nil, text, err
	}
	tree, maskedErr := oliphant.Parse(masked)
	if maskedErr == nil && unmaskLabels(tree, labels) {
		return tree, text, nil
	}
	for mask := range labels {
		if maskedErr == nil || strings.Contains(maskedErr.Error(), mask) {
			return nil, text, err
		}
	}
	return nil, masked, maskedErr
}

// maskedLabel is a keyword that an identifier stands for. A `reserved` one can only be a label.
type maskedLabel struct {
	word     string
	reserved bool
}

func maskLabels(text string, tokens []*ast.ScanToken) (string, map[string]maskedLabel) {
	var unused []string // letters of two bytes, which is the length of the shortest keywords
	for r := rune(0x100); r < 0x800 && len(unused) < len(infixLabels); r++ {
		if !strings.ContainsRune(text, r) {
			unused = append(unused, string(r))
		}
	}
	masked, labels := []byte(text), map[string]maskedLabel{}
	for i, t := range tokens {
		if i == 0 || t.KeywordKind == ast.KeywordKind_NO_KEYWORD || tokens[i-1].Token == '.' || i+1 < len(tokens) && !slices.Contains(afterLabel, tokens[i+1].Token) {
			continue
		}
		word := strings.ToLower(text[t.Start:t.End])
		if n := slices.Index(infixLabels[:len(unused)], word); n >= 0 {
			mask := unused[n] + word[2:]
			copy(masked[t.Start:], mask)
			labels[mask] = maskedLabel{word, t.KeywordKind > ast.KeywordKind_COL_NAME_KEYWORD}
		}
	}
	return string(masked), labels
}

// unmaskLabels puts the keywords into a tree, and reports whether they may all stand where they do.
func unmaskLabels(tree *ast.ParseResult, labels map[string]maskedLabel) (valid bool) {
	valid = true
	var literal *ast.String // an escape in it may spell a mask
	unmask := func(node any) {
		if constant, ok := node.(*ast.A_Const); ok {
			literal = constant.GetSval()
		}
		_, isTarget := node.(*ast.ResTarget)
		m := node.(proto.Message).ProtoReflect()
		m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			name, _ := v.Interface().(string)
			if label, ok := labels[name]; ok && node != any(literal) {
				m.Set(field, protoreflect.ValueOfString(label.word))
				valid = valid && (isTarget || !label.reserved)
			}
			return true
		})
	}
	for _, statement := range tree.Stmts {
		visitNodes(statement.Stmt, unmask)
	}
	return valid
}
