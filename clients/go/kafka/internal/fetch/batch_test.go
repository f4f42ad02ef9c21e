package fetch

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// entry is a record to write; its offset and time are differences to the batch's.
type entry struct {
	offset, millis int64
	key, value     []byte
	headers        int
}

// written is a batch to write.
type written struct {
	base       int64
	attributes int16
	producer   int64
	entries    []entry
	last       int32 // the last offset's difference, if the log was compacted behind the entries
}

// encoders by codec, as franz-go has them.
var encoders = [...]kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}

// bytes returns what a broker sends of it.
func (w written) bytes(t testing.TB) []byte {
	t.Helper()
	var data []byte
	for _, e := range w.entries {
		var r []byte
		r = binary.AppendVarint(append(r, 0), e.millis)
		r = binary.AppendVarint(r, e.offset)
		r = appendCell(appendCell(r, e.key), e.value)
		r = binary.AppendVarint(r, int64(e.headers))
		for range e.headers {
			r = appendCell(appendCell(r, []byte("name")), []byte("header"))
		}
		data = append(binary.AppendVarint(data, int64(len(r))), r...)
		w.last = max(w.last, int32(e.offset))
	}
	if codec := kgo.CompressionCodecType(w.attributes & codecMask); codec != 0 {
		data = compressed(t, codec, data)
	}
	b := kmsg.RecordBatch{
		FirstOffset: w.base, Length: int32(headerBytes - overhead + len(data)), PartitionLeaderEpoch: 3, Magic: 2,
		Attributes: w.attributes, LastOffsetDelta: w.last, FirstTimestamp: 1000, MaxTimestamp: 2000,
		ProducerID: w.producer, NumRecords: int32(len(w.entries)), Records: data,
	}
	return repaired(b.AppendTo(nil))
}

func appendCell(b, cell []byte) []byte {
	if cell == nil {
		return binary.AppendVarint(b, -1)
	}
	return append(binary.AppendVarint(b, int64(len(cell))), cell...)
}

// repaired has the checksum of what is in the batch.
func repaired(b []byte) []byte {
	binary.BigEndian.PutUint32(b[atCRC:], crc32.Checksum(b[atAttributes:], castagnoli))
	return b
}

// marker returns the control batch at the end of a transaction.
func marker(t testing.TB, offset, producer int64, commit bool) []byte {
	key := []byte{0, 0, 0, 0}
	if commit {
		key[3] = 1
	}
	return written{base: offset, attributes: controlBit | transactionalBit, producer: producer, entries: []entry{{key: key, value: make([]byte, 6)}}}.bytes(t)
}

// oldMessage is one in the format from before Kafka 0.11.
func oldMessage(offset int64) []byte {
	m := make([]byte, 34)
	binary.BigEndian.PutUint64(m, uint64(offset))
	binary.BigEndian.PutUint32(m[atLength:], uint32(len(m)-overhead))
	m[atMagic] = 1
	return m
}

// numbered are n records with values of 20 bytes and short keys.
func numbered(n int) []entry {
	es := make([]entry, n)
	for i := range es {
		es[i] = entry{offset: int64(i), millis: int64(i / 10), key: []byte{byte(i), byte(i >> 8), 'k'}, value: bytes.Repeat([]byte{byte('a' + i%26)}, 20)}
	}
	return es
}
