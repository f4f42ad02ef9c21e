package bind

import (
	"cmp"
	"errors"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// queryCall is a call of a queryFunction.
type queryCall struct {
	function *queryFunction
	// arguments has a value for each input. Inside the query, they consist of constants and of the parameters of outer queries.
	arguments []*planv1.Expr
	// caller is the call in whose query this one is, or nil.
	caller *queryCall
	offset int32
}

// searchPath returns the search path that this call or one of its callers has set, or "". The call may be nil.
func (c *queryCall) searchPath() string {
	if c == nil {
		return ""
	}
	return cmp.Or(c.function.path, c.caller.searchPath())
}

// newQueryCall resolves the function of a call, and binds the arguments.
func (s scope) newQueryCall(call *ast.FuncCall, m *meaning, o *catalog.Object, operand scalar.BindFunc) (*queryCall, error) {
	if err := only(call, call.Location, "funcname", "args", "funcformat"); err != nil {
		return nil, err
	}
	f, err := s.queryFunctionOf(m, o)
	if err != nil {
		return nil, err
	}
	c := &queryCall{function: f, arguments: make([]*planv1.Expr, len(f.declared)), caller: s.env.call, offset: s.env.position(call.Location)}
	for i, n := range call.Args {
		if named := n.GetNamedArgExpr(); named != nil {
			i, n = f.inputNamed(named.Name), named.Arg
		}
		if i < 0 || c.arguments[i] != nil {
			return nil, refusal.At(-1, undefinedFunction, "the call does not fit the parameters")
		}
		if c.arguments[i], err = s.argument(n, f.declared[i].Type, operand); err != nil {
			return nil, err
		}
	}
	printed := scope{binder: s.binder, env: environment{server: s.home, offset: c.offset}, from: &relation{}, clause: inFunction}
	for i, p := range f.inputs() {
		switch {
		case c.arguments[i] != nil:
		case p.Defexpr == nil:
			return nil, refusal.At(-1, undefinedFunction, "the call does not fit the parameters")
		default:
			if c.arguments[i], err = printed.argument(f.defaults[i], f.declared[i].Type, printed.bind); err != nil {
				return nil, err
			}
		}
	}
	return c, nil
}

func (s scope) argument(n *ast.Node, t *planv1.Type, operand scalar.BindFunc) (*planv1.Expr, error) {
	e, err := operand(n)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(
		forbid(e.Type.Collation != nil || expr.HasExplicitCollation(e), -1, "an argument with a collation", ""), // the query would use it
		forbid(hasRowCalls(e), -1, "a function that returns rows as an argument", ""),
	); err != nil {
		return nil, err
	}
	return s.convert(e, t, scalar.Implicit, -1)
}

// guards returns the conditions without which a strict function does not run.
func (c *queryCall) guards() (all []*planv1.Expr, _ error) {
	for i := 0; i < len(c.arguments) && c.function.strict; i++ {
		e, err := expr.Apply("is not null", c.arguments[i])
		if err != nil {
			return nil, refusal.Unsupported(-1, "STRICT with a parameter of the type "+c.function.declared[i].TypeName, "")
		}
		all = append(all, e)
	}
	return all, nil
}

// rowsOf binds the query of a call. The fields have the names and types of the function's result.
func (b *binder) rowsOf(c *queryCall) (*relation, error) {
	obstacles := b.script.Obstacles
	b.script.Obstacles = nil
	q, err := b.subquery(environment{server: b.home, offset: c.offset, call: c}, c.function.query)
	b.script.Obstacles = obstacles
	if err != nil {
		return nil, err
	}
	r := q.relation(tableName{})
	for i, result := range c.function.results {
		r.fields[i].name = result.Name
		if r.fields[i].value, err = b.asResult(c.function, i, r.fields[i].value); err != nil {
			return nil, err
		}
	}
	b.script.InlinesQueries = true
	return r, nil
}

// asResult converts a column of a function's query to its declared type. RETURN QUERY converts nothing.
func (b *binder) asResult(f *queryFunction, i int, e *planv1.Expr) (*planv1.Expr, error) {
	got, want := f.columns[i], f.results[i]
	fits := got.TypeName == want.TypeName && (want.Type.Modifier == nil || proto.Equal(withCollation(got.Type, nil), withCollation(want.Type, nil)))
	isWholeResult := f.object.Composite && len(f.results) == 1 && mayBeRow(got.Type) // PostgreSQL takes a row for the result itself
	if !fits && (want.IsDomain || isWholeResult || f.isPLpgSQL && f.object.ReturnsRows) {
		return nil, refusal.At(-1, typeMismatch, "the column %d has the type %s, but the function returns another, %s", i+1, got.TypeName, want.TypeName)
	}
	return b.convert(e, want.Type, scalar.Assignment, -1)
}

func mayBeRow(t *planv1.Type) bool {
	return t.Kind == planv1.Kind_KIND_RECORD || t.Kind == planv1.Kind_KIND_OTHER
}

// queryValue binds a node that cannot be delegated because it reads a table. A call that returns one value becomes a subquery.
func (s scope) queryValue(n *ast.Node, operand scalar.BindFunc, doubt doubtful) (*planv1.Expr, error) {
	m, o, err := s.soleFunction(n.GetFuncCall())
	if o == nil || o.Composite {
		return nil, cmp.Or[error](err, doubt)
	}
	e, err := s.subqueryOf(n, m, o, operand)
	if r, ok := errors.AsType[*refusal.Error](err); ok && r.Code != tooComplex {
		doubt.Doubt += ", and cannot be inlined: " + r.Message
		return nil, doubt
	}
	s.scalar.Uses.Exempt(n.GetFuncCall())
	return e, err
}

func (s scope) subqueryOf(n *ast.Node, m *meaning, o *catalog.Object, operand scalar.BindFunc) (*planv1.Expr, error) {
	c, err := s.newQueryCall(n.GetFuncCall(), m, o, operand)
	if err != nil {
		return nil, err
	}
	guards, err := c.guards()
	if err != nil {
		return nil, err
	}
	row := &outerRow{scope: s}
	for i, e := range c.arguments {
		if e.GetConstant() == nil {
			c.arguments[i] = row.parameter(e)
		}
	}
	r, err := s.rowsOf(c)
	if err != nil {
		return nil, err
	}
	sub := &logical.Subquery{Use: logical.Scalar, Query: r.node.Select([]*planv1.Expr{r.fields[0].value}), Parameters: row.Parameters, Offset: c.offset}
	e := expr.Subquery(s.identify(&ast.SubLink{Subselect: n}, sub), sub.Query.Types[0], row.Arguments)
	if len(guards) > 0 {
		e = logical.When(logical.Apply("and", guards...), e)
	}
	return e, s.spendOnTree(sub.Query, 0)
}

// queryRows binds a call of a database's function that returns rows. It returns nil for any other call. The scope must have no
// columns of its own.
func (s scope) queryRows(call *ast.FuncCall) (*relation, error) {
	m, o, err := s.soleFunction(call)
	if o == nil || !o.ReturnsRows {
		return nil, err
	}
	r, err := s.inlineRows(call, m, o)
	return r, within(optional(err), call.Location, o.Description)
}

func (s scope) inlineRows(call *ast.FuncCall, m *meaning, o *catalog.Object) (*relation, error) {
	c, err := s.newQueryCall(call, m, o, s.bind)
	if err != nil {
		return nil, err
	}
	guards, err := c.guards()
	if err := cmp.Or(err, forbid(slices.ContainsFunc(c.arguments, logical.HasSubquery), -1, "a subquery as an argument", "move it to FROM")); err != nil {
		return nil, err
	}
	r, err := s.rowsOf(c)
	if err != nil {
		return nil, err
	}
	r.node = r.node.Where(guards...)
	r.sorted = true // a caller may rely on the order of UNION ALL or VALUES too
	if !o.Composite {
		r.fields[0].name = c.function.resultName()
		r.fields[0].isRow = true
	}
	return r, nil
}

// queryInFrom is queryRows for an item of FROM.
func (s scope) queryInFrom(f *ast.RangeFunction) (*relation, error) {
	call := f.Functions[0].GetList().Items[0].GetFuncCall()
	if f.IsRowsfrom {
		return nil, nil
	}
	r, err := s.queryRows(call)
	if r == nil {
		return nil, err
	}
	name := words(call.Funcname)[len(call.Funcname)-1]
	r.fields[0].name = cmp.Or(r.fields[0].name, f.Alias.GetAliasname(), name)
	r.tables = []rangeTable{{tableName{name: name}, r.fields}}
	return r, only(f, call.Location, "functions", "alias", "lateral")
}
