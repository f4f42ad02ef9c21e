package sink

import (
	"encoding/binary"
	"errors"
	"math"
	"time"
)

// Header is one header of a record.
type Header struct {
	Key   string
	Value []byte
}

// Record is one record of the output.
type Record struct {
	// Topic is the destination; empty means the sink's default topic.
	Topic string
	// Partition is the destination partition. If it is nil or -1, the key determines the partition.
	Partition *int32
	// Key is nil for a record without a key, which differs from an empty key.
	Key []byte
	// Value is nil for a tombstone.
	Value   []byte
	Headers []Header
	// Timestamp is the record's time. If it is zero, the writer uses the time of writing.
	Timestamp time.Time
}

// Batch is a sequence of records, encoded by [Batch.Append]. The encoding is not meant to leave the process.
type Batch []byte

// Append returns the batch with a copy of r added.
func (b Batch) Append(r *Record) Batch {
	b = appendBytes(b, []byte(r.Topic), false)
	partition := int64(noPartition)
	if r.Partition != nil {
		partition = int64(*r.Partition)
	}
	b = binary.AppendVarint(b, partition)
	b = appendBytes(b, r.Key, r.Key == nil)
	b = appendBytes(b, r.Value, r.Value == nil)
	at := int64(noTime)
	if !r.Timestamp.IsZero() {
		at = r.Timestamp.UnixMilli()
	}
	b = binary.AppendVarint(b, at)
	b = binary.AppendUvarint(b, uint64(len(r.Headers)))
	for _, h := range r.Headers {
		b = appendBytes(b, []byte(h.Key), false)
		b = appendBytes(b, h.Value, h.Value == nil)
	}
	return b
}

const (
	// noTime encodes a record without a timestamp, and noPartition encodes a record whose key determines its partition.
	noTime      = math.MinInt64
	noPartition = -1
)

// appendBytes appends the length of v plus one, or 0 for null, followed by the bytes.
func appendBytes(b, v []byte, null bool) []byte {
	if null {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(v))+1), v...)
}

var errBatch = errors.New("the bytes are not a valid batch of records")

// Next decodes the first record into r and returns the rest of the batch. The bytes in r point into the batch, and r.Headers is
// reused.
func (b Batch) Next(r *Record) (Batch, error) {
	d := decoder{b: b}
	r.Topic = string(d.bytes())
	r.Partition = nil
	if p := d.varint(); p != noPartition {
		r.Partition = new(int32(p))
	}
	r.Key, r.Value = d.bytes(), d.bytes()
	at := d.varint()
	r.Timestamp = time.Time{}
	if at != noTime {
		r.Timestamp = time.UnixMilli(at)
	}
	headers := d.uvarint()
	r.Headers = r.Headers[:0]
	for ; headers > 0 && !d.bad; headers-- {
		r.Headers = append(r.Headers, Header{Key: string(d.bytes()), Value: d.bytes()})
	}
	if d.bad {
		return nil, errBatch
	}
	return d.b, nil
}

type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) advance(n int) {
	if n <= 0 || n > len(d.b) {
		d.bad, d.b = true, nil
		return
	}
	d.b = d.b[n:]
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	d.advance(n)
	return v
}

func (d *decoder) varint() int64 {
	v, n := binary.Varint(d.b)
	d.advance(n)
	return v
}

func (d *decoder) bytes() []byte {
	n := d.uvarint()
	if n == 0 || d.bad {
		return nil
	}
	n--
	if n > uint64(len(d.b)) {
		d.bad = true
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}
