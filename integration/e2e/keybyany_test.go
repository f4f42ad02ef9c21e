//go:build full

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The walk-through with keyBy(any -> 1) at parallelism 4: four subtasks read a partition each, and one of four counts.

// keyedAny is a run of the example. Whoever is killed, its one counter must go on.
type keyedAny struct {
	t       *testing.T
	b       *broker
	c       *harness.Cluster
	job     string
	topic   string
	args    []string
	process *harness.Process
	out     []string // of each process
	records int
}

// anyPartitions is also the parallelism.
const anyPartitions = 4

func startKeyedAny(t *testing.T, job string, args ...string) *keyedAny {
	t.Helper()
	b := sharedBroker(t)
	k := &keyedAny{t: t, b: b, c: harness.Processes(t, harness.Options{SessionTimeout: hostedSession}), job: job, topic: b.topic(anyPartitions)}
	k.args = append([]string{
		"-bootstrap-servers", b.address, "-topic", k.topic, "-job-name", job, "-parallelism", fmt.Sprint(anyPartitions),
	}, args...)
	k.start()
	k.running()
	return k
}

// start starts a process that has a slot for each subtask.
func (k *keyedAny) start() {
	k.t.Helper()
	out, log := createLog(k.t), createLog(k.t)
	defer out.Close()
	defer log.Close()
	p, err := harness.Spawn(harness.Command{Path: harness.Binary(k.t, "holdfast-example-checkpoint"), Args: k.args, Stdout: out, Stderr: log, Env: k.c.ClientEnv()})
	require.NoError(k.t, err)
	k.process, k.out = p, append(k.out, out.Name())
	k.t.Cleanup(func() {
		p.Kill()
		if k.t.Failed() {
			k.t.Logf("operator %d: %s", p.Pid(), tailOf(log.Name()))
		}
	})
}

func (k *keyedAny) running() *holdfastv1.JobDescription {
	k.t.Helper()
	return k.c.WaitJob(k.job, "every subtask running", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Subtasks {
			if s.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				return fmt.Errorf("subtask %d of %s is %s; reason %v", s.Index, s.OperatorUid, s.Status, d.Reason)
			}
		}
		if len(d.Subtasks) != 2*anyPartitions {
			return fmt.Errorf("%d subtasks, want %d that read and as many that count", len(d.Subtasks), anyPartitions)
		}
		return nil
	})
}

// produce writes a record to each partition, and returns them.
func (k *keyedAny) produce() (values []string) {
	k.t.Helper()
	ctx, cancel := limited()
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.b.address), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(k.t, err)
	defer client.Close()
	for p := range int32(anyPartitions) {
		k.records++
		v := fmt.Sprintf("r%d", k.records)
		require.NoError(k.t, client.ProduceSync(ctx, &kgo.Record{Topic: k.topic, Partition: p, Value: []byte(v)}).FirstErr())
		values = append(values, v)
	}
	return values
}

// printed returns what all processes have printed, one after the other.
func (k *keyedAny) printed() (all []printed) {
	k.t.Helper()
	for _, name := range k.out {
		text, err := os.ReadFile(name)
		require.NoError(k.t, err)
		lines := map[string]int64{}
		for line := range bytes.Lines(text) {
			if line, whole := bytes.CutSuffix(line, []byte("\n")); whole {
				clear(lines)
				lines[string(line)] = 1
				for p := range k.b.parsed(lines) {
					all = append(all, p)
				}
			}
		}
	}
	return all
}

// waitPrinted waits until each of some records is printed.
func (k *keyedAny) waitPrinted(values ...string) {
	k.t.Helper()
	harness.Until(k.t, fmt.Sprintf("%v to be printed", values), func() error {
		there := map[string]bool{}
		for _, p := range k.printed() {
			there[p.record] = true
		}
		for _, v := range values {
			if !there[v] {
				return fmt.Errorf("%s is not, of %v", v, k.printed())
			}
		}
		return nil
	})
}

// waitCount waits until the state is what is printed, and returns it: there is one key.
func (k *keyedAny) waitCount(least int64) (count int64) {
	k.t.Helper()
	harness.Until(k.t, fmt.Sprintf("a count of %d", least), func() error {
		counts, err := k.c.ReadCounts(exampleState(k.job))
		if count = harness.Sum(counts); err != nil || len(counts) != 1 || count < least {
			return fmt.Errorf("%v, %w", counts, err)
		}
		return nil
	})
	return count
}

