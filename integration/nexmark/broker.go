package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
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

// input is a topic with events, and the results that the queries must have over it.
type input struct {
	topic    string
	expected map[string]oracle.Result
}

// prepare fills the topic for the options unless an earlier run has done so, and computes the results of the queries.
func prepare(ctx context.Context, servers string, o generator.Options, queries []string) (*input, error) {
	in := &input{topic: "nexmark-" + strconv.FormatInt(o.Events, 10), expected: map[string]oracle.Result{}}
	if o.Large {
		in.topic += "-large"
	}
	if o.Even {
		in.topic += "-even"
	}
	fmt.Fprintln(os.Stderr, "preparing", in.topic)
	client, err := kgo.NewClient(kgo.SeedBrokers(servers), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.ProducerBatchMaxBytes(256<<10), kgo.MaxBufferedRecords(50_000))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err = admin.CreateTopic(ctx, generator.Partitions, 1, nil, in.topic)
	exists := errors.Is(err, kerr.TopicAlreadyExists)
	if err != nil && !exists {
		return nil, fmt.Errorf("create the topic %s: %w", in.topic, err)
	}
	o.Large = o.Large && !exists // the oracle needs no details
	all, produced, i := oracle.New(), kgo.AbortingFirstErrPromise(client), 0
	for event, text := range generator.Events(o) {
		all.Add(event)
		if !exists {
			client.Produce(ctx, &kgo.Record{Topic: in.topic, Partition: int32(i % generator.Partitions), Value: text}, produced.Promise())
		}
		i++
	}
	if err := errors.Join(client.Flush(ctx), produced.Err()); err != nil {
		return nil, fmt.Errorf("fill the topic %s: %w", in.topic, err)
	}
	for _, query := range queries {
		if _, done := in.expected[query]; !done {
			in.expected[query] = all.Expect(query)
		}
	}
	return in, checkLength(ctx, admin, in.topic, o.Events)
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
