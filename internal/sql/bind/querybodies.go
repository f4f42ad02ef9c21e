package bind

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// queryBody is the CREATE FUNCTION of a function whose body is one query.
type queryBody struct {
	*ast.CreateFunctionStmt
	name string
	// text and tree are the query.
	text string
	tree *ast.Node
	// isPrinted is set if the names in the query were resolved when the function was created.
	isPrinted, isPLpgSQL, strict bool
	// prefersColumns is set if a column takes precedence over a parameter of the same name, whatever the server's settings are.
	prefersColumns bool
	// path is the function's own search path, or empty.
	path string
}

var errNoQuery = refusal.Unsupported(-1, "a body that is not one query", "")

// readQueryBody refuses a function if its query alone does not decide its result.
func readQueryBody(source string) (*queryBody, error) {
	n, err := parseOne(source)
	f := &queryBody{CreateFunctionStmt: n.GetCreateFunctionStmt()}
	if f.CreateFunctionStmt == nil {
		return nil, cmp.Or[error](err, errNoQuery)
	}
	f.name = words(f.Funcname)[len(f.Funcname)-1]
	language, body := bodyOf(f.CreateFunctionStmt)
	f.isPrinted = f.SqlBody != nil
	f.isPLpgSQL = language == "plpgsql"
	f.prefersColumns = !f.isPLpgSQL
	switch {
	case f.isPrinted:
		body = printedBody(source)
	case f.isPLpgSQL:
		body = f.returnedQuery(body)
	}
	statements, _ := parse(body)
	if len(statements) != 1 || statements[0].Stmt.GetSelectStmt() == nil {
		return nil, errNoQuery
	}
	f.text = body
	if s := statements[0]; s.StmtLen > 0 { // it ends with a semicolon
		f.text = body[:s.StmtLocation+s.StmtLen]
	}
	f.tree = statements[0].Stmt
	return f, cmp.Or(f.applyOptions(), f.checkSignature(), f.checkConstants(), f.checkTableNames())
}

// printedBody returns the statements of BEGIN ATOMIC, or the expression of RETURN as a query.
func printedBody(source string) string {
	all, _ := phraseOf(source) // it has been parsed
	if _, rest := all.cut("atomic"); len(rest) > 0 {
		return source[rest[0].Start:rest[len(rest)-1].Start]
	}
	if _, rest := all.cut("return"); len(rest) > 0 {
		return "SELECT " + source[rest[0].Start:]
	}
	return ""
}

// returnedQuery returns the query of BEGIN RETURN QUERY query; END, or the expression of a RETURN as a query, or else "".
func (f *queryBody) returnedQuery(body string) string {
	p, _ := phraseOf(body)
	if len(p) > 3 && strings.EqualFold(p[:3].String(), "# variable_conflict use_column") {
		f.prefersColumns = true
		p = p[3:]
	}
	p = p.without("declare")
	if !p.begins("begin") || !p[1:].begins("return") {
		return ""
	}
	p = p[2:]
	prefix := "SELECT "
	if f.ReturnType.GetSetof() {
		if !p.begins("query") {
			return ""
		}
		prefix = ""
		p = p[1:]
	}
	query, rest := p.cut(";")
	if rest.begins("return") && rest[1:].begins(";") {
		rest = rest[2:]
	}
	if len(query) == 0 || !rest.begins("end") || len(rest[1:].without(";")) > 0 {
		return ""
	}
	return prefix + body[p[0].Start:p[len(query)].Start]
}

// planningSetting matches the settings that decide how a query runs, and not what it returns.
var planningSetting = regexp.MustCompile(`^(enable_\w*|jit\w*|\w*_cost|\w*_collapse_limit|work_mem|hash_mem_multiplier|max_parallel_workers_per_gather|plan_cache_mode|statement_timeout)$`)

func (f *queryBody) applyOptions() error {
	for _, n := range f.Options {
		switch d, set := n.GetDefElem(), n.GetDefElem().Arg.GetVariableSetStmt(); {
		case d.Defname == "strict":
			f.strict = d.Arg.GetBoolean().GetBoolval()
		case d.Defname == "security" && d.Arg.GetBoolean().GetBoolval():
			return refusal.Unsupported(-1, "SECURITY DEFINER", "")
		case set.GetName() == "search_path":
			schemas := logical.Map(set.Args, func(n *ast.Node) string { return inQuotes(n.GetAConst().GetSval().GetSval()) })
			f.path = strings.Join(schemas, ", ")
		case set != nil && !planningSetting.MatchString(set.Name):
			return refusal.Unsupported(-1, "SET "+set.Name, "")
		}
	}
	return nil
}

var polymorphicType = regexp.MustCompile(`^any(element|array|nonarray|enum|range|multirange|compatible.*)?$`)

// hidesParameter reports whether a function is in PL/pgSQL, and has a parameter that the variable FOUND hides.
func hidesParameter(f *ast.CreateFunctionStmt) bool {
	language, _ := bodyOf(f)
	return language == "plpgsql" && slices.ContainsFunc(f.Parameters, func(n *ast.Node) bool {
		return n.GetFunctionParameter().Name == "found" && !isOutput(n.GetFunctionParameter())
	})
}

func (f *queryBody) checkSignature() error {
	err := forbid(hidesParameter(f.CreateFunctionStmt), -1, "a parameter named found", "")
	for _, p := range f.inputs() {
		parts := words(p.ArgType.Names)
		err = cmp.Or(err, forbid(p.Mode == ast.FunctionParameterMode_FUNC_PARAM_VARIADIC, -1, "VARIADIC", ""),
			forbid(polymorphicType.MatchString(parts[len(parts)-1]), -1, "a polymorphic parameter", ""))
	}
	return err
}

// checkConstants refuses a string that each call would read as its own time, and a view as the time of its creation.
func (f *queryBody) checkConstants() (err error) {
	visitNodes(f.tree, func(node any) {
		if c, ok := node.(*ast.A_Const); ok && clockWord.MatchString(c.GetSval().GetSval()) {
			err = refusal.Unsupported(-1, "a string such as 'now' or 'today'", "write now() or current_date")
		}
	})
	return err
}

func (f *queryBody) parameters() []*ast.FunctionParameter {
	return logical.Map(f.Parameters, (*ast.Node).GetFunctionParameter)
}

func isOutput(p *ast.FunctionParameter) bool {
	return p.Mode == ast.FunctionParameterMode_FUNC_PARAM_OUT || p.Mode == ast.FunctionParameterMode_FUNC_PARAM_TABLE
}

func (f *queryBody) inputs() []*ast.FunctionParameter {
	return slices.DeleteFunc(f.parameters(), isOutput)
}

// inputNamed returns the position of an input among the others, or -1.
func (f *queryBody) inputNamed(name string) int {
	return slices.IndexFunc(f.inputs(), func(p *ast.FunctionParameter) bool { return p.Name == name })
}

// resultName returns the name of the first output parameter, or "".
func (f *queryBody) resultName() string {
	for _, p := range f.parameters() {
		if isOutput(p) || p.Mode == ast.FunctionParameterMode_FUNC_PARAM_INOUT {
			return p.Name
		}
	}
	return ""
}
