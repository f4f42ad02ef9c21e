package publishtest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Patience is the timeout of each wait in a test.
var Patience = await.Patience()

// Committed returns the records that a read_committed consumer sees in the topics now, by partition and in order.
func Committed(t testing.TB, servers string, topics ...string) map[string][]*kgo.Record {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(servers, ",")...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))
	require.NoError(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	ends := stableEnds(t, ctx, client, topics)
	from := map[string]map[int32]kgo.Offset{}
	left := map[string]int64{}
	for topic, parts := range ends {
		from[topic] = map[int32]kgo.Offset{}
		for p, end := range parts {
			if end > 0 {
				from[topic][p] = kgo.NewOffset().At(0)
				left[at(topic, p)] = end
			}
		}
	}
	client.AddConsumePartitions(from)
	out := map[string][]*kgo.Record{}
	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("read %v up to the last stable offsets: %v left of it", topics, left)
		}
		fetches.EachError(func(topic string, p int32, err error) { t.Fatalf("read %s: %v", at(topic, p), err) })
		fetches.EachRecord(func(r *kgo.Record) {
			where := at(r.Topic, r.Partition)
			end := ends[r.Topic][r.Partition]
			if r.Offset < end && !r.Attrs.IsControl() {
				out[where] = append(out[where], r)
			}
			if r.Offset >= end-1 { // the last offset holds a record or a transaction marker
				delete(left, where)
			}
		})
	}
	return out
}

func at(topic string, partition int32) string { return fmt.Sprintf("%s/%d", topic, partition) }

// stableEnds returns the last stable offsets of all partitions.
func stableEnds(t testing.TB, ctx context.Context, client *kgo.Client, topics []string) map[string]map[int32]int64 {
	t.Helper()
	meta := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		m := kmsg.NewMetadataRequestTopic()
		m.Topic = kmsg.StringPtr(topic)
		meta.Topics = append(meta.Topics, m)
	}
	described, err := meta.RequestWith(ctx, client)
	require.NoError(t, err)
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = -1, 1
	for _, topic := range described.Topics {
		lt := kmsg.NewListOffsetsRequestTopic()
		lt.Topic = *topic.Topic
		for _, p := range topic.Partitions {
			lp := kmsg.NewListOffsetsRequestTopicPartition()
			lp.Partition, lp.Timestamp = p.Partition, -1
			lt.Partitions = append(lt.Partitions, lp)
		}
		req.Topics = append(req.Topics, lt)
	}
	resp, err := req.RequestWith(ctx, client)
	require.NoError(t, err)
	out := map[string]map[int32]int64{}
	for _, topic := range resp.Topics {
		out[topic.Topic] = map[int32]int64{}
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				t.Fatalf("the end of %s: %v", at(topic.Topic, p.Partition), err)
			}
			out[topic.Topic][p.Partition] = p.Offset
		}
	}
	return out
}
