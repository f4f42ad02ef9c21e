package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// batchRoom is the maximum overhead of a batch with one record, in addition to the record's key, value and headers.
	batchRoom = 100
	// askTimeout is the timeout of a request for a topic's settings, such as its maximum message size. Writes to the topic wait for
	// the maximum size.
	askTimeout = 5 * time.Second
)

// batchSizes chooses the maximum batch size, in bytes, for each topic. A topic with an unusually low size limit can reject a batch
// of ordinary records, and franz-go does not split a rejected batch. The sink therefore asks the brokers for the topic's limit. If
// that request is not permitted and a batch is rejected, the next attempt uses smaller batches.
type batchSizes struct {
	learned *learnedSizes
	usual   int32
	asked   *kgo.Client // that asks topics
	// compressed is set if batches are compressed. Brokers then compare the topic's limit with the compressed size, whereas
	// franz-go compares its batch limit with the uncompressed size.
	compressed bool

	mu     sync.Mutex
	limits map[string]int32 // max.message.bytes by topic, or 0 if unknown
	bounds map[string]int32
	told   string // of timestamps
}

// learnedSizes holds the batch sizes that a sink's attempts have learned from rejected batches.
type learnedSizes struct {
	mu sync.Mutex
	by map[string]int32
}

func newBatchSizes(learned *learnedSizes, usual int32, compressed bool, asked *kgo.Client) *batchSizes {
	return &batchSizes{learned: learned, usual: usual, compressed: compressed, asked: asked, limits: map[string]int32{}, bounds: map[string]int32{}}
}

// `of` returns the batch size limit for a topic. franz-go calls this method after each lookup of the topic.
func (b *batchSizes) of(topic string) int32 {
	if topic == "" { // franz-go passes no topic while it validates its options
		return b.usual
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	bound, known := b.bounds[topic]
	if known {
		return bound
	}
	bound = b.usual
	if limit := b.ask(topic); limit > 0 {
		b.limits[topic], bound = limit, min(bound, limit)
	}
	b.learned.mu.Lock()
	if n := b.learned.by[topic]; n > 0 {
		bound = min(bound, n)
	}
	b.learned.mu.Unlock()
	b.bounds[topic] = bound
	return bound
}

// ask returns the max.message.bytes of a topic, or 0 if the brokers do not report it.
func (b *batchSizes) ask(topic string) int32 {
	if b.compressed {
		return 0
	}
	n, _ := strconv.ParseInt(b.setting(topic, "max.message.bytes"), 10, 32) // 0 if it is no number
	return int32(n)
}

// setting returns a configuration value of a topic, or "" if the brokers do not report it.
func (b *batchSizes) setting(topic, name string) string {
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = kmsg.ConfigResourceTypeTopic, topic, []string{name}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, r)
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, b.asked)
	if err != nil {
		return ""
	}
	for _, r := range resp.Resources {
		for _, c := range r.Configs {
			if c.Name == name && c.Value != nil {
				return *c.Value
			}
		}
	}
	return ""
}

// misdated builds the error for a record whose timestamp the topic has rejected. The error names the timestamp and the topic
// setting that forbids the timestamp.
func (b *batchSizes) misdated(r *kgo.Record, at time.Time, err error) error {
	name := "message.timestamp.before.max.ms"
	if at.After(time.Now()) {
		name = "message.timestamp.after.max.ms"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.told == "" { // ask only once, because every record of the batch has this error
		b.told = name
		if v := b.setting(r.Topic, name); v != "" {
			b.told += ", which is " + v
		}
	}
	return fmt.Errorf("a record for partition %d has the timestamp %s; raise the topic's %s: %w", r.Partition, at.UTC().Format("2006-01-02T15:04:05.000Z"), b.told, err)
}

// `refused` handles a batch that the broker rejected as too large. If a single record is too large, the returned error identifies
// that record. If only the batch is too large, the next attempt uses smaller batches.
func (b *batchSizes) refused(r *kgo.Record, err error) error {
	if !errors.Is(err, kerr.MessageTooLarge) && !errors.Is(err, kerr.RecordListTooLarge) {
		return err
	}
	size := int32(min(recordBytes(r)+batchRoom, most))
	bound := b.of(r.Topic)
	b.mu.Lock()
	limit := b.limits[r.Topic]
	b.mu.Unlock()
	switch guessed := limit == 0 && bound < b.usual; {
	case limit > 0 && size > limit:
		return fmt.Errorf("a record for partition %d has %d bytes, but the topic's max.message.bytes is %d: %w", r.Partition, size-batchRoom, limit, err)
	case size > bound && !guessed:
		return fmt.Errorf("a record for partition %d has %d bytes, but message.max.bytes of the sink is %d: %w", r.Partition, size-batchRoom, bound, err)
	case size <= bound && 2*int64(size) > int64(bound): // it was alone
		return fmt.Errorf("a record for partition %d has %d bytes, which is more than the topic accepts; raise its max.message.bytes: %w", r.Partition, size-batchRoom, err)
	}
	b.learned.mu.Lock()
	defer b.learned.mu.Unlock()
	if n := b.learned.by[r.Topic]; n == 0 || n == bound || n < size {
		b.learned.by[r.Topic] = max(bound/8, size, leastBatch)
	}
	return fmt.Errorf("batches of %d bytes are larger than the topic accepts; the next attempt uses smaller batches: %w", bound, err)
}

// leastBatch is the smallest batch size limit that franz-go accepts.
const leastBatch = 512

// `most` caps a record's computed size, so that the size fits in an int32.
const most = 1 << 30

func recordBytes(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value) + 10
	}
	return n
}

// close closes the client that asks for topic settings.
func (b *batchSizes) close() { b.asked.Close() }
