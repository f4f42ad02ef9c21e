package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

func TestPartition_OfAKeyIsThatOfOtherClients(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key, n := rapid.SliceOf(rapid.Byte()).Draw(t, "key"), rapid.IntRange(1, 300).Draw(t, "partitions")
		if key == nil {
			key = []byte{}
		}
		p := partitioner{placing: kafkaconf.PlacingOf(kafkaconf.DefaultPartitioner), nodes: make([]int32, n), sticky: -1}
		got, err := p.partition(key, false, -1)
		want := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: key}, n)
		if err != nil || int(got) != want {
			t.Fatalf("%d, want %d (%v)", got, want, err)
		}
	})
}

func TestPartition_WithoutAKey(t *testing.T) {
	p := partitioner{topic: "out", placing: kafkaconf.PlacingOf(kafkaconf.DefaultPartitioner), nodes: []int32{-1, 7, -1}, sticky: -1}
	for range 20 {
		if got, err := p.partition(nil, true, -1); got != 1 || err != nil {
			t.Fatalf("partition %d (%v), want the one that somebody leads", got, err)
		}
	}
	if got, err := p.partition(nil, true, 2); got != 2 || err != nil {
		t.Errorf("partition %d (%v), want the explicit one", got, err)
	}
	var e *partitionError
	if _, err := p.partition(nil, true, 3); !errors.As(err, &e) || e.partition != 3 || e.have != 3 {
		t.Errorf("partition 3 of 3: %v", err)
	}
}
