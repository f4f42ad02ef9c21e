package slot

import (
	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func splitOf(sp *holdfastv1.Split) source.Split {
	out := source.Split{
		Topic: sp.GetTopic(), Partition: sp.GetPartition(),
		StartOffset: sp.GetStartOffset(), Resolved: sp.StartOffset != nil,
		StopOffset: sp.GetStopOffset(), Bounded: sp.StopOffset != nil,
		Origin: source.Origin{ClusterID: sp.GetClusterId()}, LeaderEpoch: -1,
	}
	copy(out.Origin.TopicID[:], sp.GetTopicId())
	if sp.LeaderEpoch != nil {
		out.LeaderEpoch = sp.GetLeaderEpoch()
	}
	return out
}

func splitsProto(splits []source.Split) (out []*holdfastv1.Split) {
	var last namer
	for _, sp := range splits {
		s := &holdfastv1.Split{Topic: sp.Topic, Partition: sp.Partition}
		s.TopicId, s.ClusterId = last.name(sp.Topic, sp.Origin)
		if sp.Resolved {
			s.StartOffset = new(sp.StartOffset)
			if sp.Origin.TopicID != (source.Origin{}).TopicID && sp.LeaderEpoch >= 0 {
				s.LeaderEpoch = new(sp.LeaderEpoch)
			}
		}
		if sp.Bounded {
			s.StopOffset = new(sp.StopOffset)
		}
		out = append(out, s)
	}
	return out
}

// namer gives the ids of a topic once in a list (rule 4.8): a host of an older release would
// put all of them into its log.
type namer struct {
	topic string
	of    source.Origin
}

func (n *namer) name(topic string, of source.Origin) (topicID []byte, cluster string) {
	if topic == n.topic && of == n.of {
		return nil, ""
	}
	n.topic, n.of = topic, of
	if of.TopicID != (source.Origin{}).TopicID {
		topicID = of.TopicID[:]
	}
	return topicID, of.ClusterID
}
