package bind

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// queryFunction is a function of the database whose query the database has resolved, so that it can be inlined (rule Q132).
type queryFunction struct {
	*queryBody
	object catalog.Object
	// `declared` describes the inputs, `results` the columns of the result, and `columns` those of the query.
	declared, results, columns []catalog.ResolvedColumn
	// `defaults` has an expression for each input, and `query` has $n in its place.
	defaults []*ast.Node
	query    *ast.Node
	// `definitions` has the meanings of the names in the function's own text, which each call of the function would look up again.
	definitions []*planv1.Definition
}

// soleFunction returns the only function of the database that a call can mean, if that has a body in SQL or PL/pgSQL. The call may be nil.
func (s scope) soleFunction(call *ast.FuncCall) (*meaning, *catalog.Object, error) {
	isBuiltIn := s.env.server != nil && len(call.GetFuncname()) == 1 || scalar.IsFunction(builtinName(call)) || scalar.IsAggregate(builtinName(call))
	isOwn := s.env.server == nil && s.functions[builtinName(call)] != nil
	if call == nil || isBuiltIn || isOwn || !s.delegates() || s.clause == inFunction {
		return nil, nil, nil
	}
	m, err := s.delegator.lookUp(s.ctx, objectNamed(planv1.UseKind_USE_KIND_FUNCTION, "", words(call.Funcname)...))
	if overloads := m.overloads(call); err == nil && len(overloads) == 1 && overloads[0].Source != "" && !overloads[0].Aggregate {
		return m, &overloads[0], nil
	}
	return nil, nil, err
}

