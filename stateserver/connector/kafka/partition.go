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
	sticky  int32 // of records that may go anywhere; -1: none is chosen
}

// partition returns where a record goes: explicit unless that is negative, by its key, or
// where the other ones go that may go anywhere.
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

// stick chooses a partition by chance, one that somebody leads if there is any.
func (p *partitioner) stick() {
	p.sticky = rand.Int32N(int32(len(p.nodes)))
	for range p.nodes {
		if p.nodes[p.sticky] >= 0 {
			return
		}
		p.sticky = (p.sticky + 1) % int32(len(p.nodes))
	}
}

// partitionError is a partition that the topic does not have.
type partitionError struct {
	topic     string
	partition int32
	have      int
}

func (e *partitionError) Error() string {
	return (&stepError{step: "Produce", topic: e.topic, err: kerr.UnknownTopicOrPartition}).Error()
}
