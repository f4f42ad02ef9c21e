package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

const (
	// firstLimit is the initial timeout of a request, so that a lost broker is noticed soon. The timeout doubles after each
	// unanswered request, up to the request timeout that the user has configured.
	firstLimit = 2 * time.Second
	// commitTimeout is the timeout for committing offsets that are only for display.
	commitTimeout = 30 * time.Second
	retryEvery    = 250 * time.Millisecond
	logEvery      = 10 * time.Second
	// missingFor is how long brokers may report a topic as unknown before the source treats the topic as missing. News of a new
	// topic takes a moment to reach every broker, and longer if the brokers are busy.
	missingFor = 5 * time.Second
	// loginRefusedFor is how long the client retries a rejected login before it gives up. When secrets are rotated, the brokers
	// learn of the change at different times.
	loginRefusedFor = 10 * time.Second
	// batchBytes is the number of bytes after which a poll stops adding records.
	batchBytes = 16 << 20
)

// client sends requests to a Kafka cluster, and retries them while no broker answers.
type client struct {
	source  *Source
	cluster cluster
	log     *slog.Logger
	// saidAt is when the client last logged that it is waiting for a broker, or zero if it is not waiting. failedAt is when a
	// request last failed.
	saidAt, failedAt time.Time
	// `outage` says why the client is waiting, or is nil. Any goroutine may read it.
	outage atomic.Pointer[string]
	// `limit` is the timeout of the next request, and `longest` is the maximum timeout.
	limit, longest   time.Duration
	missing, refused trouble
	// withoutGroup is source.DiscoverOptions.WithoutGroup.
	withoutGroup bool
	// atEnd is AtEnd of source.DiscoverOptions or source.OpenOptions.
	atEnd bool
	// `seeks` is set if the client finds offsets for `holdfast seek`, not for a start.
	seeks bool
}

// `trouble` records when a possibly temporary problem began.
type trouble struct{ since time.Time }

// `lasts` records that the problem has occurred, and reports whether it has lasted for the given duration.
func (t *trouble) lasts(long time.Duration) bool {
	if t.since.IsZero() {
		t.since = time.Now()
	}
	return time.Since(t.since) > long
}

// newClient creates a client without connecting.
func (s *Source) newClient(log *slog.Logger) (*client, error) {
	log = cmp.Or(log, slog.Default())
	k, err := s.connect(log)
	if err != nil {
		return nil, err
	}
	longest := s.longestQuestion()
	return &client{source: s, cluster: k, log: log, limit: min(firstLimit, longest), longest: longest}, nil
}

func (c *client) close() {
	if err := c.cluster.close(); err != nil {
		c.log.Warn("the Kafka consumer did not close cleanly", "error", err)
	}
}

// ask repeats a request until it succeeds or fails permanently.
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

// `waiting` logs that the client is waiting, immediately and then every 10 s.
func (c *client) waiting(err error) {
	if c.source.onRetry != nil {
		c.source.onRetry(withoutSecrets(err, c.source.properties))
	}
	c.failedAt = time.Now()
	c.outage.Store(new(c.describeOutage(err)))
	if time.Since(c.saidAt) < logEvery {
		return
	}
	c.saidAt = time.Now()
	c.log.Warn("Kafka does not answer, waiting", "topic", c.source.name(),
		"bootstrap.servers", c.source.properties["bootstrap.servers"], "error", err)
}

func (c *client) describeOutage(err error) string {
	return fmt.Sprintf("Kafka does not answer at %s, so the lag may be outdated: %v", c.source.properties["bootstrap.servers"], withoutSecrets(err, c.source.properties))
}

// `answered` logs that the brokers answer again, if the client had logged that it was waiting for them.
func (c *client) answered() {
	c.missing, c.refused = trouble{}, trouble{}
	c.outage.Store(nil)
	if c.saidAt.IsZero() {
		return
	}
	c.log.Info("Kafka answers again", "topic", c.source.name())
	c.saidAt = time.Time{}
}

// `final` returns the error to report if err is permanent, and nil if a retry may help.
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

// notFoundError reports that a topic does not exist.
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

// partitions lists the partitions of all the source's topics, without offsets. A pattern that matches no topic is an error only for
// a bounded source, which would never find a topic later.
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
		return nil, fmt.Errorf("%w: no topic on %s matches %q, and the source does not look for new topics later", source.ErrSourceNotFound, c.source.properties["bootstrap.servers"], c.source.patternText())
	}
	return splits, nil
}

// internalTopics lists Kafka's own topics.
var internalTopics = map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true, "__cluster_metadata": true}

// topics returns the named topics, or all topics if no names are given.
func (c *client) topics(ctx context.Context, names ...string) (map[string]topic, error) {
	return ask(ctx, c, "read metadata", func(ctx context.Context) (map[string]topic, error) { return c.cluster.topics(ctx, names...) })
}

// offsets returns an offset for each partition. `at` is one of the offset constants, or a time in ms.
func (c *client) offsets(ctx context.Context, splits []source.Split, at int64) (map[TopicPartition]place, error) {
	if len(splits) == 0 {
		return nil, nil
	}
	return ask(ctx, c, "read offsets", func(ctx context.Context) (map[TopicPartition]place, error) {
		return c.cluster.offsets(ctx, splits, at)
	})
}

// committed returns the group's committed offsets, for the partitions that have one.
func (c *client) committed(ctx context.Context, splits []source.Split) (map[TopicPartition]int64, error) {
	if !c.source.hasGroup() || len(splits) == 0 {
		return map[TopicPartition]int64{}, nil
	}
	late := 0
	return ask(ctx, c, "read committed offsets", func(ctx context.Context) (map[TopicPartition]int64, error) {
		if late > 1 { // brokers take 5 s to report that they cannot answer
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
