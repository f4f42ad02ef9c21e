package fetch

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leads returns an answer that names a leader of partition 0.
func leads(topicID byte, leader, epoch int32) *question {
	t, p := kmsg.NewMetadataResponseTopic(), kmsg.NewMetadataResponseTopicPartition()
	t.Topic, t.TopicID[0], p.Leader, p.LeaderEpoch = kmsg.StringPtr("t"), topicID, leader, epoch
	t.Partitions = append(t.Partitions, p)
	return &question{node: -1, leaders: &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{t}}}
}

// What a broker says that is behind is not believed, and a topic of the same name that was created again is
// not read.
func TestLead_OldNewsAndNewTopics(t *testing.T) {
	r, p := memory(false, 0)
	for _, c := range []struct {
		what string
		q    *question
		want int32
	}{
		{"the first news", leads(1, 1, 5), 1},
		{"old news", leads(1, 2, 4), -1},
		{"the same epoch", leads(1, 3, 5), 3},
		{"another topic", leads(2, 4, 0), -1},
	} {
		c.q.parts = []*partition{p}
		r.answered(c.q)
		if p.leader != c.want {
			t.Errorf("%s: the leader is %d, want %d", c.what, p.leader, c.want)
		}
	}
}

// A cluster whose topics have no ids, and that was set up again at the same address, has lower epochs: that is no old
// news for ever.
func TestLead_AnotherCluster(t *testing.T) {
	r, p := memory(false, 0)
	p.clusterID = "one"
	for _, cluster := range []string{"one", "two"} {
		q := leads(0, 1, 5)
		q.leaders.ClusterID = &cluster
		q.parts = []*partition{p}
		r.answered(q)
		if p.leader >= 0 != (cluster == "one") {
			t.Errorf("cluster %s: the leader is %d", cluster, p.leader)
		}
	}
	if a := r.arrived[len(r.arrived)-1]; !errors.Is(a.err, kerr.InconsistentTopicID) {
		t.Errorf("reported %v", a.err)
	}
}

// A replica that says that the log was truncated is not believed, and the leader is asked the same: without the epoch of what
// was read it would send other records in the place of those that are gone.
func TestFetched_TruncationIsAskedOfTheLeader(t *testing.T) {
	r, p := memory(false, 0)
	p.fetchFrom, p.askedFrom, p.epoch = 10, 10, 3
	p.follow(2)
	cut := kmsg.NewFetchResponseTopicPartition()
	cut.DivergingEpoch.Epoch, cut.DivergingEpoch.EndOffset = 2, 7
	r.fetched(p, &cut)
	if p.replica != -1 || p.epoch != 3 || len(r.arrived) > 0 {
		t.Errorf("after the replica's answer broker %d is asked next, with the epoch %d, and %d answers wait", p.replica, p.epoch, len(r.arrived))
	}
	var truncated *TruncatedError
	r.fetched(p, &cut)
	if len(r.arrived) != 1 || !errors.As(r.arrived[0].err, &truncated) || truncated.EndOffset != 7 {
		t.Errorf("after the leader's answer there is %v", r.arrived)
	}
}
