package messageformat

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/avro"
	"github.com/holdfast-io/holdfast/internal/rows/debezium"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
)

// The headers in which a producer may name the schema, instead of in a prefix.
const (
	KeySchemaHeader   = "__key_schema_id"
	ValueSchemaHeader = "__value_schema_id"
)

// Source is the format of a source. It is safe for concurrent use.
type Source struct {
	Settings
	SourceSettings
	reader *avro.Schema
}

// SourceSettings are the properties that only sources have.
type SourceSettings struct {
	EventTime string `key:"event-time" doc:"The column with each record's timestamp: an instant, or ms since 1970. Several columns, such as date,time or year,month,day,hour, give a local time in time-zone. With Debezium, use the change's field time."`
	debezium.Settings
}

// ForSource validates the format's part of a source's properties, without any I/O.
func ForSource(properties map[string]string) (s *Source, err error) {
	s = &Source{}
	if properties, err = s.takeFileProperties(properties, sourceFileProperties); err != nil {
		return nil, err
	}
	if err := s.fill(properties, s); err != nil {
		return nil, err
	}
	if s.Schema != "" {
		if s.reader, err = avro.Parse(rows.SchemaText{Text: s.Schema}); err != nil {
			return nil, fmt.Errorf("the registry.schema of a source must be an Avro schema: %w", err)
		}
	}
	return s, nil
}

// Message is a Kafka record. Nil bytes are null.
type Message struct {
	Topic      string
	Key, Value []byte
	// KeySchema and ValueSchema are the values of the schema headers.
	KeySchema, ValueSchema []byte
	TimestampMillis        int64
}

// Decoder decodes messages for one goroutine.
type Decoder struct {
	key, value part
	unwrapper  *debezium.Unwrapper
	change     []byte
	eventTime  string
	converter  *rows.Converter
}

// `part` decodes either keys or values. If `plain` and `schemas` are both unset, the bytes are left unchanged.
type part struct {
	plain   rows.Transcoder
	schemas *schemaCache
	row     []byte
}

// NewDecoder returns a Decoder with its own cache of schemas.
func (s *Source) NewDecoder(env registry.Env) *Decoder {
	d := &Decoder{eventTime: s.EventTime, converter: s.Converter()}
	var connect avro.ConnectTypes
	if s.isDebezium() {
		d.unwrapper = s.NewUnwrapper()
		connect = d.unwrapper.Logical
	}
	d.key, d.value = s.part(s.KeyFormat, "-key", env, connect), s.part(s.valueFormat(), "-value", env, connect)
	switch {
	case s.csv != nil:
		d.value.plain = s.csv.MessageDecoder()
	case s.json != nil:
		d.value.plain = s.json.MessageDecoder()
	}
	if c := d.value.schemas; c != nil {
		c.only, c.reader = s.schemaType(), s.reader
		if s.reader != nil {
			c.only = registry.Avro
		}
	}
	return d
}

// NoticeWith makes Decode call `notice` when Debezium loses data. Decode reports each column whose value is missing from a new row,
// once per column. Decode also reports the types whose values Debezium alters.
func (d *Decoder) NoticeWith(notice func(kind, text string)) {
	const mostColumns = 100
	if d.unwrapper == nil || notice == nil {
		return
	}
	d.unwrapper.Lossy = notice
	noticed := map[string]bool{}
	d.unwrapper.Lost = func(column string) {
		if !noticed[column] && len(noticed) < mostColumns {
			noticed[column] = true
			notice("unavailable-value", fmt.Sprintf("a new row lacks the value of its column %.200q, because Debezium sends no unchanged TOAST value "+
				"when a primary key changes; give the source table REPLICA IDENTITY FULL, and take a new snapshot of such rows", column))
		}
	}
}

func (s *Source) part(format, suffix string, env registry.Env, connect avro.ConnectTypes) part {
	switch {
	case format == viaRegistry:
		return part{schemas: &schemaCache{client: s.registry.Client(env), suffix: suffix, connect: connect, entries: map[schemaID]*entry{}}}
	case format == raw:
		return part{}
	case s.Format == connectJSON:
		return part{plain: debezium.JSONDecoder(s.Logical)}
	case s.isDebezium():
		return part{plain: debezium.JSONDecoder(connect)}
	}
	return part{plain: copyJSON()}
}

func (p *part) isRaw() bool { return p.plain == nil && p.schemas == nil }

func (p *part) decode(ctx context.Context, topic string, b, header []byte) (_ []byte, err error) {
	switch {
	case b == nil || p.isRaw():
		return b, nil
	case len(b) > rows.MaxRecord:
		return nil, rows.ErrTooLarge
	case p.plain != nil:
		if p.row, err = p.plain(p.row[:0], b); err != nil && len(b) > 0 && b[0] == magicID {
			err = rows.ErrRegistryMessage
		}
	default:
		p.row, err = p.schemas.decode(ctx, topic, p.row[:0], b, header)
	}
	if err == nil && len(p.row) > rows.MaxRecord {
		err = rows.ErrTooLarge
	}
	return p.row, err
}

// Decode replaces a message's key and value with rows, which are valid until the next call. If the format's event-time property is
// set, Decode also sets the message's timestamp. Decode returns false for a Debezium tombstone, which the caller must drop.
func (d *Decoder) Decode(ctx context.Context, m *Message) (keep bool, err error) {
	defer contain(&err)
	if m.Value, err = d.value.decode(ctx, m.Topic, m.Value, m.ValueSchema); err != nil || d.unwrapper != nil && rows.Value(m.Value).IsNull() {
		return false, err
	}
	if !d.key.isRaw() {
		if m.Key, err = d.key.decode(ctx, m.Topic, m.Key, m.KeySchema); err != nil {
			return false, fmt.Errorf("the key (see key.format): %w", err)
		}
	}
	if d.unwrapper != nil {
		key := m.Key
		if d.key.isRaw() {
			key = nil
		}
		d.change, err = d.unwrapper.Append(d.change[:0], key, m.Value)
		m.Value = d.change
	}
	if err == nil && d.eventTime != "" && !rows.Value(m.Value).IsNull() {
		m.TimestampMillis, err = d.converter.EventTime(m.Value, d.eventTime)
	}
	return err == nil, err
}

// Shrink releases the buffers that earlier messages used.
func (d *Decoder) Shrink() { d.key.row, d.value.row, d.change = nil, nil, nil }

// Consumes reports whether a header only describes the encoding that Decode removes.
func (d *Decoder) Consumes(header string) bool {
	return header == ValueSchemaHeader || header == KeySchemaHeader && !d.key.isRaw()
}
