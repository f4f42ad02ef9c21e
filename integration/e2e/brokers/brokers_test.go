//go:build full

package brokers

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	clientkafka "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// versions are the oldest and the newest Kafka that docs/guides/kafka.md names.
var versions = []struct{ name, version string }{{"Oldest", "2.5.1"}, {"Newest", ""}}

// TestBrokers_Matrix: one job with each login, on each version of Kafka, with the rights of docs/guides/kafka.md and no others.
func TestBrokers_Matrix(t *testing.T) {
	for _, v := range versions {
		t.Run(v.name, func(t *testing.T) {
			k := start(t, v.version)
			c := harness.InProcess(t, harness.Options{Size: 1})
			for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"} {
				t.Run(mechanism, func(t *testing.T) { (&trial{secured: k, cluster: c.For(t), t: t, mechanism: mechanism}).run() })
			}
		})
	}
}

// trial is one job.
type trial struct {
	*secured
	cluster   *harness.Cluster
	t         *testing.T
	mechanism string
	// in has the input, published the output of the nodes and written that of the program.
	in, published, written string
}

// Records of the input: committed ones before an open transaction, those of the transaction, and others after it.
const before, open, after = 150, 20, 50

func (r *trial) run() {
	r.in, r.published, r.written = r.Topic("in", 1), r.Topic("published", 2), r.Topic("written", 2)
	r.grant()
	r.produce("r", 0, before)
	end := r.transact()
	r.produce("r", before, after)

	name := "trial-" + strings.ToLower(r.mechanism)
	ctx, stop := context.WithCancel(r.t.Context())
	ended := make(chan error, 1)
	job := r.job()
	go func() { ended <- job.Execute(ctx, name) }()
	defer func() {
		stop()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			r.t.Errorf("the program ended with %v", err)
		}
	}()
	r.waitOutput(before)
	end() // aborts
	r.waitOutput(before + after)
	r.cluster.WaitStatus(name, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	r.throttled()
	r.refused()
}

// throttles counts the answers that came with a pause.
type throttles struct{ atomic.Int32 }

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (n *throttles) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { n.Add(1) }

// throttled checks that the quota is at work: another reader with the program's login meets it as well.
func (r *trial) throttled() {
	r.t.Helper()
	opts, _, err := kafkaconf.Consumer(r.login(program))
	require.NoError(r.t, err)
	var n throttles
	k, err := kgo.NewClient(append(opts, kgo.WithHooks(&n), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.in: {0: kgo.NewOffset().At(0)}}))...)
	require.NoError(r.t, err)
	defer k.Close()
	harness.Until(r.t, "a throttled answer", func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		k.PollFetches(ctx)
		if n.Load() == 0 {
			return errors.New("there is none")
		}
		return nil
	})
}

// refused checks that a login with a wrong secret is told from brokers that do not answer.
func (r *trial) refused() {
	r.t.Helper()
	p := r.login(program)
	switch r.mechanism {
	case "OAUTHBEARER":
		p["sasl.oauthbearer.client.secret"] = secret(nodes)
	case "GSSAPI":
		p["sasl.kerberos.keytab"] = r.wrongKeytab()
	default:
		p["sasl.password"] = secret(nodes)
	}
	opts, _, err := kafkaconf.Consumer(p)
	require.NoError(r.t, err)
	k, err := kgo.NewClient(append(opts, kgo.RequestRetries(0))...)
	require.NoError(r.t, err)
	defer k.Close()
	harness.Until(r.t, "a refused login", func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
		defer cancel()
		err := k.Ping(ctx)
		if err == nil {
			return harness.Stop("a wrong secret was taken")
		}
		if !kafkaconf.RefusedLogin(err) {
			return fmt.Errorf("it is %w", err)
		}
		if strings.Contains(err.Error(), secret(nodes)) {
			return harness.Stop("the error has the secret: %v", err)
		}
		return nil
	})
}

// wrongKeytab has a key for the program that is not the one of the realm.
func (r *trial) wrongKeytab() string {
	r.t.Helper()
	tab := keytab.New()
	err := tab.AddEntry(program, "HOLDFAST.TEST", "wrong", time.Unix(0, 0), 2, etypeID.AES256_CTS_HMAC_SHA1_96)
	var raw []byte
	if err == nil {
		raw, err = tab.Marshal()
	}
	require.NoError(r.t, err)
	return tlstest.WriteFile(r.t, filepath.Join(r.t.TempDir(), "wrong.keytab"), raw)
}

// grant gives the rights of docs/guides/kafka.md.
func (r *trial) grant() {
	r.t.Helper()
	of := kadm.NewACLs
	r.allow(program, of().Topics(r.in), kadm.OpRead, kadm.OpDescribe)
	r.allow(program, of().Groups(r.in), kadm.OpRead, kadm.OpDescribe)
	r.allow(program, of().Topics(r.written), kadm.OpWrite, kadm.OpDescribe)
	r.allow(nodes, of().Topics(r.published), kadm.OpWrite, kadm.OpDescribe, kadm.OpRead)
	r.allow(nodes, of().TransactionalIDs("*"), kadm.OpWrite, kadm.OpDescribe)
	r.allow(nodes, of().Groups("*"), kadm.OpRead, kadm.OpDescribe)
	if r.old() {
		r.allow(program, of().Clusters(), kadm.OpIdempotentWrite)
	}
}

