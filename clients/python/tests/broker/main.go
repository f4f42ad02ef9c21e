// Command broker is the Kafka of the Python client's tests: a fake cluster on loopback that makes the mistakes that
// it is told to make. It ends with its standard input.
//
// Each line of the input is a command, answered by a line:
//
//	fault KEY ERROR COUNT TOPLEVEL   the next COUNT requests of the key fail with the error (-1: all)
//	sleep                            the coordinators of groups wait for a write when they are asked for stable offsets
//	slow KEY MS                      requests of the key are answered so much later
//	lead TOPIC PARTITION NODE        the broker of that number becomes the partition's leader
//	hang NODE                        that broker never answers for records or offsets again
//	cut TOPIC PARTITION OFFSET       the partition was truncated, and has another leader
//	damage TOPIC                     a batch comes that says it is compressed, and is not
//	count KEY                        how many requests of the key there were
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"math"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// broker is the cluster and what it was told.
type broker struct {
	*kfake.Cluster
	seen [128]atomic.Int64
	// ends are the offsets after the last records of all former epochs, by topic and partition.
	ends sync.Map
}

func main() {
	port := flag.Int("port", 0, "port of the one broker; 0 makes two on free ports")
	data := flag.String("data", "", "directory that outlives the process")
	token := flag.String("oauth", "", "the only token that SASL/OAUTHBEARER takes")
	flag.Parse()
	options := []kfake.Opt{kfake.NumBrokers(2), kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(4)}
	if *port != 0 {
		options = append(options, kfake.NumBrokers(1), kfake.Ports(*port))
	}
	if *data != "" {
		options = append(options, kfake.DataDir(*data))
	}
	c, err := fakekafka.New(options...)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	b := &broker{Cluster: c}
	b.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.seen[r.Key()].Add(1)
		return nil, nil, false
	})
	if *token != "" {
		b.takeToken(*token)
	}
	if err := b.knowEpochs(); err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(b.ListenAddrs(), ","))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		answer, err := b.obey(lines.Text())
		if err != nil {
			answer = err.Error()
		}
		fmt.Println(answer)
	}
}

// obey carries out one command.
func (b *broker) obey(line string) (answer string, err error) {
	var name, topic string
	var partition, count int
	var number int64
	var top bool
	command, rest, _ := strings.Cut(line, " ")
	switch command {
	case "fault":
		if _, err = fmt.Sscan(rest, &name, &number, &count, &top); err == nil {
			fault, _ := errors.AsType[*kerr.Error](kerr.ErrorForCode(int16(number)))
			b.Fault(kfake.Fault{Keys: []kmsg.Key{keyOf(name)}, Err: fault, Count: count, TopLevel: top})
		}
	case "sleep":
		b.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.NotCoordinator, Count: -1, When: func(r kmsg.Request) bool {
			return r.(*kmsg.OffsetFetchRequest).RequireStable
		}})
	case "slow":
		if _, err = fmt.Sscan(rest, &name, &number); err == nil {
			b.ControlKey(keyOf(name).Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				b.SleepControl(func() { time.Sleep(time.Duration(number) * time.Millisecond) })
				return nil, nil, false
			})
		}
	case "lead":
		if _, err = fmt.Sscan(rest, &topic, &partition, &number); err == nil {
			err = b.MoveTopicPartition(topic, int32(partition), int32(number))
		}
	case "hang":
		if _, err = fmt.Sscan(rest, &number); err == nil {
			b.hang(int32(number))
		}
	case "cut":
		if _, err = fmt.Sscan(rest, &topic, &partition, &number); err == nil {
			err = b.cut(topic, int32(partition), number)
		}
	case "damage":
		err = b.damage(rest)
	case "count":
		return fmt.Sprint(b.seen[keyOf(rest)].Load()), nil
	default:
		err = errors.New("no such command: " + line)
	}
	return "ok", err
}

// keyOf finds the key of a kind of requests by its name.
func keyOf(name string) kmsg.Key {
	for key := range kmsg.Key(128) {
		if key.Name() == name {
			return key
		}
	}
	log.Fatalf("no requests are called %q", name)
	return -1
}