// queryFunctionOf resolves a function that soleFunction has found, and makes the plan depend on its names.
func (s scope) queryFunctionOf(m *meaning, o *catalog.Object) (f *queryFunction, err error) {
	for outer := s.env.call; outer != nil; outer = outer.caller {
		if outer.function.object.Description == o.Description {
			return nil, refusal.Unsupported(-1, "a recursive call", "")
		}
	}
	d, key := s.delegator, [2]string{o.Description, s.env.call.searchPath()}
	if d.queries[key] == nil {
		if f, err = s.resolveFunction(*o); err != nil {
			return nil, err
		}
		d.queries[key] = f
	}
	f = d.queries[key]
	d.definitions = logical.AddDefinitions(logical.AddDefinitions(d.definitions, m.definition), f.definitions...)
	if !f.isPrinted && strings.Contains(f.text, `\`) {
		s.scalar.Uses.Add(&planv1.Use{Kind: planv1.UseKind_USE_KIND_SETTING, Name: "standard_conforming_strings"}, -1)
	}
	return f, s.spend(describeWork)
}

// resolveFunction reads the definitions before it resolves the names, so that the source notices any change in between.
func (s scope) resolveFunction(o catalog.Object) (*queryFunction, error) {
	body, err := readQueryBody(o.Source)
	if err := cmp.Or(err, forbid(o.TakesDomain, -1, "a domain as a parameter", ""), forbid(o.Denied, -1, "a call without the privilege EXECUTE", "")); err != nil {
		return nil, err
	}
	f := &queryFunction{queryBody: body, object: o}
	path, schema := cmp.Or(f.path, s.env.call.searchPath()), catalog.AnySchema
	if path == "" {
		path = cmp.Or(s.delegator.settings["search_path"], `""`)
		schema = ""
	}
	if f.isPrinted {
		path = ""
	}
	trees := append([]*ast.Node{f.tree, {Node: &ast.Node_TypeName{TypeName: f.ReturnType}}}, f.Parameters...)
	if f.definitions, err = s.delegator.definitionsOf(s.ctx, schema, trees...); err != nil {
		return nil, err
	}
	if err := s.resolveSignature(f); err != nil {
		return nil, err
	}
	if f.query, f.columns, err = s.resolveBody(f, path, false); err != nil {
		return nil, err
	}
	if err := s.checkVariables(f, path); err != nil {
		return nil, err
	}
	return f, f.keepFirstRow()
}

// resolved has the database resolve a query in a search path, which may be empty as for [catalog.Computer.Resolve].
func (s scope) resolved(query, path string) (*catalog.Resolved, error) {
	settings := maps.Clone(s.delegator.settings)
	settings["search_path"] = path
	r, err := s.delegator.database.Resolve(s.ctx, query, settings)
	if failure, ok := errors.AsType[*value.Error](err); ok {
		return nil, refusal.At(-1, notSupported, "%s", failure.Message)
	}
	return r, err
}

func (s scope) resolveSignature(f *queryFunction) error {
	query, err := f.signatureQuery()
	if err != nil {
		return err
	}
	r, err := s.resolved(query, "")
	if err != nil {
		return err
	}
	f.declared, f.results = r.Columns[:len(f.inputs())], r.Columns[len(f.inputs()):]
	_, row, _, err := printedParts(r.Definition)
	f.defaults = logical.Map(row.GetTargetList(), func(n *ast.Node) *ast.Node { return n.GetResTarget().Val })
	return cmp.Or(err, forbid(len(f.results) == 0, -1, "a result without columns", ""))
}

func (s scope) resolveBody(f *queryFunction, path string, variablesWin bool) (*ast.Node, []catalog.ResolvedColumn, error) {
	text, err := f.lateralQuery(f.declared, len(f.results), variablesWin)
	if err != nil {
		return nil, nil, err
	}
	r, err := s.resolved(text, path)
	if err != nil {
		return nil, nil, err
	}
	query, err := f.printedQuery(r.Definition)
	return query, r.Columns, cmp.Or(err, forbid(len(r.Columns) != len(f.results), -1, "a query with more columns than the result", ""))
}

// checkVariables refuses a body in PL/pgSQL in which a name may mean both a column and a variable. What PostgreSQL makes of that
// depends on the setting plpgsql.variable_conflict.
func (s scope) checkVariables(f *queryFunction, path string) error {
	if f.prefersColumns {
		return nil
	}
	other, _, err := s.resolveBody(f, path, true)
	if err != nil && !errors.As(err, new(*refusal.Error)) {
		return err
	}
	return forbid(err != nil || !scalar.SameSyntax(other.ProtoReflect(), f.query.ProtoReflect()), -1,
		"a name that may mean a column or a variable", "write the table's name before the column")
}

// keepFirstRow limits the query of a function in SQL that returns one value. In PL/pgSQL a second row is an error, as in a subquery.
func (f *queryFunction) keepFirstRow() error {
	q := f.query.GetSelectStmt()
	switch {
	case f.object.ReturnsRows || f.isPLpgSQL:
	case q.LimitCount == nil:
		q.LimitCount = oliphant.MakeAConstIntNode(1, 0)
		q.LimitOption = ast.LimitOption_LIMIT_OPTION_COUNT
	case q.LimitCount.GetAConst().GetIval().GetIval() != 1 || q.LimitOption != ast.LimitOption_LIMIT_OPTION_COUNT:
		return refusal.Unsupported(-1, "another limit than 1 for a single value", "")
	}
	return nil
}

// checkReader refuses a table or view below a function unless the caller may read all of it, and has the source keep checking that.
// The privileges of a view's own tables are checked through the catalog's dependencies, which a function lacks.
func (b *binder) checkReader(env environment, t *foreignTable) error {
	if env.call == nil {
		return nil
	}
	use := &planv1.Use{Kind: planv1.UseKind_USE_KIND_READER, Name: t.server.database.Info().Owner, Relation: t.QuotedName()}
	switch conflict, err := t.server.database.CheckUses(b.ctx, []*planv1.Use{use}, nil); {
	case err != nil:
		return err
	case conflict != nil:
		return refusal.At(env.offset, notSupported, "%s", conflict.Cause)
	}
	t.server.uses.Add(use, env.offset)
	return nil
}

// checkSearchPath refuses a delegated call below a function with its own search path, if the call may look a name up. It would run in
// the search path of the plan.
func (s scope) checkSearchPath(t *logical.Template) error {
	if s.env.call.searchPath() == "" {
		return nil
	}
	looksUp := func(o catalog.Object) bool { return o.Source != "" && o.Language != "" && o.Extension == "" }
	for name, m := range s.delegator.known {
		if slices.Contains(t.Definitions, m.definition) && (name.name == "current_setting" || slices.ContainsFunc(m.objects, looksUp)) {
			return refusal.Unsupported(t.Offset, "a call of another of your functions under SET search_path", "")
		}
	}
	return nil
}
