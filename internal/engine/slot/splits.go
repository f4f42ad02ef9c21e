package slot

import (
	"slices"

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

// A `namer` ensures that a topic's ids are sent only with the topic's first split (rule 4.8), because a host of an older release
// would store every copy in its log.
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

// readPositions is how far an attempt has processed the splits of its source.
type readPositions struct {
	splits []source.Split
	// `positions` holds the next offset of each split, after the current record.
	positions []source.Position
	// `unresolved` is set while the start of a split is not known.
	unresolved bool
}

func (r *readPositions) add(sp source.Split) {
	r.splits, r.positions = append(r.splits, sp), append(r.positions, sp.Start())
}

// `advance` sets the positions after a whole batch. If offsets have gaps, the positions may lie beyond the batch's last records,
// and may have a later leader epoch.
func (r *readPositions) advance(ends []source.Position) {
	for i, end := range ends {
		if i < len(r.positions) && end.NextOffset > r.positions[i].NextOffset {
			r.positions[i].NextOffset, r.positions[i].LeaderEpoch = end.NextOffset, end.LeaderEpoch
		}
	}
}

func (r *readPositions) proto(positions []source.Position, ends []int64) []*holdfastv1.Position {
	out := make([]*holdfastv1.Position, len(positions))
	var last namer
	for i, p := range positions {
		out[i] = &holdfastv1.Position{
			Topic: r.splits[i].Topic, Partition: r.splits[i].Partition,
			NextOffset: p.NextOffset, LeaderEpoch: p.LeaderEpoch,
		}
		out[i].TopicId, out[i].ClusterId = last.name(r.splits[i].Topic, p.Origin)
		if i < len(ends) && ends[i] >= 0 {
			out[i].HighWatermark = new(ends[i])
		}
	}
	return out
}

func (r *readPositions) reached(ends []int64) bool {
	for i, end := range ends {
		if r.positions[i].NextOffset < end {
			return false
		}
	}
	return true
}

// addSplits adds splits that were discovered after the attempt began (rule 4.7). Every later cut includes the positions of the new
// splits, and the records of those splits arrive in later batches.
func (a *attempt) addSplits(m *holdfastv1.AddSplits) {
	var added []source.Split
	for _, p := range m.GetSplits() {
		sp := splitOf(p)
		same := func(x source.Split) bool { return x.Topic == sp.Topic && x.Partition == sp.Partition }
		if slices.ContainsFunc(a.read.splits, same) {
			continue // the host repeats splits after a resume
		}
		a.read.add(sp)
		added = append(added, sp)
	}
	a.origins.splits = append(a.origins.splits, originSplits(a.assign.GetOperatorUid(), added)...)
	if len(added) == 0 || a.poller == nil || a.poller.reader == nil {
		return // the poller has not started yet, and will start with all splits
	}
	a.log.Info("splits were added", "splits", len(added))
	a.poller.reader.AddSplits(added)
}
