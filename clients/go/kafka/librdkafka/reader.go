package librdkafka

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// pollWait is how long one poll waits for a first record, in ms.
const pollWait = 50

// reader implements engine.Reader on top of librdkafka's events. librdkafka delivers one event for each record.
type reader struct {
	consumer *kafka.Consumer
	options  engine.ClientOptions
	closed   chan struct{}
	failed   error // of Add
	// mu guards splits, which the polling goroutine appends to.
	mu     sync.Mutex
	splits []source.Split
	index  map[partition]int
	left   int // number of splits that have not reached their stop offset
	at     []source.Position
}

type partition struct {
	topic  string
	number int32
}

func newReader(c *kafka.Consumer, o engine.ClientOptions) *reader {
	return &reader{consumer: c, options: o, closed: make(chan struct{}), index: map[partition]int{}}
}

// Close implements engine.Reader.
func (r *reader) Close() {
	defer close(r.closed)
	_ = r.consumer.Close() // there is nothing to commit or clean up
}

// Add implements engine.Reader.
func (r *reader) Add(splits []source.Split) {
	if more := r.take(splits); len(more) > 0 {
		r.failed = errors.Join(r.failed, r.consumer.IncrementalAssign(more))
	}
}

// take appends splits to the existing ones, and returns the partitions to assign to the consumer.
func (r *reader) take(splits []source.Split) (assign []kafka.TopicPartition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, sp := range splits {
		r.index[partition{sp.Topic, int32(sp.Partition)}] = len(r.splits)
		r.splits = append(r.splits, sp)
		r.at = append(r.at, sp.Start())
		if ended(sp, sp.StartOffset) {
			continue
		}
		r.left++
		assign = append(assign, kafka.TopicPartition{
			Topic: new(sp.Topic), Partition: int32(sp.Partition), Offset: kafka.Offset(sp.StartOffset),
		})
	}
	return assign
}

// HighWatermarks implements engine.Reader. librdkafka learns the end offsets from its fetches.
func (r *reader) HighWatermarks(dst []int64) []int64 {
	r.mu.Lock()
	splits := r.splits
	r.mu.Unlock()
	for _, sp := range splits {
		_, high, err := r.consumer.GetWatermarkOffsets(sp.Topic, int32(sp.Partition))
		if err != nil || high < 0 {
			high = -1
		}
		dst = append(dst, high)
	}
	return dst
}

// Positions implements engine.Reader.
func (r *reader) Positions(dst []source.Position) []source.Position {
	return append(dst, r.at...)
}

// Done implements engine.Reader.
func (r *reader) Done() bool { return r.left == 0 }

// Poll implements engine.Reader.
func (r *reader) Poll(ctx context.Context, b *source.Batch, most, maxBytes int) error {
	if r.failed != nil {
		return fmt.Errorf("%w: %w", engine.ErrFatal, r.failed)
	}
	wait := pollWait
	for b.Len() < most && b.Bytes() < maxBytes && ctx.Err() == nil {
		e := r.consumer.Poll(wait)
		if e == nil {
			return nil
		}
		if err := r.handle(b, e); err != nil {
			return err
		}
		if b.Len() > 0 {
			// Take the records that are already fetched, but wait for no more.
			wait = 0
		}
	}
	return nil
}

// `handle` processes one librdkafka event.
func (r *reader) handle(b *source.Batch, event kafka.Event) error {
	switch e := event.(type) {
	case *kafka.Message:
		if e.TopicPartition.Error != nil {
			return errorOf(e.TopicPartition.Error)
		}
		return r.append(b, e)
	case kafka.PartitionEOF:
		// The end may lie beyond the last record, because transaction markers, aborted records and compacted records also use
		// offsets. Their leader epoch is unknown.
		if i, ok := r.index[splitOf(kafka.TopicPartition(e))]; ok && int64(e.Offset) > r.at[i].NextOffset {
			return r.advance(i, source.Position{NextOffset: int64(e.Offset), LeaderEpoch: -1})
		}
	case kafka.OAuthBearerTokenRefresh:
		refresh(r.consumer, r.options)
	case kafka.Error:
		if e.Code() != kafka.ErrGroupAuthorizationFailed { // the group is unused, so access to it does not matter
			return brokerError(e)
		}
	}
	return nil
}

func (r *reader) append(b *source.Batch, m *kafka.Message) error {
	i, ok := r.index[splitOf(m.TopicPartition)]
	offset := int64(m.TopicPartition.Offset)
	if !ok || offset < r.at[i].NextOffset {
		return nil
	}
	entry := source.Entry{Split: i, Offset: offset, LeaderEpoch: -1, Key: m.Key, Value: m.Value}
	if m.TopicPartition.LeaderEpoch != nil {
		entry.LeaderEpoch = *m.TopicPartition.LeaderEpoch
	}
	if m.TimestampType != kafka.TimestampNotAvailable {
		entry.TimestampMillis = m.Timestamp.UnixMilli()
	}
	for _, h := range m.Headers {
		entry.Headers = append(entry.Headers, source.Header(h))
	}
	if !ended(r.splits[i], offset) {
		b.Append(entry)
	}
	return r.advance(i, source.Position{NextOffset: entry.Offset + 1, LeaderEpoch: entry.LeaderEpoch})
}

// advance moves a split's position. A split ends once all records before its stop offset have arrived. The last offsets before the
// stop offset may hold no records, so the reader may detect the end only when a later record arrives.
func (r *reader) advance(i int, to source.Position) error {
	sp := r.splits[i]
	switch {
	case ended(sp, r.at[i].NextOffset):
		return nil // it has ended
	case !ended(sp, to.NextOffset):
		r.at[i] = to
		return nil
	}
	to.NextOffset = sp.StopOffset
	r.at[i] = to
	r.left--
	if err := r.consumer.Pause([]kafka.TopicPartition{{Topic: new(sp.Topic), Partition: int32(sp.Partition)}}); err != nil {
		return fmt.Errorf("pause %s[%d] at its stop offset: %w", sp.Topic, sp.Partition, err)
	}
	return nil
}

func splitOf(tp kafka.TopicPartition) partition { return partition{*tp.Topic, tp.Partition} }

func errorOf(err error) error {
	var e kafka.Error
	if errors.As(err, &e) {
		return brokerError(e)
	}
	return err
}

// ended reports whether a split has reached its stop offset.
func ended(sp source.Split, offset int64) bool { return sp.Bounded && offset >= sp.StopOffset }
