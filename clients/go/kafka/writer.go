package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// The default limits on unconfirmed output. A writer that reaches either limit reports that it is full. The limits are high enough
// to cover several round trips to the brokers.
const (
	usualQueueRecords = 100_000
	usualQueueBytes   = 32 << 20
)

// `writer` writes the records of one attempt, using franz-go's producer.
type writer struct {
	*engine.Generations // of batches
	sink                *Sink
	kafka               *kgo.Client
	connects            *connects
	free                sync.Pool // of *pending
	limits              kafkaconf.Produce
	sizes               *batchSizes
	overdue             *time.Timer

	waiting sync.Mutex
	waits   kafkaconf.Queue
	// `oldest` and `newest` are the two ends of the list of unconfirmed batches. The list is in write order.
	oldest, newest *pending
}

// `pending` is a batch whose records have not all been confirmed. It is reused.
type pending struct {
	w          *writer
	raw        sink.Batch
	records    []kgo.Record
	left       atomic.Int64
	failed     atomic.Bool
	generation uint64
	promise    func(*kgo.Record, error) // answered, made once

	written       time.Time
	before, after *pending // that wait, too
}

// newProducer creates a franz-go producer without connecting.
func newProducer(s *Sink, more ...kgo.Opt) (*kgo.Client, kafkaconf.Produce, error) {
	properties := maps.Clone(s.properties)
	delete(properties, engineProperty)
	opts, limits, err := kafkaconf.Producer(properties, s.token.option, s.dial.option)
	if err != nil {
		return nil, limits, fmt.Errorf("%w: %w", sink.ErrPermanent, err)
	}
	k, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, limits, fmt.Errorf("%w: %w: %w", sink.ErrPermanent, kafkaconf.ErrNotUnderstood, withoutSecrets(err, s.properties))
	}
	return k, limits, nil
}

func openColumnar(s *Sink, options sink.OpenOptions) (sink.Writer, error) {
	waits := engine.NewGenerations(options.Notify)
	c := &connects{sink: s, log: options.Logger, fail: waits.Fail}
	asks, limits, err := newProducer(s)
	if err != nil {
		return nil, err
	}
	sizes := newBatchSizes(s.sizes, limits.Batch, limits.Compressed, asks)
	k, _, err := newProducer(s, kgo.WithHooks(c), kgo.ProducerBatchMaxBytesFn(sizes.of))
	if err != nil {
		sizes.close()
		return nil, err
	}
	limits.Queue.Records = cmp.Or(limits.Queue.Records, usualQueueRecords)
	limits.Queue.Bytes = cmp.Or(limits.Queue.Bytes, usualQueueBytes)
	w := &writer{Generations: waits, sink: s, kafka: k, connects: c, limits: limits, sizes: sizes}
	w.overdue = time.AfterFunc(time.Hour, w.watch) // reset below: watch needs the field
	w.overdue.Reset(limits.Timeout)
	w.free.New = func() any {
		p := &pending{w: w}
		p.promise = p.answered
		return p
	}
	return w, nil
}

// Write implements sink.Writer.
func (w *writer) Write(b sink.Batch) error {
	p := w.free.Get().(*pending)
	p.raw = append(p.raw[:0], b...)
	p.records = p.records[:0]
	var r sink.Record
	for rest := p.raw; len(rest) > 0; {
		var err error
		if rest, err = rest.Next(&r); err != nil {
			return err
		}
		p.records = append(p.records, w.record(&r))
	}
	if len(p.records) == 0 {
		return nil
	}
	p.left.Store(int64(len(p.records)))
	p.generation = w.Add(1)
	w.wait(p)
	for i := range p.records {
		w.kafka.Produce(context.Background(), &p.records[i], p.promise)
	}
	return nil
}

