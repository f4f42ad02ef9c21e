package sources

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestKafkaOnNodes_HasAssignersTablesAndDeadLetters(t *testing.T) {
	secrets := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(secrets, "kafka"), []byte("password"), 0o600))
	r := newRig(t, func(cfg *daemon.Config) { cfg.SecretsDir = secrets })
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "names", "failed"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "password"))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.SASL(plain.Auth{User: "user", Pass: "password"}.AsMechanism()), kgo.ConsumeTopics("failed"))
	require.NoError(t, err)
	defer client.Close()
	for _, x := range [][2]string{{"names", "Ann"}, {"orders", "1000"}, {"orders", "soon"}, {"orders", "1500"}, {"orders", "2000"}} {
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: x[0], Key: []byte("ann"), Value: []byte(x[1])}).FirstErr())
	}
	p := kafka.Properties{
		"bootstrap.servers": broker.ListenAddrs()[0], "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "user", "sasl.password": "${file:kafka}",
	}
	r.env.EnableCheckpointing(50 * time.Millisecond)
	r.env.EnableStrictTime()
	r.env.OnRecordError(holdfast.DeadLetterTopic("failed"))
	orders := holdfast.FromSource(r.env, "orders", kafka.NewSource("orders", p).WithStartingOffsets(kafka.Earliest()).OnNodes(), func(x holdfast.Record) (order, error) {
		at, err := strconv.ParseInt(string(x.Value), 10, 64)
		return order{string(x.Key), at}, err
	})
	holdfast.AssignTimestampsAndWatermarks(orders, holdfast.ForMonotonousTimestamps[order]().WithTimestampAssigner(func(o order, _ int64) int64 { return o.At }))
	names := holdfast.FromSource(r.env, "names", kafka.NewSource("names", p).OnNodes(), func(x holdfast.Record) (holdfast.TableRow[string, string], error) {
		return holdfast.TableRow[string, string]{Key: string(x.Key), Value: new(string(x.Value))}, nil
	})
	r.perSecond(holdfast.TableJoin(holdfast.KeyBy(orders, customer), names, "join", holdfast.InnerJoin(func(o order, name string) (order, error) { return order{name, o.At}, nil })))
	r.start()
	r.await("Ann 1000 2")
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience())
	defer cancel()
	fetches := client.PollFetches(ctx)
	require.NoError(t, errors.Join(fetches.Err(), ctx.Err()))
	if letter := fetches.Records()[0]; string(letter.Key) != "ann" || string(letter.Value) != "soon" {
		t.Errorf("the dead letter has %q and %q, want the original record", letter.Key, letter.Value)
	}
}
