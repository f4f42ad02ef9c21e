package kafka

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// BenchmarkBatches makes record batches of a unit's frames, without a broker.
func BenchmarkBatches(b *testing.B) {
	for _, codec := range []string{"none", "lz4", "zstd"} {
		b.Run(codec, func(b *testing.B) {
			const records = 1000
			in, w := keyedRecords(records), offlineWindow(b, codec)
			b.ReportAllocs()
			for b.Loop() {
				require.NoError(b, w.add(b.Context(), in))
				w.dropClosed()
			}
			perRecord := float64(b.Elapsed().Nanoseconds()) / float64(b.N) / records
			b.ReportMetric(perRecord, "ns/record")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func keyedRecords(records int) *holdfastv1.OutputBatch {
	in := &holdfastv1.OutputBatch{}
	for i := range records {
		key, value := fmt.Sprint("key-", i%50), fmt.Sprintf("%-100d", i)
		in.Keys, in.KeyLengths = append(in.Keys, key...), append(in.KeyLengths, uint32(len(key)+1))
		in.Values, in.ValueLengths = append(in.Values, value...), append(in.ValueLengths, uint32(len(value)+1))
		in.TimestampsMs = append(in.TimestampsMs, int64(1_700_000_000_000+i))
	}
	return in
}

// offlineWindow returns a window over 12 partitions that never sends.
func offlineWindow(b testing.TB, codec string) *window {
	s := defaultSettings()
	require.NoError(b, kafkaconf.Codec(&s.codec)(codec))
	compressor, err := kgo.DefaultCompressor(s.codec)
	require.NoError(b, err)
	p := &producer{coordinators: &coordinators{c: &Client{settings: s}}, sequences: map[topicPartition]int32{}}
	return &window{
		p: p, by: []partitioner{{placing: kafkaconf.PlacingOf(kafkaconf.DefaultPartitioner), nodes: make([]int32, 12), sticky: -1}}, encoder: &encoder{compressor: compressor},
		builders: [][]builder{make([]builder, 12)}, limit: 64 << 10, most: 1 << 62,
	}
}

func (w *window) dropClosed() {
	for i := range w.closed {
		w.p.c.buffers.release(w.closed[i])
	}
	w.closed, w.order = w.closed[:0], w.order[:0]
	w.bytes = 0
}