func (w *writer) record(r *sink.Record) kgo.Record {
	out := kgo.Record{Topic: cmp.Or(r.Topic, w.sink.topic()), Partition: -1, Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}
	if r.Partition != nil {
		out.Partition = *r.Partition
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	return out
}

// `answered` is the callback that franz-go calls when a record has been confirmed or has failed. The calls are sequential.
func (p *pending) answered(r *kgo.Record, err error) {
	w := p.w
	if err != nil {
		p.failed.Store(true)
		if errors.Is(err, kerr.InvalidTimestamp) {
			err = w.sizes.misdated(r, p.farthest(r), err)
		}
		w.Fail(w.sink.notWritten(r.Topic, w.sizes.refused(r, err)))
	}
	if p.left.Add(-1) > 0 {
		return
	}
	if p.failed.Load() {
		return // the batch's generation never becomes safe, and a request may still refer to the batch
	}
	room, generation := w.settle(p), p.generation
	w.free.Put(p)
	w.Done(generation)
	if room {
		w.Notify()
	}
}

// farthest guesses which timestamp made a broker reject r. Among the batch's records with the same destination as r, it returns the
// timestamp that is farthest from now. Brokers reject all records that were sent together, and franz-go does not say which record
// was at fault.
func (p *pending) farthest(r *kgo.Record) time.Time {
	worst, now := r.Timestamp, time.Now()
	var one sink.Record
	for rest := p.raw; len(rest) > 0; {
		var err error
		if rest, err = rest.Next(&one); err != nil {
			break // Write has read all of it
		}
		elsewhere := cmp.Or(one.Topic, p.w.sink.topic()) != r.Topic || one.Partition != nil && *one.Partition != r.Partition
		if !elsewhere && !one.Timestamp.IsZero() && one.Timestamp.Sub(now).Abs() > worst.Sub(now).Abs() {
			worst = one.Timestamp
		}
	}
	return worst
}

// `wait` appends a batch to the list of unconfirmed batches.
func (w *writer) wait(p *pending) {
	w.waiting.Lock()
	defer w.waiting.Unlock()
	w.waits.Records += len(p.records)
	w.waits.Bytes += len(p.raw)
	p.written, p.before, p.after = time.Now(), w.newest, nil
	if p.before == nil {
		w.oldest = p
	} else {
		p.before.after = p
	}
	w.newest = p
}

// settle removes a batch from the list of unconfirmed batches. The result `room` is true if the writer was full and can now accept
// records again.
func (w *writer) settle(p *pending) (room bool) {
	w.waiting.Lock()
	defer w.waiting.Unlock()
	wasFull := w.full()
	w.waits.Records -= len(p.records)
	w.waits.Bytes -= len(p.raw)
	if p.before == nil {
		w.oldest = p.after
	} else {
		p.before.after = p.after
	}
	if p.after == nil {
		w.newest = p.before
	} else {
		p.after.before = p.before
	}
	return wasFull && !w.full()
}

func (w *writer) full() bool {
	return w.waits.Records >= w.limits.Queue.Records || w.waits.Bytes >= w.limits.Queue.Bytes
}

// watch ends the attempt when a record has waited for too long.
func (w *writer) watch() {
	w.waiting.Lock()
	age, topic := time.Duration(0), ""
	if w.oldest != nil {
		age, topic = time.Since(w.oldest.written), w.oldest.records[0].Topic
	}
	w.waiting.Unlock()
	switch {
	case w.Closed():
	case age >= w.limits.Timeout:
		err := fmt.Errorf("the brokers did not confirm the record within %s (message.timeout.ms)", w.limits.Timeout)
		if last := w.connects.last(); last != nil {
			err = fmt.Errorf("%w; the last connection failed: %w", err, last)
		}
		w.Fail(w.sink.notWritten(topic, err))
	default:
		w.overdue.Reset(w.limits.Timeout - age)
	}
}

// Full implements sink.Writer.
func (w *writer) Full() bool {
	w.waiting.Lock()
	defer w.waiting.Unlock()
	return w.full()
}

// Close implements sink.Writer. It drops unwritten records. An attempt that ends normally has already waited until all records were
// written.
func (w *writer) Close() error {
	if !w.End() {
		return engine.ErrClosed
	}
	w.overdue.Stop()
	w.kafka.Close()
	w.sizes.close()
	return nil
}

// `connects` is a hook that logs unreachable brokers, at most every 10 s.
type connects struct {
	sink *Sink
	log  *slog.Logger

	fail func(error) // ends the attempt

	mu   sync.Mutex
	err  error // of the last connection
	said time.Time
	// `refused` tracks how long the login has been rejected.
	refused trouble
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *connects) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
	switch {
	case !kafkaconf.RefusedLogin(err):
		c.refused = trouble{}
	case c.refused.lasts(loginRefusedFor):
		c.fail(fmt.Errorf("%w: %s refuses the login: %w", sink.ErrPermanent, c.sink.properties["bootstrap.servers"], withoutSecrets(err, c.sink.properties)))
	}
	if err != nil && time.Since(c.said) >= logEvery {
		c.said = time.Now()
		c.sink.noAnswer(c.log, err)
	}
}

func (c *connects) last() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}
