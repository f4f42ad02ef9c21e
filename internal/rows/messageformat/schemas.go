package messageformat

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/avro"
	"github.com/holdfast-io/holdfast/internal/rows/protobuf"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
)

// The first byte of a prefix or header says how the schema is named.
const (
	magicID   = 0 // by 4 bytes
	magicGUID = 1 // by 16 bytes
)

// idPrefix is the size of a prefix with magicID.
const idPrefix = 1 + 4

const (
	unknownFor = time.Minute // how long an unknown id is remembered
	maxCached  = 64 << 20    // bytes of the cached schemas' text
)

var errMagic = rows.Reject("the message does not start with the magic byte and schema id of a Schema Registry")

// schemaCache decodes each message with the schema that the message names. A full cache is emptied.
type schemaCache struct {
	client  *registry.Client
	only    string // the type of schemas, or "" for any
	reader  *avro.Schema
	connect avro.ConnectTypes
	// suffix is appended to a topic's name to form the topic's registry subject.
	suffix  string
	entries map[schemaID]*entry
	size    int
	joined  []byte
	// `last` is the entry of the previous message, or nil if that entry has an error. Most messages have the same schema.
	last   *entry
	lastID schemaID
}

// schemaID names a schema by the magic byte and id. The same id can mean a different schema for a topic in another registry
// context.
type schemaID struct {
	id    [1 + 16]byte
	topic string
}

type entry struct {
	decode rows.Transcoder
	// `footprint` returns the number of bytes that `decode` needs for a payload, not counting the row. It is nil if `decode` needs
	// none.
	footprint func(payload []byte) int64
	err       error // returned instead of decoding, until expiry
	expiry    time.Time
}

func (c *schemaCache) decode(ctx context.Context, topic string, dst, message, header []byte) (_ []byte, err error) {
	if header == nil && c.isLast(topic, message) {
		return c.last.decode(dst, message[idPrefix:])
	}
	if header != nil {
		c.joined = append(append(c.joined[:0], header...), message...)
		message = c.joined
	}
	n := idPrefix
	if len(message) > 0 && message[0] == magicGUID {
		n = 1 + 16
	}
	if len(message) < n || message[0] > magicGUID || header != nil && len(header) < n {
		return dst, errMagic
	}
	if c.last == nil || string(message[:n]) != string(c.lastID.id[:n]) || topic != c.lastID.topic {
		c.lastID = schemaID{topic: topic}
		copy(c.lastID.id[:], message[:n])
		if c.last, err = c.find(ctx, c.lastID); err != nil {
			return dst, err
		}
	}
	if c.last.footprint != nil {
		return c.last.decodeWithinBudget(ctx, dst, message[n:])
	}
	return c.last.decode(dst, message[n:])
}

// isLast reports whether a message has the same short id as the previous one, and needs no memory from the budget.
func (c *schemaCache) isLast(topic string, message []byte) bool {
	return len(message) >= idPrefix && [idPrefix]byte(message) == [idPrefix]byte(c.lastID.id[:]) && message[0] == magicID &&
		c.last != nil && c.last.footprint == nil && topic == c.lastID.topic
}

// `find` returns the entry of a schema that can be used, or else nil and an error.
func (c *schemaCache) find(ctx context.Context, key schemaID) (e *entry, err error) {
	if e = c.entries[key]; e == nil || e.err != nil && time.Now().After(e.expiry) {
		if e, err = c.load(ctx, key); err != nil {
			return nil, err
		}
	}
	if e.err != nil {
		return nil, e.err
	}
	return e, nil
}

func (e *entry) decodeWithinBudget(ctx context.Context, dst, payload []byte) ([]byte, error) {
	if bytes := e.footprint(payload); bytes >= budget.LargeRecord {
		memory := budget.NewBuffer(ctx)
		if err := memory.Await(bytes); err != nil {
			return dst, err
		}
		defer memory.Release()
	}
	return e.decode(dst, payload)
}

func (c *schemaCache) fetch(ctx context.Context, key schemaID) (name string, s registry.Schema, err error) {
	id := key.id[:]
	if id[0] == magicGUID {
		name = strings.Trim(string(rows.AppendUUID(nil, [16]byte(id[1:]))), `"`)
		s, err = c.client.ByGUID(ctx, name)
		return name, s, err
	}
	number := binary.BigEndian.Uint32(id[1:])
	err = registry.ErrNotFound
	if int32(number) >= 0 { // a registry answers a larger id as if the URL were wrong
		s, err = c.client.ByID(ctx, number, key.topic+c.suffix)
	}
	return fmt.Sprint(number), s, err
}

func (c *schemaCache) load(ctx context.Context, key schemaID) (*entry, error) {
	name, s, err := c.fetch(ctx, key)
	e := &entry{expiry: time.Now().Add(unknownFor)}
	switch {
	case errors.Is(err, registry.ErrNotFound):
		e.err = rows.Reject("the registry has no schema %s", name)
	case err != nil:
		return nil, fmt.Errorf("schema %s: %w", name, err)
	case c.only != "" && s.Type != c.only:
		e.err = rows.Reject("expected a schema of the type %s, but schema %s has %.20s", c.only, name, s.Type)
	default:
		if err = c.compile(s, e); err != nil {
			return nil, rows.Mismatched("schema %s cannot be used: %v", name, err)
		}
	}
	if len(c.entries) >= rows.MaxSchemas || c.size > maxCached {
		clear(c.entries)
		c.size = 0
	}
	c.entries[key], c.size = e, c.size+len(s.Text)
	for _, r := range s.References {
		c.size += len(r.Text)
	}
	return e, nil
}

func (c *schemaCache) compile(s registry.Schema, e *entry) error {
	switch s.Type {
	case registry.Avro:
		schema, err := avro.ParseWriters(s.SchemaText)
		if err != nil {
			return err
		}
		e.decode = schema.ConnectDecoder(c.reader, c.connect)
	case registry.Protobuf:
		schema, err := protobuf.Parse(s.SchemaText)
		e.decode, e.footprint = schema.Decode, schema.Footprint
		return err
	case registry.JSON:
		e.decode = copyJSON()
	default:
		return fmt.Errorf("the type %.20q is not supported", s.Type)
	}
	return nil
}