// produce writes numbered records that no compression makes small, so that the quota is felt.
func (r *trial) produce(prefix string, first, n int) {
	r.t.Helper()
	var all []*kgo.Record
	for i := range n {
		all = append(all, &kgo.Record{Topic: r.in, Value: fmt.Appendf(nil, "%s%d %s%s%s%s", prefix, first+i, rand.Text(), rand.Text(), rand.Text(), rand.Text())})
	}
	require.NoError(r.t, r.Client().ProduceSync(r.t.Context(), all...).FirstErr())
}

// transact leaves a transaction of somebody else open until abort is called.
func (r *trial) transact() (abort func()) {
	r.t.Helper()
	k, err := kgo.NewClient(kgo.SeedBrokers(r.Bootstrap), kgo.TransactionalID(r.in), kgo.TransactionTimeout(5*time.Minute))
	require.NoError(r.t, err)
	r.t.Cleanup(k.Close)
	require.NoError(r.t, k.BeginTransaction())
	for i := range open {
		require.NoError(r.t, k.ProduceSync(r.t.Context(), &kgo.Record{Topic: r.in, Value: fmt.Appendf(nil, "aborted%d", i)}).FirstErr())
	}
	return func() {
		require.NoError(r.t, k.EndTransaction(r.t.Context(), kgo.TryAbort))
	}
}

// login returns the properties of a principal: of the program with its secrets, of the nodes with references to them.
func (r *trial) login(principal string) clientkafka.Properties {
	value := func(text string) string {
		if principal == program {
			return text
		}
		r.t.Setenv("HOLDFAST_SECRET_LOGIN", text)
		return "${env:HOLDFAST_SECRET_LOGIN}"
	}
	p := clientkafka.Properties{
		"bootstrap.servers": r.Address, "security.protocol": "SASL_SSL", "ssl.ca.pem": string(r.ca.PEM), "sasl.mechanism": r.mechanism,
	}
	switch r.mechanism {
	case "OAUTHBEARER":
		maps.Copy(p, clientkafka.Properties{
			"sasl.oauthbearer.token.endpoint.url": r.tokens.URL, "https.ca.pem": r.authority(),
			"sasl.oauthbearer.client.id": principal, "sasl.oauthbearer.client.secret": value(secret(principal)),
		})
	case "GSSAPI":
		keytab := filepath.Join(r.realm, principal+".keytab")
		if principal == nodes {
			raw, err := os.ReadFile(keytab)
			require.NoError(r.t, err)
			keytab = value(base64.StdEncoding.EncodeToString(raw))
		}
		p["sasl.kerberos.principal"], p["sasl.kerberos.keytab"] = principal, keytab
	default:
		p["sasl.username"], p["sasl.password"] = principal, value(secret(principal))
	}
	return p
}

// job writes each record of the input with its number to both outputs.
func (r *trial) job() *holdfast.StreamExecutionEnvironment {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(r.cluster.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(r.t.Output(), nil))))
	env.EnableCheckpointing(200 * time.Millisecond)
	in := r.login(program)
	in["group.id"], in["auto.offset.reset"] = r.in, "earliest"
	records := holdfast.FromSource(env, "in", clientkafka.NewSource(r.in, in), holdfast.SimpleStringSchema)
	numbered := holdfast.FlatMap(holdfast.KeyBy(records, func(string) int64 { return 1 }), "number", &numbering{})
	published := clientkafka.NewSink(r.published, r.login(nodes)).WithDeliveryGuarantee(sink.ExactlyOnce)
	written := clientkafka.NewSink(r.written, r.login(program)).WithDeliveryGuarantee(sink.AtLeastOnce)
	holdfast.SinkTo(numbered, "published", published, holdfast.SimpleStringSerializer)
	holdfast.SinkTo(numbered, "written", written, holdfast.SimpleStringSerializer)
	return env
}

// numbering numbers all records.
type numbering struct{ state *holdfast.ValueState[int64] }

func (c *numbering) Open(ctx holdfast.RuntimeContext) (err error) {
	c.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *numbering) FlatMap(record string, out holdfast.Collector[string]) error {
	n, err := c.state.Value()
	if err != nil {
		return err
	}
	name, _, _ := strings.Cut(record, " ")
	out.Collect(fmt.Sprintf("%s=%d", name, n))
	return c.state.Update(n + 1)
}

// waitOutput waits for the first n results in both outputs: exactly those where the nodes publish, and at least
// those where the program writes.
func (r *trial) waitOutput(n int) {
	r.t.Helper()
	want := make([]string, n)
	for i := range want {
		want[i] = fmt.Sprintf("r%d=%d", i, i)
	}
	slices.Sort(want)
	published, written := r.Read(r.published, 2, true), r.Read(r.written, 2, true)
	var exactly, atLeast []string
	harness.Until(r.t, fmt.Sprintf("%d results in both outputs", n), func() error {
		published.ToEnd(func(rec *kgo.Record) { exactly = append(exactly, string(rec.Value)) })
		written.ToEnd(func(rec *kgo.Record) { atLeast = append(atLeast, string(rec.Value)) })
		slices.Sort(exactly)
		slices.Sort(atLeast)
		if len(exactly) > n {
			return harness.Stop("%d results were published, want %d", len(exactly), n)
		}
		if once := slices.Compact(slices.Clone(atLeast)); !slices.Equal(exactly, want) || !slices.Equal(once, want) {
			return fmt.Errorf("%d are published and %d written", len(exactly), len(once))
		}
		return nil
	})
}
