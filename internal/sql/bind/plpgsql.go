package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
)

// word is a token of PL/pgSQL.
type word struct {
	*ast.ScanToken
	text string
}

func (w word) is(keywords ...string) bool { return slices.Contains(keywords, strings.ToLower(w.text)) }

// phrase is a sequence of tokens.
type phrase []word

func phraseOf(text string) (p phrase, _ error) {
	scanned, err := oliphant.Scan(text)
	for _, t := range scanned.GetTokens() {
		if t.Token != ast.Token_SQL_COMMENT && t.Token != ast.Token_C_COMMENT {
			p = append(p, word{t, text[t.Start:max(t.Start, t.End)]})
		}
	}
	return p, err
}

func (p phrase) String() string {
	return strings.Join(logical.Map(p, func(w word) string { return w.text }), " ")
}

func (p phrase) begins(keywords ...string) bool { return len(p) > 0 && p[0].is(keywords...) }

// without removes the first word if it is one of the keywords.
func (p phrase) without(keywords ...string) phrase {
	if p.begins(keywords...) {
		return p[1:]
	}
	return p
}

// cut divides a phrase at the first of the keywords that is outside parentheses, brackets and CASE. Without one, `after` is nil.
func (p phrase) cut(keywords ...string) (before, after phrase) {
	depth := 0
	for i, w := range p {
		switch {
		case depth == 0 && w.is(keywords...):
			return p[:i], p[i+1:]
		case w.is("(", "[", "case"):
			depth++
		case w.is(")", "]", "end"):
			depth--
		}
	}
	return p, nil
}

// onlyReturn returns the expression of BEGIN RETURN expression; END, or nil.
func (p phrase) onlyReturn() phrase {
	if !p.begins("begin") || !p[1:].begins("return") {
		return nil
	}
	expression, rest := p[2:].cut(";")
	if !rest.begins("end") || len(rest[1:].without(";")) > 0 {
		return nil
	}
	return expression
}

// blockReader turns PL/pgSQL into the SQL that it runs. It skips only keywords and the names of variables and labels. Whatever it does
// not know becomes a statement, which the inspection then doubts.
type blockReader struct {
	rest       phrase
	declaring  bool
	statements []string
}

// statementsOf returns SQL with all expressions, types and statements of a body in PL/pgSQL.
func statementsOf(body phrase) string {
	r := blockReader{rest: body}
	for len(r.rest) > 0 {
		r.next()
	}
	return strings.Join(r.statements, ";")
}

func (r *blockReader) until(keyword string) (p phrase) {
	p, r.rest = r.rest.cut(keyword)
	return p
}

// evaluates notes the expressions between some separators.
func (r *blockReader) evaluates(p phrase, separators ...string) {
	for len(p) > 0 {
		var expression phrase
		expression, p = p.cut(separators...)
		r.statements = append(r.statements, "SELECT "+expression.String())
	}
}

// runs notes a statement, without the variables after the INTO of a query.
func (r *blockReader) runs(p phrase) {
	if before, targets := p.cut("into"); len(targets) > 1 || len(targets) == 1 && !targets.begins("strict") {
		targets = targets.without("strict")[1:]
		for len(targets) > 1 && targets.begins(",", ".") {
			targets = targets[2:]
		}
		if len(before) > 0 && !before[len(before)-1].is("insert", "merge") {
			p = slices.Concat(before, targets)
		}
	}
	r.statements = append(r.statements, p.String())
}

func (r *blockReader) next() {
	first := r.rest[0]
	r.rest = r.rest[1:]
	switch {
	case first.is("<<") && len(r.rest) > 1 && r.rest[1].is(">>"):
		r.rest = r.rest[2:]
	case first.is("declare", "begin"):
		r.declaring = first.is("declare")
	case r.declaring:
		r.declaration(r.until(";").without("constant"))
	case r.rest.begins(":=", "=", ".", "["):
		r.evaluates(append(phrase{{text: "variable"}}, r.until(";")...), ":=", "=")
	case first.is("else", "loop", "exception", "null", ";"):
	case first.is("end"):
		r.rest = r.rest.without("if", "loop", "case")
		r.evaluates(r.until(";"))
	case first.is("if", "elsif", "elseif", "when"):
		r.evaluates(r.until("then"))
	case first.is("case"):
		r.evaluates(r.until("then"), "when")
	case first.is("while"):
		r.evaluates(r.until("loop"))
	case first.is("for", "foreach"):
		r.loop(r.until("loop"))
	default:
		r.command(first, r.until(";"))
	}
}

func (r *blockReader) declaration(p phrase) {
	if p.begins("alias") && p[1:].begins("for") {
		return
	}
	declared, initial := p.cut(":=", "=", "default")
	declared, _ = declared.cut("collate", "not")
	r.statements = append(r.statements, "SELECT CAST(NULL AS "+declared.String()+")")
	r.evaluates(initial)
}

func (r *blockReader) loop(p phrase) {
	_, over := p.cut("in")
	if _, end := over.cut(".."); end != nil || over.begins("array") {
		r.evaluates(over.without("reverse", "array"), "..", "by")
	} else {
		r.runs(over)
	}
}

func (r *blockReader) command(first word, p phrase) {
	switch {
	case first.is("return") && p.begins("query") && len(p) > 1:
		r.runs(p[1:])
	case first.is("return"):
		r.evaluates(p.without("next"))
	case first.is("perform", "assert", "exit", "continue"):
		r.evaluates(p, "when")
	case first.is("raise"):
		r.evaluates(p.without("debug", "log", "info", "notice", "warning", "exception"), "using", ":=")
	default:
		r.runs(append(phrase{first}, p...))
	}
}
