//go:build full

package integration

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

var balanceTime = flag.Duration("balance-time", 0, "how long the jobs of TestBalance_TwentyJobs run at least")

// balanced is a cluster for jobs that number the records of each key, behind an exchange and before an exactly-once sink.
type balanced struct {
	t      *testing.T
	c      *harness.Cluster
	broker *harness.SinkBroker
	// servers is the address that sinks name. Their output goes to broker all the same.
	servers string

	mu sync.Mutex
	// calls counts how often a function was called with a record.
	calls map[string]int
}

func newBalanced(t *testing.T) *balanced {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	b := &balanced{t: t, broker: harness.NewSinkBroker(), servers: l.Addr().String(), calls: map[string]int{}}
	b.c = harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.Publish = b.broker.Publish
		cfg.ScaleUpDelay = time.Second
		// On a busy machine short timeouts lose attempts for reasons that are not under test. A session timeout above the default also
		// keeps work from leaving a node that stalls for a few seconds.
		cfg.SessionTimeout = driver.DefaultConfig().SessionTimeout + time.Second
		cfg.ReconnectGrace = time.Second
		cfg.StatusInterval = 500 * time.Millisecond
		cfg.Raft.HeartbeatTimeout = 4 * time.Second
		cfg.Raft.ElectionTimeout = 4 * time.Second
		cfg.Raft.LeaderLease = 4 * time.Second
	}})
	for _, v := range b.c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return b
}

func (b *balanced) called(job, function, record string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls[job+" "+function+" "+record]++
}

// start runs a process of a job, which knows the first node alone, until the test ends.
func (b *balanced) start(job, process string, backend holdfast.StateBackend) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(b.c.Addresses()[0]), holdfast.WithProcessID(process), holdfast.WithSubmissionID(job),
		holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.SetParallelism(2)
	env.EnableCheckpointing(time.Second)
	env.SetStateBackend(backend)
	env.SetCheckpointStorage(b.c.CheckpointDir("balanced"))
	records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Splits: 2, Keys: 5, RecordsPerSecond: 5}),
		func(r holdfast.Record) (string, error) {
			b.called(job, "source", string(r.Value))
			return string(r.Key) + " " + string(r.Value), nil
		})
	byKey := holdfast.KeyBy(records, func(r string) string { return strings.Fields(r)[0] })
	numbers := holdfast.Map(byKey, "number", &numbering{called: func(r string) { b.called(job, "number", r) }})
	out := kafka.NewSink(job, kafka.Properties{"bootstrap.servers": b.servers}).WithDeliveryGuarantee(sink.ExactlyOnce)
	holdfast.SinkTo(numbers, "sink", out, holdfast.SimpleStringSerializer)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(ctx, job) }()
	b.t.Cleanup(func() { stop(); b.t.Log(job, "stopped:", <-ended) })
}

// numbering emits the key of each record and how many the key has had.
type numbering struct {
	counting
	called func(record string)
}

func (n *numbering) Map(record string) (string, error) {
	n.called(record)
	before, err := n.state.Value()
	if err != nil {
		return "", err
	}
	return fmt.Sprint(strings.Fields(record)[0], " ", before+1), n.state.Update(before + 1)
}

// unharmed checks that jobs lost no attempt and no checkpoint, processed each record once, and put out each number once.
func (b *balanced) unharmed(jobs ...string) {
	b.t.Helper()
	for _, job := range jobs {
		b.c.WaitCheckpoint(job, b.c.Completed(job))
		b.c.Unharmed(job)
		newest := map[string]int{}
		for _, r := range b.broker.Records(job) {
			key, _, _ := strings.Cut(r.Value, " ")
			newest[key]++
			if r.Value != fmt.Sprint(key, " ", newest[key]) {
				b.t.Fatalf("%s has put out %q as number %d", job, r.Value, newest[key])
			}
		}
		if len(newest) == 0 {
			b.t.Errorf("%s has put out nothing", job)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for call, n := range b.calls {
		if n > 1 {
			b.t.Fatalf("%s was processed %d times", call, n)
		}
	}
}

var balancedBackends = []holdfast.StateBackend{holdfast.MemoryStateBackend{}, holdfast.FilesystemStateBackend{}, holdfast.RocksDBStateBackend{}}

// TestBalance_TwentyJobs: jobs with exchanges and exactly-once sinks start at one node, and are spread over all nodes unharmed.
func TestBalance_TwentyJobs(t *testing.T) {
	b, began := newBalanced(t), time.Now()
	var jobs []string
	for i := range 20 {
		jobs = append(jobs, fmt.Sprint("job-", i))
		b.start(jobs[i], jobs[i], balancedBackends[i%len(balancedBackends)])
	}
	for _, job := range jobs {
		b.c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	}
	var on [3]int
	spread := func() error {
		on = [3]int{streamsOn(b.c, 0), streamsOn(b.c, 1), streamsOn(b.c, 2)}
		if on[0]+on[1]+on[2] != 4*len(jobs) || max(on[0], on[1], on[2])-min(on[0], on[1], on[2]) > 8 {
			return fmt.Errorf("the nodes have %v streams", on)
		}
		return nil
	}
	b.c.Until("the streams to be spread", spread)
	time.Sleep(*balanceTime - time.Since(began)) // the jobs must stay healthy for this long; there is no event to wait for
	b.c.Until("the streams to be spread still", spread)
	b.unharmed(jobs...)
	t.Logf("after %s the nodes have %v streams", time.Since(began).Round(time.Second), on)
}

// TestBalance_ALateProcess gets half of the subtasks of a job that runs.
func TestBalance_ALateProcess(t *testing.T) {
	b := newBalanced(t)
	var jobs []string
	for i, backend := range balancedBackends {
		jobs = append(jobs, fmt.Sprint("job-", i))
		b.start(jobs[i], "first", backend)
	}
	for i, job := range jobs {
		b.c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		b.start(job, "second", balancedBackends[i])
	}
	for _, job := range jobs {
		b.c.WaitShared(job, 2)
	}
	b.unharmed(jobs...)
}
