package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

const (
	// firstLimit bounds a question, so that a broker that is gone is noticed soon. The limit doubles with
	// each answer that does not come, up to what the user lets a request take.
	firstLimit = 2 * time.Second
	// commitTimeout bounds a commit for display.
	commitTimeout = 30 * time.Second
	retryEvery    = 250 * time.Millisecond
	logEvery      = 10 * time.Second
	// missingFor is how long a topic may be unknown before it counts as missing:
	// a new topic takes a moment to be known by every broker, and longer where they are busy.
	missingFor = 5 * time.Second
	// loginRefusedFor is how long a login may be refused before that is final: where secrets are rotated, brokers
	// learn of it one after the other.
	loginRefusedFor = 10 * time.Second
	// batchBytes is how many bytes one poll takes at most, roughly.
	batchBytes = 16 << 20
)

// client asks a cluster questions and waits where nobody answers.
type client struct {
	source  *Source
	cluster cluster
	log     *slog.Logger
	// saidAt is when a wait was last told, zero: there is none; failedAt when something last failed.
	saidAt, failedAt time.Time
	// limit is for the next question, longest for any.
	limit, longest   time.Duration
	missing, refused trouble
	// withoutGroup is source.DiscoverOptions.WithoutGroup.
	withoutGroup bool
}

// trouble is something that may pass.
type trouble struct{ since time.Time }

// lasts notes it, and reports whether it has been there for so long.
func (t *trouble) lasts(long time.Duration) bool {
	if t.since.IsZero() {
		t.since = time.Now()
	}
	return time.Since(t.since) > long
}

// newClient makes a client. It connects to nothing yet.
func (s *Source) newClient(log *slog.Logger) (*client, error) {
	k, err := s.connect(log)
	if err != nil {
		return nil, err
	}
	longest := s.longestQuestion()
	return &client{source: s, cluster: k, log: log, limit: min(firstLimit, longest), longest: longest}, nil
}

func (c *client) close() {
	if err := c.cluster.close(); err != nil {
		c.log.Warn("the Kafka consumer did not close well", "error", err)
	}
}

// ask asks again until there is an answer, or one that will not change.
func ask[T any](ctx context.Context, c *client, what string, question func(context.Context) (T, error)) (answer T, err error) {
	for waited := false; ; waited = true {
		bounded, cancel := context.WithTimeout(ctx, c.limit)
		answer, err = question(bounded)
		late := bounded.Err() != nil
		cancel()
		switch {
		case err == nil:
			if waited {
				c.answered()
			}
			return answer, nil
		case ctx.Err() != nil:
			return answer, ctx.Err()
		case late:
			c.limit = min(2*c.limit, c.longest)
		}
		if err := c.final(err); err != nil {
			return answer, fmt.Errorf("%s: %w", what, err)
		}
		c.waiting(err)
		select {
		case <-ctx.Done():
			return answer, ctx.Err()
		case <-time.After(retryEvery):
		}
	}
}

// waiting says so once, and then every 10 s.
func (c *client) waiting(err error) {
	c.failedAt = time.Now()
	if time.Since(c.saidAt) < logEvery {
		return
	}
	c.saidAt = time.Now()
	c.log.Warn("Kafka does not answer, waiting", "topic", c.source.name(),
		"bootstrap.servers", c.source.properties["bootstrap.servers"], "error", err)
}

// answered says that the wait is over, if there was one that was told.
func (c *client) answered() {
	c.missing, c.refused = trouble{}, trouble{}
	if c.saidAt.IsZero() {
		return
	}
	c.log.Info("Kafka answers again", "topic", c.source.name())
	c.saidAt = time.Time{}
}

// final is nil while asking again may help.
func (c *client) final(err error) error {
	switch c.cluster.verdict(err) {
	case unknown:
		if c.missing.lasts(missingFor) {
			return c.notFound(err)
		}
	case refused:
		if c.refused.lasts(loginRefusedFor) {
			return fmt.Errorf("%w: the brokers refuse the login: %w", source.ErrPermanent, withoutSecrets(err, c.source.properties))
		}
	case permanent:
		return fmt.Errorf("%w: %w", source.ErrPermanent, err)
	case fatal, foreign:
		return err
	case again, outOfRange:
	}
	return nil
}

// notFoundError is a topic that does not exist.
type notFoundError struct{ topic, servers string }

func (e *notFoundError) Error() string {
	return fmt.Sprintf("%v: topic %q on %s; create it, or fix its name or bootstrap.servers", source.ErrSourceNotFound, e.topic, e.servers)
}
func (e *notFoundError) Unwrap() error { return source.ErrSourceNotFound }

func (c *client) notFound(err error) error {
	e := &notFoundError{c.source.name(), c.source.properties["bootstrap.servers"]}
	var of *topicError
	if errors.As(err, &of) {
		e.topic = of.topic
	}
	return e
}

// partitions lists the partitions of all topics, without offsets. Of a pattern there may be none
// yet, but where the source is bounded there never will be.
func (c *client) partitions(ctx context.Context) (splits []source.Split, err error) {
	topics, err := c.topics(ctx, c.source.topics...)
	if err != nil {
		return nil, err
	}
	names := c.source.topics
	if pattern := c.source.pattern; pattern != nil {
		names = slices.Sorted(maps.Keys(topics))
		names = slices.DeleteFunc(names, func(name string) bool { return !pattern.MatchString(name) || internalTopics[name] })
	}
	for _, name := range names {
		for i := range topics[name].partitions {
			splits = append(splits, source.Split{Topic: name, Partition: uint32(i), Origin: topics[name].origin, LeaderEpoch: -1})
		}
	}
	if every, _ := c.source.discovery(); len(splits) == 0 && every == 0 {
		return nil, fmt.Errorf("%w: no topic on %s matches %q, and none is looked for later", source.ErrSourceNotFound, c.source.properties["bootstrap.servers"], c.source.patternText())
	}
	return splits, nil
}

// internalTopics are Kafka's own.
var internalTopics = map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true, "__cluster_metadata": true}

// topics are those of these names, or without any all.
func (c *client) topics(ctx context.Context, names ...string) (map[string]topic, error) {
	return ask(ctx, c, "read metadata", func(ctx context.Context) (map[string]topic, error) { return c.cluster.topics(ctx, names...) })
}

// offsets are those of each partition that one of the constants stands for, or a time in ms.
func (c *client) offsets(ctx context.Context, splits []source.Split, at int64) (map[TopicPartition]place, error) {
	if len(splits) == 0 {
		return nil, nil
	}
	return ask(ctx, c, "read offsets", func(ctx context.Context) (map[TopicPartition]place, error) {
		return c.cluster.offsets(ctx, splits, at)
	})
}

// committed reads the group's offsets, where it has some.
func (c *client) committed(ctx context.Context, splits []source.Split) (map[TopicPartition]int64, error) {
	if !c.source.hasGroup() || len(splits) == 0 {
		return map[TopicPartition]int64{}, nil
	}
	late := 0
	return ask(ctx, c, "read committed offsets", func(ctx context.Context) (map[TopicPartition]int64, error) {
		if late > 1 { // brokers take 5 s to say that they cannot
			if err := c.cluster.wake(ctx, namesOf(splits)); err != nil {
				c.log.Debug("the coordinator of the group may sleep", "error", err)
			}
		}
		at, err := c.cluster.committed(ctx, splits)
		if ctx.Err() != nil {
			late++
		}
		return at, err
	})
}
