package kafka_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// fake returns a Kafka in this process, of three brokers.
func fake(t testing.TB, opts ...kfake.Opt) (publishtest.Rig, *kfake.Cluster) {
	t.Helper()
	c, err := fakekafka.New(append([]kfake.Opt{kfake.NumBrokers(3)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	servers := strings.Join(c.ListenAddrs(), ",")
	var n atomic.Int64
	return publishtest.Rig{Servers: servers, Topic: func(t testing.TB, partitions int32) string {
		t.Helper()
		client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
		require.NoError(t, err)
		defer client.Close()
		name := fmt.Sprintf("out-%d", n.Add(1))
		req := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, 1
		req.Topics, req.TimeoutMillis = append(req.Topics, topic), 10_000
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil || resp.Topics[0].ErrorCode != 0 {
			t.Fatalf("create a topic: %v, %+v", err, resp)
		}
		return name
	}}, c
}

func TestPublish_Suite(t *testing.T) {
	r, _ := fake(t)
	publishtest.Run(t, r)
}

func TestTarget_Suite(t *testing.T) {
	r, _ := fake(t)
	publishtest.RunTarget(t, func(t *testing.T) publishtest.Place {
		topic := r.Topic(t, 1)
		return publishtest.Place{
			Connected: publishtest.Connect(kafka.NewSink(), &connector.Env{}, topic, "bootstrap.servers", r.Servers),
			IDs: func() (ids []string) {
				for _, record := range publishtest.Committed(t, r.Servers, topic)[topic+"/0"] {
					ids = append(ids, strings.Trim(string(record.Value), `{"id:}`))
				}
				return ids
			},
		}
	})
}