// roles are who is killed. Each function returns when its victim is replaced.
func (k *keyedAny) roles() map[string]func(meanwhile func()) {
	node := func(which func() int) func(func()) {
		return func(meanwhile func()) {
			i := which()
			k.c.Kill(i)
			meanwhile()
			k.c.Start(i)
			k.c.WaitForAllToKnow()
			k.running()
		}
	}
	return map[string]func(func()){
		"process": func(meanwhile func()) {
			k.process.Kill()
			<-k.process.Done()
			meanwhile()
			k.start()
			k.running()
		},
		"leader":   node(func() int { return k.c.Leader().Index }),
		"follower": node(func() int { return k.c.Followers()[0] }),
		"host":     node(func() int { return max(k.c.NodeIndex(k.running().Subtasks[0].NodeId), 0) }),
	}
}

func TestKeyByAny_CheckpointsEnabled(t *testing.T) {
	out := sharedBroker(t).topic(1)
	k := startKeyedAny(t, "any-enabled", "-checkpoint-enable", "-checkpoint-interval", "200", "-auto-offset-reset", "earliest", "-group-id", out,
		"-output-topic", out, "-delivery-guarantee", "exactly-once")
	for name, kill := range k.roles() {
		k.waitPrinted(k.produce()...)
		kill(func() { k.produce() })
		if got := k.waitCount(int64(k.records)); got != int64(k.records) {
			t.Fatalf("%s killed: the counter is at %d after %d records", name, got, k.records)
		}
	}
	// Nothing is lost, and the numbers are consecutive.
	var results []printed
	reader := kafka.Shared(t).Read(out, 1, true)
	harness.Until(t, "every result", func() error {
		reader.ToEnd(func(r *kgo.Record) {
			for p := range k.b.parsed(map[string]int64{string(r.Value): 1}) {
				results = append(results, p)
			}
		})
		if len(results) < k.records {
			return fmt.Errorf("%d of %d", len(results), k.records)
		}
		return nil
	})
	records := map[string]bool{}
	for i, p := range results {
		records[p.record] = true
		if p.number != int64(i)+1 {
			t.Fatalf("result %d is %v", i+1, p)
		}
	}
	if len(records) != k.records {
		t.Errorf("%d of %d records are in the results", len(records), k.records)
	}
}

func TestKeyByAny_CheckpointsDisabled(t *testing.T) {
	k := startKeyedAny(t, "any-disabled")
	// A source has found its end when a record is printed that came behind it.
	begin := func() {
		t.Helper()
		from := len(k.printed())
		harness.Until(t, "every partition to be read", func() error {
			values, got := k.produce(), map[string]bool{}
			err := harness.Soon(harness.Patience()/60, func() error {
				for _, p := range k.printed()[from:] {
					got[p.record] = true
				}
				for _, v := range values {
					if !got[v] {
						return fmt.Errorf("%s is not printed", v)
					}
				}
				return nil
			})
			return err
		})
	}
	begin()
	for name, kill := range k.roles() {
		k.waitPrinted(k.produce()...)
		k.waitCount(int64(len(k.printed())))
		var lost []string
		kill(func() { lost = k.produce() })
		begin()
		for i, p := range k.printed() {
			if p.number != int64(i)+1 {
				t.Fatalf("%s killed: line %d is %v: %v", name, i+1, p, k.printed())
			}
			for _, v := range lost {
				if name == "process" && p.record == v {
					t.Errorf("%v was printed, which was produced while nothing read", p)
				}
			}
		}
	}
	t.Logf("%d records, of which %d were counted", k.records, len(k.printed()))
}

func TestKeyByAny_AtLeastOnce(t *testing.T) {
	k := startKeyedAny(t, "any-at-least-once", "-checkpoint-enable", "-checkpoint-mode", "AT_LEAST_ONCE", "-checkpoint-interval", "1h", "-auto-offset-reset", "earliest")
	k.waitPrinted(k.produce()...)
	var all []string
	for _, kill := range k.roles() {
		// A job is suspended if three of its hosts die without a checkpoint in between.
		before := k.c.Completed(k.job)
		_, err := k.c.Trigger(k.job, harness.RandomName("trigger"))
		require.NoError(t, err)
		k.c.WaitCheckpoint(k.job, before)
		values := k.produce()
		k.waitPrinted(values...)
		kill(func() { all = append(all, k.produce()...) })
		all = append(all, values...)
		k.waitCount(int64(k.records))
	}
	k.waitPrinted(all...)
	if n := len(k.printed()); n <= k.records {
		t.Errorf("%d lines for %d records, and some must come again", n, k.records)
	}
}
