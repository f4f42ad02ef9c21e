package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataAge is how long the partitions of a topic are cached (metadata.max.age.ms).
const metadataAge = 5 * time.Minute

// topicCache caches the partition leaders of topics.
type topicCache struct {
	mu  sync.Mutex
	all map[string]leaders
}

// leaders lists the leading broker of each partition of a topic.
type leaders struct {
	nodes []int32 // -1: nobody now
	read  time.Time
	may   int32 // bit mask of the operations that the principal may perform
}

// allows reports whether the principal may perform an operation on the topic. If the broker has not reported the permissions,
// allows returns true; a forbidden operation then fails later.
func (l leaders) allows(op kmsg.ACLOperation) bool {
	return l.may == math.MinInt32 || l.may&(1<<op) != 0
}

// tryTopics checks that the topics exist and that the sink has the permissions it will need (KIP-430).
func (c *Client) tryTopics(ctx context.Context, topics []string) error {
	all, err := c.leadersOf(ctx, topics)
	if err != nil {
		return err
	}
	for i, l := range all {
		if !l.allows(kmsg.ACLOperationWrite) {
			return &stepError{step: "Produce", topic: topics[i], err: kerr.TopicAuthorizationFailed}
		}
	}
	if !all[0].allows(kmsg.ACLOperationRead) {
		return &stepError{step: "TxnOffsetCommit", topic: topics[0], err: kerr.TopicAuthorizationFailed}
	}
	return nil
}

// leadersOf returns the partition leaders of topics. It fetches the leaders again if any topic is missing from the cache or has
// expired.
func (c *Client) leadersOf(ctx context.Context, topics []string) ([]leaders, error) {
	if out := c.topics.get(topics); out != nil {
		return out, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	req.AllowAutoTopicCreation = true
	for _, name := range topics {
		_, mayCreate := c.creatable.Load(name)
		req.AllowAutoTopicCreation = req.AllowAutoTopicCreation && mayCreate
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, t)
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.RequestTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.kafka)
	if err != nil {
		return nil, &stepError{step: "Metadata", err: err}
	}
	found := map[string]leaders{}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, &stepError{step: "Metadata", topic: *t.Topic, err: err}
		}
		l := leaders{nodes: make([]int32, len(t.Partitions)), read: time.Now(), may: t.AuthorizedOperations}
		for i := range l.nodes {
			l.nodes[i] = -1
		}
		for _, p := range t.Partitions {
			if int(p.Partition) < len(l.nodes) && p.Partition >= 0 {
				l.nodes[p.Partition] = p.Leader
			}
		}
		found[*t.Topic] = l
	}
	out := make([]leaders, len(topics))
	for i, name := range topics {
		l, ok := found[name]
		if !ok || len(l.nodes) == 0 {
			return nil, &stepError{step: "Metadata", topic: name, err: kerr.UnknownTopicOrPartition}
		}
		out[i] = l
	}
	c.topics.put(found)
	return out, nil
}

func (t *topicCache) get(topics []string) []leaders {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]leaders, len(topics))
	for i, name := range topics {
		l, ok := t.all[name]
		if !ok || time.Since(l.read) > metadataAge {
			return nil
		}
		out[i] = l
	}
	return out
}

func (t *topicCache) put(found map[string]leaders) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = map[string]leaders{}
	}
	for name, l := range found {
		t.all[name] = l
	}
}

// forget removes topics from the cache.
func (t *topicCache) forget(topics []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range topics {
		delete(t.all, name)
	}
}

// ErrTopicStays means that a topic was not deleted, and that retrying will not help.
var ErrTopicStays = errors.New("the topic stays")

// DeleteTopic deletes the named topic if the topic's id is in the list `created`. The request identifies the topic by id, so the
// request cannot delete a new topic with the same name. A topic that does not exist is not an error. Retry after any error except
// [ErrTopicStays].
func (c *Client) DeleteTopic(ctx context.Context, name string, created [][16]byte) error {
	if len(created) == 0 {
		return fmt.Errorf("%w: the job is not known to have created %q: the topic existed before the job, or an earlier release of Holdfast created it", ErrTopicStays, name)
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.RequestTimeout)
	defer cancel()
	lookUp := kmsg.NewPtrMetadataRequest()
	lookUp.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(name)}}
	found, err := lookUp.RequestWith(ctx, c.kafka)
	if err != nil {
		return &stepError{step: "Metadata", topic: name, err: err}
	}
	switch {
	case len(found.Topics) == 0:
		return nil
	case found.Topics[0].ErrorCode != 0:
		return deletionError("Metadata", name, found.Topics[0].ErrorCode)
	case !slices.Contains(created, found.Topics[0].TopicID):
		return fmt.Errorf("%w: %q is not the topic that the job created: somebody has deleted it and created it again", ErrTopicStays, name)
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(c.settings.RequestTimeout.Milliseconds())
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: found.Topics[0].TopicID}}
	resp, err := req.RequestWith(ctx, c.kafka)
	if err != nil {
		return &stepError{step: "DeleteTopics", topic: name, err: err}
	}
	if len(resp.Topics) == 0 {
		return fmt.Errorf("%w: the brokers cannot delete %q by its id, which needs Kafka 2.8 or later", ErrTopicStays, name)
	}
	return deletionError("DeleteTopics", name, resp.Topics[0].ErrorCode)
}

// deletionError converts a broker's error code into the error that DeleteTopic returns.
func deletionError(step, topic string, code int16) error {
	switch err := kerr.ErrorForCode(code); {
	case err == nil, errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		return nil
	case kerr.IsRetriable(err):
		return &stepError{step: step, topic: topic, err: err}
	default:
		return fmt.Errorf("%w: %w", ErrTopicStays, &stepError{step: step, topic: topic, err: err})
	}
}
