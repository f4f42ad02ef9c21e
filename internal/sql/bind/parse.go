package bind

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

const (
	maxText  = 1 << 20
	maxDepth = 200
	// maxTokens limits the tokens that the parser reads, including those that it reads again.
	maxTokens = 500_000
)

// parse returns the statements of a text, each with the location of its first token.
func parse(text string) ([]*ast.RawStmt, error) {
	if len(text) > maxText {
		return nil, refusal.At(-1, tooComplex, "a script may have at most 1 MiB, got %d bytes", len(text))
	}
	for i, r := range text {
		if r == 0 || r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)) {
			return nil, refusal.At(int32(i), badEncoding, "a script must be UTF-8 without zero bytes, got the byte 0x%02x", text[i])
		}
	}
	tokens, err := tokensOf(text)
	if err != nil {
		return nil, err
	}
	if err := checkNesting(tokens); err != nil {
		return nil, err
	}
	tree, text, err := parseWithLabels(text, tokens)
	if err != nil {
		return nil, parseError(text, err)
	}
	return tree.Stmts, nil
}

// tokensOf returns the tokens of a text, without its comments.
func tokensOf(text string) ([]*ast.ScanToken, error) {
	scanned, err := oliphant.Scan(text)
	if err != nil {
		return nil, parseError(text, err)
	}
	return slices.DeleteFunc(scanned.Tokens, func(t *ast.ScanToken) bool {
		return t.Token == ast.Token_SQL_COMMENT || t.Token == ast.Token_C_COMMENT
	}), nil
}

// parseError converts an error of the parser, which counts characters from 1.
func parseError(text string, err error) error {
	var failure *parser.Error
	if !errors.As(err, &failure) || failure.Cursorpos <= 0 {
		return refusal.At(-1, syntaxError, "%.200s", err.Error())
	}
	offset := 0
	for range failure.Cursorpos - 1 {
		_, size := utf8.DecodeRuneInString(text[offset:])
		offset += size
	}
	r := refusal.At(int32(offset), syntaxError, "%.200s", failure.Message)
	if hint := hintForDialect(text, offset); hint != "" {
		return r.WithHint("%s", hint)
	}
	if offset > 0 && offset < len(text) && (text[offset] == '-' || text[offset] == '.' || text[offset-1] == '.') {
		return r.WithHint(`put the name of an option or a setting in double quotes, as in "bootstrap.servers"`)
	}
	return r
}

// nesting describes the text since an opening parenthesis, bracket or CASE.
type nesting struct {
	// base is the depth at the opening, plus the joins and set operations since. chain counts the operators of the current expression.
	base, chain int
	// betweens counts the BETWEENs that still lack their AND.
	betweens int
	// passes is how often the parser may read each token.
	passes int
	isCase bool
}

// checkNesting refuses a text that would exhaust the parser's stack, or make the parser backtrack for too long.
func checkNesting(tokens []*ast.ScanToken) error {
	stack := []nesting{{passes: 1}}
	work := 0
	for i, t := range tokens {
		top := &stack[len(stack)-1]
		isName := i > 0 && (tokens[i-1].Token == '.' || tokens[i-1].Token == ast.Token_AS) && t.KeywordKind != ast.KeywordKind_NO_KEYWORD
		switch {
		case isName:
		case t.Token == ';' && len(stack) == 1:
			top.base = 0
			top.chain = 0
		case t.Token == '(', t.Token == '[', t.Token == ast.Token_CASE:
			stack = append(stack, nesting{base: top.base + top.chain + 1, passes: top.passes, isCase: t.Token == ast.Token_CASE})
		case t.Token == ')', t.Token == ']', t.Token == ast.Token_END_P && top.isCase:
			stack = stack[:max(1, len(stack)-1)]
		default:
			top.count(t.Token)
		}
		top = &stack[len(stack)-1]
		top.passes *= attempts(tokens[:i], t.Token)
		work += top.passes
		if top.base+top.chain > maxDepth {
			return tooDeep(t.Start)
		}
		if work > maxTokens {
			return refusal.At(t.Start, tooComplex, "the script is too complex to parse").
				WithHint("move long lists to a table, and nest fewer calls of substring or overlay")
		}
	}
	return nil
}

func (n *nesting) count(t ast.Token) {
	switch t {
	case ast.Token_JOIN, ast.Token_UNION, ast.Token_INTERSECT, ast.Token_EXCEPT, ast.Token_CREATE, ast.Token_ATOMIC:
		n.base++
	case ast.Token_BETWEEN:
		n.betweens++
		n.chain++
	case ast.Token_AND:
		if n.betweens == 0 {
			n.chain = 0
		}
		n.betweens = max(0, n.betweens-1)
	case ',', ast.Token_OR, ast.Token_WHEN, ast.Token_THEN, ast.Token_SELECT, ast.Token_WHERE, ast.Token_ON:
		n.chain = 0
	case '+', '-', '*', '/', '%', '^', '<', '>', '=', ast.Token_Op, ast.Token_OPERATOR, ast.Token_TYPECAST, ast.Token_LESS_EQUALS,
		ast.Token_GREATER_EQUALS, ast.Token_NOT_EQUALS, ast.Token_NOT, ast.Token_IS, ast.Token_ISNULL, ast.Token_NOTNULL, ast.Token_IN_P,
		ast.Token_LIKE, ast.Token_ILIKE, ast.Token_SIMILAR, ast.Token_COLLATE, ast.Token_AT:
		n.chain++
	}
}

// attempts returns in how many ways the parser may try to read from a token to the closing parenthesis.
func attempts(before []*ast.ScanToken, t ast.Token) int {
	switch t {
	case '(':
		twoForms := []ast.Token{ast.Token_SUBSTRING, ast.Token_OVERLAY, ast.Token_JSON_OBJECT}
		if len(before) > 0 && slices.Contains(twoForms, before[len(before)-1].Token) {
			return 2
		}
	case ast.Token_SELECT, ast.Token_VALUES, ast.Token_TABLE, ast.Token_WITH:
		opened := 0
		for opened < len(before) && before[len(before)-1-opened].Token == '(' {
			opened++
		}
		return max(1, opened)
	}
	return 1
}
