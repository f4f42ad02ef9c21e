//go:build full

package soak

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
)

const (
	partitions, keysOfPartition = 2, 600
	// The feed writes perBatch events at a time. Their times are eventStep apart, and so follow the clock.
	perBatch, eventStep = 50, 20 * time.Millisecond
	// lastKey is the key of the events that close all windows. Their own results do not count.
	lastKey = "last"
)

// event is a record of the input. `at` is its time in ms.
type event struct {
	key string
	at  int64
}

// feed writes the topic that the programs and the pipeline read.
type feed struct {
	*rig
	topic string
	// The times begin in the past, where no clock takes them for those of the future.
	began  time.Time
	events []event
	stop   func()
}

func (r *rig) startFeed() *feed {
	f := &feed{rig: r, topic: r.broker.Topic("events", partitions), began: time.Now().Add(-48 * time.Hour).Truncate(time.Minute)}
	f.stop = repeat(r.t, perBatch*eventStep, f.writeBatch)
	return f
}

func (f *feed) writeBatch() {
	var batch []*kgo.Record
	for range perBatch {
		n := len(f.events)
		key := "customer-" + harness.RecordKey(harness.Seed(), uint32(n%partitions), int64(n), keysOfPartition)
		e := event{key, f.began.Add(time.Duration(n) * eventStep).UnixMilli()}
		f.events = append(f.events, e)
		batch = append(batch, f.recordOf(n, e))
	}
	f.write(batch)
}

func (f *feed) recordOf(n int, e event) *kgo.Record {
	at := time.UnixMilli(e.at).UTC()
	value := fmt.Appendf(nil, `{"n":%d,"key":%q,"at":%q}`, n, e.key, at.Format(time.RFC3339Nano))
	return &kgo.Record{Topic: f.topic, Partition: int32(n % partitions), Key: []byte(e.key), Value: value, Timestamp: at}
}

func (f *feed) write(batch []*kgo.Record) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	if err := f.broker.Client().ProduceSync(ctx, batch...).FirstErr(); err != nil {
		f.t.Errorf("write the input: %v", err)
	}
}

// finish ends the input with a much later event in each partition, and returns all other events.
func (f *feed) finish() []event {
	f.stop()
	last := event{lastKey, f.events[len(f.events)-1].at + time.Minute.Milliseconds()}
	for i := range partitions {
		f.write([]*kgo.Record{f.recordOf(len(f.events)+i, last)})
	}
	return f.events
}

// compareTopic waits until a topic has each wanted line once, and no other. `line` converts a record, and returns "" to leave it out.
func (r *rig) compareTopic(job, topic string, want []string, line func(value []byte) string) {
	surplus := map[string]int{}
	for _, text := range want {
		surplus[text]--
	}
	reader := r.broker.Read(topic, partitions, true)
	compare := func() error {
		reader.ToEnd(func(record *kgo.Record) { surplus[line(record.Value)]++ })
		maps.DeleteFunc(surplus, func(text string, times int) bool { return times == 0 || text == "" })
		if len(surplus) == 0 {
			return nil
		}
		first := slices.Min(slices.Collect(maps.Keys(surplus)))
		return fmt.Errorf("%d lines are there too often or too rarely, such as %q (%+d)", len(surplus), first, surplus[first])
	}
	r.until("the output in "+topic, compare)
	r.cluster.WaitCheckpoint(job, r.cluster.Completed(job)+1) // a duplicate could come with the next checkpoint
	if err := compare(); err != nil {
		r.t.Errorf("the output in %s: %v", topic, err)
	}
	r.t.Logf("%s has each of its %d records once", topic, len(want))
}

// compareTotals waits until a table of the shop has the number of events of each key.
func (r *rig) compareTotals(table string, events []event) {
	want := map[string]int64{}
	for _, e := range events {
		want[e.key]++
	}
	r.until("the totals in "+table, func() error {
		got, err := r.shop.numbers("SELECT key, total FROM " + table + " WHERE key <> '" + lastKey + "'")
		if err == nil && !maps.Equal(got, want) {
			return fmt.Errorf("they differ: %s", harness.Difference(got, want))
		}
		return err
	})
}

// windowLines returns a line with the count of each key in each window.
func windowLines(events []event) (lines []string) {
	counts := map[event]int{}
	for _, e := range events {
		counts[event{e.key, e.at - e.at%windowSize.Milliseconds()}]++
	}
	for w, count := range counts {
		lines = append(lines, fmt.Sprintf("window %s %d %d", w.key, w.at, count))
	}
	return lines
}
