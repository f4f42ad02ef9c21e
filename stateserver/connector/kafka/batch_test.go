package kafka

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// decoded returns a batch as franz-go's decoder reads it.
func decoded(t rapid.TB, raw []byte) (kmsg.RecordBatch, []kmsg.Record) {
	t.Helper()
	var b kmsg.RecordBatch
	require.NoError(t, b.ReadFrom(raw))
	if int(b.Length) != len(raw)-12 {
		t.Fatalf("the length is %d of %d bytes", b.Length, len(raw))
	}
	if sum := crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)); sum != uint32(b.CRC) {
		t.Fatalf("the checksum is %08x, want %08x", uint32(b.CRC), sum)
	}
	records, err := kgo.DefaultDecompressor().Decompress(b.Records, kgo.CompressionCodecType(b.Attributes&7))
	require.NoError(t, err)
	out := make([]kmsg.Record, b.NumRecords)
	for i := range out {
		length, n := binary.Varint(records)
		if err := out[i].ReadFrom(records[:n+int(length)]); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		records = records[n+int(length):]
	}
	if len(records) != 0 {
		t.Fatalf("%d bytes are left behind the last record", len(records))
	}
	return b, out
}

func TestBatch_IsWhatOthersRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		column := rapid.SliceOfN(rapid.Byte(), 0, 200)
		var in []record
		for range rapid.IntRange(1, 50).Draw(t, "records") {
			r := record{
				key: column.Draw(t, "key"), value: column.Draw(t, "value"), timestamp: rapid.Int64Range(0, math.MaxInt64/2).Draw(t, "timestamp"),
				nullKey: rapid.Bool().Draw(t, "null key"), nullValue: rapid.Bool().Draw(t, "null value"),
			}
			if r.nullKey {
				r.key = nil
			}
			if r.nullValue {
				r.value = nil
			}
			for range rapid.IntRange(0, 3).Draw(t, "headers") {
				h := &holdfastv1.OutputHeader{Key: rapid.StringN(0, 20, 40).Draw(t, "header")}
				if rapid.Bool().Draw(t, "has value") {
					h.Value = append([]byte{}, column.Draw(t, "header value")...)
				}
				r.headers = append(r.headers, h)
			}
			in = append(in, r)
		}
		codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
		compressor, err := kgo.DefaultCompressor(rapid.SampledFrom(codecs).Draw(t, "codec"))
		require.NoError(t, err)
		b := &builder{}
		room := 0
		for i := range in {
			room += in[i].room()
			b.add(&in[i], place{1, uint64(i)})
		}
		if got := b.size() - batchHeader; got > room {
			t.Fatalf("%d bytes of records, and room for %d was made", got, room)
		}
		pid, epoch, sequence := rapid.Int64Min(0).Draw(t, "pid"), rapid.Int16Min(0).Draw(t, "epoch"), rapid.Int32Min(0).Draw(t, "sequence")
		raw, err := (&encoder{compressor: compressor}).encode([]byte("before"), b, pid, epoch, sequence)
		require.NoError(t, err)
		head, out := decoded(t, raw[len("before"):])
		if head.ProducerID != pid || head.ProducerEpoch != epoch || head.FirstSequence != sequence || head.Magic != 2 ||
			head.Attributes&^7 != 0x10 || head.LastOffsetDelta != int32(len(in)-1) || head.FirstTimestamp != in[0].timestamp || head.PartitionLeaderEpoch != -1 {
			t.Fatalf("the header is %+v", head)
		}
		newest := int64(0)
		for i, r := range in {
			newest = max(newest, r.timestamp)
			checkRecord(t, i, head.FirstTimestamp, r, out[i])
		}
		if head.MaxTimestamp != newest || b.count != 0 {
			t.Fatalf("the newest timestamp is %d, want %d; %d records are left", head.MaxTimestamp, newest, b.count)
		}
	})
}

func checkRecord(t *rapid.T, i int, first int64, want record, got kmsg.Record) {
	same := func(a []byte, null bool, b []byte) bool { return null == (b == nil) && bytes.Equal(a, b) }
	ok := same(want.key, want.nullKey, got.Key) && same(want.value, want.nullValue, got.Value) && first+got.TimestampDelta64 == want.timestamp &&
		got.OffsetDelta == int32(i) && len(got.Headers) == len(want.headers)
	for j := 0; ok && j < len(got.Headers); j++ {
		ok = got.Headers[j].Key == want.headers[j].Key && same(want.headers[j].Value, want.headers[j].Value == nil, got.Headers[j].Value)
	}
	if !ok {
		t.Fatalf("record %d is %+v, want %+v", i, got, want)
	}
}

func TestBatch_SequencesBeginAgain(t *testing.T) {
	for _, c := range []struct{ at, n, want int32 }{{0, 1, 1}, {math.MaxInt32, 1, 0}, {math.MaxInt32 - 1, 3, 1}} {
		if got := nextSequence(c.at, c.n); got != c.want {
			t.Errorf("%d records behind %d: %d, want %d", c.n, c.at, got, c.want)
		}
	}
}

func TestRequests_OneBatchOfAPartitionEach(t *testing.T) {
	at := func(p int32) topicPartition { return topicPartition{0, p} }
	b := func(p int32, size int, ordinal uint64) batch {
		return batch{at: at(p), bytes: make([]byte, size), places: []place{{1, ordinal}}}
	}
	in := []batch{b(0, 400, 0), b(0, 400, 1), b(1, 400, 2), b(2, 400, 3), b(1, 2000, 4), b(1, 10, 5), b(2, 10, 6)}
	seen := map[int32]uint64{}
	n := 0
	for _, req := range requests(in, 1000) {
		size, parts := 0, map[int32]bool{}
		for _, x := range req {
			n++
			size += len(x.bytes)
			if parts[x.at.partition] {
				t.Errorf("partition %d twice in a request", x.at.partition)
			}
			parts[x.at.partition] = true
			if x.places[0].record < seen[x.at.partition] {
				t.Errorf("partition %d is out of order at %d", x.at.partition, x.places[0].record)
			}
			seen[x.at.partition] = x.places[0].record
		}
		if size > 1000 && len(req) > 1 {
			t.Errorf("a request of %d batches has %d bytes", len(req), size)
		}
	}
	if n != len(in) {
		t.Errorf("%d batches of %d", n, len(in))
	}
}
