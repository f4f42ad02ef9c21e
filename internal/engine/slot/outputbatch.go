package slot

import (
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// byKey is the partition number of a record whose partition is chosen from its key.
const byKey = -1

// Upper bounds for the framing that a batch, a record and a header add to a message.
const (
	batchOverhead  = 128
	recordOverhead = 48
	headerOverhead = 24
	originOverhead = 24
)

// outputBatch builds the columns of an OutputBatch. Its memory is reused for the next batch.
type outputBatch struct {
	columns holdfastv1.OutputBatch
	// `bytes` is an upper bound for the batch's size in a message.
	bytes int
	// `room` is the buffer for header values.
	room    []byte
	origins originColumns
	// `unstamped` lists the records that still need a timestamp.
	unstamped []int
}

func (b *outputBatch) records() int { return len(b.columns.KeyLengths) }

// sizeOfRecord returns an upper bound for a record's size in a batch.
func sizeOfRecord(r *sink.Record) int {
	n := recordOverhead + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += headerOverhead + len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return n
}

// `add` appends a copy of r. `topic` is the index of the record's topic, and `size` comes from sizeOfRecord.
func (b *outputBatch) add(r *sink.Record, topic uint32, size int) {
	var at int64
	if r.Timestamp.IsZero() {
		b.unstamped = append(b.unstamped, b.records())
	} else {
		at = r.Timestamp.UnixMilli()
	}
	partition := int32(byKey)
	if r.Partition != nil {
		partition = *r.Partition
	}
	b.addRow(r.Key, r.Value, at, topic, partition, size)
	b.addHeaders(b.records()-1, r.Headers)
}

// `stamp` sets the current time on the records that have no timestamp. The clock is read once per batch, because one read costs a
// quarter as much as all other work for a record.
func (b *outputBatch) stamp() {
	if len(b.unstamped) == 0 {
		return
	}
	now := time.Now().UnixMilli()
	for _, i := range b.unstamped {
		b.columns.TimestampsMs[i] = now
	}
	b.unstamped = b.unstamped[:0]
}

// addRow is like `add`, for a record without headers.
func (b *outputBatch) addRow(key, value []byte, timestampMillis int64, topic uint32, partition int32, size int) {
	c := &b.columns
	n := len(c.KeyLengths)
	if n == 0 {
		b.bytes = batchOverhead
	}
	b.bytes += size
	c.KeyLengths = append(c.KeyLengths, cell(key))
	c.Keys = append(c.Keys, key...)
	c.ValueLengths = append(c.ValueLengths, cell(value))
	c.Values = append(c.Values, value...)
	c.TimestampsMs = append(c.TimestampsMs, timestampMillis)
	c.Topics = sparse(c.Topics, n, topic, 0)
	c.Partitions = sparse(c.Partitions, n, partition, byKey)
}

// `cell` returns the encoded length of a cell: its length plus one, or 0 for null.
func cell(v []byte) uint32 {
	if v == nil {
		return 0
	}
	return uint32(len(v)) + 1
}

// `sparse` appends v as the n-th value of a column. The column is omitted as long as all its values equal `usual`.
func sparse[T comparable](column []T, n int, v, usual T) []T {
	if len(column) == 0 && v == usual {
		return column
	}
	for len(column) < n {
		column = append(column, usual)
	}
	return append(column, v)
}

func (b *outputBatch) addHeaders(record int, headers []sink.Header) {
	if len(headers) == 0 {
		return
	}
	of := again(&b.columns.Headers)
	of.Record, of.Headers = uint32(record), of.Headers[:0]
	for i := range headers {
		h := again(&of.Headers)
		h.Key, h.Value = headers[i].Key, nil
		if v := headers[i].Value; v != nil {
			from := len(b.room)
			b.room = append(b.room, v...)
			h.Value = b.room[from:len(b.room):len(b.room)]
			if h.Value == nil {
				h.Value = []byte{}
			}
		}
	}
}

// `again` extends a list by one element, and reuses the message that was previously at that index, if any.
func again[T any](list *[]*T) *T {
	n := len(*list)
	if n < cap(*list) {
		*list = (*list)[:n+1]
		if (*list)[n] == nil {
			(*list)[n] = new(T)
		}
	} else {
		*list = append(*list, new(T))
	}
	return (*list)[n]
}

// `reset` removes all records, but keeps the memory for reuse.
func (b *outputBatch) reset() {
	c := &b.columns
	c.KeyLengths, c.Keys, c.ValueLengths, c.Values = c.KeyLengths[:0], c.Keys[:0], c.ValueLengths[:0], c.Values[:0]
	c.TimestampsMs, c.Topics, c.Partitions, c.Headers = c.TimestampsMs[:0], c.Topics[:0], c.Partitions[:0], c.Headers[:0]
	b.bytes, b.room, b.unstamped = 0, b.room[:0], b.unstamped[:0]
	b.resetOrigins()
}
