//go:build full

package e2e

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

// Leader, host, operator and publisher are killed in turn; a reader of committed records
// sees each record once, in the order of its key, on every backend, with and without a
// directory.
func TestSink_ExactlyOnceThroughKills(t *testing.T) {
	for _, tc := range []struct {
		name, backend string
		directory     bool
		inline        uint64
		slots         int
	}{
		{"memory", "memory", false, 0, 1},
		{"memory with a directory", "memory", true, 1, 2},
		{"filesystem", "filesystem", false, 0, 1},
		{"filesystem with a directory", "filesystem", true, 1, 2},
		{"rocksdb with a directory", "rocksdb", true, 0, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			k := kafka.Shared(t)
			c := harness.Processes(t, harness.Options{})
			cfg := harness.FlusherConfig{StateBackend: tc.backend, InlineThreshold: tc.inline, Slots: tc.slots, Partitions: 2 * tc.slots}
			if tc.directory {
				cfg.Directory = c.CheckpointDir("sink")
			}
			scenario.SinkExactlyOnce(t, c, cfg, sinkTarget(k, 3), harness.Kills()/2)
		})
	}
}

// sinkTarget returns a topic of real brokers, read as everybody reads it.
func sinkTarget(k *kafka.Cluster, partitions int32) scenario.SinkTarget {
	topic := k.Topic("out", partitions)
	return scenario.SinkTarget{
		Topic: topic, Properties: map[string]string{"bootstrap.servers": k.Bootstrap},
		Read: func() (out []harness.Output, _ error) {
			k.Read(topic, partitions, true).ToEnd(func(r *kgo.Record) {
				out = append(out, harness.Output{Key: string(r.Key), Value: string(r.Value)})
			})
			return out, nil
		},
	}
}
