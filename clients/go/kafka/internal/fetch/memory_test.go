package fetch_test

import (
	"bytes"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/require"
)

// openOnNode reads partitions within a budget of so many bytes.
func (r *rig) openOnNode(limit int64, partitions ...int) *budget.Buffer {
	ctx, memory := budget.New("n", limit).Hold(r.t.Context(), "job", budget.Readers)
	r.reader = fetch.NewReader(ctx, connect(r.t, r.Cluster), fetch.Options{}, slog.New(slog.DiscardHandler))
	r.t.Cleanup(r.reader.Close)
	r.add(partitions...)
	return memory
}

func TestReader_AsksForLessOnASmallNode(t *testing.T) {
	for limit, want := range map[int64][2]int32{4 << 30: {16 << 20, 16 << 20}, 64 << 20: {1 << 18, 1 << 20}} {
		r := newRig(t, 3)
		var asked atomic.Int32
		r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
			asked.Store(req.MaxBytes)
			return nil
		})
		for partition := range 3 {
			r.write(partition, 500)
		}
		r.openOnNode(limit, 0, 1, 2)
		r.reads(500, 500, 500)
		if asked.Load() < want[0] || asked.Load() > want[1] {
			t.Errorf("with a budget of %d bytes it asks for %d, want %v", limit, asked.Load(), want)
		}
	}
}

func TestReader_AwaitsTheMemoryOfALargeBatch(t *testing.T) {
	r, value := newRig(t, 1), make([]byte, 12<<20)
	writer, err := kgo.NewClient(kgo.SeedBrokers(r.ListenAddrs()...), kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	require.NoError(t, err)
	defer writer.Close()
	require.NoError(t, writer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr())

	r.openOnNode(8<<20, 0)
	if err := r.fails(); !errors.As(err, new(*budget.Excess)) {
		t.Errorf("got %v on a node that is too small", err)
	}
	memory := r.openOnNode(64<<20, 0)
	await.Until(t, patience, "the record", func() bool {
		require.NoError(t, r.reader.Poll(t.Context(), &r.batch, 1, 1<<20))
		return r.batch.Len() > 0
	})
	if !bytes.Equal(r.batch.Value(0), value) || !memory.HoldsRecord() {
		t.Error("the record has changed, or its memory is not charged")
	}
	r.batch.Reset()
	require.NoError(t, r.poll())
	if memory.HoldsRecord() {
		t.Error("an idle reader holds the memory of a large batch")
	}
}
