package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// broker is the Kafka of a measurement.
type broker struct {
	seeds      []string
	partitions int32
	client     *kgo.Client // whose records name their partition
	admin      *kadm.Client
}

// brokerPatience bounds a wait for Kafka in which nothing comes.
const brokerPatience = time.Minute

func openBroker(servers []string, partitions int32, more ...kgo.Opt) (*broker, error) {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(servers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MaxBufferedRecords(100_000), kgo.RecordDeliveryTimeout(brokerPatience), kgo.UnknownTopicRetries(-1),
	}, more...)...)
	if err != nil {
		return nil, fmt.Errorf("--bootstrap-servers %s: %w", strings.Join(servers, ","), err)
	}
	return &broker{seeds: servers, partitions: partitions, client: client, admin: kadm.NewClient(client)}, nil
}

func (b *broker) close() { b.client.Close() }

func (b *broker) servers() string { return strings.Join(b.seeds, ",") }

// topic makes a topic with a name that no other has.
func (b *broker) topic(ctx context.Context, word string) (string, error) {
	name := "holdfast-bench-" + word + "-" + rand.Text()[:8]
	if err := b.create(ctx, name); err != nil {
		return "", err
	}
	return name, nil
}

func (b *broker) create(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	r, err := b.admin.CreateTopic(ctx, b.partitions, -1, nil, name)
	if err == nil {
		err = r.Err
	}
	if err != nil {
		return fmt.Errorf("create topic %s at %s: %w", name, b.servers(), err)
	}
	return nil
}

// records returns how many a topic has that no transaction wrote, and of which none was removed.
func (b *broker) records(ctx context.Context, topic string) (n int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	ends, err := b.admin.ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return 0, fmt.Errorf("list the ends of topic %s: %w", topic, err)
	}
	ends.Each(func(o kadm.ListedOffset) { n += o.Offset })
	return n, nil
}

// remove removes a topic, if there is one.
func (b *broker) remove(topic string) {
	if topic == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), brokerPatience)
	defer cancel()
	_, _ = b.admin.DeleteTopic(ctx, topic) // at worst a topic with a telling name is left
}

// Values of records are their number, and when they were written in microseconds.
const (
	outputNumber = 12
	outputStamp  = 16
	outputBytes  = outputNumber + 1 + outputStamp
)

func appendOutput(to []byte, n int, at time.Time) []byte {
	return fmt.Appendf(to, "%0*d-%0*d", outputNumber, n, outputStamp, at.UnixMicro())
}

func parseOutput(value []byte) (n int, at time.Time, err error) {
	if len(value) != outputBytes {
		return 0, at, fmt.Errorf("the output is wrong: %q was never written", value)
	}
	n, err = strconv.Atoi(string(value[:outputNumber]))
	if err == nil {
		var us int64
		us, err = strconv.ParseInt(string(value[outputNumber+1:]), 10, 64)
		at = time.UnixMicro(us)
	}
	if err != nil {
		return 0, at, fmt.Errorf("the output is wrong: %q: %w", value, err)
	}
	return n, at, nil
}

// fill writes n records as fast as it goes.
func (b *broker) fill(ctx context.Context, topic string, n int) error {
	return b.fillWith(ctx, topic, n, appendOutput)
}

// fillWith is fill with values of its own.
func (b *broker) fillWith(ctx context.Context, topic string, n int, value func(to []byte, n int, at time.Time) []byte) error {
	now := time.Now()
	return b.fillRecords(ctx, topic, n, func(i int) *kgo.Record { return &kgo.Record{Value: value(nil, i, now)} })
}

// fillRecords is fill with records of its own.
func (b *broker) fillRecords(ctx context.Context, topic string, n int, record func(n int) *kgo.Record) error {
	var failed error // read behind Flush
	for i := range n {
		r := record(i)
		r.Topic, r.Partition = topic, int32(i)%b.partitions
		b.client.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				failed = err
			}
		})
	}
	if err := errors.Join(b.client.Flush(ctx), failed); err != nil {
		return fmt.Errorf("write topic %s: %w", topic, err)
	}
	return nil
}

// outputReader reads a topic as every reader of committed records.
type outputReader struct {
	b      *broker
	topic  string
	client *kgo.Client
	next   map[int32]int64
}

func (b *broker) read(topic string) (*outputReader, error) {
	from := map[int32]kgo.Offset{}
	for p := range b.partitions {
		from[p] = kgo.NewOffset().At(0)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.seeds...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
	return &outputReader{b: b, topic: topic, client: client, next: map[int32]int64{}}, err
}

// until reads n more records.
func (r *outputReader) until(ctx context.Context, n int, add func(n int, written time.Time) error) error {
	for left := n; left > 0; {
		got, err := r.poll(ctx, add)
		if err != nil {
			return err
		}
		if got == 0 {
			return fmt.Errorf("%d of %d records do not come", left, n)
		}
		left -= got
	}
	return nil
}

// poll reads what is there, and waits for it. What comes without a record counts, too,
// as long as it comes.
func (r *outputReader) poll(ctx context.Context, add func(n int, written time.Time) error) (records int, err error) {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	for records == 0 && ctx.Err() == nil && err == nil {
		fetches := r.client.PollFetches(ctx)
		fetches.EachRecord(func(rec *kgo.Record) {
			r.next[rec.Partition] = rec.Offset + 1
			if rec.Attrs.IsControl() || err != nil {
				return
			}
			records++
			n, at, e := parseOutput(rec.Value)
			if err = e; err == nil {
				err = add(n, at)
			}
		})
		if fetchErr := fetches.Err(); err == nil && fetchErr != nil && ctx.Err() == nil {
			err = fmt.Errorf("read topic %s: %w", r.topic, fetchErr)
		}
	}
	return records, err
}

// rest reads what else there is to be seen: that something was written twice may come
// behind everything else.
func (r *outputReader) rest(ctx context.Context, add func(n int, written time.Time) error) error {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	ends, err := r.b.admin.ListCommittedOffsets(ctx, r.topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return fmt.Errorf("list the ends of topic %s: %w", r.topic, err)
	}
	behind := func() bool {
		for p, o := range ends[r.topic] {
			if r.next[p] < o.Offset {
				return true
			}
		}
		return false
	}
	for behind() {
		short, stop := context.WithTimeout(ctx, time.Second)
		_, err := r.poll(short, add)
		stop()
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
