package bind

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/rows/textfile"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	keyFieldsOption  = "key.fields"
	keyFormatOption  = "key.format"
	decimalsOption   = "json.decimals"
	tombstonesOption = "tombstones"
)

// Formats that the binder treats specially. binaryFormat is rawFormat, with numbers as Kafka's serializers write them.
const (
	rawFormat      = "raw"
	binaryFormat   = "kafka"
	registryFormat = "registry"
)

// One declaration may serve as a source in one script, and as a target in another. Each side leaves out the other's options.
var (
	topicSourceOptions = []string{
		"scan.", "group.id", "isolation.level", "partition.discovery.", "commit.offsets.",
		"date-order", "csv.disable-quote-character", "csv.escape-character", "csv.trim-spaces",
	}
	topicSinkOptions = []string{"registry.subject", "registry.message", "registry.key-schema", registerOption}
)

func isDebezium(format string) bool { return strings.HasPrefix(format, "debezium") }

func isPlainFormat(format string) bool { return format == rawFormat || format == binaryFormat }

func usesRegistry(format string) bool {
	return strings.HasSuffix(format, registryFormat) || strings.HasSuffix(format, "-confluent")
}

// topicEndpoint returns what the source and the sink of a topic have in common, without the options that have the given prefixes.
func (b *binder) topicEndpoint(t *foreignTable, without ...string) *logical.Endpoint {
	properties := t.properties(without...)
	setDefault(properties, "format", "json")
	for _, name := range []string{"format", keyFormatOption} {
		if isPlainFormat(properties[name]) {
			properties[name] = rawFormat
		}
	}
	if usesRegistry(properties[keyFormatOption]) {
		properties[keyFormatOption] = registryFormat
	} else if !usesRegistry(properties["format"]) { // the server's registry is for its other topics
		maps.DeleteFunc(properties, func(name, _ string) bool { return strings.HasPrefix(name, "registry.") && t.options[name] == "" })
	}
	switch format := properties["format"]; {
	case isDebezium(format): // it may send a local time as an instant in UTC, so it gets no zone
		setDefault(properties, "debezium.text-forms", "true")
	case format == "json" && properties[keyFormatOption] != registryFormat && b.scalar.Session.Zone == value.UTC: // the operator's default
	default:
		b.setDefaultZone(properties)
	}
	return &logical.Endpoint{Connector: logical.Kafka, Encoding: planv1.Encoding_ENCODING_ROWS, Properties: properties, Edition: catalog.Edition}
}

func (b *binder) kafkaSource(t *foreignTable, from *logical.Table, offset int32) error {
	e := b.topicEndpoint(t, topicSinkOptions...)
	from.Endpoint = e
	from.IgnoresTombstones = len(t.Key) == 0 && t.option(tombstonesOption) == "ignore"
	e.Bounded = t.option("scan.bounded.mode") != ""
	setDefault(e.Properties, "scan.startup.mode", "earliest-offset")
	if err := settings.Pick(e.Properties, &textfile.DateSettings{}); err != nil {
		return refusal.At(offset, badParameter, "%v", err)
	}
	if isDebezium(t.option("format")) {
		if len(t.Key) == 0 {
			return refusal.At(offset, badDefinition, "the table %q has Debezium's format, so it needs a PRIMARY KEY", t.Name)
		}
		e.Encoding = planv1.Encoding_ENCODING_CHANGES
	}
	return placeColumns(t, from, offset)
}

func (b *binder) kafkaSink(t *foreignTable, to *logical.Table, offset int32) error {
	if len(to.Topics) != 1 {
		return refusal.At(offset, badDefinition, "the table %q is a sink, so its option topic must name one topic", t.Name)
	}
	to.Endpoint = b.topicEndpoint(t, topicSourceOptions...)
	format := to.Endpoint.Properties["format"]
	if isDebezium(format) {
		return refusal.Unsupported(offset, "writing Debezium's format", "use the format json, with a PRIMARY KEY or the option changelog")
	}
	if isPlainFormat(format) && t.option("changelog") == "true" {
		return refusal.At(offset, badDefinition, "the option changelog adds a field, so it needs a format with fields, such as json")
	}
	if err := placeColumns(t, to, offset); err != nil {
		return err
	}
	chooseDecimals(t, to.Columns, format)
	if err := cmp.Or(checkPaths(keyColumns(to), offset), checkPaths(valueColumns(to), offset)); err != nil {
		return err
	}
	if err := chooseKeyForm(to, offset); err != nil {
		return err
	}
	return b.fitSchemas(t, to, offset)
}

