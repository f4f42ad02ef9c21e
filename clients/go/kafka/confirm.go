package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// confirmEvery is how often a reader checks that a topic without new records still has the same id, and so has not been recreated.
const confirmEvery = 3 * time.Second

// `confirmed` holds the positions up to which the records are known to come from the original topics. The topic ids are checked
// after each read, before any records or positions are passed on. The check is needed because librdkafka continues at the same
// offset if a topic is deleted and created again. A checkpoint would then attribute the new topic's offsets to the old topic.
type confirmed struct {
	positions []source.Position
	at        time.Time
}

func (c *confirmed) take(in input) {
	c.positions, c.at = in.positions(c.positions[:0]), time.Now()
}

// confirm fetches the ids of the topics from which records were read. If an id has changed, it drops the records in b.
func (r *reader) confirm(ctx context.Context, b *source.Batch) error {
	var read []source.Split
	for i, p := range r.input.positions(nil) {
		if p != r.confirmed.positions[i] {
			read = append(read, r.splits[i])
		}
	}
	if len(read) == 0 {
		if time.Since(r.confirmed.at) < confirmEvery {
			return nil
		}
		read = r.splits
	}
	read = where(read, func(sp source.Split) bool { return sp.Origin.TopicID != source.Origin{}.TopicID })
	if err := r.sameTopics(ctx, read); err != nil {
		b.Reset()
		return err
	}
	r.confirmed.take(r.input)
	return nil
}

func (r *reader) sameTopics(ctx context.Context, splits []source.Split) error {
	if len(splits) == 0 {
		return nil // brokers without ids
	}
	topics, err := r.client.topics(ctx, namesOf(splits)...)
	if err != nil {
		return r.gone(err)
	}
	for _, sp := range splits {
		if id := topics[sp.Topic].origin.TopicID; id != sp.Origin.TopicID && id != (source.Origin{}).TopicID {
			return r.compare(ctx, kerr.InconsistentTopicID)
		}
	}
	return nil
}
