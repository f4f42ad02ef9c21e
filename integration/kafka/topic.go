package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// limited bounds one try; who tries again has the patience of the tests.
func limited() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), 10*time.Second)
}

// Topic makes a topic whose name begins with a word.
func (k *Cluster) Topic(word string, partitions int32) string {
	k.t.Helper()
	name := harness.RandomName(word)
	harness.Until(k.t, "the topic "+name, func() error {
		ctx, cancel := limited()
		defer cancel()
		_, err := k.admin().CreateTopic(ctx, partitions, k.Replication, nil, name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil // an answer was lost
		}
		return err
	})
	return name
}

// Grow adds partitions to a topic, until it has so many.
func (k *Cluster) Grow(topic string, partitions int) {
	k.t.Helper()
	harness.Until(k.t, fmt.Sprintf("%s to have %d partitions", topic, partitions), func() error {
		ctx, cancel := limited()
		defer cancel()
		got, err := k.admin().UpdatePartitions(ctx, partitions, topic)
		if err = errors.Join(err, got.Error()); errors.Is(err, kerr.InvalidPartitions) {
			return nil // an answer was lost
		}
		return err
	})
	k.forget(topic, partitions)
}

// forget lets the client look at a topic again, once every broker knows it with so many partitions.
func (k *Cluster) forget(topic string, partitions int) {
	k.t.Helper()
	harness.Until(k.t, "every broker to know "+topic, func() error {
		ctx, cancel := limited()
		defer cancel()
		for _, broker := range k.client.DiscoveredBrokers() {
			req := kmsg.NewPtrMetadataRequest()
			t := kmsg.NewMetadataRequestTopic()
			t.Topic = &topic
			req.Topics = append(req.Topics, t)
			got, err := broker.Request(ctx, req)
			if err != nil {
				return err
			}
			if m, ok := got.(*kmsg.MetadataResponse); !ok || len(m.Topics) != 1 || len(m.Topics[0].Partitions) != partitions {
				return fmt.Errorf("it is not as it will be at %v", broker)
			}
		}
		return nil
	})
	k.client.PurgeTopicsFromProducing(topic)
}

// Recreate deletes a topic and creates it again.
func (k *Cluster) Recreate(topic string, partitions int) {
	k.t.Helper()
	harness.Until(k.t, topic+" to be deleted", func() error {
		ctx, cancel := limited()
		defer cancel()
		_, err := k.admin().DeleteTopic(ctx, topic)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil // an answer was lost
		}
		return err
	})
	harness.Until(k.t, topic+" to be there again", func() error {
		ctx, cancel := limited()
		defer cancel()
		// Brokers that have not deleted it yet say that it exists, and so they do where an answer was lost.
		if _, err := k.admin().CreateTopic(ctx, int32(partitions), k.Replication, nil, topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		ends, err := k.Ends(topic, false)
		for p, end := range ends {
			if end > 0 {
				return fmt.Errorf("partition %d of the old one is still there", p)
			}
		}
		return err
	})
	k.forget(topic, partitions)
}

// Ends returns the next offsets of a topic: those that a reader of committed records sees, or
// those to be written.
func (k *Cluster) Ends(topic string, committed bool) (map[int32]int64, error) {
	ctx, cancel := limited()
	defer cancel()
	list := k.admin().ListEndOffsets
	if committed {
		list = k.admin().ListCommittedOffsets
	}
	all, err := list(ctx, topic)
	if err = errors.Join(err, all.Error()); err != nil {
		return nil, fmt.Errorf("list the offsets of %s: %w", topic, err)
	}
	out := map[int32]int64{}
	for p, o := range all[topic] {
		out[p] = o.Offset
	}
	return out, nil
}

// Reader reads a topic from its beginning, a part at a time.
type Reader struct {
	k         *Cluster
	topic     string
	committed bool
	client    *kgo.Client
	// next are the offsets behind what was delivered, or skipped because nobody is to
	// see it.
	next map[int32]int64
}

// Read begins to read a topic; committed leaves out what is of no committed transaction.
func (k *Cluster) Read(topic string, partitions int32, committed bool) *Reader {
	k.t.Helper()
	at := map[int32]kgo.Offset{}
	next := map[int32]int64{}
	for p := range partitions {
		at[p], next[p] = kgo.NewOffset().At(0), 0
	}
	level := kgo.ReadUncommitted()
	if committed {
		level = kgo.ReadCommitted()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Bootstrap, ",")...), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: at}))
	if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(client.Close)
	return &Reader{k: k, topic: topic, committed: committed, client: client, next: next}
}

// ToEnd yields the records up to the ends of this moment, of each partition in their
// order.
func (r *Reader) ToEnd(each func(*kgo.Record)) {
	r.k.t.Helper()
	// A reader at the end of its topic would ask every broker ten times a second, until the test ends.
	r.client.ResumeFetchTopics(r.topic)
	defer r.client.PauseFetchTopics(r.topic)
	var ends map[int32]int64
	harness.Until(r.k.t, "the ends of "+r.topic, func() (err error) {
		ends, err = r.k.Ends(r.topic, r.committed)
		return err
	})
	harness.Until(r.k.t, fmt.Sprintf("%s to be read up to %v", r.topic, ends), func() error {
		if err := r.behind(ends); err == nil {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		fetches := r.client.PollFetches(ctx)
		fetches.EachRecord(func(rec *kgo.Record) {
			r.next[rec.Partition] = rec.Offset + 1
			if !rec.Attrs.IsControl() {
				each(rec)
			}
		})
		return errors.Join(r.behind(ends), fetches.Err0())
	})
}

// behind tells what is still to be read. Aborted records at an end are followed by the
// marker of their transaction, so an end is always reached.
func (r *Reader) behind(ends map[int32]int64) error {
	for p, end := range ends {
		if r.next[p] < end {
			return fmt.Errorf("partition %d is read up to %d", p, r.next[p])
		}
	}
	return nil
}
