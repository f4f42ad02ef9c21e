// Package messageformat decodes Kafka messages to rows and encodes rows as messages, as a connector's properties say.
//
// A *rows.Rejection concerns one message. A *rows.Mismatch needs a person to change the schema or the settings. Any other error
// means that the registry is unreachable or refuses the login, and the same call should be made again later.
package messageformat

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/csv"
	"github.com/holdfast-io/holdfast/internal/rows/lines"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
)

// Settings are the properties of sources and sinks.
type Settings struct {
	Format    string `key:"format" required:"true" choices:"json,registry,avro-confluent,protobuf-confluent,json-confluent,debezium-json,debezium-registry,debezium-avro-confluent,connect-json,csv,raw" doc:"The format of the values. The format csv needs columns."`
	KeyFormat string `key:"key.format" choices:"raw,json,registry" doc:"The format of the keys. By default they stay bytes, but with Debezium they are encoded like the values."`
	Schema    string `key:"registry.schema" doc:"For a source, an Avro schema to which messages are resolved. For a sink, the schema of the values, instead of the subject's newest."`
	rows.Settings

	registry registry.Settings
	// `csv` or `json` is set if messages are converted like the records of a file.
	csv  *csv.Format
	json *lines.JSON
}

// The formats for keys, and for values that have no envelope.
const (
	raw         = "raw"
	plainJSON   = "json"
	viaRegistry = "registry"
	delimited   = "csv"
)

// connectJSON is the format of Kafka Connect's JsonConverter, whose messages have a schema and a payload.
const connectJSON = "connect-json"

var schemaTypes = map[string]string{"avro-confluent": registry.Avro, "protobuf-confluent": registry.Protobuf, "json-confluent": registry.JSON}

// Split separates a format's properties from Kafka's properties. If the `format` property is not set, the first result is nil.
func Split(properties map[string]string) (format, kafka map[string]string) {
	if _, ok := properties["format"]; !ok {
		return nil, properties
	}
	keys := settings.Describe(Source{}, Sink{})
	format, kafka = map[string]string{}, map[string]string{}
	for name, value := range properties {
		if slices.ContainsFunc(keys, func(k settings.Key) bool { return k.Name == name }) || isFileProperty(name) ||
			strings.HasPrefix(name, "registry.") || strings.HasPrefix(name, "debezium") || strings.Contains(name, "-confluent.") {
			format[name] = value
		} else {
			kafka[name] = value
		}
	}
	return format, kafka
}

// `fill` sets the fields of `whole`, the struct that embeds s, from the properties.
func (s *Settings) fill(properties map[string]string, whole any) error {
	if err := settings.Pick(properties, s); err != nil {
		return err
	}
	if s.KeyFormat == "" {
		s.KeyFormat = raw
		if s.isDebezium() {
			s.KeyFormat = s.valueFormat()
		}
	}
	switch {
	case len(s.Schema) > rows.MaxSchema:
		return errors.New("registry.schema is larger than 1 MiB")
	case s.Schema != "" && s.valueFormat() != viaRegistry:
		return fmt.Errorf("the format %s has no registry.schema property", s.Format)
	case s.valueFormat() == viaRegistry || s.KeyFormat == viaRegistry:
		return settings.Fill(properties, whole, &s.registry)
	}
	return settings.Fill(properties, whole)
}

func (s *Settings) isDebezium() bool { return strings.HasPrefix(s.Format, "debezium-") }

func (s *Settings) valueFormat() string {
	switch s.Format {
	case plainJSON, "debezium-json", connectJSON:
		return plainJSON
	case delimited, raw:
		return s.Format
	}
	return viaRegistry
}

// schemaType returns the only type of schema that values may have, or "" for any.
func (s *Settings) schemaType() string { return schemaTypes[strings.TrimPrefix(s.Format, "debezium-")] }

// Registry returns the normalized registry URL for use in grants, or "" if the format uses no registry.
func (s *Settings) Registry() string { return s.registry.URL.String() }

// copyJSON returns a function that validates JSON and copies it. As in a file, NaN and the infinities may lack their quotes.
func copyJSON() rows.Transcoder {
	var c rows.Checker
	return func(dst, text []byte) ([]byte, error) {
		err := c.Check(text)
		if err != nil {
			text = rows.QuoteNonFinite(text)
			err = c.Check(text)
		}
		return rows.AppendUnmarked(dst, bytes.TrimSpace(text)), err // a space in front would mean extended JSON
	}
}

// `contain` turns a library's panic into an error. Libraries panic on schemas that redefine well-known types.
func contain(err *error) {
	if p := recover(); p != nil {
		*err = rows.Mismatched("the schema cannot be used: %v", p)
	}
}
