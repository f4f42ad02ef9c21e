package deadletters

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

const (
	// kafkaWait is the timeout for each exchange with Kafka.
	kafkaWait = 30 * time.Second
	// maxDigests is the maximum number of letters or receipts that are tracked for one topic. Reading a topic that has more fails
	// with an error.
	maxDigests = 5_000_000
)

var errNoTopic = errors.New("the brokers do not know the topic")

func (t topic) receipts() string { return t.name + ".replayed" }

// Each calls `visit` for each selected letter, in offset order within each partition. It skips duplicate letters for the same
// record.
func (j *Job) Each(ctx context.Context, visit func(Letter) error) error {
	return j.eachTopic(func(t topic) error {
		replayed, err := j.readReceipts(ctx, t)
		if err != nil && !errors.Is(err, errNoTopic) {
			return err
		}
		return j.readLetters(ctx, t, replayed, visit)
	})
}

func (j *Job) eachTopic(do func(topic) error) error {
	for _, t := range j.topics {
		if err := do(t); err != nil {
			return fmt.Errorf("the dead letters in topic %q at %q: %w", t.name, j.properties(t)[bootstrapServers], err)
		}
	}
	return nil
}

func (j *Job) properties(t topic) map[string]string {
	p := map[string]string{bootstrapServers: t.brokers}
	maps.Copy(p, j.Properties)
	return p
}

func (j *Job) readReceipts(ctx context.Context, t topic) (map[digest]bool, error) {
	replayed := map[digest]bool{}
	return replayed, consume(ctx, j.properties(t), t.receipts(), func(r *kgo.Record) error {
		if d, err := hex.DecodeString(string(r.Key)); err == nil && len(d) == len(digest{}) {
			return remember(replayed, digest(d))
		}
		return nil
	})
}

func (j *Job) readLetters(ctx context.Context, t topic, replayed map[digest]bool, visit func(Letter) error) error {
	seen := map[digest]bool{}
	err := consume(ctx, j.properties(t), t.name, func(r *kgo.Record) error {
		l := Letter{Record: r, Status: Unreplayable}
		if l.Header("job") != j.name() || j.Operator != "" && l.Header("operator") != j.Operator {
			return nil
		}
		l.Reason = unreplayable(l)
		if l.Reason != "" {
			return visit(l)
		}
		d, readAgain := l.digest(""), j.readAgain(l)
		switch {
		case replayed[l.receipt()]:
			l.Status = Replayed
		case readAgain && !j.IncludeObsolete:
			l.Status, l.Reason = Obsolete, "the job has read the record again since it failed, after a fresh start, a restore or a seek"
		default:
			l.Status, l.Reason = Ready, j.held(l, t)
			if l.Reason != "" {
				l.Status = Held
			}
		}
		if readAgain && (l.Status == Replayed || l.Status == Obsolete) {
			d = l.digest("/" + l.Header("reading")) // this letter must not hide a newer letter of the same record
		}
		if seen[d] {
			return nil
		}
		return cmp.Or(remember(seen, d), visit(l))
	})
	if errors.Is(err, errNoTopic) {
		return nil // the first letter will create the topic
	}
	return err
}

func remember(set map[digest]bool, d digest) error {
	set[d] = true
	if len(set) > maxDigests {
		return fmt.Errorf("there are more than %d dead letters or replay receipts; give the job a new dead-letter topic", maxDigests)
	}
	return nil
}

// `consume` calls `visit` for each committed record that is currently in the topic.
func consume(ctx context.Context, properties map[string]string, topic string, visit func(*kgo.Record) error) error {
	opts, _, err := kafkaconf.Consumer(properties)
	if err != nil {
		return err
	}
	// Control records are needed to detect the end when the last offset belongs to a transaction's marker.
	client, err := kgo.NewClient(append(opts, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer client.Close()
	ends, err := endOffsets(ctx, kadm.NewClient(client), topic)
	for err == nil && len(ends) > 0 {
		err = poll(ctx, client, ends, visit)
	}
	return err
}

// `poll` calls `visit` for the next batch of records. It removes fully read partitions from `ends`.
func poll(ctx context.Context, client *kgo.Client, ends map[int32]int64, visit func(*kgo.Record) error) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaWait)
	defer cancel()
	fetches := client.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		return fmt.Errorf("read records: %w", err)
	}
	for r := range fetches.RecordsAll() {
		end := ends[r.Partition]
		if r.Offset < end && !r.Attrs.IsControl() {
			if err := visit(r); err != nil {
				return err
			}
		}
		if r.Offset >= end-1 {
			delete(ends, r.Partition)
			client.PauseFetchPartitions(map[string][]int32{r.Topic: {r.Partition}})
		}
	}
	return nil
}

// endOffsets returns the last stable offset of each partition that contains records below that offset.
func endOffsets(ctx context.Context, admin *kadm.Client, topic string) (map[int32]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, kafkaWait)
	defer cancel()
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, starts.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, fmt.Errorf("%w %q", errNoTopic, topic)
	} else if err != nil {
		return nil, fmt.Errorf("list the offsets of %q: %w; if the brokers need TLS or a login, use --kafka-config", topic, err)
	}
	stable, err := admin.ListCommittedOffsets(ctx, topic)
	ends := map[int32]int64{}
	for partition, end := range stable[topic] {
		if end.Offset > starts[topic][partition].Offset {
			ends[partition] = end.Offset
		}
	}
	return ends, cmp.Or(err, stable.Error())
}
