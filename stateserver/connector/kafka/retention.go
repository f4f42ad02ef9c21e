package kafka

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// oldAfter is the age from which a record is compared with the retention of its topic.
const oldAfter = time.Minute

// `retention` is how long a topic keeps a record after its timestamp. `limit` is 0 if the topic has no such limit, or does not show it.
type retention struct {
	limit time.Duration
	read  time.Time
}

// checkRetention returns a problem if a topic would delete one of the records on arrival.
func (p *target) checkRetention(ctx context.Context, b publish.Batch) error {
	now := time.Now()
	old := now.Add(-oldAfter).UnixMilli()
	for i, at := range b.GetTimestampsMs() {
		if at >= old || at < 0 {
			continue
		}
		topic := p.topicOf(b.OutputBatch, i)
		limit := p.retentionOf(ctx, topic, now)
		if limit == 0 || at >= now.Add(-limit).UnixMilli() || slices.Contains(b.Discarded, b.First+uint64(i)) {
			continue
		}
		delete(p.retentions, topic) // the next try sees a new setting at once
		return publish.Problemf("the topic %q would delete a record on arrival, because the record's timestamp is older than the topic's retention.ms of %s; "+
			"raise retention.ms, or set the topic's message.timestamp.type to LogAppendTime", topic, flinkunits.FormatDuration(limit))
	}
	return nil
}

// topicOf returns the topic of record i of a valid batch.
func (p *target) topicOf(b *holdfastv1.OutputBatch, i int) string {
	if topics := b.GetTopics(); len(topics) > 0 {
		return p.topics[topics[i]]
	}
	return p.topics[0]
}

// retentionOf returns how long a topic keeps a record after its timestamp, or 0.
func (p *target) retentionOf(ctx context.Context, topic string, now time.Time) time.Duration {
	if r := p.retentions[topic]; now.Sub(r.read) < metadataAge {
		return r.limit
	}
	r := retention{read: now}
	ms, err := strconv.ParseInt(p.c.settingOf(ctx, topic, "retention.ms"), 10, 64)
	if err == nil && ms > 0 && ms < now.UnixMilli() && strings.Contains(p.c.settingOf(ctx, topic, "cleanup.policy"), "delete") &&
		p.c.settingOf(ctx, topic, "message.timestamp.type") != "LogAppendTime" {
		r.limit = time.Duration(ms) * time.Millisecond
	}
	p.retentions[topic] = r
	return r.limit
}
