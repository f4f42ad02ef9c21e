package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// checkParameters returns errUndelegable unless the database would read values of some types as the plan means them.
func (s scope) checkParameters(types ...*planv1.Type) error {
	for _, t := range types {
		if t.Name != "" { // values arrive through this cast
			from := []*planv1.Type{value.TypeOf(planv1.Kind_KIND_VARCHAR), {Kind: t.Kind, Name: t.Name}}
			s.scalar.Uses.Add(&planv1.Use{Kind: planv1.UseKind_USE_KIND_CAST, Types: from}, -1)
		}
		if t.Collation == nil || scalar.IsUniversal(t.Collation) {
			continue
		}
		if found, err := s.findCollation(t.Collation.Name); err != nil || !proto.Equal(found, t.Collation) {
			return cmp.Or(err, errUndelegable)
		}
	}
	return nil
}

// findCollation returns a collation of the database's search path, or nil.
func (s scope) findCollation(name string) (*planv1.Collation, error) {
	d := s.delegator
	m, err := d.lookUp(s.ctx, objectName{kind: planv1.UseKind_USE_KIND_COLLATION, name: name})
	if err != nil {
		return nil, err
	}
	d.definitions = logical.AddDefinitions(d.definitions, m.definition)
	return d.database.Collation(s.ctx, name)
}

// databaseCollation binds a COLLATE that only the database knows. A plan names a collation without its schema.
func (s scope) databaseCollation(n *ast.CollateClause, refused error, operand scalar.BindFunc) (*planv1.Expr, error) {
	e, err := operand(n.Arg)
	if err != nil {
		return nil, err
	}
	name := objectNamed(planv1.UseKind_USE_KIND_COLLATION, "", words(n.Collname)...)
	written, writtenErr := s.delegator.lookUp(s.ctx, name)
	visible, visibleErr := s.delegator.lookUp(s.ctx, objectName{kind: name.kind, name: name.name})
	found, err := s.findCollation(name.name)
	if err := cmp.Or(writtenErr, visibleErr, err); err != nil || found == nil || !slices.Equal(written.objects, visible.objects) {
		return nil, cmp.Or(err, refused)
	}
	if e, err = expr.Collate(e, found); err != nil {
		return nil, refused
	}
	return e, nil
}

// collateResult gives the type of a template the collation that the database derives for it. A call within CASE WHEN false is not run.
func (s scope) collateResult(t *logical.Template) error {
	if t.Type.Collation == nil {
		return nil
	}
	call := t.Call()
	call.Sql = "pg_catalog.pg_collation_for(CASE WHEN false THEN " + call.Sql + " END)"
	row := make([][]byte, len(t.Parameters))
	b := &catalog.Batch{Operator: &planv1.Delegate{}, Call: call, Rows: [][][]byte{row}}
	if err := s.delegator.database.Compute(s.ctx, b); err != nil {
		return err
	}
	name, _ := phraseOf(string(b.Answers[0].Text))
	if len(name) != 1 { // collations conflict, or this one is not in the search path
		return errUndelegable
	}
	return s.setCollation(t, strings.ReplaceAll(strings.Trim(name[0].text, `"`), `""`, `"`))
}

func (s scope) setCollation(t *logical.Template, name string) (err error) {
	switch i := slices.IndexFunc(t.Parameters, func(p *planv1.Type) bool { return p.Collation.GetName() == name }); {
	case name == "default":
		t.Type.Collation = nil
	case i >= 0:
		t.Type.Collation = t.Parameters[i].Collation
	default:
		t.Type.Collation, err = s.findCollation(name)
	}
	return err
}

// checkRankable refuses a type by which neither the nodes nor the database can order the rows of a top or a window.
func (s scope) checkRankable(t *planv1.Type, offset int32) error {
	refused := s.scalar.CheckOrder(t, offset)
	if !mayBeValid(refused) || !s.delegates() || !catalog.CanSend(t) {
		return refused
	}
	err := s.checkParameters(t)
	if err == nil {
		_, err = s.delegator.database.TypeOf(s.ctx, catalog.RankCall(&planv1.SortKey{Type: t}))
	}
	return betterRefusal(refused, err, offset)
}
