package fetch_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// together are partitions 0 and 1 on one broker, in the first of which are so many batches.
func together(t *testing.T, batches int) *rig {
	r := newRig(t, 2)
	for p := range int32(2) {
		require.NoError(t, r.MoveTopicPartition(topic, p, 0))
	}
	for range batches {
		r.write(0, 100)
	}
	return r
}

// Of a partition that nobody polls two answers are held. Others are asked for all the same, and
// what they have comes behind those two.
func TestReader_OnePartitionWaits(t *testing.T) {
	r := together(t, 20)
	a := r.observe()
	r.open(fetch.Options{PartitionBytes: 1}, 0, 1) // so that a batch is an answer
	await.Until(t, patience, "questions for the partition that has nothing", func() bool { n, _ := a.of(1); return n > 20 })
	if n, _ := a.of(0); n != 2 {
		t.Errorf("the partition that waits was asked for %d times", n)
	}
	r.write(1, 1)
	await.Until(t, patience, "its record to arrive", func() bool { _, at := a.of(1); return at == 1 })
	for r.next[1] == 0 {
		require.NoError(t, r.poll())
	}
	if r.next[0] > 200 {
		t.Errorf("%d records of the other partition came first", r.next[0])
	}
	r.reads(r.written...)
}

func TestReader_AddWhileReading(t *testing.T) {
	r := newRig(t, 8)
	r.open(fetch.Options{})
	for p := range 8 {
		r.write(p, 100)
		r.add(p)
		r.write(0, 10)
		require.NoError(t, r.poll())
	}
	r.reads(r.written...)
}

// A batch that is larger than the limits comes alone, and in its turn.
func TestReader_LargeBatchesTakeTurns(t *testing.T) {
	r := together(t, 0)
	for range 20 {
		r.write(0, 100)
		r.write(1, 100)
	}
	r.open(fetch.Options{PartitionBytes: 1, MaxBytes: 1}, 0, 1)
	for r.next[0]+r.next[1] < 2000 {
		require.NoError(t, r.poll())
		if ahead := r.next[0] - r.next[1]; ahead < -300 || ahead > 300 {
			t.Fatalf("the partitions are at %v", r.next)
		}
	}
	r.reads(r.written...)
}

// Close does not wait for brokers that wait for records, and leaves no goroutine.
func TestReader_CloseEndsLongPolls(t *testing.T) {
	r := newRig(t, 3)
	a := r.observe()
	r.open(fetch.Options{MaxWait: time.Hour}, 0, 1, 2)
	await.Until(t, patience, "three questions", func() bool {
		for p := range int32(3) {
			if n, _ := a.of(p); n == 0 {
				return false
			}
		}
		return true
	})
	closed := make(chan struct{})
	go func() {
		r.reader.Close()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(patience):
		t.Fatal("Close waits")
	}
	await.Until(t, patience, "the end of all goroutines", func() bool { return !strings.Contains(stacks(), "fetch.(*Reader)") }, stacks)
}

func stacks() string {
	b := make([]byte, 1<<20)
	return string(b[:runtime.Stack(b, true)])
}

// An answer with many batches does not take its partition far ahead of the others, and the turns lose no record.
func TestReader_PartitionsAdvanceTogether(t *testing.T) {
	const batches, records = 10, 300
	r := together(t, 0)
	for batch := range int64(batches) {
		for partition := range int32(2) {
			all := make([]*kgo.Record, records)
			for i := range all {
				all[i] = &kgo.Record{Topic: topic, Partition: partition, Timestamp: time.Unix(1+batch, 0), Value: fmt.Append(nil, batch*records+int64(i))}
			}
			require.NoError(t, r.kafka.ProduceSync(t.Context(), all...).FirstErr())
		}
	}
	a := r.observe()
	r.open(fetch.Options{}, 0, 1)
	await.Until(t, patience, "all records to arrive", func() bool {
		_, first := a.of(0)
		_, second := a.of(1)
		return first+second == 2*batches*records
	})
	for r.next[0]+r.next[1] < 2*batches*records {
		require.NoError(t, r.poll())
		if ahead := r.next[0] - r.next[1]; max(ahead, -ahead) > 3*records {
			t.Fatalf("the partitions are at %v, want them at most three batches apart", r.next)
		}
	}
}
