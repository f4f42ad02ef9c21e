package protobuf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var plainKinds = map[protoreflect.Kind]rows.Kind{
	protoreflect.BoolKind: rows.Boolean, protoreflect.StringKind: rows.String, protoreflect.EnumKind: rows.String, protoreflect.BytesKind: rows.Bytes,
	protoreflect.FloatKind: rows.Float, protoreflect.DoubleKind: rows.Double,
	protoreflect.Int32Kind: rows.Int, protoreflect.Sint32Kind: rows.Int, protoreflect.Sfixed32Kind: rows.Int,
	protoreflect.Int64Kind: rows.BigInt, protoreflect.Sint64Kind: rows.BigInt, protoreflect.Sfixed64Kind: rows.BigInt,
	protoreflect.Uint32Kind: rows.BigInt, protoreflect.Fixed32Kind: rows.BigInt, protoreflect.Uint64Kind: rows.Decimal, protoreflect.Fixed64Kind: rows.Decimal,
}

var formKinds = map[form]rows.Kind{asJSON: rows.JSON, asInstant: rows.Instant, asDate: rows.Date, asTime: rows.Time, asDecimal: rows.Decimal}

// Type returns the type of the rows of the named message, or of the first message if `name` is empty.
func (s *Schema) Type(name string) (rows.Type, error) {
	m, _ := s.find(s.File.Messages(), name)
	if m == nil {
		return rows.Type{}, fmt.Errorf("the schema has no message %q", name)
	}
	return describer{}.message(m), nil
}

// describer has the messages that it has seen. A message is JSON within itself.
type describer map[protoreflect.FullName]rows.Type

func (d describer) message(m protoreflect.MessageDescriptor) rows.Type {
	t, seen := d[m.FullName()]
	if seen {
		return t
	}
	d[m.FullName()] = t
	switch form := formOf(m); form {
	case asValue:
		t = d.field(m.Fields().Get(0))
	case ordinary:
		t.Kind = rows.Row
		for i := range m.Fields().Len() {
			f := m.Fields().Get(i)
			t.Fields = append(t.Fields, rows.Column{Name: string(f.Name()), Type: d.field(f)})
		}
	default:
		t.Kind = formKinds[form]
	}
	d[m.FullName()] = t
	return t
}

func (d describer) field(f protoreflect.FieldDescriptor) rows.Type {
	t := rows.Type{Kind: plainKinds[f.Kind()]}
	if f.Message() != nil && !f.IsMap() {
		t = d.message(f.Message())
	}
	if f.IsList() {
		return rows.Type{Kind: rows.Array, Elem: &t}
	}
	t.NotNull = f.Cardinality() == protoreflect.Required
	return t
}

// derivedTypes has the types of scalars, with the files that define them. Any other scalar is a string.
var derivedTypes = map[rows.Kind]struct{ name, file string }{
	rows.Boolean: {name: "bool"}, rows.SmallInt: {name: "int32"}, rows.Int: {name: "int32"}, rows.BigInt: {name: "int64"},
	rows.Float: {name: "float"}, rows.Double: {name: "double"}, rows.Bytes: {name: "bytes"},
	rows.Decimal:   {"confluent.type.Decimal", "confluent/type/decimal.proto"},
	rows.Date:      {"google.type.Date", "google/type/date.proto"},
	rows.Time:      {"google.type.TimeOfDay", "google/type/timeofday.proto"},
	rows.Timestamp: {"google.protobuf.Timestamp", "google/protobuf/timestamp.proto"},
	rows.Instant:   {"google.protobuf.Timestamp", "google/protobuf/timestamp.proto"},
}

// Derive returns the text of a schema with one message for a Row. Its fields are numbered in order.
func Derive(name string, t *rows.Type) string {
	imports := map[string]bool{}
	message := deriveMessage(name, t.Fields, imports)
	return "syntax = \"proto3\";\n" + strings.Join(slices.Sorted(maps.Keys(imports)), "") + message
}

func deriveMessage(name string, fields rows.Columns, imports map[string]bool) string {
	var body strings.Builder
	for i, c := range fields {
		t, label := &c.Type, ""
		if t.Kind == rows.Array {
			t, label = t.Elem, "repeated "
		}
		derived := derivedTypes[t.Kind]
		switch {
		case t.Kind == rows.Row:
			derived.name = name + "_" + c.Name
			body.WriteString(deriveMessage(derived.name, t.Fields, imports))
		case derived.file != "":
			imports[fmt.Sprintf("import %q;\n", derived.file)] = true
		case label == "" && !t.NotNull:
			label = "optional "
		}
		fmt.Fprintf(&body, "  %s%s %s = %d;\n", label, cmp.Or(derived.name, "string"), c.Name, i+1)
	}
	return "message " + name + " {\n" + body.String() + "}\n"
}

// CheckSuccessor returns an error if a derived schema numbers the fields of this schema's first message differently. Consumers would
// then read the wrong values, even if the types agree.
func (s *Schema) CheckSuccessor(next *Schema) error {
	if s.File.Messages().Len() == 0 {
		return nil
	}
	return checkNumbers(s.File.Messages().Get(0), next.File.Messages().Get(0))
}

func checkNumbers(old, next protoreflect.MessageDescriptor) (err error) {
	for i := 0; i < next.Fields().Len() && err == nil; i++ {
		f := next.Fields().Get(i)
		switch was := cmp.Or(old.Fields().ByNumber(f.Number()), old.Fields().ByName(f.Name())); {
		case was == nil:
		case was.Number() != f.Number() || rows.Fold(string(was.Name())) != rows.Fold(string(f.Name())):
			err = fmt.Errorf("the field %s would get the number %d, but the subject has %s = %d; add new columns last, or set registry.schema",
				f.Name(), f.Number(), was.Name(), was.Number())
		case was.Message() != nil && f.Message() != nil:
			err = checkNumbers(was.Message(), f.Message())
		}
	}
	return err
}
