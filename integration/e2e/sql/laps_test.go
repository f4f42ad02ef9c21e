package sql

import (
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

const lapPartitions, batchEvents = 4, 1000

// A lap is some of Nexmark's events, encoded in advance so that appending them takes little time. Each element has a batch for each
// partition.
type lap [][lapPartitions][]byte

func newLap(next func() []byte, events int) lap {
	l := make(lap, events/lapPartitions/batchEvents)
	for i := range l {
		for n := range batchEvents * lapPartitions {
			p := n % lapPartitions
			l[i][p] = appendRecord(l[i][p], n/lapPartitions, next())
		}
		for p, records := range l[i] {
			l[i][p] = encodeBatch(records, batchEvents)
		}
	}
	return l
}

func (l lap) events() int { return len(l) * lapPartitions * batchEvents }

func appendRecord(records []byte, index int, event []byte) []byte {
	record := kmsg.Record{OffsetDelta: int32(index), Value: event}
	record.Length = int32(len(record.AppendTo(records)) - len(records) - 1) // without the length itself
	return record.AppendTo(records)
}

func encodeBatch(records []byte, count int32) []byte {
	const lengthEnd, checksumEnd = 12, 21
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, LastOffsetDelta: count - 1, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: count, Records: records,
	}
	encoded := batch.AppendTo(nil)
	batch.Length = int32(len(encoded) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(encoded[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(encoded[:0])
}

// appendTo appends the events to a topic of a single broker.
func (l lap) appendTo(b *testing.B, k *kafka.Cluster, topic string) {
	topics, err := kadm.NewClient(k.Client()).ListTopics(b.Context(), topic)
	require.NoError(b, err)
	for _, batches := range l {
		to := kmsg.ProduceRequestTopic{Topic: topic, TopicID: topics[topic].ID}
		for p, batch := range batches {
			to.Partitions = append(to.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(p), Records: batch})
		}
		request := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{to}}
		response, err := request.RequestWith(b.Context(), k.Client().SeedBrokers()[0])
		require.NoError(b, err)
		for _, p := range response.Topics[0].Partitions {
			require.NoError(b, kerr.ErrorForCode(p.ErrorCode))
		}
	}
}
