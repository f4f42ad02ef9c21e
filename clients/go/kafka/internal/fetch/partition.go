package fetch

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/backoff"
)

// partition is a partition that the Reader reads.
type partition struct {
	topic  string
	number int32
	index  int32 // in batches and positions
	stop   int64 // the first offset that is not read

	// position is the next position that Poll returns. Only the goroutine that calls Poll uses it.
	position source.Position
	// timestamp is the highest timestamp in the batch that Poll started last. Only the goroutine that calls Poll uses it.
	timestamp int64
	high      atomic.Int64

	// The remaining fields are guarded by Reader.mu.

	// fetchFrom is the next offset to fetch. epoch is the leader epoch of the last batch before that offset, or -1 if unknown. A
	// broker uses the epoch to detect that the log was truncated.
	fetchFrom int64
	epoch     int32
	leader    int32 // -1: not known
	// leaderEpoch is the leader epoch according to the metadata, or -1 if unknown.
	leaderEpoch int32
	// topicID is the id of the topic being read, or zero if unknown. Once it is known, it never changes.
	topicID [16]byte
	// clusterID is the id of the cluster, or empty if unknown. It is checked for topics that have no id.
	clusterID string
	// `replica` is the broker to read from instead of the leader, or -1. `reconsider` is the time at which that choice expires.
	replica    int32
	reconsider time.Time
	held       int   // number of answers that Poll has not taken yet
	fed        int   // higher for partitions that got records more recently
	asked      bool  // a request for the partition is in flight
	askedFrom  int64 // and with which offset
	// notBefore is the earliest time to fetch the partition again after an error.
	notBefore time.Time
	failures  int
}

func newPartition(sp source.Split, index int) *partition {
	p := &partition{
		topic: sp.Topic, number: int32(sp.Partition), index: int32(index), stop: math.MaxInt64,
		position:  sp.Start(),
		fetchFrom: sp.StartOffset, epoch: -1, leader: -1, leaderEpoch: -1, replica: -1, topicID: sp.Origin.TopicID, clusterID: sp.Origin.ClusterID,
	}
	if sp.Bounded {
		p.stop = sp.StopOffset
	}
	p.high.Store(-1)
	return p
}

// isElsewhere reports whether a metadata response comes from a different cluster than the one being read.
func (p *partition) isElsewhere(m *kmsg.MetadataResponse) bool {
	return p.clusterID != "" && m.ClusterID != nil && *m.ClusterID != p.clusterID
}

// atStop reports whether the partition has reached its stop offset. Only the goroutine that calls Poll may call it.
func (p *partition) atStop() bool { return p.position.NextOffset >= p.stop }

// `advance` moves the position forward, but never beyond the stop offset.
func (p *partition) advance(next int64, epoch int32) {
	if next = min(next, p.stop); next > p.position.NextOffset {
		p.position.NextOffset, p.position.LeaderEpoch = next, epoch
	}
}

const (
	// replicaAge is how long the reader fetches from a follower replica before it asks the leader again which replica to use. It
	// corresponds to Kafka's metadata.max.age.ms.
	replicaAge = 5 * time.Minute
	// `shunned` is how long the reader keeps reading from the leader after a replica has failed.
	shunned = time.Minute
)

// `follow` makes the reader fetch from the given replica instead of the leader.
func (p *partition) follow(replica int32) {
	p.replica, p.reconsider = replica, time.Now().Add(replicaAge)
}

// shunReplicas switches back to fetching from the leader, and prevents redirection to another replica for a while.
func (p *partition) shunReplicas() {
	p.replica, p.reconsider = -1, time.Now().Add(shunned)
}

// `node` returns the broker from which to fetch the partition.
func (p *partition) node(now time.Time) int32 {
	if p.replica >= 0 && now.After(p.reconsider) {
		p.replica = -1
	}
	if p.replica >= 0 {
		return p.replica
	}
	return p.leader
}

// pause delays the next request after an error.
func (p *partition) pause() {
	wait := backoff.Delay(firstPause, longestPause, p.failures)
	p.failures++
	p.notBefore = time.Now().Add(wait)
}

func (p *partition) failed(err error) error {
	return &PartitionError{Split: int(p.index), Topic: p.topic, Partition: uint32(p.number), Offset: p.position.NextOffset, Err: err}
}

// PartitionError says why a partition cannot be read at the moment.
type PartitionError struct {
	Split     int
	Topic     string
	Partition uint32
	// Offset is the offset at which reading would continue.
	Offset int64
	Err    error // a *kerr.Error if a broker has sent the error
}

// Error implements error.
func (e *PartitionError) Error() string {
	return fmt.Sprintf("read %s[%d] at offset %d: %v", e.Topic, e.Partition, e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *PartitionError) Unwrap() error { return e.Err }

// TruncatedError means that a log was truncated below the read position: an unclean election lost records that were already
// acknowledged.
type TruncatedError struct {
	// EndOffset is the current end offset of the last leader epoch that was read.
	EndOffset int64
	Epoch     int32
}

// Error implements error.
func (e *TruncatedError) Error() string {
	return fmt.Sprintf("the partition was truncated: leader epoch %d ends at offset %d, but later records of that epoch were already read", e.Epoch, e.EndOffset)
}
