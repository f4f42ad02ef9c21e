//go:build full

package sql

import (
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
)

var brokerPid = flag.Int("sql.broker", 0, "the process of the broker in "+harness.EnvKafka+", which then keeps the races' events for later runs")

const backlogPartitions, batchEvents = 4, 250

// A backlog is a topic that each job of a race reads from its start. Each partition ends with events that close all windows.
type backlog struct {
	kafka  *kafka.Cluster
	broker int
	topic  string
	// `records` includes the closing events.
	events, records int
	bytes           int64
}

// newBacklog writes the events, unless the broker has them from an earlier run.
func newBacklog(t testing.TB, name string, events int, next func() []byte) *backlog {
	const round = backlogPartitions * batchEvents
	if events <= 0 || events%round != 0 {
		t.Fatalf("the number of events must be a positive multiple of %d, got %d", round, events)
	}
	l := &backlog{broker: *brokerPid, topic: fmt.Sprint(name, "-", events), events: events, records: events + round}
	if l.broker == 0 {
		l.kafka = kafka.Own(t, 1, 1024)
		l.broker = l.kafka.Pid(0)
	} else {
		l.kafka = kafka.Shared(t)
	}
	admin := kadm.NewClient(l.kafka.Client())
	created, err := admin.CreateTopic(t.Context(), backlogPartitions, 1, nil, l.topic)
	harness.Until(t, "the topic's leader", func() error {
		_, err := l.kafka.Ends(l.topic, false)
		return err
	})
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		require.NoError(t, err)
		for range events / round {
			l.appendRound(t, created.ID, next)
		}
		l.appendRound(t, created.ID, func() []byte { return []byte(sqlsuite.ClosingEvent) })
	}
	dirs, err := admin.DescribeAllLogDirs(t.Context(), nil)
	require.NoError(t, err)
	dirs.Each(func(dir kadm.DescribedLogDir) {
		for _, partition := range dir.Topics[l.topic] {
			l.bytes += partition.Size
		}
	})
	return l
}

// sent returns the bytes that the broker has written so far. They show a reader's progress at no cost to that reader.
func (l *backlog) sent(t testing.TB) int64 {
	n, err := strconv.ParseInt(machine.Field(fmt.Sprintf("/proc/%d/io", l.broker), "wchar"), 10, 64)
	require.NoError(t, err)
	return n
}

// appendRound appends a batch to each partition.
func (l *backlog) appendRound(t testing.TB, id kadm.TopicID, next func() []byte) {
	var batches [backlogPartitions][]byte
	for i := range batchEvents {
		for p := range batches {
			batches[p] = appendRecord(batches[p], i, next())
		}
	}
	to := kmsg.ProduceRequestTopic{Topic: l.topic, TopicID: id}
	for p, records := range batches {
		to.Partitions = append(to.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(p), Records: encodeBatch(records, batchEvents)})
	}
	request := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{to}}
	response, err := request.RequestWith(t.Context(), l.kafka.Client().SeedBrokers()[0])
	require.NoError(t, err)
	for _, p := range response.Topics[0].Partitions {
		require.NoError(t, kerr.ErrorForCode(p.ErrorCode))
	}
}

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
