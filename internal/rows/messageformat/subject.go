package messageformat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/avro"
	"github.com/holdfast-io/holdfast/internal/rows/jsonschema"
	"github.com/holdfast-io/holdfast/internal/rows/protobuf"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
)

// Subject is the place of a topic's keys or values in a registry, as a planner sees it before a job starts. It changes nothing there.
type Subject struct {
	// If a schema has to be derived from columns, `name` is its record's name and `language` its type, such as Avro.
	name, language string
	schema         registry.Schema
	shape          *rows.Shape
}

// FindSubject asks the Schema Registry for the schema of a topic's values, or of its keys if ofKeys is set. `properties` configure
// the source or sink that uses the topic.
func FindSubject(ctx context.Context, env registry.Env, properties map[string]string, topic string, ofKeys bool) (_ *Subject, err error) {
	var s Sink
	var changes SourceSettings
	if err := settings.Pick(properties, &s, &s.registry, &changes); err != nil {
		return nil, err
	}
	found := &Subject{name: "Value", language: s.givenType()}
	at, pinned := slot{subject: cmp.Or(s.Subject, topic+"-value"), schema: s.Schema, message: s.Message}, 0
	if ofKeys {
		found.name = "Key"
		at, pinned = slot{subject: topic + "-key", schema: s.KeySchema}, len(s.IDs)-1
	}
	if len(s.IDs) > 0 && (!ofKeys || s.KeyFormat == viaRegistry) {
		id, _ := strconv.ParseUint(s.IDs[pinned], 10, 31) // ForSink refuses a bad id
		at.id = uint32(id)
	}
	found.schema, err = s.lookUp(ctx, s.registry.Client(env), at)
	if errors.Is(err, registry.ErrNotFound) {
		return found, nil
	}
	var connect avro.ConnectTypes
	if s.isDebezium() {
		connect = changes.Logical
	}
	if err == nil {
		found.shape, err = shapeOf(found.schema, at.message, connect)
	}
	if err != nil {
		return nil, fmt.Errorf("the subject %q: %w", at.subject, err)
	}
	return found, nil
}

func (s *Sink) lookUp(ctx context.Context, client *registry.Client, at slot) (_ registry.Schema, err error) {
	if at.id == 0 && at.schema != "" {
		return registry.Schema{Type: s.givenType(), SchemaText: rows.SchemaText{Text: at.schema}}, nil
	}
	if at.id == 0 {
		if at.id, err = client.Latest(ctx, at.subject); err != nil {
			return registry.Schema{}, err
		}
	}
	return client.ByID(ctx, at.id, at.subject)
}

func shapeOf(s registry.Schema, message string, connect avro.ConnectTypes) (shape *rows.Shape, err error) {
	defer contain(&err)
	shape = &rows.Shape{Language: s.Type}
	switch s.Type {
	case registry.Avro:
		var schema *avro.Schema
		if schema, err = avro.ParseWriters(s.SchemaText); err == nil {
			shape.Type = schema.Type(connect)
		}
	case registry.Protobuf:
		var schema *protobuf.Schema
		if schema, err = protobuf.Parse(s.SchemaText); err == nil {
			shape.Type, err = schema.Type(message)
		}
	case registry.JSON:
		shape.Type, shape.Open, err = jsonschema.Type(s.SchemaText)
	default:
		err = fmt.Errorf("the type %.20q is not supported", s.Type)
	}
	return shape, err
}

// Shape describes the pinned schema, or else the one in the properties, or else the newest one. It returns nil if there is none.
func (s *Subject) Shape() *rows.Shape { return s.shape }

// Derive returns the text of a schema for a type, in the language of the format. Shape then describes that schema.
func (s *Subject) Derive(t *rows.Type) (text string, err error) {
	switch s.language {
	case registry.JSON:
		text = jsonschema.Derive(t)
	case registry.Protobuf:
		text = protobuf.Derive(s.name, t)
		err = cmp.Or(checkNames(t.Fields), s.checkNumbers(text))
	default:
		text = avro.Derive(s.name, t)
		err = checkNames(t.Fields)
	}
	if err == nil {
		s.shape, err = shapeOf(registry.Schema{Type: s.language, SchemaText: rows.SchemaText{Text: text}}, "", nil)
	}
	return text, err
}

var fieldName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func checkNames(fields rows.Columns) error {
	for _, c := range fields {
		if !fieldName.MatchString(c.Name) {
			return fmt.Errorf("a field of Avro or Protobuf must have a name of ASCII letters, digits and underscores, got %q", c.Name)
		}
		if err := checkNames(c.Type.Fields); err != nil {
			return err
		}
	}
	return nil
}

func (s *Subject) checkNumbers(text string) error {
	if s.schema.Type != registry.Protobuf {
		return nil
	}
	old, err := protobuf.Parse(s.schema.SchemaText)
	if err != nil {
		return err
	}
	next, err := protobuf.Parse(rows.SchemaText{Text: text})
	if err != nil {
		return err
	}
	return old.CheckSuccessor(next)
}
