// Package avro converts between Avro's binary encoding and rows, and reads container files. twmb/avro parses and validates the schemas.
// That library's codecs would build a map for each record, so this package compiles a schema into functions that write directly.
package avro

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// Schema is a parsed schema. It is safe for concurrent use.
type Schema struct{ root *node }

// node is a type whose references are resolved, so the nodes may form cycles.
type node struct {
	*avro.SchemaNode
	name     string  // the full name, or else the type
	children []*node // the types of the fields, branches, items or values
	isText   bool    // set for bytes that the source has declared as text
}

// Parse parses a schema.
func Parse(s rows.SchemaText) (*Schema, error) {
	var cache avro.SchemaCache
	lax := avro.WithLaxNames(func(string) error { return nil }) // Debezium puts hyphens into namespaces
	seen := map[string]bool{}
	for _, r := range s.References {
		if !seen[r.Text] {
			if _, err := cache.Parse(r.Text, lax); err != nil {
				return nil, err
			}
		}
		seen[r.Text] = true
	}
	parsed, err := cache.Parse(s.Text, lax)
	if err != nil {
		return nil, err
	}
	l := linker{named: map[string]*node{}}
	root := l.define(parsed.Root(), "")
	return &Schema{root}, l.resolve()
}

// linker turns the library's tree into nodes.
type linker struct {
	named      map[string]*node
	references []reference
}

type reference struct {
	slot      **node
	namespace string
}

var builtIn = strings.Fields("null boolean int long float double bytes string record enum fixed array map union")

func (l *linker) define(s *avro.SchemaNode, namespace string) *node {
	if s.Type == "error" {
		s.Type = "record"
	}
	n := &node{SchemaNode: s, name: s.Type}
	if n.isNamed() {
		n.name = s.Name
		if s.Namespace != "" && !strings.Contains(s.Name, ".") {
			n.name = s.Namespace + "." + s.Name
		}
		l.named[n.name], namespace = n, strings.TrimSuffix(n.name, shortName(n.name))
	}
	for _, inner := range innerTypes(s) {
		n.children = append(n.children, l.define(inner, namespace))
	}
	for i, child := range n.children {
		if !slices.Contains(builtIn, child.Type) {
			l.references = append(l.references, reference{&n.children[i], namespace})
		}
	}
	return n
}

func innerTypes(s *avro.SchemaNode) (inner []*avro.SchemaNode) {
	switch s.Type {
	case "array":
		inner = append(inner, s.Items)
	case "map":
		inner = append(inner, s.Values)
	case "union":
		for i := range s.Branches {
			inner = append(inner, &s.Branches[i])
		}
	case "record":
		for i := range s.Fields {
			inner = append(inner, &s.Fields[i].Type)
		}
	}
	return inner
}

func (l *linker) resolve() error {
	for _, r := range l.references {
		name := (*r.slot).Type
		*r.slot = cmp.Or(l.named[r.namespace+name], l.named[name])
		if *r.slot == nil {
			return rows.Mismatched("the type %q is not defined", name)
		}
	}
	return nil
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func (n *node) isNamed() bool { return n.Type == "record" || n.Type == "enum" || n.Type == "fixed" }
func (n *node) isNull() bool  { return n.Type == "null" }

// isTagged reports whether a union has several types besides null, so that a row must name the branch.
func (n *node) isTagged() bool {
	return len(n.children) > 2 || len(n.children) == 2 && !slices.ContainsFunc(n.children, (*node).isNull)
}

// isOptional reports whether a type is a union of null and one other type.
func (n *node) isOptional() bool { return n.Type == "union" && len(n.children) == 2 && !n.isTagged() }

func (n *node) isDecimal() bool { return n.LogicalType == "decimal" && n.Precision > 0 }
func (n *node) isUUID() bool    { return n.LogicalType == "uuid" && n.Type == "fixed" && n.Size == 16 }

func (n *node) isVariableDecimal() bool {
	return n.name == "io.debezium.data.VariableScaleDecimal" && len(n.children) == 2 && n.children[0].Type == "int" && n.children[1].Type == "bytes"
}

// `temporal` returns the logical type of an int or long. A logical type that does not fit the integer's width is ignored, as Avro
// specifies.
func (n *node) temporal() (rows.Temporal, bool) {
	connect, _ := n.Props["connect.name"].(string)
	t, ok := rows.Temporals[cmp.Or(n.LogicalType, connect)]
	return t, ok && (n.Type == "int") == (t.Kind == rows.Date || t == rows.Temporals["time-millis"])
}
