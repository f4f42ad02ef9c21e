package fetch

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// memory returns a reader whose brokers are silent: what it reads is given to it.
func memory(committed bool, start int64) (*Reader, *partition) {
	r := &Reader{options: Options{ReadCommitted: committed}, unpack: newUnpacker(16 << 20), rows: make([]source.Row, rowsAtOnce),
		ready: make(chan struct{}, 1), wake: make(chan struct{}, 1), log: slog.New(slog.DiscardHandler)}
	r.Add([]source.Split{{Topic: "t", StartOffset: start}})
	return r, r.partitions[0]
}

const benchBatches = 20

// thousands are so many batches of 1000 records each.
func thousands(t testing.TB, codec kgo.CompressionCodecType) (raw []byte) {
	for i := range benchBatches {
		raw = append(raw, written{base: int64(i) * 1000, attributes: int16(codec), entries: numbered(1000)}.bytes(t)...)
	}
	return raw
}

// decodeAll reads an answer from memory into a batch that is used again.
func decodeAll(t testing.TB, r *Reader, p *partition, a *answer, raw []byte, b *source.Batch) {
	*a = answer{p: p, raw: raw}
	p.position.NextOffset = 0
	for more, err := true, error(nil); more; {
		b.Reset()
		if more, err = r.take(a, b, rowsAtOnce, 1<<20); err != nil {
			t.Fatal(err)
		}
	}
	if p.position.NextOffset != 1000*benchBatches {
		t.Fatalf("the position is %d", p.position.NextOffset)
	}
}

// A record costs no allocation. A batch of 1000 costs none either, but for a decompressor that is made
// anew: they are in pools, which are emptied now and then, and all the time by the race detector.
func TestDecode_AllocatesNothingForARecord(t *testing.T) {
	for codec := kgo.CodecNone; codec <= kgo.CodecZstd; codec++ {
		raw := thousands(t, codec)
		r, p := memory(true, 0)
		var b source.Batch
		var a answer
		if n := testing.AllocsPerRun(3, func() { decodeAll(t, r, p, &a, raw, &b) }); n > 20*benchBatches {
			t.Errorf("codec %d: %d batches of 1000 records take %v allocations", codec, benchBatches, n)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	for codec, name := range map[kgo.CompressionCodecType]string{kgo.CodecNone: "none", kgo.CodecLz4: "lz4", kgo.CodecZstd: "zstd"} {
		b.Run(name, func(b *testing.B) {
			raw := thousands(b, codec)
			r, p := memory(true, 0)
			var into source.Batch
			var a answer
			b.ReportAllocs()
			b.SetBytes(int64(len(raw)))
			for b.Loop() {
				decodeAll(b, r, p, &a, raw, &into)
			}
			b.ReportMetric(float64(b.N)*1000*benchBatches/b.Elapsed().Seconds(), "records/s")
		})
	}
}
