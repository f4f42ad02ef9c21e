package rounds

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Row is a record whose bytes only the program interprets. A nil slice is null. The bytes are valid until the task has finished
// the records that the row came from.
type Row struct {
	Key, Value []byte
	// More is nil for most rows.
	More *More `json:"-"`
}

// Has is a bit set that says which fields of More are set.
type Has uint8

// The fields of More.
const (
	HasHeaders Has = 1 << iota
	// HasPosition means that Topic, Partition and Offset say where the record was read. HasTopic and HasPartition mean that those
	// fields say where to write the record.
	HasPosition
	HasTopic
	HasPartition
	HasTimestamp
	HasWindow
	HasRight
	HasRevision
)

// More holds the fields that only some rows have.
type More struct {
	Has       Has
	Partition int32
	// If HasRevision is set, Right lists the sessions that a window's result replaces, as described in simple.proto.
	Headers, Topic, Right         []byte
	Offset, Timestamp, Start, End int64
	// Accumulator belongs to the result of a window with Accumulators, and may be nil.
	Accumulator []byte
}

// Has reports whether the row has the given field.
func (r *Row) Has(field Has) bool { return r.More != nil && r.More.Has&field != 0 }

// String returns the start of the value, quoted.
func (r Row) String() string { return fmt.Sprintf("%.100q", r.Value) }

// ValueBytes returns the value, for dead letters.
func (r Row) ValueBytes() []byte { return r.Value }

// Rows is the chain.Serializer for rows. Unlike other serializers, it returns rows that point into the input bytes.
type Rows struct{}

// Serialize appends a row.
func (Rows) Serialize(dst []byte, r Row) ([]byte, error) {
	dst = appendCell(appendCell(dst, r.Key), r.Value)
	m := r.More
	if m == nil {
		return dst, nil
	}
	dst = appendCell(appendCell(appendCell(append(dst, byte(m.Has)), m.Headers), m.Topic), m.Right)
	for _, n := range [...]int64{int64(m.Partition), m.Offset, m.Timestamp, m.Start, m.End} {
		dst = binary.AppendVarint(dst, n)
	}
	if m.Accumulator != nil {
		dst = appendCell(dst, m.Accumulator)
	}
	return dst, nil
}

var errRow = errors.New("the bytes are not a valid record of the simple mode")

// Deserialize decodes a row that Serialize has encoded.
func (Rows) Deserialize(b []byte) (r Row, err error) {
	d := cells{b: b}
	r.Key, r.Value = d.cell(), d.cell()
	if len(d.b) > 0 {
		m := &More{Has: Has(d.b[0])}
		d.b = d.b[1:]
		m.Headers, m.Topic, m.Right = d.cell(), d.cell(), d.cell()
		m.Partition, m.Offset, m.Timestamp, m.Start, m.End = int32(d.number()), d.number(), d.number(), d.number(), d.number()
		r.More = m
		if len(d.b) > 0 {
			m.Accumulator = d.cell()
		}
	}
	if d.bad {
		return r, errRow
	}
	return r, nil
}

// appendCell appends the cell's length plus one, or 0 for null, followed by the cell's bytes.
func appendCell(dst, cell []byte) []byte {
	if cell == nil {
		return append(dst, 0)
	}
	return append(binary.AppendUvarint(dst, uint64(len(cell))+1), cell...)
}

type cells struct {
	b   []byte
	bad bool
}

func (d *cells) cell() []byte {
	size, n := binary.Uvarint(d.b)
	if n <= 0 || size > uint64(len(d.b)-n)+1 {
		d.b, d.bad = nil, true
		return nil
	}
	d.b = d.b[n:]
	if size == 0 {
		return nil
	}
	cell := d.b[: size-1 : size-1]
	d.b = d.b[size-1:]
	return cell
}

func (d *cells) number() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.b, d.bad = nil, true
		return 0
	}
	d.b = d.b[n:]
	return v
}

// Column holds a byte string or null for each row of a batch.
type Column struct {
	Data []byte
	// Lengths holds the length of each cell, or -1 for null.
	Lengths []int32
}

// Add adds a row.
func (c *Column) Add(cell []byte) {
	if cell == nil {
		c.Lengths = append(c.Lengths, -1)
		return
	}
	c.AddBytes(cell)
}

// AddBytes adds a row that is not null.
func (c *Column) AddBytes(cell []byte) {
	c.Data = append(c.Data, cell...)
	c.Lengths = append(c.Lengths, int32(len(cell)))
}

// keptBytes is the largest buffer that a column keeps for reuse.
const keptBytes = 8 << 20

// Reset empties the column.
func (c *Column) Reset() {
	if cap(c.Data) > keptBytes {
		c.Data = nil
	}
	c.Data, c.Lengths = c.Data[:0], c.Lengths[:0]
}
