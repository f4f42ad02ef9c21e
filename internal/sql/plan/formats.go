package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// formatTypes has the names of types in the property `columns`. Any other type is a STRING.
var formatTypes = map[planv1.Kind]string{
	planv1.Kind_KIND_BOOL: "BOOLEAN", planv1.Kind_KIND_INT2: "SMALLINT", planv1.Kind_KIND_INT4: "INT", planv1.Kind_KIND_INT8: "BIGINT",
	planv1.Kind_KIND_FLOAT4: "FLOAT", planv1.Kind_KIND_FLOAT8: "DOUBLE", planv1.Kind_KIND_NUMERIC: "DECIMAL", planv1.Kind_KIND_BYTEA: "BYTES",
	planv1.Kind_KIND_UUID: "UUID", planv1.Kind_KIND_DATE: "DATE", planv1.Kind_KIND_TIME: "TIME", planv1.Kind_KIND_TIMESTAMP: "TIMESTAMP",
	planv1.Kind_KIND_TIMESTAMPTZ: "TIMESTAMP_LTZ", planv1.Kind_KIND_JSONB: "JSON", planv1.Kind_KIND_JSON: "JSON", planv1.Kind_KIND_ARRAY: "JSON",
}

// maxFormatDigits is the highest precision that a format's DECIMAL can declare.
const maxFormatDigits = 38

// declareSourceColumns tells a source of files which columns to read. Fields without a header are known only by their order.
func declareSourceColumns(c *planv1.Connector, all, used []*planv1.Column) {
	if c.Name != logical.Filesystem {
		return
	}
	if header, err := strconv.ParseBool(c.Properties["csv.header"]); err == nil && !header {
		used = all
	}
	var names, types []string
	for _, column := range used {
		name := column.Name
		t := formatType(column, false)
		if column.Type.Kind == planv1.Kind_KIND_ARRAY && c.Properties["format"] == "csv" { // the field may have PostgreSQL's text
			t = strings.Replace(t, "JSON", "STRING", 1)
		}
		if len(column.Field) > 0 {
			name = column.Field[0]
		}
		if len(column.Field) > 1 {
			t = "JSON"
		}
		if i := slices.Index(names, name); i >= 0 {
			types[i] = "JSON"
			continue
		}
		names = append(names, name)
		types = append(types, t)
	}
	c.Properties["columns"] = notation(names, types)
}

// declareSinkColumns tells a sink of files which columns it gets.
func declareSinkColumns(gate *planv1.Gate, columns []*planv1.Column) {
	c := gate.Connector
	if c.Name != logical.Filesystem || c.Properties["format"] == "json" {
		return
	}
	types := logical.Map(columns, func(column *planv1.Column) string { return formatType(column, true) })
	c.Properties["columns"] = notation(logical.Map(columns, (*planv1.Column).GetName), types)
	if gate.Encoding == planv1.Encoding_ENCODING_CHANGES {
		c.Properties["columns"] += ", `_holdfast_weight` BIGINT NOT NULL"
	}
}

func notation(names, types []string) string {
	var columns []string
	for i, name := range names {
		columns = append(columns, "`"+strings.ReplaceAll(name, "`", "``")+"` "+types[i])
	}
	return strings.Join(columns, ", ")
}

func formatType(c *planv1.Column, withDigits bool) string {
	name := cmp.Or(formatTypes[c.Type.Kind], "STRING")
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
