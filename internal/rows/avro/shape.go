package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var kindsOfTypes = map[string]rows.Kind{
	"boolean": rows.Boolean, "int": rows.Int, "long": rows.BigInt, "float": rows.Float, "double": rows.Double,
	"string": rows.String, "enum": rows.String, "bytes": rows.Bytes, "fixed": rows.Bytes,
}

// connectKinds has the types of Kafka Connect whose strings hold another type.
var connectKinds = map[string]rows.Kind{"io.debezium.time.ZonedTimestamp": rows.Instant, "io.debezium.data.Uuid": rows.UUID}

// Type returns the type of the rows that ConnectDecoder gives. `connect` may be nil.
func (s *Schema) Type(connect ConnectTypes) rows.Type {
	return (&describer{connect, map[*node]rows.Type{}}).typeOf(s.root)
}

type describer struct {
	connect ConnectTypes
	// A record is JSON within itself.
	records map[*node]rows.Type
}

func (d *describer) typeOf(n *node) rows.Type {
	name, _ := n.Props["connect.name"].(string)
	switch t, isTime := n.temporal(); {
	case n.isOptional():
		return d.typeOf(n.children[1-slices.IndexFunc(n.children, (*node).isNull)])
	case d.connect != nil && d.connect(n.Type, cmp.Or(name, n.name), nil) != nil:
		return rows.Type{Kind: rows.String}
	case isTime && (n.Type == "int" || n.Type == "long"):
		return rows.Type{Kind: t.Kind}
	case n.isDecimal() || n.isVariableDecimal():
		return rows.Type{Kind: rows.Decimal}
	case n.LogicalType == "uuid":
		return rows.Type{Kind: rows.UUID}
	case n.Type == "array":
		return rows.Type{Kind: rows.Array, Elem: new(d.typeOf(n.children[0]))}
	case n.Type == "record":
		return d.record(n)
	}
	return rows.Type{Kind: cmp.Or(connectKinds[name], kindsOfTypes[n.Type])}
}

func (d *describer) record(n *node) rows.Type {
	t, seen := d.records[n]
	if seen {
		return t
	}
	d.records[n] = t
	t.Kind = rows.Row
	for i, child := range n.children {
		c := rows.Column{Name: n.Fields[i].Name, Type: d.typeOf(child)}
		takesNull := child.isNull() || child.Type == "union" && slices.ContainsFunc(child.children, (*node).isNull)
		c.Type.NotNull = !takesNull && !n.Fields[i].HasDefault
		t.Fields = append(t.Fields, c)
	}
	d.records[n] = t
	return t
}

// derivedTypes has the schemas of scalars. Any other scalar is a string.
var derivedTypes = map[rows.Kind]string{
	rows.Boolean: `"boolean"`, rows.SmallInt: `"int"`, rows.Int: `"int"`, rows.BigInt: `"long"`, rows.Float: `"float"`, rows.Double: `"double"`,
	rows.Bytes:     `"bytes"`,
	rows.UUID:      `{"type":"string","logicalType":"uuid"}`,
	rows.Date:      `{"type":"int","logicalType":"date"}`,
	rows.Time:      `{"type":"long","logicalType":"time-micros"}`,
	rows.Timestamp: `{"type":"long","logicalType":"local-timestamp-micros"}`,
	rows.Instant:   `{"type":"long","logicalType":"timestamp-micros"}`,
}

// Derive returns the text of a schema for a type. A record gets the given name.
func Derive(name string, t *rows.Type) string {
	text := cmp.Or(derivedTypes[t.Kind], `"string"`)
	switch {
	case t.Kind == rows.Decimal && t.Precision > 0:
		text = fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, t.Precision, t.Scale)
	case t.Kind.Temporal() && t.Kind != rows.Time && t.Precision <= 3:
		text = strings.Replace(text, "micros", "millis", 1)
	case t.Kind == rows.Array:
		text = `{"type":"array","items":` + Derive(name, t.Elem) + "}"
	case t.Kind == rows.Row:
		var fields []string
		for _, c := range t.Fields {
			field := fmt.Sprintf(`{"name":%q,"type":%s`, c.Name, Derive(name+"_"+c.Name, &c.Type))
			if !c.Type.NotNull {
				field += `,"default":null`
			}
			fields = append(fields, field+"}")
		}
		text = fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
	}
	if t.NotNull {
		return text
	}
	return `["null",` + text + "]"
}
