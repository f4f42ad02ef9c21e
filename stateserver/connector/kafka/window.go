package kafka

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// windowBytes is how many bytes of a unit are collected before sending, so that a few requests can carry the batches of many
// partitions.
const windowBytes = 4 << 20

// windowCopies is how many windows a commit holds in memory: the windows in flight, and two copies of the open window, before and
// after encoding.
const windowCopies = windowsOnTheirWay + 2

// `window` groups the records of a unit by partition, and sends the records as batches.
type window struct {
	p       *producer
	out     *outlet
	topics  []string
	by      []partitioner
	encoder *encoder
	// builders holds one builder for each topic and partition, reused across windows. The field `order` lists the builders that have
	// records.
	builders [][]builder
	order    []topicPartition
	bytes    int // in builders
	closed   []batch
	next     place    // where the next record is
	without  []uint64 // records of the unit that are not published
	limit    int      // maximum size of a batch before compression, in bytes
	most     int      // bytes of a window
}

// eachRecord calls f for each record of an output batch. r is reused between calls.
func eachRecord(b *holdfastv1.OutputBatch, f func(i int, r *record) error) error {
	keys, values, headers := b.GetKeys(), b.GetValues(), b.GetHeaders()
	var r record
	for i, length := range b.GetKeyLengths() {
		r.key, r.nullKey, keys = cut(keys, length)
		r.value, r.nullValue, values = cut(values, b.ValueLengths[i])
		r.timestamp, r.headers = b.TimestampsMs[i], nil
		if len(headers) > 0 && int(headers[0].GetRecord()) == i {
			r.headers, headers = headers[0].GetHeaders(), headers[1:]
		}
		if err := f(i, &r); err != nil {
			return err
		}
	}
	return nil
}

// `add` distributes the records of an output batch to their partitions.
func (w *window) add(ctx context.Context, b *holdfastv1.OutputBatch) error {
	err := eachRecord(b, func(i int, r *record) error {
		at := w.next
		w.next.record++
		if len(w.without) > 0 && slices.Contains(w.without, at.record) {
			return nil
		}
		topic, explicit := 0, int32(-1)
		if len(b.Topics) > 0 {
			topic = int(b.Topics[i])
		}
		if len(b.Partitions) > 0 {
			explicit = b.Partitions[i]
		}
		partition, err := w.by[topic].partition(r.key, r.nullKey, explicit)
		if err != nil {
			return err
		}
		return w.record(topicPartition{topic, partition}, r, at)
	})
	if err != nil {
		return err
	}
	if w.bytes < w.most {
		return nil
	}
	return w.flush(ctx)
}

// cut splits the next value off the bytes of a column.
func cut(column []byte, length uint32) (value []byte, null bool, rest []byte) {
	if length == 0 {
		return nil, true, column
	}
	return column[:length-1], false, column[length-1:]
}

func (w *window) record(to topicPartition, r *record, at place) error {
	b := &w.builders[to.topic][to.partition]
	if b.records == nil {
		b.records = w.p.c.buffers.get()
	}
	if b.count > 0 && b.size()+r.room() > w.limit {
		if err := w.close(to, b); err != nil {
			return err
		}
	}
	if b.count == 0 {
		w.order = append(w.order, to)
	}
	before := len(b.records)
	b.add(r, at)
	w.bytes += len(b.records) - before
	return nil
}

// close finishes the batch of a builder.
func (w *window) close(at topicPartition, b *builder) error {
	if b.count == 0 {
		return nil
	}
	out := batch{at: at, records: b.count, places: b.places}
	sequence := w.p.sequences[at]
	var err error
	if out.bytes, err = w.encoder.encode(w.p.c.buffers.get(), b, w.p.pid, w.p.epoch, sequence); err != nil {
		return err
	}
	b.places = w.p.c.buffers.getPlaces()
	w.p.sequences[at] = nextSequence(sequence, out.records)
	w.closed = append(w.closed, out)
	if by := &w.by[at.topic]; by.sticky == at.partition {
		by.sticky = -1
	}
	return nil
}

// flush sends all collected records. It first adds new partitions to the transaction.
func (w *window) flush(ctx context.Context) error {
	for _, at := range w.order {
		if err := w.close(at, &w.builders[at.topic][at.partition]); err != nil {
			return err
		}
	}
	w.order, w.bytes = w.order[:0], 0
	var added []topicPartition
	seen := map[topicPartition]bool{}
	for _, b := range w.closed {
		if w.by[b.at.topic].nodes[b.at.partition] < 0 {
			return &stepError{step: "Produce", topic: w.topics[b.at.topic], err: kerr.LeaderNotAvailable}
		}
		if !w.p.added[b.at] && !seen[b.at] {
			seen[b.at] = true
			added = append(added, b.at)
		}
	}
	if len(added) > 0 {
		if err := w.p.addPartitions(ctx, w.topics, added); err != nil {
			return err
		}
	}
	batches := w.closed
	w.closed = nil
	return w.out.send(batches, func(at topicPartition) int32 { return w.by[at.topic].nodes[at.partition] })
}

// `release` returns the builders' buffers to the pools.
func (w *window) release() {
	for _, topic := range w.builders {
		for _, b := range topic {
			if b.records != nil {
				w.p.c.buffers.put(b.records)
			}
		}
	}
	w.builders = nil
}
