package plan

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// allDigits is the precision with which a format reads times. It would cut further digits, whereas the source's operator rounds.
const allDigits = "(9)"

// maxFormatDigits is the highest precision that a format's DECIMAL can declare.
const maxFormatDigits = 38

// declareTable tells the source of a topic, of files or of a stream about all columns of its table (rule Q101).
// Names are matched against all of them, so pruning changes no value.
func declareTable(s *planv1.Source, r *planv1.Relation, all []*planv1.Column) {
	if s.Encoding == planv1.Encoding_ENCODING_TUPLES {
		return
	}
	d := &planv1.TableDeclaration{Columns: lists.Map(all, func(c *planv1.Column) *planv1.Column {
		return &planv1.Column{Name: c.Name, Field: c.Field, Metadata: c.Metadata, InKey: c.InKey}
	})}
	s.Declaration = d
	for i, c := range r.Columns {
		if c.MostlyTyped {
			d.Notices = append(d.Notices, bind.WhyText(c))
		}
		r.Columns[i] = proto.CloneOf(c)
		r.Columns[i].WhyText, r.Columns[i].MostlyTyped = "", false
	}
	if s.Connector.Name == logical.Filesystem || s.Connector.Properties["format"] == "csv" {
		declareSourceColumns(s, all, r.Columns)
	}
}

// declareSourceColumns tells a source's format which fields to read. Fields without a header are known only by their order.
func declareSourceColumns(s *planv1.Source, all, used []*planv1.Column) {
	c := s.Connector
	if !slices.ContainsFunc(used, isNameless) {
		_, all = partition(all, isNameless)
	}
	names, types := fieldsOf(all, c.Properties["format"])
	read, _ := fieldsOf(used, "")
	if c.Name == logical.Kafka { // an amended query may use further columns
		c.Properties["columns"] = notation(names, types)
		return
	}
	s.Declaration.FormatColumns = notation(names, types)
	c.Properties["columns"] = notation(read, logical.Map(read, func(name string) string { return types[slices.Index(names, name)] }))
}

// isNameless reports whether a column was inferred from a JSON field without a name. Formats refuse such a column.
func isNameless(c *planv1.Column) bool { return c.Name == "" }

// fieldsOf returns the top-level fields that columns read, with their types in a format. A field that several columns read in
// different ways stays as it is written, and the source's operator converts it.
func fieldsOf(columns []*planv1.Column, format string) (names, types []string) {
	asWritten := "JSON"
	if format == "csv" {
		asWritten = "STRING"
	}
	for _, column := range columns {
		path, t := catalog.PathOf(column), formatType(column, false)
		switch {
		case column.Metadata != "":
			continue
		case len(path) > 1:
			t = "JSON"
		case column.Unit != "":
			t = asWritten
		case catalog.FormatKind(column.Type.Kind) != rows.Date && catalog.FormatKind(column.Type.Kind).Temporal():
			name, constraint, _ := strings.Cut(t, " ")
			t = strings.TrimSpace(name + allDigits + " " + constraint)
		case column.Type.Kind == planv1.Kind_KIND_ARRAY: // a field of CSV may have PostgreSQL's text
			t = strings.Replace(t, "JSON", asWritten, 1)
		}
		switch i := slices.Index(names, path[0]); {
		case i < 0:
			names = append(names, path[0])
			types = append(types, t)
		case strings.HasPrefix(t, "JSON") || strings.HasPrefix(types[i], "JSON"):
			types[i] = "JSON"
		case t != types[i]:
			types[i] = asWritten
		}
	}
	return names, types
}

// declareSinkColumns tells a sink's format which columns it gets, if it needs to know.
func declareSinkColumns(gate *planv1.Gate, columns []*planv1.Column) {
	c := gate.Connector
	if format := c.Properties["format"]; format == "json" || c.Name != logical.Filesystem && format != "csv" {
		return
	}
	columns, _ = partition(columns, func(column *planv1.Column) bool { return column.Metadata == "" })
	types := logical.Map(columns, func(column *planv1.Column) string { return formatType(column, true) })
	c.Properties["columns"] = notation(logical.Map(columns, (*planv1.Column).GetName), types)
	if gate.Encoding == planv1.Encoding_ENCODING_CHANGES {
		c.Properties["columns"] += ", `_holdfast_weight` BIGINT NOT NULL"
	}
}

func notation(names, types []string) string {
	return lists.Join(logical.Range(len(names)), ", ", func(i int) string { return "`" + strings.ReplaceAll(names[i], "`", "``") + "` " + types[i] })
}

func formatType(c *planv1.Column, withDigits bool) string {
	name := catalog.FormatKind(c.Type.Kind).String()
	if c.Unit != "" {
		name = "BIGINT"
	}
	if withDigits && c.Type.Kind == planv1.Kind_KIND_NUMERIC && c.Type.Modifier != nil {
		// A negative scale reads as a large one here.
		precision := (*c.Type.Modifier - modifierBase) >> 16
		scale := (*c.Type.Modifier - modifierBase) & 0xffff
		if precision <= maxFormatDigits && scale <= precision {
			name += fmt.Sprintf("(%d, %d)", precision, scale)
		}
	}
	if c.NotNull {
		name += " NOT NULL"
	}
	return name
}
