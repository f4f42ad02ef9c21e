package fetch

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// newestFetch and newestByName are the highest Fetch versions that the reader uses. newestFetch is the first version that
// identifies topics by id, which keeps the reader from reading another topic with the same name. newestByName is the last version
// that uses names, and serves topics without an id. From version 12 on, a broker reports where the log was truncated (KIP-320,
// KIP-595).
const newestFetch, newestByName = 13, 12

// MaxVersions returns the highest request versions that a [Reader]'s client may use.
func MaxVersions() *kversion.Versions { return versions(newestFetch) }

func versions(fetch int16) *kversion.Versions {
	v := kversion.Stable()
	v.SetMaxKeyVersion(int16(kmsg.Fetch), fetch)
	// Use the last versions that have topic names. A broker may support later versions although the topics have no ids.
	v.SetMaxKeyVersion(int16(kmsg.OffsetCommit), 9)
	v.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9)
	return v
}

// client returns the client with which to send a request. During an upgrade to Kafka 2.8, a broker may support requests by id
// although the topics have no ids yet.
func (r *Reader) client(q *question) (*kgo.Client, error) {
	if !slices.ContainsFunc(q.parts, func(p *partition) bool { return p.topicID == [16]byte{} }) {
		return r.kafka, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byName == nil {
		c, err := kgo.NewClient(append(r.kafka.Opts(), kgo.MaxVersions(versions(newestByName)))...)
		if err != nil {
			return nil, fmt.Errorf("connect: %w", err)
		}
		r.byName = c
	}
	return r.byName, nil
}

// question is a Fetch request to one broker or, if node is -1, a metadata request for the leaders.
type question struct {
	node  int32
	parts []*partition
	wait  time.Duration

	fetched *kmsg.FetchResponse
	leaders *kmsg.MetadataResponse
	err     error
}

// ask sends a request and waits for the response.
func (r *Reader) ask(q *question) {
	if q.node < 0 {
		req := kmsg.NewPtrMetadataRequest()
		asked := map[string]bool{}
		for _, p := range q.parts {
			if !asked[p.topic] {
				asked[p.topic] = true
				t := kmsg.NewMetadataRequestTopic()
				t.Topic = kmsg.StringPtr(p.topic)
				req.Topics = append(req.Topics, t)
			}
		}
		q.leaders, q.err = req.RequestWith(r.ctx, r.kafka)
		return
	}
	client, err := r.client(q)
	if err != nil {
		q.err = err
		return
	}
	resp, err := client.Broker(int(q.node)).Request(r.ctx, r.request(q))
	q.err = err
	if err == nil {
		q.fetched = resp.(*kmsg.FetchResponse)
	}
}

func (r *Reader) request(q *question) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes = int32(q.wait.Milliseconds()), r.options.MinBytes
	req.SessionID, req.SessionEpoch, req.Rack = 0, -1, r.options.Rack
	if r.options.ReadCommitted {
		req.IsolationLevel = 1
	}
	index, now := map[string]int{}, time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	req.MaxBytes = r.answerBytes()
	req.MinBytes = min(req.MinBytes, req.MaxBytes)
	for _, p := range q.parts {
		if p.replica < 0 && now.Before(p.reconsider) {
			req.Rack = "" // otherwise the leader would name the failed replica again
		}
		i, ok := index[p.topic]
		if !ok {
			i = len(req.Topics)
			index[p.topic] = i
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = p.topic, p.topicID
			req.Topics = append(req.Topics, t)
		}
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.CurrentLeaderEpoch, part.LastFetchedEpoch = p.number, p.leaderEpoch, p.epoch
		part.FetchOffset, part.PartitionMaxBytes = p.fetchFrom, r.options.PartitionBytes
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, part)
	}
	return req
}
