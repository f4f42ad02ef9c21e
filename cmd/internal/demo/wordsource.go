package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// wordSource reads the demo's topic from the beginning.
type wordSource struct{ brokers []string }

// Spec implements source.Source.
func (s *wordSource) Spec() (source.Spec, error) {
	return source.Spec{Connector: "kafka", Topics: []string{topic}, Properties: map[string]string{"bootstrap.servers": strings.Join(s.brokers, ",")}}, nil
}

// DiscoverSplits implements source.Source.
func (s *wordSource) DiscoverSplits(_ context.Context, o source.DiscoverOptions) ([]source.Split, error) {
	splits := make([]source.Split, partitions)
	for i := range splits {
		splits[i] = source.Split{Topic: topic, Partition: uint32(i), Resolved: o.ResolveOffsets}
	}
	return splits, nil
}

// Open implements source.Source.
func (s *wordSource) Open(_ context.Context, o source.OpenOptions) (source.Reader, error) {
	r := &wordReader{positions: make([]source.Position, len(o.Splits)), ends: make([]atomic.Int64, len(o.Splits)), splitOf: map[int32]int{}}
	from := map[int32]kgo.Offset{}
	for i, sp := range o.Splits {
		r.positions[i] = source.Position{NextOffset: sp.StartOffset, LeaderEpoch: -1}
		r.ends[i].Store(-1)
		r.splitOf[int32(sp.Partition)] = i
		from[int32(sp.Partition)] = kgo.NewOffset().At(sp.StartOffset)
	}
	var err error
	r.client, err = kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
	return r, err
}

type wordReader struct {
	client    *kgo.Client
	positions []source.Position
	ends      []atomic.Int64
	// splitOf maps a partition to the index of the split that reads the partition.
	splitOf map[int32]int
}

// pollTime is how long Poll waits for a record.
const pollTime = 100 * time.Millisecond

// Poll implements source.Reader.
func (r *wordReader) Poll(ctx context.Context, b *source.Batch, max int) error {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	fetches := r.client.PollRecords(ctx, max)
	for _, e := range fetches.Errors() {
		if !errors.Is(e.Err, context.DeadlineExceeded) && !errors.Is(e.Err, context.Canceled) {
			return fmt.Errorf("read %s[%d]: %w", e.Topic, e.Partition, e.Err)
		}
	}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		i := r.splitOf[p.Partition]
		r.ends[i].Store(p.HighWatermark)
		for _, record := range p.Records {
			b.Append(source.Entry{
				Split: i, Offset: record.Offset, LeaderEpoch: record.LeaderEpoch, TimestampMillis: record.Timestamp.UnixMilli(),
				Key: record.Key, Value: record.Value,
			})
			r.positions[i] = source.Position{NextOffset: record.Offset + 1, LeaderEpoch: record.LeaderEpoch}
		}
	})
	return nil
}

// Positions implements source.Reader.
func (r *wordReader) Positions(dst []source.Position) []source.Position {
	return append(dst, r.positions...)
}

// HighWatermarks implements source.HighWatermarker.
func (r *wordReader) HighWatermarks(dst []int64) []int64 {
	for i := range r.ends {
		dst = append(dst, r.ends[i].Load())
	}
	return dst
}

// CommitForDisplay implements source.Reader. It does nothing, because the topic has no consumer group.
func (r *wordReader) CommitForDisplay([]source.Position) {}

// Close implements source.Reader.
func (r *wordReader) Close() error {
	r.client.Close()
	return nil
}
