//go:build full

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	kafkaclient "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ordersProgram starts a program that counts the orders of each user, as testdata/orders.py does.
type ordersProgram func(t *testing.T, c *harness.Cluster, servers, topic, counts, deadLetters string) *harness.Process

var orderPrograms = map[string]ordersProgram{"go": startGoOrders, "python": startPythonOrders}

// TestDeadLetters: of records that cannot be read, have no key, or fail once they are counted, nothing stays but a dead
// letter. Each result and each letter is there once, although the program is killed.
func TestDeadLetters(t *testing.T) {
	for name, start := range orderPrograms {
		t.Run(name, func(t *testing.T) { deadLetters(t, start) })
	}
}

// TestDeadLetters_BehindAnEdge is the same where a record fails in another subtask than the one that read it.
func TestDeadLetters_BehindAnEdge(t *testing.T) {
	t.Setenv("HOLDFAST_PARALLELISM", "2")
	for name, start := range orderPrograms {
		t.Run(name, func(t *testing.T) { deadLetters(t, start) })
	}
}

func deadLetters(t *testing.T, start ordersProgram) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
	in, counts, dead := b.topic(1), b.topic(1), b.topic(1)
	begin := func() *harness.Process { return start(t, c, b.address, in, counts, dead) }
	o := orders{count: map[string]int{}, results: map[string]int{}, letters: map[string]int{}}
	p := begin()
	o.write(b, in, 400)
	c.WaitStatus("orders", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	k := c.WaitCheckpoint("orders", 0)
	o.write(b, in, 400)
	p.Kill()
	begin()
	c.WaitCheckpoint("orders", k.Id)
	o.write(b, in, 400)

	results, letters := map[string]int{}, map[string]int{}
	readers := []*kafka.Reader{kafka.Shared(t).Read(counts, 1, true), kafka.Shared(t).Read(dead, 1, true)}
	compare := func() error {
		readers[0].ToEnd(func(r *kgo.Record) { results[string(r.Value)]++ })
		readers[1].ToEnd(func(r *kgo.Record) { letters[letter(r)]++ })
		for _, x := range []struct{ got, want map[string]int }{{results, o.results}, {letters, o.letters}} {
			for what, n := range x.got {
				if n > x.want[what] {
					return harness.Stop("%s is there %d times, and should be %d times", what, n, x.want[what])
				}
			}
			if !maps.Equal(x.got, x.want) {
				return fmt.Errorf("%d of %d are there", len(x.got), len(x.want))
			}
		}
		return nil
	}
	harness.Until(t, "each result and each dead letter", compare)
}

// TestDeadLetters_Replay: after a fix, the orders that were refused count once, however often they are replayed.
func TestDeadLetters_Replay(t *testing.T) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1})
	in, counts, dead := b.topic(1), b.topic(1), b.topic(1)
	o := orders{count: map[string]int{}, results: map[string]int{}, letters: map[string]int{}}
	o.write(b, in, 100)
	p := startGoOrders(t, c, b.address, in, counts, dead)
	listed := func(want string) {
		harness.Until(t, want, func() error {
			if stdout, stderr, _ := c.CommandLine().Run("dead-letters", "list", "orders"); !strings.Contains(stdout, "\n"+want) {
				return errors.New(stdout + stderr)
			}
			return nil
		})
	}
	listed("8 ready, 0 replayed earlier")
	p.Kill()
	for _, want := range []string{"8 replayed, 0 replayed earlier\n", "0 replayed, 8 replayed earlier\n"} {
		if got := c.CommandLine().Must("dead-letters", "replay", "orders"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	t.Setenv(envOrdersFixed, "1")
	startGoOrders(t, c, b.address, in, counts, dead)
	listed("6 ready, 8 replayed earlier") // the malformed ones have failed again
	harness.Until(t, "the two refused orders to count", func() error {
		if got, want := c.Counts(harness.StateRef{Job: "orders", Operator: "counter", State: "count"})["u7"], int64(o.count["u7"]+2); got != want {
			return fmt.Errorf("their user has %d orders, want %d", got, want)
		}
		return nil
	})
}

// A job that reads its topic again takes the original of a replayed record, and not the copy too.
func TestDeadLetters_ReplayAndFreshStart(t *testing.T) {
	for name, start := range map[string]ordersProgram{"go": startGoOrders, "python": startPythonOrders} {
		t.Run(name, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1})
			in, counts, dead := b.topic(1), b.topic(1), b.topic(1)
			o := orders{count: map[string]int{}, results: map[string]int{}, letters: map[string]int{}}
			o.write(b, in, 100)
			says := func(want string, words ...string) {
				harness.Until(t, want, func() error {
					if stdout, stderr, _ := c.CommandLine().Run(words...); !strings.Contains(stdout, want) {
						return errors.New(stdout + stderr)
					}
					return nil
				})
			}
			first := start(t, c, b.address, in, counts, dead)
			says("\n8 ready", "dead-letters", "list", "orders")
			says("8 replayed, 0", "dead-letters", "replay", "orders")
			says("\n8 ready, 8 replayed earlier", "dead-letters", "list", "orders") // the copies have failed too
			first.Kill()

			t.Setenv("HOLDFAST_RELEASE", "2")
			t.Setenv("HOLDFAST_FRESH", "true")
			t.Setenv("HOLDFAST_KEEP_OUTPUT", "true")
			o.write(b, in, 100)
			start(t, c, b.address, in, counts, dead)
			says("\n16 ready, 8 replayed earlier\n8 obsolete", "dead-letters", "list", "orders")
		})
	}
}

// orders is what was written, and what has to come of it.
type orders struct {
	written          int
	count            map[string]int
	results, letters map[string]int
}

