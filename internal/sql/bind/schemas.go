package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const registerOption = "registry.auto-register"

// subjectOf looks up the schema of a table's keys or values.
func (b *binder) subjectOf(t *foreignTable, ofKeys bool) (catalog.Subject, error) {
	registries, ok := b.request.Catalog.(catalog.Registries)
	if !ok {
		return nil, refusal.At(t.declaredAt, notSupported, "this command does not reach a Schema Registry")
	}
	topic, _, _ := strings.Cut(t.option("topic"), ",")
	if topic == "" && t.option("registry.subject") == "" {
		return nil, refusal.At(t.declaredAt, badDefinition, "to find its schema, the table %q needs the option topic or registry.subject", t.Name)
	}
	subject, err := registries.Subject(b.ctx, b.topicEndpoint(t).Properties, strings.TrimSpace(topic), ofKeys)
	if err != nil {
		return nil, fmt.Errorf("find the schema of the table %q: %w", t.Name, err)
	}
	return subject, nil
}

// declaresField reports whether an element of a table is a column that comes from a record's value.
func declaresField(n *ast.Node) bool {
	d := n.GetColumnDef()
	isMetadata := func(o *ast.Node) bool {
		return o.GetDefElem().Defname == "metadata" || o.GetDefElem().Defname == "header"
	}
	isGenerated := func(c *ast.Node) bool { return c.GetConstraint().Contype == ast.ConstrType_CONSTR_GENERATED }
	return d != nil && !slices.ContainsFunc(d.Fdwoptions, isMetadata) && !slices.ContainsFunc(d.Constraints, isGenerated)
}

// declareFromSchema gives a topic the columns of its registered schema, unless the script declares fields.
func (b *binder) declareFromSchema(t *foreignTable, elements []*ast.Node) error {
	if t.server.wrapper != logical.Kafka || !usesRegistry(t.option("format")) || slices.ContainsFunc(elements, declaresField) {
		return nil
	}
	subject, err := b.subjectOf(t, false)
	if err != nil {
		return err
	}
	if subject.Shape() == nil || subject.Shape().Type.Kind != rows.Row {
		return refusal.At(t.declaredAt, undefinedObject,
			"the registry has no schema with fields for the values of %q; check the options topic and registry.subject, or list the columns", t.Name)
	}
	fields := subject.Shape().Type.Fields
	if i := fields.Find("after"); i >= 0 && isDebezium(t.option("format")) {
		fields = fields[i].Type.Fields
	}
	for _, f := range fields.Without(logical.Map(elements, func(n *ast.Node) string { return n.GetColumnDef().GetColname() })) {
		c := &planv1.Column{Name: f.Name, Type: value.TypeOf(catalog.KindOf(f.Type.Kind))}
		if f.Type.Kind == rows.Array && catalog.KindOf(f.Type.Elem.Kind) != planv1.Kind_KIND_JSONB {
			c.Type = value.ArrayOf(value.TypeOf(catalog.KindOf(f.Type.Elem.Kind)))
		}
		t.Columns = append(t.Columns, c)
	}
	t.fromSchema = true
	return checkWidth(len(t.Columns)+len(elements), t.declaredAt)
}

// declareKeyFromSchema lets a table whose columns come from a registry also take the format of its keys, and Debezium's primary key.
func (b *binder) declareKeyFromSchema(t *foreignTable) error {
	lacksKey := isDebezium(t.option("format")) && t.Key == nil
	hasKey := catalog.RecordKey(t.Columns, t.Key) != nil || t.option(keyFieldsOption) != ""
	if !t.fromSchema || !lacksKey && (!hasKey || t.option(keyFormatOption) != "") {
		return nil
	}
	subject, err := b.subjectOf(t, true)
	if err != nil || subject.Shape() == nil {
		return err
	}
	t.options[keyFormatOption] = cmp.Or(t.option(keyFormatOption), registryFormat)
	if !lacksKey {
		return nil
	}
	return constrain(t, &ast.Constraint{Contype: ast.ConstrType_CONSTR_PRIMARY, Location: t.declaredAt}, subject.Shape().Type.Fields.Names())
}
