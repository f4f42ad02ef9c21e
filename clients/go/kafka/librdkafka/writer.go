package librdkafka

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

const (
	// fullBytes is the number of bytes queued for librdkafka at which a writer reports that it is full.
	fullBytes = 1 << 20
	// refusedFor is how long the writer tolerates a rejected login before it fails the attempt. When secrets are rotated, the
	// brokers learn of the change at different times.
	refusedFor = 10 * time.Second
	// queueRetry is how long to wait before retrying when librdkafka's own queue is full.
	queueRetry = 5 * time.Millisecond
)

// writer writes the records of one attempt. The attempt's goroutine queues batches, the `send` method passes the queued records to
// librdkafka, and the `reports` method counts the records that the broker has confirmed.
type writer struct {
	*engine.Generations // of records
	producer            *kafka.Producer
	options             engine.WriterOptions
	done                chan struct{} // closed by Close
	sent                chan struct{} // send has ended
	reported            chan struct{} // reports has ended

	wake  chan struct{}
	mu    sync.Mutex
	queue []job
	waits int // bytes in queue
}

// job is a batch that waits for librdkafka.
type job struct {
	batch      sink.Batch
	generation uint64
}

func newWriter(p *kafka.Producer, options engine.WriterOptions) *writer {
	return &writer{
		Generations: engine.NewGenerations(options.Notify), producer: p, options: options,
		done: make(chan struct{}), sent: make(chan struct{}), reported: make(chan struct{}), wake: make(chan struct{}, 1),
	}
}

// Write implements sink.Writer.
func (w *writer) Write(b sink.Batch) error {
	if len(b) == 0 {
		return nil
	}
	n := 0
	var r sink.Record
	for rest := b; len(rest) > 0; n++ {
		var err error
		if rest, err = rest.Next(&r); err != nil {
			return err
		}
	}
	generation := w.Add(n)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, job{append(sink.Batch(nil), b...), generation})
	w.waits += len(b)
	w.poke()
	return nil
}

func (w *writer) poke() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Full implements sink.Writer.
func (w *writer) Full() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waits >= fullBytes
}

// send passes batches to librdkafka in order, and waits while librdkafka's queue is full.
func (w *writer) send() {
	defer close(w.sent)
	for {
		w.mu.Lock()
		var j job
		if len(w.queue) > 0 {
			j = w.queue[0]
		}
		w.mu.Unlock()
		if j.batch == nil {
			select {
			case <-w.wake:
				continue
			case <-w.done:
				return
			}
		}
		if !w.produce(j) {
			return
		}
		w.mu.Lock()
		wasFull := w.waits >= fullBytes
		w.queue[0] = job{}
		w.queue = w.queue[1:]
		w.waits -= len(j.batch)
		isFull := w.waits >= fullBytes
		w.mu.Unlock()
		if wasFull && !isFull {
			w.options.Notify()
		}
	}
}

// produce passes a batch to librdkafka. It returns false if the writer is closed or has failed.
func (w *writer) produce(j job) bool {
	var r sink.Record
	generation := any(j.generation) // allocate once, not for each record
	for rest := j.batch; len(rest) > 0; {
		var err error
		if rest, err = rest.Next(&r); err != nil {
			w.Fail(err)
			return false
		}
		m := w.message(&r)
		m.Opaque = generation
		for {
			err := w.producer.Produce(m, nil)
			if err == nil {
				break
			}
			var e kafka.Error
			if !errors.As(err, &e) || e.Code() != kafka.ErrQueueFull {
				w.Fail(w.options.NotWritten(topicOf(m), err))
				return false
			}
			select {
			case <-time.After(queueRetry):
			case <-w.done:
				return false
			}
		}
	}
	return true
}

func (w *writer) message(r *sink.Record) *kafka.Message {
	topic := &w.options.Topic
	if r.Topic != "" {
		topic = &r.Topic
	}
	m := &kafka.Message{
		TopicPartition: kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionAny},
		Key:            r.Key, Value: r.Value, Timestamp: r.Timestamp,
	}
	if r.Partition != nil {
		m.TopicPartition.Partition = *r.Partition
	}
	for _, h := range r.Headers {
		m.Headers = append(m.Headers, kafka.Header{Key: h.Key, Value: h.Value})
	}
	return m
}

// `reports` counts the records that the broker has confirmed, until the producer is closed.
func (w *writer) reports() {
	defer close(w.reported)
	var refused *time.Timer // started when a login is rejected
	defer func() { stop(refused) }()
	for e := range w.producer.Events() {
		switch e := e.(type) {
		case *kafka.Message:
			if e.TopicPartition.Error != nil {
				w.Fail(w.options.NotWritten(topicOf(e), e.TopicPartition.Error))
				continue
			}
			refused = stop(refused)
			g, _ := e.Opaque.(uint64)
			w.Done(g)
		case kafka.OAuthBearerTokenRefresh:
			refresh(w.producer, w.options.ClientOptions)
		case kafka.Error:
			if e.IsFatal() {
				w.Fail(w.options.NotWritten("", e))
				continue
			}
			if e.Code() == kafka.ErrAuthentication && refused == nil {
				refused = time.AfterFunc(refusedFor, func() { w.refuse(e) })
			}
			w.options.NoAnswer(e)
		}
	}
}

func stop(t *time.Timer) *time.Timer {
	if t != nil {
		t.Stop()
	}
	return nil
}

// refuse fails the attempt after a rejected login, if any records are waiting.
func (w *writer) refuse(e kafka.Error) {
	if w.producer.Len() > 0 {
		w.Fail(fmt.Errorf("%w: %w", sink.ErrPermanent, w.options.NotWritten("", fmt.Errorf("the brokers refuse the login: %w", brokerError(e)))))
	}
}

func topicOf(m *kafka.Message) string {
	if m.TopicPartition.Topic == nil {
		return ""
	}
	return *m.TopicPartition.Topic
}

// Close implements sink.Writer. It drops unwritten records. An attempt that ends normally has already waited until all records were
// written.
func (w *writer) Close() error {
	if !w.End() {
		return engine.ErrClosed
	}
	close(w.done)
	<-w.sent
	// Nothing may be sent after the attempt has ended.
	err := w.producer.Purge(kafka.PurgeQueue | kafka.PurgeInFlight | kafka.PurgeNonBlocking)
	w.producer.Close()
	<-w.reported
	return err
}