// hang keeps the connections of a broker open, and answers nothing of its partitions.
func (b *broker) hang(node int32) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets} {
		b.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			if b.CurrentNode() == node {
				b.SleepControl(func() { time.Sleep(time.Hour) })
			}
			return nil, nil, false
		})
	}
}

// cut lets every epoch so far end at an offset, and another leader say so.
func (b *broker) cut(topic string, partition int32, end int64) error {
	b.ends.Store(fmt.Sprint(topic, partition), end)
	return b.MoveTopicPartition(topic, partition, 1-b.LeaderFor(topic, partition))
}

// damage writes a batch with one record that nobody can read.
func (b *broker) damage(topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.ListenAddrs()...))
	if err != nil {
		return err
	}
	defer client.Close()
	const gzip, overhead, beforeSum = 1, 12, 21
	batch := kmsg.RecordBatch{Magic: 2, Attributes: gzip, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: []byte("damaged")}
	batch.Length = int32(len(batch.AppendTo(nil)) - overhead)
	batch.CRC = int32(crc32.Checksum(batch.AppendTo(nil)[beforeSum:], crc32.MakeTable(crc32.Castagnoli)))
	part, to, req := kmsg.NewProduceRequestTopicPartition(), kmsg.NewProduceRequestTopic(), kmsg.NewPtrProduceRequest()
	part.Records = batch.AppendTo(nil)
	to.Topic, to.TopicID, to.Partitions = topic, b.TopicInfo(topic).TopicID, []kmsg.ProduceRequestTopicPartition{part}
	req.Acks, req.TimeoutMillis, req.Topics = -1, 1000, []kmsg.ProduceRequestTopic{to}
	answer, err := client.Broker(int(b.LeaderFor(topic, 0))).Request(context.Background(), req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// knowEpochs answers OffsetForLeaderEpoch in the version that librdkafka speaks, which the fake cluster does not.
func (b *broker) knowEpochs() error {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.ListenAddrs()...))
	if err != nil {
		return err
	}
	defer client.Close()
	known, err := kmsg.NewPtrApiVersionsRequest().RequestWith(context.Background(), client)
	if err != nil {
		return err
	}
	b.ControlKey(kmsg.ApiVersions.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.GetVersion() > 3 {
			return nil, nil, false
		}
		b.KeepControl()
		answer := r.ResponseKind().(*kmsg.ApiVersionsResponse)
		for _, key := range known.ApiKeys {
			switch kmsg.Key(key.ApiKey) {
			case kmsg.OffsetForLeaderEpoch:
				key.MinVersion = 2
			case kmsg.SASLHandshake:
				key.MinVersion = 0 // without which older clients do not believe in it
			}
			answer.ApiKeys = append(answer.ApiKeys, key)
		}
		return answer, nil, true
	})
	b.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.KeepControl()
		answer := r.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		for _, t := range r.(*kmsg.OffsetForLeaderEpochRequest).Topics {
			topic := kmsg.NewOffsetForLeaderEpochResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				part.Partition, part.LeaderEpoch, part.EndOffset = p.Partition, p.LeaderEpoch, math.MaxInt64
				if end, ok := b.ends.Load(fmt.Sprint(t.Topic, p.Partition)); ok {
					part.EndOffset = end.(int64)
				}
				topic.Partitions = append(topic.Partitions, part)
			}
			answer.Topics = append(answer.Topics, topic)
		}
		return answer, nil, true
	})
	return nil
}

// takeToken answers SASL/OAUTHBEARER, which the fake cluster does not know.
func (b *broker) takeToken(token string) {
	b.ControlKey(kmsg.SASLHandshake.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.KeepControl()
		answer := r.ResponseKind().(*kmsg.SASLHandshakeResponse)
		if r.(*kmsg.SASLHandshakeRequest).Mechanism != "OAUTHBEARER" {
			answer.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return answer, nil, true
	})
	b.ControlKey(kmsg.SASLAuthenticate.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.KeepControl()
		answer := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if !bytes.Contains(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, []byte("auth=Bearer "+token+"\x01")) {
			answer.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		return answer, nil, true
	})
}
