package kafka

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// partitioner chooses the partitions of one topic.
type partitioner struct {
	topic   string
	placing kafkaconf.Placing
	nodes   []int32
	sticky  int32 // the partition for records without a key; -1 if none is chosen
}

// partition returns the partition of a record. That is the explicit partition unless `explicit` is negative, and otherwise the
// partition of the key. Records without a key go to the sticky partition.
func (p *partitioner) partition(key []byte, null bool, explicit int32) (int32, error) {
	if explicit >= 0 {
		if int(explicit) >= len(p.nodes) {
			return 0, &partitionError{p.topic, explicit, len(p.nodes)}
		}
		return explicit, nil
	}
	switch {
	case null:
		key = nil
	case key == nil:
		key = []byte{}
	}
	at, free := p.placing.Partition(key, len(p.nodes))
	if !free {
		return int32(at), nil
	}
	if p.sticky < 0 {
		p.stick()
	}
	return p.sticky, nil
}

// `stick` chooses a random sticky partition, preferring one that has a leader.
func (p *partitioner) stick() {
	p.sticky = rand.Int32N(int32(len(p.nodes)))
	for range p.nodes {
		if p.nodes[p.sticky] >= 0 {
			return
		}
		p.sticky = (p.sticky + 1) % int32(len(p.nodes))
	}
}

// partitionError reports a partition that the topic does not have.
type partitionError struct {
	topic     string
	partition int32
	have      int
}

func (e *partitionError) Error() string {
	return (&stepError{step: "Produce", topic: e.topic, err: kerr.UnknownTopicOrPartition}).Error()
}