func keyColumns(t *logical.Table) []*planv1.Column {
	return logical.Map(catalog.RecordKey(t.Columns, t.Key), func(i uint32) *planv1.Column { return t.Columns[i] })
}

func valueColumns(t *logical.Table) (fields []*planv1.Column) {
	for i, c := range t.Columns {
		if c.Metadata == "" && t.Computed[i] == nil {
			fields = append(fields, c)
		}
	}
	return fields
}

// placeColumns gives a table copies of its columns, which say where in a record they are (rule Q102).
// Sources and targets thus agree on those places.
func placeColumns(t *foreignTable, placed *logical.Table, offset int32) error {
	placed.Columns = logical.Map(placed.Columns, proto.CloneOf)
	fields := valueColumns(placed)
	inKey, err := findColumns(fields, splitList(t.option(keyFieldsOption)), offset)
	if err != nil {
		return within(err, offset, "option "+keyFieldsOption)
	}
	for _, i := range inKey {
		fields[i].InKey = true
	}
	for _, i := range slices.Concat(placed.Key, catalog.RecordKey(placed.Columns, nil)) {
		placed.Columns[i].Binary = t.option(keyFormatOption) == binaryFormat
	}
	format := t.option("format")
	if !isPlainFormat(format) || len(fields) == 0 {
		return nil
	}
	isPrimary := slices.Contains(placed.Key, uint32(slices.Index(placed.Columns, fields[0])))
	if len(fields) > 1 || len(fields[0].Field) > 0 || fields[0].InKey || isPrimary {
		return refusal.At(offset, badDefinition, "with the format %s, one column is the whole value, and a column of the key needs OPTIONS (metadata 'key'); "+
			"%q has the fields %s", format, t.Name, strings.Join(namesOf(fields), ", "))
	}
	fields[0].Metadata, fields[0].Binary = catalog.Value, format == binaryFormat
	return nil
}

// chooseKeyForm decides whether a target's keys are objects or plain values. A schema may still overrule that.
func chooseKeyForm(to *logical.Table, offset int32) error {
	key, format := keyColumns(to), to.Endpoint.Properties[keyFormatOption]
	upserted := slices.Sorted(slices.Values(to.Key))
	switch {
	case len(to.Key) > 0 && !slices.Equal(catalog.RecordKey(to.Columns, upserted), upserted):
		return refusal.At(offset, badDefinition, "%q upserts, so its records must have its primary key as their key, but they have %s",
			to.Name, strings.Join(namesOf(key), ", "))
	case len(key) > 1 && format == rawFormat:
		return refusal.At(offset, badDefinition, "a plain key must have one column, but the key of %q has %d; set key.format to json", to.Name, len(key))
	case len(key) != 1:
	case key[0].Metadata == catalog.Key:
		to.Endpoint.PlainKey = len(key[0].Field) == 0
	default:
		to.Endpoint.PlainKey = format == rawFormat || format == registryFormat || format == "" && key[0].InKey
	}
	return nil
}

// checkPaths refuses two columns that would write the same field.
func checkPaths(columns []*planv1.Column, offset int32) error {
	paths := logical.Map(columns, catalog.PathOf)
	for i, a := range paths {
		for j, b := range paths[:i] {
			if n := min(len(a), len(b)); slices.Equal(a[:n], b[:n]) {
				return refusal.At(offset, duplicateColumn, "the columns %q and %q both write the field %q", columns[j].Name, columns[i].Name, strings.Join(a[:n], "."))
			}
		}
	}
	return nil
}

func hasDecimals(c *planv1.Column) bool {
	return cmp.Or(c.Type.Element, c.Type).Kind == planv1.Kind_KIND_NUMERIC
}

// chooseDecimals marks the columns that a target in JSON gets as numbers.
func chooseDecimals(t *foreignTable, columns []*planv1.Column, format string) {
	choice := t.option(decimalsOption)
	for _, c := range columns {
		c.AsNumber = format == "json" && hasDecimals(c) && (choice == "number" || choice == "")
	}
}
