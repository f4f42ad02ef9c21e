package fetch_test

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// fetches is what faults are for.
var fetches = []kmsg.Key{kmsg.Fetch}

// What passes by itself is nobody's business.
func TestReader_LeaderMoves(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.open(fetch.Options{}, 0)
	r.reads(10)
	for node := range int32(3) {
		require.NoError(t, r.MoveTopicPartition(topic, 0, node))
		r.write(0, 10)
		r.reads(r.written[0])
	}
	for _, e := range []*kerr.Error{kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.LeaderNotAvailable} {
		h := r.Fault(kfake.Fault{Keys: fetches, Err: e, Count: 2})
		r.write(0, 10)
		r.reads(r.written[0])
		if h.Hits() != 2 {
			t.Errorf("%v was answered %d times", e, h.Hits())
		}
	}
}

// A leader that does not come is told, and then waited for.
func TestReader_NoLeader(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	h := r.Fault(kfake.Fault{Keys: fetches, Err: kerr.NotLeaderForPartition, Count: -1})
	r.open(fetch.Options{}, 0)
	if err := r.fails(); !errors.Is(err, kerr.NotLeaderForPartition) || fetch.IsFinal(err) {
		t.Errorf("Poll returned %v", err)
	}
	h.Remove()
	r.readsBehindErrors(10)
}

func TestReader_ConnectionLost(t *testing.T) {
	r := newRig(t, 2)
	r.write(0, 10)
	r.open(fetch.Options{}, 0, 1)
	r.reads(10, 0)
	for range 3 {
		r.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, io.EOF, true })
		r.write(0, 10)
		r.write(1, 10)
		r.reads(r.written...)
	}
}

func TestReader_OffsetOutOfRange(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.open(fetch.Options{}, 0)
	r.reads(10)
	r.write(0, 10)
	require.NoError(t, r.DeleteRecords(topic, 0, 20))
	r.reader.Close()
	r.next = nil
	r.open(fetch.Options{}, 0)
	for range 2 { // as often as Poll is called
		var told *fetch.PartitionError
		if err := r.fails(); !errors.Is(err, kerr.OffsetOutOfRange) || !errors.As(err, &told) || told.Offset != 0 || told.Topic != topic || told.Split != 0 {
			t.Fatalf("Poll returned %v", err)
		}
	}
}

// What is damaged is told, and read again: no record behind it comes without those in it.
func TestReader_Damaged(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.write(0, 10)
	req := kmsg.NewPtrFetchRequest()
	part := kmsg.NewFetchRequestTopicPartition()
	part.PartitionMaxBytes = 1 << 20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: r.TopicInfo(topic).TopicID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	req.SessionEpoch, req.MaxBytes = -1, 1<<20
	resp, err := r.kafka.Broker(int(r.LeaderFor(topic, 0))).Request(t.Context(), req)
	require.NoError(t, err)
	raw := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
	raw[70]++ // in the first record
	var once atomic.Bool
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		if once.Swap(true) {
			return nil
		}
		return answer(req, func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = raw })
	})
	r.open(fetch.Options{}, 0)
	var told *fetch.PartitionError
	if err := r.fails(); !errors.As(err, &told) || told.Offset != 0 || !fetch.IsFinal(err) {
		t.Errorf("Poll returned %v", err)
	}
	r.reads(20)
}

// Brokers send the first batch whole, whatever the limits are: a part of one is damage, and nothing
// to ask for again and again.
func TestReader_NoWholeBatch(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		return answer(req, func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = make([]byte, 9) })
	})
	r.open(fetch.Options{}, 0)
	if err := r.fails(); !fetch.IsFinal(err) {
		t.Errorf("Poll returned %v", err)
	}
}

// A log that was cut behind what was read is found by the epoch of the last record.
func TestReader_Truncated(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		if p := req.Topics[0].Partitions[0]; p.FetchOffset < 10 || p.LastFetchedEpoch != 0 {
			return nil
		}
		return answer(req, func(p *kmsg.FetchResponseTopicPartition) { p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 0, 7 })
	})
	r.open(fetch.Options{}, 0)
	err := r.fails()
	var cut *fetch.TruncatedError
	if !errors.As(err, &cut) || cut.EndOffset != 7 || !fetch.IsFinal(err) || r.next[0] != 10 {
		t.Errorf("Poll returned %v behind %d records", err, r.next[0])
	}
}

