package kafka

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"

	"github.com/twmb/franz-go/pkg/kgo"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Record batches, format v2: https://kafka.apache.org/documentation/#recordbatch.
const (
	batchHeader = 61
	// Offsets of fields in the header.
	atLength, atCRC, atAttributes = 8, 17, 21
	atBaseSequence                = 53
	transactional                 = 0x10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// `record` is one record. Its slices alias the columns of its batch.
type record struct {
	key, value         []byte
	nullKey, nullValue bool
	timestamp          int64
	headers            []*holdfastv1.OutputHeader
}

// builder collects the records of one partition. Its buffer is reused.
type builder struct {
	records    []byte
	count      int32
	first, max int64 // timestamps
	places     []place
}

// size returns how large the batch is before compression.
func (b *builder) size() int { return batchHeader + len(b.records) }

// `room` returns an upper bound on the record's size in the batch.
func (r *record) room() int {
	n := 32 + len(r.key) + len(r.value)
	for _, h := range r.headers {
		n += 10 + len(h.GetKey()) + len(h.GetValue())
	}
	return n
}

// add appends a record.
func (b *builder) add(r *record, at place) {
	if b.count == 0 {
		b.first, b.max = r.timestamp, r.timestamp
	}
	b.places = append(b.places, at)
	b.max = max(b.max, r.timestamp)
	delta, keyLength, valueLength := r.timestamp-b.first, int64(len(r.key)), int64(len(r.value))
	if r.nullKey {
		keyLength = -1
	}
	if r.nullValue {
		valueLength = -1
	}
	size := 1 + varintSize(delta) + varintSize(int64(b.count)) + varintSize(keyLength) + len(r.key) +
		varintSize(valueLength) + len(r.value) + headersSize(r.headers)
	to := binary.AppendVarint(b.records, int64(size))
	to = append(to, 0) // attributes: none are in use
	to = binary.AppendVarint(to, delta)
	to = binary.AppendVarint(to, int64(b.count))
	to = append(binary.AppendVarint(to, keyLength), r.key...)
	to = append(binary.AppendVarint(to, valueLength), r.value...)
	to = binary.AppendVarint(to, int64(len(r.headers)))
	for _, h := range r.headers {
		to = append(binary.AppendVarint(to, int64(len(h.GetKey()))), h.GetKey()...)
		to = append(binary.AppendVarint(to, nullable(h.Value)), h.GetValue()...)
	}
	b.records = to
	b.count++
}

func headersSize(all []*holdfastv1.OutputHeader) int {
	n := varintSize(int64(len(all)))
	for _, h := range all {
		n += varintSize(int64(len(h.GetKey()))) + len(h.GetKey()) + varintSize(nullable(h.Value)) + len(h.GetValue())
	}
	return n
}

// `nullable` returns the length of b, or -1 if b is null.
func nullable(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

// varintSize returns the number of bytes that binary.AppendVarint writes for v.
func varintSize(v int64) int {
	u := uint64(v)<<1 ^ uint64(v>>63)
	return (bits.Len64(u|1) + 6) / 7
}

// batch is an encoded record batch.
type batch struct {
	at      topicPartition
	bytes   []byte
	records int32
	places  []place // of its records
}

// encoder turns builders into batches.
type encoder struct {
	compressor kgo.Compressor // nil: none
	scratch    bytes.Buffer
}

// `encode` appends the builder's batch to the buffer `to`, and empties the builder.
func (e *encoder) encode(to []byte, b *builder, pid int64, epoch int16, sequence int32) ([]byte, error) {
	records, codec := b.records, kgo.CodecNone
	if e.compressor != nil {
		e.scratch.Reset()
		if records, codec = e.compressor.Compress(&e.scratch, b.records); codec == kgo.CodecError {
			return nil, fmt.Errorf("a batch of %d records could not be compressed", b.count)
		}
	}
	begin := len(to)
	be := binary.BigEndian
	to = be.AppendUint64(to, 0) // base offset: the broker sets it
	to = be.AppendUint32(to, 0) // length, see below
	to = be.AppendUint32(to, math.MaxUint32)
	to = append(to, 2) // format
	to = be.AppendUint32(to, 0)
	to = be.AppendUint16(to, transactional|uint16(codec))
	to = be.AppendUint32(to, uint32(b.count-1))
	to = be.AppendUint64(to, uint64(b.first))
	to = be.AppendUint64(to, uint64(b.max))
	to = be.AppendUint64(to, uint64(pid))
	to = be.AppendUint16(to, uint16(epoch))
	to = be.AppendUint32(to, uint32(sequence))
	to = be.AppendUint32(to, uint32(b.count))
	to = append(to, records...)
	out := to[begin:]
	be.PutUint32(out[atLength:], uint32(len(out)-atLength-4))
	be.PutUint32(out[atCRC:], crc32.Checksum(out[atAttributes:], castagnoli))
	b.records, b.count = b.records[:0], 0
	return to, nil
}

// nextSequence returns the sequence number after a batch. The numbers wrap around after the largest one.
func nextSequence(sequence, records int32) int32 {
	return int32((uint32(sequence) + uint32(records)) & math.MaxInt32)
}
