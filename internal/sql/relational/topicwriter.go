package relational

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Message is a record for a topic.
type Message struct {
	Key, Value []byte
	Headers    []Header
	// TimestampMillis counts from 1970. With 0, the record gets the time at which it is written.
	TimestampMillis int64
}

// topicWriter spreads the columns of a row over the parts of a record (rule Q102).
type topicWriter struct {
	*output
	put     func(*Message) error
	columns []*planv1.Column
	// keyColumns is empty if the records have no key.
	keyColumns             []uint32
	keyObject, valueObject writtenField
	// decodedKey is set if the sink takes the keys as JSON, and rawValue if it does not take the values as JSON.
	decodedKey, rawValue bool
	message              Message
}

// writtenField is a field of a written object: a column, or an object with members.
type writtenField struct {
	label   string
	column  int
	members []writtenField
}

func (f *writtenField) add(path []string, column int) {
	if len(path) == 0 {
		f.column = column
		return
	}
	label := string(rows.Label(path[0]))
	i := slices.IndexFunc(f.members, func(other writtenField) bool { return other.label == label })
	if i < 0 {
		i = len(f.members)
		f.members = append(f.members, writtenField{label: label})
	}
	f.members[i].add(path[1:], column)
}

// needsTopicWriter reports whether a gate's records are more than one flat object for the row, and one for its primary key.
func needsTopicWriter(g *planv1.Gate) bool {
	isPlaced := func(c *planv1.Column) bool { return c.Metadata != "" || c.InKey || len(c.Field) > 0 }
	return g.GetConnector().GetName() == "kafka" && (g.GetPlainKey() || slices.ContainsFunc(g.GetResults()[0].GetColumns(), isPlaced))
}

func newTopicWriter(o *output) (w *topicWriter, err error) {
	result, properties := o.gate.GetResults()[0], o.gate.GetConnector().GetProperties()
	w = &topicWriter{
		output: o, columns: result.GetColumns(), keyColumns: catalog.RecordKey(result.GetColumns(), result.GetKey()),
		decodedKey: cmp.Or(properties["key.format"], "raw") != "raw", rawValue: properties["format"] == "raw",
	}
	for _, i := range w.keyColumns {
		w.keyObject.add(catalog.PathOf(w.columns[i]), int(i))
	}
	for i, c := range w.columns {
		if c.Metadata == "" {
			w.valueObject.add(catalog.PathOf(c), i)
		}
	}
	w.put, err = o.node.chain.host.TopicSink(o.node.index)
	return w, err
}

func (w *topicWriter) write(op tuple.Op, row value.Row) error {
	m, result := &w.message, w.gate.GetResults()[0]
	*m = Message{Key: w.keyOf(row), Headers: m.Headers[:0]}
	switch upserts := len(result.GetKey()) > 0; {
	case upserts && m.Key == nil:
		return w.node.fail(fmt.Errorf("the key of a row for %s is null, which a plain key cannot express", result.GetName()), 1, true)
	case op != tuple.Delete || w.gate.GetEncoding() == planv1.Encoding_ENCODING_CHANGES:
		if err := w.fill(op, row); err != nil {
			return w.node.fail(err, 1, true)
		}
	case !upserts:
		return errNegative
	}
	if err := w.put(m); err != nil {
		return err
	}
	size := len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return w.node.chain.pace(size)
}

func (w *topicWriter) keyOf(row value.Row) []byte {
	if len(w.keyColumns) == 0 {
		return nil
	}
	switch i := w.keyColumns[0]; {
	case !w.gate.GetPlainKey():
		w.key = rows.Close(w.openObject(w.key[:0], &w.keyObject, row), '}')
	case row[i].IsNull():
		return nil
	case w.decodedKey:
		w.key = w.appendValue(w.key[:0], w.columns[i], row[i])
	default:
		w.key = w.appendPlain(w.key[:0], w.columns[i], row[i])
	}
	return w.key
}

// fill sets all parts of the message but its key.
func (w *topicWriter) fill(op tuple.Op, row value.Row) (err error) {
	m := &w.message
	if !w.rawValue {
		w.record = w.closeRecord(w.openObject(w.record[:0], &w.valueObject, row), op)
		m.Value = w.record
	}
	for i, c := range w.columns {
		switch v := row[i]; {
		case v.IsNull():
		case c.Metadata == catalog.Value:
			w.record = w.appendPlain(w.record[:0], c, v)
			m.Value = w.record
		case c.Metadata == catalog.Header:
			m.Headers = append(m.Headers, Header{c.Field[0], w.appendPlain(nil, c, v)})
		case c.Metadata == catalog.Headers:
			m.Headers, err = appendHeaders(m.Headers, []byte(v.Text()))
		case c.Metadata == catalog.Timestamp:
			m.TimestampMillis = value.FloorDiv(v.Int(), 1000) - value.UnixEpoch/1000
			if m.TimestampMillis <= 0 || v.Int() == value.Infinity {
				err = errors.New("a record's timestamp must be finite, and after the start of 1970")
			}
		}
		if err != nil {
			return fmt.Errorf("column %s: %w", c.Name, err)
		}
	}
	return nil
}

// openObject appends an object without its closing brace.
func (w *topicWriter) openObject(dst []byte, object *writtenField, row value.Row) []byte {
	dst = append(dst, '{')
	for i := range object.members {
		m := &object.members[i]
		dst = append(dst, m.label...)
		if m.members == nil {
			dst = w.appendValue(dst, w.columns[m.column], row[m.column])
		} else {
			dst = rows.Close(w.openObject(dst, m, row), '}')
		}
		dst = append(dst, ',')
	}
	return dst
}

// appendPlain appends a value that is not null, without quotes or escapes. The result is never nil.
func (w *topicWriter) appendPlain(dst []byte, c *planv1.Column, v value.Value) []byte {
	dst = slices.Grow(dst, 1)
	switch {
	case c.Binary && binarySizes[c.Type.Kind] > 0:
		return appendBinary(dst, c.Type, v)
	case c.Type.Kind == planv1.Kind_KIND_BYTEA:
		return append(dst, v.Text()...)
	case isTemporal(c.Type) || c.Type.Kind == planv1.Kind_KIND_BOOL || c.Type.Element != nil:
		return append(dst, rows.Value(w.appendValue(nil, c, v)).Unquoted()...)
	}
	return value.AppendText(dst, w.node.chain.session, c.Type, v)
}