func TestReader_TopicDeleted(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	if err := r.MoveTopicPartition(topic, 0, 1); err != nil { // to another epoch
		t.Fatal(err)
	}
	r.open(fetch.Options{}, 0)
	r.reads(10)
	require.NoError(t, r.DeleteTopic(topic))
	err := r.fails()
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Fatalf("Poll returned %v", err)
	}
	require.NoError(t, r.CreateTopic(topic, 1, nil))
	// The new topic is another one, and has other records at the same offsets.
	r.kafka = connect(t, r.Cluster)
	r.write(0, 20)
	for err = nil; !errors.Is(err, kerr.InconsistentTopicID); {
		if err = r.fails(); !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.InconsistentTopicID) {
			t.Fatalf("Poll returned %v", err)
		}
	}
	if r.next[0] != 10 {
		t.Errorf("%d records were read", r.next[0])
	}
}

// A topic that is created again while nobody polls is no other than the one that was read.
func TestReader_TopicCreatedAgainMeanwhile(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.open(fetch.Options{HeldBytes: 1}, 0)
	await.Until(t, patience, "an answer that waits", func() bool { return r.reader.HighWatermarks(nil)[0] == 10 })
	require.NoError(t, errors.Join(r.DeleteTopic(topic), r.CreateTopic(topic, 1, nil)))
	r.kafka = connect(t, r.Cluster)
	r.write(0, 20)
	if err := r.fails(); !errors.Is(err, kerr.InconsistentTopicID) || r.next[0] != 10 {
		t.Errorf("Poll returned %v after %d records", err, r.next[0])
	}
}

// Brokers that know requests by id may have topics without one.
func TestReader_TopicsWithoutIDs(t *testing.T) {
	v := kversion.Stable()
	v.SetMaxKeyVersion(int16(kmsg.Metadata), 9)
	r := newRig(t, 1, kfake.MaxVersions(v))
	r.write(0, 10)
	r.open(fetch.Options{}, 0)
	r.reads(10)
}

// A quota is kept by answers without topics.
func TestReader_Throttled(t *testing.T) {
	r := newRig(t, 3)
	r.write(0, 10)
	var fetches, metadata atomic.Int32
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		if fetches.Add(1) > 30 {
			return nil
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.ThrottleMillis = 10
		return resp
	})
	r.open(fetch.Options{}, 0, 1, 2)
	r.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		r.KeepControl()
		metadata.Add(1)
		return nil, nil, false
	})
	r.reads(10, 0, 0)
	if n := metadata.Load(); n > 2 {
		t.Errorf("the leaders were looked for %d times", n)
	}
}

// An epoch that the leader does not know is no truncation, if its log continues after the position.
func TestReader_EpochThatTheLeaderDoesNotKnow(t *testing.T) {
	r := newRig(t, 1)
	r.write(0, 10)
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		if p := req.Topics[0].Partitions[0]; p.FetchOffset < 10 || p.LastFetchedEpoch < 0 {
			return nil
		}
		return answer(req, func(p *kmsg.FetchResponseTopicPartition) { p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 0, 100 })
	})
	r.open(fetch.Options{}, 0)
	r.reads(10)
	r.write(0, 10)
	r.reads(20)
}

func TestReader_NotAuthorized(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.Metadata} {
		r := newRig(t, 1)
		r.write(0, 10)
		h := r.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		r.open(fetch.Options{}, 0)
		if err := r.fails(); !errors.Is(err, kerr.TopicAuthorizationFailed) || fetch.IsFinal(err) {
			t.Errorf("%s: Poll returned %v", key.Name(), err)
		}
		h.Remove()
		r.readsBehindErrors(10)
	}
}

// readsBehindErrors reads whatever errors were on their way.
func (r *rig) readsBehindErrors(want int64) {
	r.t.Helper()
	for r.next[0] < want {
		if err := r.poll(); err == nil {
			r.reads(want)
		}
	}
}

// A leader names a replica that is nearer. If that fails the leader is read, and does not name
// it again at once.
func TestReader_PreferredReplica(t *testing.T) {
	r := newRig(t, 1)
	require.NoError(t, r.MoveTopicPartition(topic, 0, 0))
	r.SetFollowers(topic, 0, []int32{2})
	var leader, follower atomic.Int32
	r.answers(func(node int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		if node == 2 {
			follower.Add(1)
			return nil
		}
		leader.Add(1)
		if req.Rack != "near" {
			return nil
		}
		return answer(req, func(p *kmsg.FetchResponseTopicPartition) { p.PreferredReadReplica = 2 })
	})
	r.write(0, 10)
	r.open(fetch.Options{Rack: "near"}, 0)
	r.reads(10)
	if leader.Load() != 1 || follower.Load() == 0 {
		t.Errorf("the leader was asked %d times, the follower %d times", leader.Load(), follower.Load())
	}
	h := r.Fault(kfake.Fault{Keys: fetches, Nodes: []int32{2}, Err: kerr.OffsetOutOfRange, Count: -1})
	r.write(0, 10)
	r.reads(20)
	if h.Hits() != 1 {
		t.Errorf("the replica that fails was asked %d times", h.Hits())
	}
}
