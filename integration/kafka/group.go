package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Committed returns the offsets that Kafka shows for a group, by partition of a topic.
func (k *Cluster) Committed(group, topic string) (map[int32]int64, error) {
	ctx, cancel := limited()
	defer cancel()
	r, err := k.admin().FetchOffsets(ctx, group)
	if err != nil {
		return nil, fmt.Errorf("fetch the offsets of group %s: %w", group, err)
	}
	out := map[int32]int64{}
	for p, o := range r[topic] {
		if o.Err != nil {
			return nil, fmt.Errorf("fetch the offset of group %s for %s/%d: %w", group, topic, p, o.Err)
		}
		out[p] = o.At
	}
	return out, nil
}

// Coordinated asks for the offsets of a group behind every commit of a transaction, as those do
// who depend on them, and returns why there is no answer.
func (k *Cluster) Coordinated(group string) error {
	ctx, cancel := limited()
	defer cancel()
	_, err := k.admin().FetchOffsets(kadm.RequireStable(ctx), group)
	return err
}
