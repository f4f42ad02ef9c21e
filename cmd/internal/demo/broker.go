package demo

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// retryPause is the time between two attempts to reach a broker, which may still be starting.
const retryPause = 50 * time.Millisecond

// ServeBroker runs a simulated Kafka broker until the context ends. Each topic has one partition, so its records stay in order. The
// broker has no logins, so the address must be on the loopback interface. `ready` gets that address once the broker listens.
func ServeBroker(ctx context.Context, address string, topics []string, ready func(address string)) error {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return fmt.Errorf("the address must be HOST:PORT: %w", err)
	}
	if !resolved.IP.IsLoopback() {
		return fmt.Errorf("the broker has no logins, so its host must be localhost or another loopback address, got %q", address)
	}
	listen := func(string, string) (net.Listener, error) { return net.Listen("tcp", resolved.String()) }
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.ListenFn(listen), kfake.SeedTopics(1, topics...))
	if err != nil {
		return fmt.Errorf("start the broker: %w", err)
	}
	defer broker.Close()
	ready(broker.ListenAddrs()[0])
	<-ctx.Done()
	return nil
}

// Topic is a topic on a broker that needs no login.
type Topic struct {
	Broker, Name string
	// Patience limits the wait for the broker, and for the records that a call must write or read.
	Patience time.Duration
}

// Write appends a record for each value, and returns when the broker has them all.
func (t Topic) Write(ctx context.Context, values []string) error {
	ctx, cancel := context.WithTimeout(ctx, t.Patience)
	defer cancel()
	client, err := t.connect(ctx, kgo.DefaultProduceTopic(t.Name), kgo.UnknownTopicRetries(0))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, kgo.StringRecord(value))
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write to the topic %q: %w", t.Name, err)
	}
	return nil
}

// Read prints the values of the first `count` committed records, one on each line. It waits for those that do not exist yet.
func (t Topic) Read(ctx context.Context, count int, w io.Writer) error {
	limited, cancel := context.WithTimeout(ctx, t.Patience)
	defer cancel()
	client, err := t.connect(limited, kgo.ConsumeTopics(t.Name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	for read := 0; read < count; {
		fetches := client.PollRecords(limited, count-read)
		for _, r := range fetches.Records() {
			if _, err := fmt.Fprintf(w, "%s\n", r.Value); err != nil {
				return err
			}
			read++
		}
		switch {
		case read == count:
		case ctx.Err() != nil:
			return ctx.Err()
		case limited.Err() != nil:
			return fmt.Errorf("expected %d records in the topic %q, but found %d within %s", count, t.Name, read, t.Patience)
		case fetches.Err() != nil:
			return fmt.Errorf("read the topic %q: %w", t.Name, fetches.Err())
		}
	}
	return nil
}

// connect returns a client once the broker answers.
func (t Topic) connect(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options, kgo.SeedBrokers(t.Broker), kgo.MetadataMinAge(retryPause))
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	for client.Ping(ctx) != nil {
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			client.Close()
			return nil, fmt.Errorf("no broker answers at %s; start one with `holdfast demo kafka`: %w", t.Broker, ctx.Err())
		}
	}
	return client, nil
}
