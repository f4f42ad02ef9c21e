package messageformat

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/avro"
	"github.com/holdfast-io/holdfast/internal/rows/csv"
	"github.com/holdfast-io/holdfast/internal/rows/jsonschema"
	"github.com/holdfast-io/holdfast/internal/rows/protobuf"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
)

// IDsProperty is the property that pins a sink to specific schemas, by listing their registry ids.
const IDsProperty = "registry.schema-ids"

// Sink is the format of a sink. It is safe for concurrent use.
type Sink struct {
	Settings
	SinkSettings
	slots []slot // two slots for each topic: first the values, then the keys
}

// SinkSettings are the properties that only sinks have.
type SinkSettings struct {
	Subject     string   `key:"registry.subject" doc:"The subject of the values. By default it is TOPIC-value. Keys have TOPIC-key."`
	KeySchema   string   `key:"registry.key-schema" doc:"The schema of the keys, instead of the subject's newest."`
	Register    bool     `key:"registry.auto-register" default:"false" doc:"Whether the given schemas are registered. Otherwise the subjects must have them."`
	IDs         []string `key:"registry.schema-ids" doc:"The ids of the schemas: for each topic, that of its values and then that of its keys. The cluster sets them for an exactly-once sink."`
	Message     string   `key:"registry.message" doc:"The Protobuf message of the values. By default it is the schema's first."`
	DeadLetters string   `key:"dead-letter.topic" doc:"Where an exactly-once sink keeps the rows that it cannot encode, if the job's action is dead-letter."`
}

// slot holds the schema for the keys or the values of one topic.
type slot struct {
	format, subject string
	schema, message string // if given
	only            string // the type of schema, or "" for any
	id              uint32 // if pinned or fetched
	fetched         registry.Schema
}

// ForSink validates the format's part of a sink's properties, without any I/O.
func ForSink(properties map[string]string, topics []string) (*Sink, error) {
	s := &Sink{}
	properties, err := s.takeFileProperties(properties, sinkFileProperties)
	if err != nil {
		return nil, err
	}
	if err := s.fill(properties, s); err != nil {
		return nil, err
	}
	switch {
	case s.isDebezium() || s.Format == connectJSON:
		return nil, fmt.Errorf("the format %s is only for sources", s.Format)
	case s.DeadLetters != "" && slices.Contains(topics, s.DeadLetters):
		return nil, errors.New("dead-letter.topic must not be one of the sink's topics")
	case s.Register && s.Schema == "" && s.KeySchema == "":
		return nil, errors.New("registry.auto-register needs registry.schema")
	case s.KeySchema != "" && s.KeyFormat != viaRegistry:
		return nil, errors.New("registry.key-schema needs key.format set to registry")
	}
	for _, text := range []string{s.Schema, s.KeySchema} {
		if text == "" {
			continue
		}
		if _, err := encoderOf(registry.Schema{Type: s.givenType(), SchemaText: rows.SchemaText{Text: text}}, "", s.Converter()); err != nil {
			return nil, fmt.Errorf("the format %s expects a schema of the type %s: %w", s.Format, s.givenType(), err)
		}
	}
	for _, topic := range topics {
		s.slots = append(s.slots,
			slot{format: s.valueFormat(), subject: cmp.Or(s.Subject, topic+"-value"), schema: s.Schema, message: s.Message, only: s.schemaType()},
			slot{format: s.KeyFormat, subject: topic + "-key", schema: s.KeySchema})
	}
	return s, s.assignIDs()
}

// givenType returns the type of the schemas in the properties.
func (s *Sink) givenType() string { return cmp.Or(s.schemaType(), registry.Avro) }

func (s *Sink) assignIDs() error {
	var pinned []*slot
	for i := range s.slots {
		if s.slots[i].format == viaRegistry {
			pinned = append(pinned, &s.slots[i])
		}
	}
	for i, text := range s.IDs {
		id, err := strconv.ParseUint(text, 10, 31)
		if err != nil || id == 0 || len(s.IDs) != len(pinned) {
			return fmt.Errorf("%s must have one positive number for each of the sink's %d schemas", IDsProperty, len(pinned))
		}
		pinned[i].id = uint32(id)
	}
	return nil
}

// Schemas are the schemas with which a sink writes. They are safe for concurrent use.
type Schemas struct {
	settings rows.Settings
	slots    []slot
	csv      *csv.Format
}

