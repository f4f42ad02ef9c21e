package relational

import (
	"bytes"
	"encoding/hex"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// RecordHost is the part of a [Host] that deals with whole records.
type RecordHost interface {
	// Headers returns the headers of the source's current record.
	Headers() []Header
	// NoticeInput reports a likely mistake in the declaration of a source, once for each kind.
	NoticeInput(operator int, kind, text string)
	// TopicSink is like Sink, for a gate that writes to a topic.
	TopicSink(operator int) (func(*Message) error, error)
}

// Header is a header of a topic's record. A nil value is null.
type Header struct {
	Key   string
	Value []byte
}

// Metadata is what a topic knows about a record, apart from its key and value.
type Metadata struct {
	// TimestampMillis counts from 1970. It is not positive if the record has no timestamp.
	TimestampMillis   int64
	Partition, Offset int64
	Topic             string
}

// column returns the value of a column with the option `metadata`.
func (m Metadata) column(c *planv1.Column) (value.Value, error) {
	switch {
	case c.GetMetadata() == catalog.Offset:
		return value.Int(m.Offset), nil
	case c.GetMetadata() == catalog.Topic:
		return value.Fit(c.GetType(), value.Text(m.Topic), false)
	case c.GetMetadata() == catalog.Partition:
		return value.Int(m.Partition), nil
	case m.TimestampMillis <= 0:
		return value.Value{}, nil
	case m.TimestampMillis > value.Infinity/1000:
		return value.Value{}, value.Errorf("22008", "the record's timestamp of %d ms is out of range", m.TimestampMillis)
	}
	return value.Fit(c.GetType(), value.Int(m.TimestampMillis*1000+value.UnixEpoch), false)
}

// metadata returns the value of a column that is neither a field nor a part of the key.
func (r *jsonReader) metadata(c *planv1.Column) (value.Value, error) {
	switch c.GetMetadata() {
	case catalog.Value:
		return r.parsePlain(c, r.record)
	case catalog.Headers:
		return value.Parse(r.session, c.GetType(), string(headersAsJSON(r.chain.host.Headers())))
	case catalog.Header:
		for _, h := range slices.Backward(r.chain.host.Headers()) {
			if h.Key == c.GetField()[0] {
				return r.parsePlain(c, h.Value)
			}
		}
		return value.Value{}, nil
	}
	return r.chain.host.Metadata().column(c)
}

// headersAsJSON returns an object of strings. A value that is not text has the form of a bytea, such as \x00ff.
func headersAsJSON(headers []Header) []byte {
	object := []byte{'{'}
	for _, h := range headers {
		object = append(object, rows.Label(h.Key)...)
		switch {
		case h.Value == nil:
			object = append(object, "null"...)
		case isText(h.Value) && !bytes.HasPrefix(h.Value, []byte(`\x`)):
			object = value.AppendQuoted(object, string(h.Value))
		default:
			object = value.AppendQuoted(object, `\x`+hex.EncodeToString(h.Value))
		}
		object = append(object, ',')
	}
	return rows.Close(object, '}')
}

// appendHeaders is the reverse of headersAsJSON. Any value other than a string or null is written as JSON.
func appendHeaders(headers []Header, object []byte) ([]Header, error) {
	s := rows.Fields(object)
	for s.Next() {
		text, err := new(rows.Converter).Text(s.Value, 0)
		if err != nil {
			return nil, err
		}
		if digits, ok := bytes.CutPrefix(text, []byte(`\x`)); ok {
			if decoded, err := hex.DecodeString(string(digits)); err == nil {
				text = decoded
			}
		}
		if s.Value.IsNull() {
			text = nil
		}
		headers = append(headers, Header{string(s.Name), text})
	}
	return headers, s.Err
}
