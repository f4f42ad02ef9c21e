//go:build full

package typescript

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// built compiles the client and its tests, and gives the path of one of these.
func built(t *testing.T, file string) string {
	t.Helper()
	dir := filepath.Join(harness.ModuleRoot(t), "clients", "typescript")
	if out, err := exec.Command("make", "-C", dir, "build").CombinedOutput(); err != nil {
		t.Fatalf("make build: %v\n%s", err, out)
	}
	return filepath.Join(dir, "build", file)
}

// start starts a program that ends with the test, and shows what it wrote if the test fails.
func start(t *testing.T, c harness.Command) *harness.Process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	c.Stdout, c.Stderr = log, log
	p, err := harness.Spawn(c)
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if text, err := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("%s %v (%v):\n%s", c.Path, c.Args, err, text)
		}
	})
	return p
}

func wantExit(t *testing.T, p *harness.Process, status int) {
	t.Helper()
	select {
	case <-p.Done():
	case <-time.After(5 * harness.Patience()):
		t.Fatal("the program does not end")
	}
	if p.ExitCode() != status {
		t.Fatalf("the program has ended with status %d, want %d", p.ExitCode(), status)
	}
}

// emptyTopics is how many test/cluster.ts expects.
const emptyTopics = 10

// TestTypeScript_Features runs test/cluster.ts, with TLS: state, timers, windows, joins, failures and attached functions.
func TestTypeScript_Features(t *testing.T) {
	program := built(t, "cluster.js")
	c, k := harness.Processes(t, harness.Options{Size: 1, TLS: true}), kafka.Shared(t)
	args := []string{"--test-reporter=spec", program, k.Bootstrap}
	for i := range emptyTopics {
		args = append(args, k.Topic(fmt.Sprintf("empty-%d", i), 1))
	}
	wantExit(t, start(t, harness.Command{Path: "node", Args: args, Env: append(c.ClientEnv(), "HOLDFAST_TEST_CHECKPOINTS="+c.CheckpointDir("large"))}), 0)
}

// orders is a job of test/kafka.ts.
type orders struct {
	t                       *testing.T
	c                       *harness.Cluster
	k                       *kafka.Cluster
	guarantee               string
	name, in, out, failures string
}

func newOrders(t *testing.T, c *harness.Cluster, guarantee string) *orders {
	k := kafka.Shared(t)
	return &orders{t, c, k, guarantee, harness.RandomName("orders"), k.Topic("in", 1), k.Topic("out", 2), k.Topic("failed", 1)}
}

func (o *orders) start(env ...string) *harness.Process {
	args := []string{built(o.t, "kafka.js"), o.k.Bootstrap, o.name, o.guarantee, o.in, o.out, o.failures}
	return start(o.t, harness.Command{Path: "node", Args: args, Env: append(o.c.ClientEnv(), env...)})
}

// sent is the time of all orders. Kafka would delete those of long ago.
var sent = time.Now().Truncate(time.Millisecond)

// produce writes orders of one customer; an empty text is a null value.
func (o *orders) produce(values ...string) {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	for _, value := range values {
		r := &kgo.Record{Topic: o.in, Key: []byte("zoë"), Timestamp: sent, Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte{0xff}}, {Key: "none"}}}
		if value != "" {
			r.Value = []byte(value)
		}
		require.NoError(o.t, o.k.Client().ProduceSync(ctx, r).FirstErr())
	}
}

// await waits until a topic has exactly these committed records, in any order.
func (o *orders) await(topic string, partitions int32, show func(*kgo.Record) string, want ...string) {
	o.t.Helper()
	var got []string
	reader := o.k.Read(topic, partitions, true)
	harness.Until(o.t, "the records of "+topic, func() error {
		reader.ToEnd(func(r *kgo.Record) { got = append(got, show(r)) })
		slices.Sort(got)
		if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("it has %q, want %q", got, want)
		}
		return nil
	})
}

func header(r *kgo.Record, name string) string {
	i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == name })
	if i < 0 {
		return "absent"
	} else if r.Headers[i].Value == nil {
		return "null"
	}
	return string(r.Headers[i].Value)
}

// TestTypeScript_Kafka: all parts of a record come in and go out under each guarantee, and what fails is a dead letter.
func TestTypeScript_Kafka(t *testing.T) {
	c := harness.Processes(t, harness.Options{})
	for _, guarantee := range []string{"none", "at-least-once", "exactly-once"} {
		t.Run(guarantee, func(t *testing.T) {
			o := newOrders(t, c, guarantee)
			o.produce(`{"item":"kelp"}`, "", `{"item":`, `{"item":"forbidden"}`, `{"item":"moss"}`)
			p := o.start()
			o.await(o.out, 2, func(r *kgo.Record) string {
				return fmt.Sprintf("%s: %s, to %d, %v, %x %s", r.Key, r.Value, r.Partition, r.Timestamp.Sub(sent), header(r, "trace"), header(r, "none"))
			}, "zoë: kelp 1 from true 0 0, to 1, 1ms, ff null", "zoë: moss 2 from true 0 4, to 1, 1ms, ff null")
			o.await(o.failures, 1, func(r *kgo.Record) string {
				return fmt.Sprintf("%s %s", r.Value, header(r, "__holdfast.errors.exception"))
			}, `{"item": SyntaxError`, `{"item":"forbidden"} RangeError`)
			require.NoError(t, p.Signal(syscall.SIGTERM))
			wantExit(t, p, 1)
		})
	}
}

// TestTypeScript_Releases: a new release takes the job over with its state, and outlasts the death of the node that runs it.
func TestTypeScript_Releases(t *testing.T) {
	c := harness.Processes(t, harness.Options{})
	o := newOrders(t, c, "exactly-once")
	var want []string
	order := func(release string) {
		o.produce(`{"item":"kelp"}`)
		want = append(want, fmt.Sprintf("%s: kelp %d", release, len(want)+1))
		o.await(o.out, 2, func(r *kgo.Record) string {
			numbered, _, _ := strings.Cut(string(r.Value), " from")
			return header(r, "release") + ": " + numbered
		}, want...)
	}
	o.start("HOLDFAST_RELEASE=one")
	order("one")
	ready := filepath.Join(t.TempDir(), "ready")
	o.start("HOLDFAST_RELEASE=two", "HOLDFAST_READY_FILE="+ready)
	harness.Until(t, "the new release to be ready", func() error { _, err := os.Stat(ready); return err })
	order("two")
	c.Kill(0)
	order("two")
}
