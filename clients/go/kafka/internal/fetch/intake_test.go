package fetch_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestReader_ReadsWhatWasWritten(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(4, "in"))
	require.NoError(t, err)
	defer c.Close()
	k, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.MaxVersions(fetch.MaxVersions()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer k.Close()
	const each = 5000
	for i := range 4 * each {
		k.Produce(t.Context(), &kgo.Record{Topic: "in", Partition: int32(i % 4), Key: fmt.Appendf(nil, "k%d", i%100), Value: fmt.Appendf(nil, "v%d", i)}, nil)
	}
	require.NoError(t, k.Flush(t.Context()))
	r := fetch.NewReader(t.Context(), k, fetch.Options{}, slog.New(slog.NewTextHandler(t.Output(), nil)))
	defer r.Close()
	var splits []source.Split
	for i := range 4 {
		splits = append(splits, source.Split{Topic: "in", Partition: uint32(i), Resolved: true, Bounded: true, StopOffset: each})
	}
	r.Add(splits)
	next := make([]int64, 4)
	var b source.Batch
	for deadline := time.Now().Add(patience); !r.Done(); b.Reset() {
		require.NoError(t, r.Poll(t.Context(), &b, 1000, 1<<20))
		for i := range b.Len() {
			p := b.Split(i)
			n := int(b.Offset(i))*4 + p
			if b.Offset(i) != next[p] || string(b.Value(i)) != fmt.Sprint("v", n) || string(b.Key(i)) != fmt.Sprint("k", n%100) {
				t.Fatalf("record %d of %d: %q %q, want offset %d", b.Offset(i), p, b.Key(i), b.Value(i), next[p])
			}
			next[p]++
		}
		if time.Now().After(deadline) {
			t.Fatalf("read %v, positions %v", next, r.Positions(nil))
		}
	}
	if got := fmt.Sprint(next); !strings.Contains(got, "5000 5000 5000 5000") {
		t.Errorf("read %s", got)
	}
}