// Fetch retrieves or registers the schemas, and checks that the schemas can be used.
func (s *Sink) Fetch(ctx context.Context, env registry.Env) (_ *Schemas, err error) {
	schemas := &Schemas{s.Settings.Settings, slices.Clone(s.slots), s.csv}
	for i := range schemas.slots {
		if slot := &schemas.slots[i]; slot.format == viaRegistry {
			if slot.fetched, err = s.fetch(ctx, s.registry.Client(env), slot); err != nil {
				return nil, err
			}
			if _, err := encoderOf(slot.fetched, slot.message, s.Converter()); err != nil {
				return nil, rows.Mismatched("schema %d cannot be used: %v", slot.id, err)
			}
		}
	}
	return schemas, nil
}

// `fetch` returns the schema of a slot, and sets the slot's id.
func (s *Sink) fetch(ctx context.Context, client *registry.Client, slot *slot) (schema registry.Schema, err error) {
	if slot.id == 0 && slot.schema == "" {
		slot.id, err = client.Latest(ctx, slot.subject)
	} else if slot.id == 0 {
		slot.id, err = client.Find(ctx, slot.subject, s.givenType(), slot.schema, s.Register)
	}
	if errors.Is(err, registry.ErrNotFound) {
		err = rows.Mismatched("the registry lacks the schema of the subject %q; register it, or set registry.schema and registry.auto-register", slot.subject)
	}
	if err != nil {
		return schema, err
	}
	if schema, err = client.ByID(ctx, slot.id, slot.subject); errors.Is(err, registry.ErrNotFound) {
		err = rows.Mismatched("the registry has no schema %d", slot.id)
	} else if err == nil && slot.only != "" && schema.Type != slot.only {
		err = rows.Mismatched("schema %d has the type %.20s, which the format %s does not write; use the format registry", slot.id, schema.Type, s.Format)
	}
	return schema, err
}

func encoderOf(s registry.Schema, message string, c *rows.Converter) (_ rows.Transcoder, err error) {
	defer contain(&err)
	switch s.Type {
	case registry.Avro:
		schema, err := avro.Parse(s.SchemaText)
		if err != nil {
			return nil, err
		}
		return schema.Encoder(c), nil
	case registry.Protobuf:
		schema, err := protobuf.Parse(s.SchemaText)
		if err != nil {
			return nil, err
		}
		return schema.Encoder(c, message)
	case registry.JSON:
		return jsonschema.Encoder(s.SchemaText, c)
	}
	return nil, fmt.Errorf("the type %.20q is not supported", s.Type)
}

// IDs returns the ids of these schemas, in the form that IDsProperty takes.
func (s *Schemas) IDs() string {
	var ids []string
	for _, slot := range s.slots {
		if slot.format == viaRegistry {
			ids = append(ids, fmt.Sprint(slot.id))
		}
	}
	return strings.Join(ids, ",")
}

// Encoder encodes rows for one goroutine. It does no I/O.
type Encoder struct {
	converter  *rows.Converter
	slots      []rows.Transcoder // nil for raw bytes
	key, value []byte
}

// NewEncoder returns an Encoder.
func (s *Schemas) NewEncoder() *Encoder {
	e := &Encoder{converter: s.settings.Converter(), slots: make([]rows.Transcoder, len(s.slots))}
	e.converter.FoldNames = !e.converter.IgnoreUnknown // a sink that ignores unknown fields keeps dropping other spellings
	for i, slot := range s.slots {
		switch slot.format {
		case delimited:
			e.slots[i] = s.csv.MessageEncoder(e.converter)
		case plainJSON:
			e.slots[i] = copyJSON()
		case viaRegistry:
			encode, _ := encoderOf(slot.fetched, slot.message, e.converter) // Fetch has checked it
			e.slots[i] = func(dst, row []byte) ([]byte, error) {
				return encode(binary.BigEndian.AppendUint32(append(dst, magicID), slot.id), row)
			}
		}
	}
	return e
}

// Dropped returns the number of unknown fields that were ignored.
func (e *Encoder) Dropped() int64 { return e.converter.Dropped }

// Encode encodes a key and a value for the topic with the given index. The results are valid until the next call. A nil key or
// value stays nil, so a null value becomes a tombstone.
func (e *Encoder) Encode(topic int, key, value []byte) (_, _ []byte, err error) {
	defer contain(&err)
	if encode := e.slots[2*topic+1]; key != nil && encode != nil {
		if e.key, err = encode(e.key[:0], key); err != nil {
			return nil, nil, fmt.Errorf("the key: %w", err)
		}
		key = e.key
	}
	if value != nil && e.slots[2*topic] != nil {
		e.value, err = e.slots[2*topic](e.value[:0], value)
		value = e.value
	}
	return key, value, err
}
