package coordinator

import (
	"bytes"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// In the log, a list of positions or splits stores each topic id and the cluster id only once. An element that omits an id inherits
// the id of the preceding element. With 1,000 partitions, the ids would otherwise make up more than half of a checkpoint.

// `origins` tracks the most recent id of each topic, and of the cluster, while a list of positions or splits is traversed.
type origins struct {
	topics  map[string][]byte
	cluster string
}

// `next` takes the stored ids of the next element, and returns the complete ids, with any omitted id filled in.
func (o *origins) next(topic string, topicID []byte, cluster string) ([]byte, string) {
	if len(topicID) > 0 {
		if o.topics == nil {
			o.topics = map[string][]byte{}
		}
		o.topics[topic] = topicID
	}
	if cluster != "" {
		o.cluster = cluster
	}
	return o.topics[topic], o.cluster
}

// `short` returns the ids that the next element must store, leaving out any id that repeats the previous one.
func (o *origins) short(topic string, topicID []byte, cluster string) ([]byte, string) {
	lastTopic, lastCluster := o.next(topic, nil, "")
	o.next(topic, topicID, cluster)
	if bytes.Equal(topicID, lastTopic) {
		topicID = nil
	}
	if cluster == lastCluster {
		cluster = ""
	}
	return topicID, cluster
}

// ShortenPositions prepares a client's positions for the log. Below cluster version 3 it removes the ids of topic and cluster.
func ShortenPositions(ps []*holdfastv1.Position, clusterVersion uint32) {
	var o origins
	for _, p := range ps {
		p.TopicId, p.ClusterId = o.short(p.Topic, p.TopicId, p.ClusterId)
		if !feature.TopicIdentity.EnabledAt(clusterVersion) {
			p.TopicId, p.ClusterId = nil, ""
		}
	}
}

// FillSplits fills in the omitted topic and cluster ids of each split, in place.
func FillSplits(splits []*holdfastv1.Split) {
	var o origins
	for _, s := range splits {
		s.TopicId, s.ClusterId = o.next(s.Topic, s.TopicId, s.ClusterId)
	}
}

// ShortenSplits prepares a client's splits for the log, as ShortenPositions does for positions.
func ShortenSplits(splits []*holdfastv1.Split) {
	var o origins
	for _, s := range splits {
		s.TopicId, s.ClusterId = o.short(s.Topic, s.TopicId, s.ClusterId)
	}
}

// FullPositions returns copies of positions from the log, with the ids of topic and cluster filled in.
func FullPositions(ps []*holdfastv1.Position) []*holdfastv1.Position {
	var o origins
	out := make([]*holdfastv1.Position, len(ps))
	for i, p := range ps {
		out[i] = proto.CloneOf(p)
		out[i].TopicId, out[i].ClusterId = o.next(p.Topic, p.TopicId, p.ClusterId)
	}
	return out
}
