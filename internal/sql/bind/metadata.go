package bind

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// metadataKinds has the types that a column may have for each value of the option `metadata`. A key may have any type.
var metadataKinds = map[string][]planv1.Kind{
	catalog.Timestamp: {planv1.Kind_KIND_TIMESTAMPTZ},
	catalog.Offset:    {planv1.Kind_KIND_INT8},
	catalog.Partition: {planv1.Kind_KIND_INT4, planv1.Kind_KIND_INT8},
	catalog.Topic:     {planv1.Kind_KIND_TEXT, planv1.Kind_KIND_VARCHAR},
	catalog.Headers:   {planv1.Kind_KIND_JSONB, planv1.Kind_KIND_JSON},
	catalog.Key:       nil,
}

// setMetadata applies a column's options `metadata` and `header`.
func setMetadata(t *foreignTable, c *planv1.Column, options map[string]string, offset int32) error {
	name, given := options["metadata"]
	header, isHeader := options["header"]
	switch kinds, known := metadataKinds[name]; {
	case isHeader && (given || len(c.Field) > 0 || t.server.wrapper != logical.Kafka):
		return refusal.At(offset, badParameter, "the option header needs a topic, and a column without the options metadata and field")
	case isHeader:
		c.Metadata, c.Field = catalog.Header, []string{header}
		return nil
	case !given:
		return nil
	case !known:
		return refusal.At(offset, badParameter, "the option metadata must be key, headers, topic, timestamp, offset or partition, got %.40q", name)
	case kinds != nil && !slices.Contains(kinds, c.Type.Kind):
		return refusal.At(offset, typeMismatch, "the metadata %s has the type %s, but %q has the type %s",
			name, value.KindName(kinds[0]), c.Name, value.TypeName(c.Type))
	}
	c.Metadata = name
	return cmp.Or(
		forbid(t.server.wrapper != logical.Kafka, offset, "the option metadata outside a topic", "only Kafka's records have metadata; read a field instead"),
		forbid(len(c.Field) > 0 && name != catalog.Key, offset, "the option metadata with the option field", "remove one of them"),
	)
}

// setUnit applies a column's option `unit`.
func setUnit(c *planv1.Column, options map[string]string, offset int32) error {
	unit, given := options["unit"]
	kind := catalog.FormatKind(c.Type.Kind)
	switch {
	case !given:
	case !kind.Temporal() || c.Metadata == catalog.Timestamp:
		return refusal.At(offset, typeMismatch, "the option unit needs a field with a date or a time, which %q is not", c.Name)
	case catalog.Units[unit] == 0 || (unit == "days") != (kind == rows.Date):
		return refusal.At(offset, badParameter,
			"the option unit must be days for a date, and otherwise seconds, milliseconds, microseconds or nanoseconds, got %.40q", unit)
	}
	c.Unit = unit
	return nil
}

// isReadOnly reports whether Kafka gives a column its value.
func isReadOnly(c *planv1.Column) bool {
	return c.Metadata == catalog.Offset || c.Metadata == catalog.Partition || c.Metadata == catalog.Topic
}
