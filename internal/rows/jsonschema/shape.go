package jsonschema

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var (
	plainKinds  = map[string]rows.Kind{"boolean": rows.Boolean, "integer": rows.BigInt, "number": rows.Decimal, "string": rows.String}
	formatKinds = map[string]rows.Kind{"date-time": rows.Instant, "date": rows.Date, "uuid": rows.UUID}
)

// Type returns the type of a schema's messages, and reports whether they may have other properties too.
func Type(s rows.SchemaText) (_ rows.Type, open bool, _ error) {
	schema, err := compile(s)
	if err != nil {
		return rows.Type{}, false, err
	}
	t := describer{}.typeOf(schema)
	written, _ := rows.Field([]byte(s.Text), "properties") // the library forgets their order
	order := map[string]int{}
	for fields := rows.Fields(written); fields.Next(); {
		order[string(fields.Name)] = len(order)
	}
	slices.SortStableFunc(t.Fields, func(a, b rows.Column) int { return order[a.Name] - order[b.Name] })
	allowed, isBool := schema.AdditionalProperties.(bool)
	return t, allowed || !isBool || len(schema.PatternProperties) > 0, nil
}

// describer has the schemas that it has seen. A schema is JSON within itself.
type describer map[*jsonschema.Schema]rows.Type

func (d describer) typeOf(s *jsonschema.Schema) rows.Type {
	if _, seen := d[s]; !seen && s != nil {
		d[s] = rows.Type{}
		d[s] = d.describe(s)
	}
	return d[s]
}

// typeName returns the types that a schema allows besides null.
func typeName(s *jsonschema.Schema) string {
	if s.Types == nil {
		return "any"
	}
	return strings.Join(slices.DeleteFunc(s.Types.ToStrings(), func(name string) bool { return name == "null" }), ",")
}

func (d describer) describe(s *jsonschema.Schema) (t rows.Type) {
	branches := slices.DeleteFunc(slices.Concat(s.OneOf, s.AnyOf, s.AllOf), func(b *jsonschema.Schema) bool { return typeName(b) == "" })
	switch name := typeName(s); {
	case len(s.Properties) > 0:
		t.Kind = rows.Row
		for _, property := range slices.Sorted(maps.Keys(s.Properties)) {
			c := rows.Column{Name: property, Type: d.typeOf(s.Properties[property])}
			c.Type.NotNull = slices.Contains(s.Required, property)
			t.Fields = append(t.Fields, c)
		}
	case s.Ref != nil:
		t = d.typeOf(s.Ref)
	case name == "any" && len(branches) == 1:
		t = d.typeOf(branches[0])
	case name == "array":
		items, _ := s.Items.(*jsonschema.Schema)
		t = rows.Type{Kind: rows.Array, Elem: new(d.typeOf(cmp.Or(items, s.Items2020)))}
	case name == "string" && s.Format != nil:
		t.Kind = cmp.Or(formatKinds[s.Format.Name], rows.String)
	default:
		t.Kind = plainKinds[name]
	}
	return t
}

var derivedTypes = map[rows.Kind]string{
	rows.Boolean: "boolean", rows.SmallInt: "integer", rows.Int: "integer", rows.BigInt: "integer",
	rows.Float: "number", rows.Double: "number", rows.Decimal: "number", rows.Array: "array", rows.Row: "object",
}

// Derive returns the text of a schema for a type. Objects are closed, so that a later version with a further property is backward compatible.
func Derive(t *rows.Type) string {
	text := strconv.Quote(cmp.Or(derivedTypes[t.Kind], "string"))
	if !t.NotNull {
		text = `["null",` + text + "]"
	}
	for format, kind := range formatKinds {
		if kind == t.Kind {
			text += `,"format":"` + format + `"`
		}
	}
	switch t.Kind {
	case rows.JSON:
		return "{}"
	case rows.Array:
		text += `,"items":` + Derive(t.Elem)
	case rows.Row:
		var properties []string
		for _, c := range t.Fields {
			properties = append(properties, string(rows.Label(c.Name))+Derive(&c.Type))
		}
		text += `,"additionalProperties":false,"properties":{` + strings.Join(properties, ",") + "}"
	}
	return `{"type":` + text + "}"
}
