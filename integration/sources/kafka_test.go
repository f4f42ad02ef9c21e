//go:build full

package sources

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestKafkaOnNodes_HasAssignersTablesAndDeadLetters(t *testing.T) {
	secrets := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(secrets, "kafka"), []byte("password"), 0o600))
	r := newRig(t, func(cfg *daemon.Config) { cfg.SecretsDir = secrets })
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "names", "failed"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "password"))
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

// A source that ends at Latest() ends at the same offsets after a stop. Only the run after its end reads what came later.
func TestKafka_ABoundedSourceKeepsItsEnds(t *testing.T) {
	for _, from := range []string{"the savepoint", "the stopped job"} {
		t.Run(from, func(t *testing.T) {
			r := newSerialRig(t)
			broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(1, "in"))
			require.NoError(t, err)
			t.Cleanup(broker.Close)
			client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
			require.NoError(t, err)
			defer client.Close()
			var records []*kgo.Record
			for range 20_000 {
				records = append(records, &kgo.Record{Topic: "in", Value: []byte("early")})
			}
			require.NoError(t, client.ProduceSync(t.Context(), records...).FirstErr())
			var pause atomic.Int64
			printed := &text{}
			program := func(submission string) {
				t.Setenv("HOLDFAST_SUBMISSION_ID", submission)
				r.newProgram()
				r.env.EnableCheckpointing(time.Hour)
				source := kafka.NewSource("in", kafka.Properties{"bootstrap.servers": broker.ListenAddrs()[0]}).WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest())
				values := holdfast.FromSource(r.env, "in", source, func(x holdfast.Record) (string, error) { return string(x.Value), nil })
				holdfast.Map(values, "slow", holdfast.MapOf(func(v string) (string, error) {
					time.Sleep(time.Duration(pause.Load())) // a slow function, so that the stop comes before the end
					return v, nil
				})).PrintTo(printed)
			}
			pause.Store(int64(10 * time.Millisecond))
			program("first")
			ended := make(chan error, 1)
			go func() { ended <- r.execute() }()
			r.cluster.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			savepoint := r.cluster.StopWithSavepoint(job, r.cluster.CheckpointDir("savepoints"), false)
			require.NoError(t, <-ended)
			require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte("late")}).FirstErr())

			pause.Store(0)
			if from == "the savepoint" {
				t.Setenv("HOLDFAST_EXECUTION_STATE_RECOVERY_PATH", savepoint)
			}
			for i, submission := range []string{"second", "third"} {
				program(submission)
				require.NoError(t, r.execute())
				if early, late := strings.Count(printed.String(), "early"), strings.Count(printed.String(), "late"); early != 20_000 || late != i {
					t.Errorf("after the %s run, %d early and %d late records are read; want 20000 and %d", submission, early, late, i)
				}
				require.NoError(t, os.Unsetenv("HOLDFAST_EXECUTION_STATE_RECOVERY_PATH"))
			}
		})
	}
}
