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

// partition is one that is read.
type partition struct {
	topic  string
	number int32
	index  int32 // in batches and positions
	stop   int64 // the first offset that is not read

	// position is what Poll gives next; its goroutine has it.
	position source.Position
	// timestamp is the highest of the batch that Poll began last; its goroutine has it too.
	timestamp int64
	high      atomic.Int64

	// The rest is guarded by Reader.mu.

	// fetchFrom is the offset that is asked for next, and epoch the leader epoch of the last
	// batch in front of it, -1 if unknown: with it a broker finds out that its log was cut.
	fetchFrom int64
	epoch     int32
	leader    int32 // -1: not known
	// leaderEpoch is that of the metadata, -1 if unknown.
	leaderEpoch int32
	// topicID is that of the topic which is read, zero if unknown. It never becomes another one.
	topicID [16]byte
	// clusterID is that of the cluster, empty if unknown. It counts for topics without an id.
	clusterID string
	// replica is the broker to read instead, -1 for none, and reconsider is until when.
	replica    int32
	reconsider time.Time
	held       int   // answers that nobody has taken yet
	fed        int   // the greater, the later it got records
	asked      bool  // a request for it is under way
	askedFrom  int64 // and with which offset
	// notBefore is when it may be asked for again after an error.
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

// isElsewhere reports whether an answer is of another cluster than the one that is read.
func (p *partition) isElsewhere(m *kmsg.MetadataResponse) bool {
	return p.clusterID != "" && m.ClusterID != nil && *m.ClusterID != p.clusterID
}

// atStop is for the goroutine of Poll.
func (p *partition) atStop() bool { return p.position.NextOffset >= p.stop }

// advance moves the position, never back and never beyond the stop.
func (p *partition) advance(next int64, epoch int32) {
	if next = min(next, p.stop); next > p.position.NextOffset {
		p.position.NextOffset, p.position.LeaderEpoch = next, epoch
	}
}

const (
	// replicaAge is how long a replica is read until the leader may name a better one: Kafka's
	// metadata.max.age.ms.
	replicaAge = 5 * time.Minute
	// shunned is how long the leader is read after a replica failed.
	shunned = time.Minute
)

// follow reads a replica instead of the leader.
func (p *partition) follow(replica int32) {
	p.replica, p.reconsider = replica, time.Now().Add(replicaAge)
}

// shunReplicas reads the leader, which does not name a replica for a while.
func (p *partition) shunReplicas() {
	p.replica, p.reconsider = -1, time.Now().Add(shunned)
}

// node returns the broker to ask.
func (p *partition) node(now time.Time) int32 {
	if p.replica >= 0 && now.After(p.reconsider) {
		p.replica = -1
	}
	if p.replica >= 0 {
		return p.replica
	}
	return p.leader
}

// pause puts off the next question after an error.
func (p *partition) pause() {
	wait := backoff.Delay(firstPause, longestPause, p.failures)
	p.failures++
	p.notBefore = time.Now().Add(wait)
}

func (p *partition) failed(err error) error {
	return &PartitionError{Split: int(p.index), Topic: p.topic, Partition: uint32(p.number), Offset: p.position.NextOffset, Err: err}
}

// PartitionError is why a partition cannot be read now.
type PartitionError struct {
	Split     int
	Topic     string
	Partition uint32
	// Offset is where reading it goes on.
	Offset int64
	Err    error // a *kerr.Error where a broker says so
}

// Error implements error.
func (e *PartitionError) Error() string {
	return fmt.Sprintf("read %s[%d] at offset %d: %v", e.Topic, e.Partition, e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *PartitionError) Unwrap() error { return e.Err }

// TruncatedError means that a log was truncated below the read position: an unclean election lost records that were acknowledged.
type TruncatedError struct {
	// EndOffset is where the log of the last epoch that was read ends now.
	EndOffset int64
	Epoch     int32
}

// Error implements error.
func (e *TruncatedError) Error() string {
	return fmt.Sprintf("the partition was truncated: its leader epoch %d ends at offset %d, and records after that were read", e.Epoch, e.EndOffset)
}
