package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/nexmark/generator"
	"github.com/holdfast-io/holdfast/integration/nexmark/oracle"
)

// startKafka starts a broker on free ports with its data in dir. It returns the broker's address and a function that ends it.
func startKafka(ctx context.Context, root, dir string) (servers string, stop func() error, err error) {
	port, err := freeKafkaPort()
	if err != nil {
		return "", nil, err
	}
	script, where := filepath.Join(root, "integration", "kafka", "kafka.sh"), []string{"--port", strconv.Itoa(port), "--dir", dir}
	stop = func() error {
		_, err := output(context.Background(), root, nil, append([]string{script, "down", "--hard", "--clean"}, where...)...)
		return err
	}
	if servers, err = output(ctx, root, nil, append([]string{script, "up"}, where...)...); err != nil {
		return "", nil, errors.Join(err, stop())
	}
	return servers, stop, nil
}

// freeKafkaPort returns a port for the broker. Its controller listens 100 ports higher.
func freeKafkaPort() (int, error) {
	const from, until = 10_000, 11_900 // below the ports of local clusters
	free := func(port int) bool {
		l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
		return err == nil && l.Close() == nil
	}
	for range 100 {
		if port := from + rand.IntN(until-from); free(port) && free(port+100) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("found no free ports for Kafka between %d and %d; give the address of a broker with -kafka", from, until)
}

// input is a topic or a file with events, and the results that the queries must have over it.
type input struct {
	topic, file string
	// expected has the results of one job.
	expected map[string]oracle.Result
}

// prepare writes an input, and computes the results of the queries.
func (b *bench) prepare(ctx context.Context, o inputKey, queries []string) (*input, error) {
	if o.orders != "" {
		return b.prepareOrders(ctx, o, queries)
	}
	in := &input{topic: "nexmark-" + strconv.FormatInt(o.Events, 10), expected: map[string]oracle.Result{}}
	if o.Large {
		in.topic += "-large"
	}
	if o.Even {
		in.topic += "-even"
	}
	all := oracle.New()
	var persons [][]byte
	for event, text := range generator.Events(o.Options) {
		all.Add(event)
		if event.Kind == generator.Person {
			persons = append(persons, text)
		}
	}
	for _, query := range queries {
		if _, done := in.expected[query]; !done {
			in.expected[query] = all.Expect(query)
		}
	}
	if slices.Contains(queries, "table") || slices.Contains(queries, "as-of") {
		if err := b.preparePersons(ctx, in.topic+"-persons", persons); err != nil {
			return nil, err
		}
	}
	return in, fill(ctx, b.servers, in.topic, o.Events, func(produce func([]byte)) {
		for _, text := range generator.Events(o.Options) {
			produce(text)
		}
	})
}

// preparePersons writes the persons of an input to a topic of their own, which the table joins read as their table.
func (b *bench) preparePersons(ctx context.Context, topic string, persons [][]byte) error {
	return fill(ctx, b.servers, topic, int64(len(persons)), func(produce func([]byte)) {
		for _, text := range persons {
			produce(text)
		}
	})
}

// fill creates a topic with the n values that generate produces, unless an earlier run has done so.
func fill(ctx context.Context, servers, topic string, n int64, generate func(produce func([]byte))) error {
	fmt.Fprintln(os.Stderr, "preparing", topic)
	client, err := kgo.NewClient(kgo.SeedBrokers(servers), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.ProducerBatchMaxBytes(256<<10), kgo.MaxBufferedRecords(50_000))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err = admin.CreateTopic(ctx, generator.Partitions, 1, nil, topic); errors.Is(err, kerr.TopicAlreadyExists) {
		return checkLength(ctx, admin, topic, n)
	} else if err != nil {
		return fmt.Errorf("create the topic %s: %w", topic, err)
	}
	produced, i := kgo.AbortingFirstErrPromise(client), 0
	generate(func(value []byte) {
		client.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(i % generator.Partitions), Value: value}, produced.Promise())
		i++
	})
	if err := errors.Join(client.Flush(ctx), produced.Err()); err != nil {
		return fmt.Errorf("fill the topic %s: %w", topic, err)
	}
	return checkLength(ctx, admin, topic, n)
}

// checkLength finds a topic that an interrupted run has left incomplete.
func checkLength(ctx context.Context, admin *kadm.Client, topic string, events int64) error {
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return fmt.Errorf("look up the end of the topic %s: %w", topic, err)
	}
	var records int64
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	if records != events {
		return fmt.Errorf("expected %d records in the topic %s, found %d; delete the topic and try again", events, topic, records)
	}
	return nil
}