// write adds orders, of which four in fifty fail, each in another way.
func (o *orders) write(b *broker, topic string, n int) {
	b.t.Helper()
	records := make([]*kgo.Record, 0, n)
	for i := o.written; i < o.written+n; i++ {
		user := fmt.Sprintf("u%d", i%10)
		r := &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(i)), Value: fmt.Appendf(nil, `{"user":%q}`, user)}
		operator := ""
		switch i % 50 {
		case 7:
			r.Value, operator = []byte("{\xff"), "source"
		case 17:
			r.Value, operator = nil, "source"
		case 27:
			r.Value, operator = []byte("{}"), "counter"
		case 37:
			r.Value, operator = fmt.Appendf(nil, `{"user":%q,"refused":true}`, user), "counter"
		default:
			o.count[user]++
			o.results[fmt.Sprintf("(%s,%d)", user, o.count[user])]++
		}
		if operator != "" {
			o.letters[fmt.Sprintf("%d %q %t %s[0] %d %s orders", i, r.Value, r.Value == nil, topic, i, operator)]++
		}
		records = append(records, r)
	}
	o.written += n
	ctx, cancel := limited()
	defer cancel()
	require.NoError(b.t, b.client.ProduceSync(ctx, records...).FirstErr())
}

// letter returns what a dead letter says, without what each language has for its errors.
func letter(r *kgo.Record) string {
	h := map[string]string{}
	for _, x := range r.Headers {
		h[strings.TrimPrefix(x.Key, "__holdfast.errors.")] = string(x.Value)
	}
	text := fmt.Sprintf("%s %q %t %s[%s] %s %s %s", r.Key, r.Value, r.Value == nil, h["topic"], h["partition"], h["offset"], h["operator"], h["job"])
	if h["exception"] == "" || h["message"] == "" {
		text += " without a reason"
	}
	return text
}

func startPythonOrders(t *testing.T, c *harness.Cluster, servers, topic, counts, deadLetters string) *harness.Process {
	t.Helper()
	root := harness.ModuleRoot(t)
	return startOrders(t, harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
		Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "orders.py"), servers, topic, counts, deadLetters},
		Env:  append(c.ClientEnv(), "PYTHONPATH="+pythonClient(root)),
	})
}

func startGoOrders(t *testing.T, c *harness.Cluster, servers, topic, counts, deadLetters string) *harness.Process {
	t.Helper()
	binary, err := os.Executable()
	require.NoError(t, err)
	return startOrders(t, harness.Command{
		Path: binary, Args: []string{servers, topic, counts, deadLetters}, Env: append(c.ClientEnv(), envOrders+"=1"),
	})
}

func startOrders(t *testing.T, command harness.Command) *harness.Process {
	t.Helper()
	log := createLog(t)
	defer log.Close()
	command.Stdout, command.Stderr = log, log
	p, err := harness.Spawn(command)
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("the program: %s", tailOf(log.Name()))
		}
	})
	return p
}

// envOrders turns this test binary into testdata/orders.py in Go.
const envOrders = "HOLDFAST_TEST_ORDERS"

// envOrdersFixed makes that program accept refused orders.
const envOrdersFixed = "HOLDFAST_TEST_ORDERS_FIXED"

// ordersOperator does not return in a process that is to be one.
func ordersOperator() {
	if os.Getenv(envOrders) == "" {
		return
	}
	err := countOrders(os.Args[1], os.Args[2], os.Args[3], os.Args[4])
	fmt.Fprintln(os.Stderr, "the program ended:", err)
	os.Exit(holdfast.ExitCode(err))
}

// order has no User where the record has none, and the key selector panics.
type order struct {
	User    *string `json:"user"`
	Refused bool    `json:"refused"`
	Kills   bool    `json:"kills"`
	Hangs   bool    `json:"hangs"`
}

func countOrders(servers, topic, counts, deadLetters string) error {
	kafkaSink := func(topic string) *kafkaclient.Sink {
		return kafkaclient.NewSink(topic, kafkaclient.Properties{"bootstrap.servers": servers}).WithDeliveryGuarantee(sink.ExactlyOnce)
	}
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(200*time.Millisecond, holdfast.ExactlyOnce)
	env.OnRecordError(holdfast.DeadLetter(kafkaSink(deadLetters)))
	source := kafkaclient.NewTopicsSource([]string{topic}, kafkaclient.Properties{"bootstrap.servers": servers, "auto.offset.reset": "earliest"})
	orders := holdfast.FromSource(env, "source", source, func(r holdfast.Record) (o order, err error) {
		err = json.Unmarshal(r.Value, &o)
		return o, err
	})
	counted := holdfast.FlatMap(holdfast.KeyBy(orders, func(o order) string { return *o.User }), "counter", &orderCounter{})
	holdfast.SinkTo(counted, "sink", kafkaSink(counts), holdfast.SimpleStringSerializer)
	return env.Execute(context.Background(), "orders")
}

// orderCounter fails on refused orders once it has counted them.
type orderCounter struct{ count *holdfast.ValueState[int64] }

// Open declares the state.
func (c *orderCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

// FlatMap counts one order.
func (c *orderCounter) FlatMap(o order, out holdfast.Collector[string]) error {
	if o.Kills {
		if err := syscall.Kill(os.Getpid(), syscall.SIGKILL); err != nil {
			return err
		}
	}
	if o.Kills || o.Hangs {
		select {}
	}
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	if err := c.count.Update(n + 1); err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("(%s,%d)", *o.User, n+1))
	if o.Refused && os.Getenv(envOrdersFixed) == "" {
		return errors.New("refused")
	}
	return nil
}
