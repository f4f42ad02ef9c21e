package fetch

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// name names a partition.
type name struct {
	topic  string
	number int32
}

// answered takes an answer apart. The caller holds mu.
func (r *Reader) answered(q *question) {
	left, topics := map[name]*partition{}, map[[16]byte]string{}
	for _, p := range q.parts {
		p.asked = false
		left[name{p.topic, p.number}] = p
		topics[p.topicID] = p.topic
	}
	if q.fetched != nil {
		q.err = kerr.ErrorForCode(q.fetched.ErrorCode)
	}
	switch {
	case q.err != nil:
		r.unanswered(q)
	case q.leaders != nil:
		r.lead(q.leaders, left)
	case len(q.fetched.Topics) == 0 && q.fetched.ThrottleMillis > 0:
		// That is how a quota is kept. The client waits for that time before it asks this broker again.
	default:
		for i := range q.fetched.Topics {
			t := &q.fetched.Topics[i]
			if t.Topic == "" {
				t.Topic = topics[t.TopicID]
			}
			for j := range t.Partitions {
				n := name{t.Topic, t.Partitions[j].Partition}
				if p := left[n]; p != nil {
					r.fetched(p, &t.Partitions[j])
					delete(left, n)
				}
			}
		}
		if len(left) < len(q.parts) {
			return // an answer that is full may leave the others out
		}
		for _, p := range left {
			r.trouble(p, errLeftOut)
		}
	}
}

// errLeftOut is an answer that has nothing that was asked for.
var errLeftOut = errors.New("the broker's answer does not have the partition")

// unanswered is a request that failed as a whole. One partition is enough to tell it.
func (r *Reader) unanswered(q *question) {
	r.log.Debug("a broker of Kafka does not answer", "node", q.node, "error", q.err)
	told := false
	for _, p := range q.parts {
		if p.replica >= 0 {
			p.shunReplicas()
			continue
		}
		p.leader = -1
		// For leaders the client itself has asked every broker, more than once.
		p.pause()
		if !told && (p.failures > patient || q.node < 0) {
			r.report(p, q.err)
			told = true
		}
	}
}

// lead notes who leads. What is older than what is known (KIP-320) is asked for again.
func (r *Reader) lead(m *kmsg.MetadataResponse, left map[name]*partition) {
	for _, t := range m.Topics {
		if t.Topic == nil {
			continue
		}
		for _, part := range t.Partitions {
			n := name{*t.Topic, part.Partition}
			p := left[n]
			if p == nil {
				continue
			}
			delete(left, n)
			if p.topicID == [16]byte{} {
				p.topicID = t.TopicID
			}
			if t.TopicID != p.topicID && t.TopicID != [16]byte{} || t.TopicID == [16]byte{} && p.isElsewhere(m) { // another topic of that name
				p.leader, p.leaderEpoch = -1, -1
				p.pause()
				r.report(p, kerr.InconsistentTopicID)
				continue
			}
			if part.Leader < 0 || part.LeaderEpoch >= 0 && part.LeaderEpoch < p.leaderEpoch {
				r.trouble(p, kerr.LeaderNotAvailable)
				continue
			}
			p.leader, p.leaderEpoch = part.Leader, part.LeaderEpoch
		}
		err := kerr.ErrorForCode(t.ErrorCode)
		if err == nil {
			err = kerr.UnknownTopicOrPartition // for what the topic does not have
		}
		for n, p := range left {
			if n.topic == *t.Topic {
				p.leaderEpoch = -1 // brokers before 2.8 have no ids of topics
				r.trouble(p, err)
				delete(left, n)
			}
		}
	}
	for _, p := range left {
		r.trouble(p, errLeftOut)
	}
}

// fetched takes what a broker says of one partition.
func (r *Reader) fetched(p *partition, f *kmsg.FetchResponseTopicPartition) {
	if p.askedFrom != p.fetchFrom {
		return // it was put back meanwhile
	}
	err := kerr.ErrorForCode(f.ErrorCode)
	if end := f.DivergingEpoch.EndOffset; err == nil && end >= 0 {
		if end < p.fetchFrom {
			err = &TruncatedError{EndOffset: end, Epoch: f.DivergingEpoch.Epoch}
		} else {
			p.epoch = -1 // or the broker, which does not know that epoch, would send nothing else
		}
	}
	switch {
	case err != nil && p.replica >= 0: // the leader knows better
		p.shunReplicas()
	case err != nil:
		r.trouble(p, err)
	default:
		p.failures = 0
		p.high.Store(f.HighWatermark)
		if f.PreferredReadReplica >= 0 {
			p.follow(f.PreferredReadReplica)
		}
		r.batches(p, f)
	}
}

// patient is how many failures in a row are nobody's business: a leader that dies is replaced.
const patient = 5

// trouble asks for a partition again after a while, whoever leads it then. What may pass by
// itself is told only if it does not.
func (r *Reader) trouble(p *partition, err error) {
	p.leader = -1
	p.pause()
	if p.failures > patient || !passes(err) {
		r.report(p, err)
		return
	}
	r.log.Debug("a partition of Kafka is asked for again", "topic", p.topic, "partition", p.number, "because", err)
}

// passes reports whether another broker leads, or soon will, or that one does not know it yet.
func passes(err error) bool {
	for _, e := range []error{
		kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch,
		kerr.ReplicaNotAvailable, kerr.KafkaStorageError, kerr.OffsetNotAvailable, kerr.UnknownTopicOrPartition,
		kerr.UnknownTopicID, kerr.InconsistentTopicID,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// batches hands record batches on, and asks behind them next.
func (r *Reader) batches(p *partition, f *kmsg.FetchResponseTopicPartition) {
	raw, next, epoch := wholeBatches(f.RecordBatches)
	if len(raw) == 0 {
		return
	}
	if next > p.fetchFrom {
		p.fetchFrom = next
		if epoch >= 0 {
			p.epoch = epoch
		}
	} else {
		p.pause() // damage, which Poll will find, or old news
	}
	r.feeds++
	p.fed = r.feeds
	r.hand(&answer{p: p, raw: raw, bytes: len(raw), aborted: inOrder(f.AbortedTransactions)})
}

func (r *Reader) report(p *partition, err error) { r.hand(&answer{p: p, err: err}) }

func (r *Reader) hand(a *answer) {
	a.since = r.released
	a.p.held++
	r.heldBytes += a.bytes
	r.arrived = append(r.arrived, a)
	select {
	case r.ready <- struct{}{}:
	default:
	}
}
