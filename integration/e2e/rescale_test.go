//go:build full

package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"
	"sync"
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

const (
	// envRescaled turns this test binary into the program of TestRescale.
	envRescaled = "HOLDFAST_TEST_RESCALED"
	// envRescales is how often TestRescale changes the parallelism.
	envRescales = "HOLDFAST_TEST_RESCALES"

	rescaledJob   = "rescaled"
	rescaledWords = 50
)

// TestRescale changes the parallelism of a word count while it has more to read than it can do, and kills one of its processes in
// every other rescale. Each number of each word is in the output once, and state and positions are those of the whole input.
func TestRescale(t *testing.T) {
	rescales := 3
	if text := os.Getenv(envRescales); text != "" {
		var err error
		if rescales, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	k, c := kafka.Shared(t), harness.Processes(t, harness.Options{})
	in, counts := k.Topic("lines", 4), k.Topic("counts", 3)
	program := harness.Command{Args: []string{k.Bootstrap, in, counts, c.CheckpointDir(rescaledJob)}, Env: append(c.ClientEnv(),
		envRescaled+"=1", "HOLDFAST_PARALLELISM=2", "HOLDFAST_SUBMISSION_ID=first")}
	var processes [2]*harness.Process
	for i := range processes {
		processes[i] = startRescaled(t, program)
	}
	load := newLines(t, k, in)
	t.Cleanup(func() { load.stop() })
	c.WaitStatus(rescaledJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	person := c.CommandLine()
	for i := range rescales {
		n := c.MustDescribe(rescaledJob).Summary.LatestCompletedCheckpoint
		c.WaitCheckpoint(rescaledJob, n)
		killed := make(chan struct{})
		if i%2 == 1 {
			go func() {
				defer close(killed)
				time.Sleep(time.Duration(i*37%300) * time.Millisecond) // anywhere in the rescale
				processes[i%len(processes)].Kill()
			}()
		} else {
			close(killed)
		}
		to := []string{"4", "3", "2"}[i%3]
		began := time.Now()
		said := person.Must("rescale", rescaledJob, "-p", to)
		t.Logf("rescale %d in %s: %s", i+1, time.Since(began).Round(time.Millisecond), strings.ReplaceAll(strings.TrimSpace(said), "\n", "; "))
		<-killed
		if i%2 == 1 {
			processes[i%len(processes)] = startRescaled(t, program)
		}
		d := c.WaitStatus(rescaledJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		for _, o := range d.Spec.Operators {
			if fmt.Sprint(o.Parallelism) != to || d.Summary.Generation != 1 {
				t.Fatalf("operator %s has the parallelism %d in generation %d, want %s", o.Uid, o.Parallelism, d.Summary.Generation, to)
			}
		}
	}
	want := load.stop()
	seen := map[string]int{}
	reader := k.Read(counts, 3, true)
	for before := -1; ; { // as long as it comes closer
		missing := 0
		harness.Until(t, "further counts of words", func() error {
			reader.ToEnd(func(r *kgo.Record) { seen[string(r.Value)]++ })
			missing = 0
			for word, n := range want {
				for i := int64(1); i <= n; i++ {
					if seen[fmt.Sprint(word, " ", i)] == 0 {
						missing++
					}
				}
			}
			if missing == before {
				return fmt.Errorf("%d of %d are missing", missing, len(seen)+missing)
			}
			return nil
		})
		before = missing
		if missing == 0 {
			break
		}
	}
	for line, times := range seen {
		word, n, _ := strings.Cut(line, " ")
		if i, err := strconv.ParseInt(n, 10, 64); err != nil || i > want[word] || times != 1 {
			t.Errorf("%q is %d times in the output, and %q %d times in the input", line, times, word, want[word])
		}
	}
	if got := c.Counts(harness.StateRef{Job: rescaledJob, Operator: "counter", State: "count"}); !maps.Equal(got, want) {
		t.Errorf("the state has %v, want %v", got, want)
	}
	ends, err := k.Ends(in, false)
	require.NoError(t, err)
	c.WaitJob(rescaledJob, "the positions at the end of the input", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Subtasks {
			for _, p := range s.Positions {
				if p.NextOffset != ends[int32(p.Partition)] {
					return fmt.Errorf("partition %d is read up to %d, and ends at %d", p.Partition, p.NextOffset, ends[int32(p.Partition)])
				}
			}
		}
		return nil
	})
}

// TestRescale_Auto: a job that leaves its parallelism to the cluster has as many subtasks of each operator as it has processes.
func TestRescale_Auto(t *testing.T) {
	k := kafka.Shared(t)
	c := harness.Processes(t, harness.Options{Flags: []string{"--scale-up-delay=1s", "--scale-down-delay=3s"}})
	program := harness.Command{Args: []string{k.Bootstrap, k.Topic("lines", 4), k.Topic("counts", 1), c.CheckpointDir(rescaledJob)},
		Env: append(c.ClientEnv(), envRescaled+"=1", "HOLDFAST_PARALLELISM=auto")}
	has := func(want uint32) {
		t.Helper()
		c.WaitJob(rescaledJob, fmt.Sprint("parallelism ", want), func(d *holdfastv1.JobDescription) error {
			for _, o := range d.Spec.Operators {
				if o.Parallelism != want || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
					return fmt.Errorf("%s has %d, and the job is %s", o.Uid, o.Parallelism, d.Summary.Status)
				}
			}
			return nil
		})
	}
	startRescaled(t, program)
	has(1)
	second := startRescaled(t, program)
	startRescaled(t, program)
	has(3)
	second.Kill()
	has(2)
	c.CommandLine().Must("rescale", rescaledJob, "-p", "1")
	has(1)
	if _, said, code := c.CommandLine().Run("rescale", rescaledJob, "counter", "-p", "200"); code == 0 || !strings.Contains(said, "max parallelism") {
		t.Errorf("200 subtasks: %d, %s", code, said)
	}
	if _, said, code := c.CommandLine().Run("rescale", rescaledJob, "none", "-p", "2"); code == 0 || !strings.Contains(said, "it has: lines, words, counter") {
		t.Errorf("an unknown operator: %d, %s", code, said)
	}
}

func startRescaled(t *testing.T, program harness.Command) *harness.Process {
	t.Helper()
	binary, err := os.Executable()
	require.NoError(t, err)
	log := createLog(t)
	program.Path, program.Stdout, program.Stderr = binary, log, log
	p, err := harness.Spawn(program)
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if text, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("a process said:\n%s", text)
		}
	})
	return p
}

// lines writes lines until it is stopped.
type lines struct {
	done  chan struct{}
	once  sync.Once
	wg    sync.WaitGroup
	words map[string]int64
}

func newLines(t *testing.T, k *kafka.Cluster, topic string) *lines {
	l := &lines{done: make(chan struct{}), words: map[string]int64{}}
	l.wg.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-l.done:
				if err := k.Client().Flush(context.Background()); err != nil {
					t.Error(err)
				}
				return
			case <-time.After(10 * time.Millisecond):
			}
			for i := range 10 {
				a, b := fmt.Sprint("w", (n*7+i)%rescaledWords), fmt.Sprint("w", (n+i*i)%rescaledWords)
				l.words[a]++
				l.words[b]++
				k.Client().Produce(context.Background(), &kgo.Record{Topic: topic, Partition: int32(i % 4), Value: []byte(a + " " + b)}, func(_ *kgo.Record, err error) {
					if err != nil {
						t.Errorf("produce: %v", err)
					}
				})
			}
		}
	})
	return l
}

// stop returns how often each word was written.
func (l *lines) stop() map[string]int64 {
	l.once.Do(func() { close(l.done) })
	l.wg.Wait()
	return l.words
}

// rescaledProgram does not return in a process that is to be one.
func rescaledProgram() {
	if os.Getenv(envRescaled) == "" {
		return
	}
	err := countLines(os.Args[1], os.Args[2], os.Args[3], os.Args[4])
	fmt.Fprintln(os.Stderr, "the program ended:", err)
	os.Exit(holdfast.ExitCode(err))
}

func countLines(servers, topic, counts, checkpoints string) error {
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(300*time.Millisecond, holdfast.ExactlyOnce)
	env.SetStateBackend(holdfast.RocksDBStateBackend{})
	env.SetMaxParallelism(128)
	env.SetCheckpointStorage(checkpoints)
	source := kafkaclient.NewSource(topic, kafkaclient.Properties{"bootstrap.servers": servers, "group.id": topic, "auto.offset.reset": "earliest"})
	lines := holdfast.FromSource(env, "lines", source, holdfast.SimpleStringSchema)
	words := holdfast.FlatMap(holdfast.Rebalance(lines), "words", holdfast.FlatMapFunc[string, string](func(line string, out holdfast.Collector[string]) error {
		for _, word := range strings.Fields(line) {
			out.Collect(word)
		}
		return nil
	}))
	counted := holdfast.FlatMap(holdfast.KeyBy(words, func(word string) string { return word }), "counter", &slowWordCounter{})
	results := kafkaclient.NewSink(counts, kafkaclient.Properties{"bootstrap.servers": servers}).WithDeliveryGuarantee(sink.ExactlyOnce)
	holdfast.SinkTo(counted, "counts", results, holdfast.SimpleStringSerializer)
	return env.Execute(context.Background(), rescaledJob)
}

// slowWordCounter does less than what comes, so that records wait between the operators.
type slowWordCounter struct{ count *holdfast.ValueState[int64] }

func (c *slowWordCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *slowWordCounter) FlatMap(word string, out holdfast.Collector[string]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	time.Sleep(200 * time.Microsecond)
	out.Collect(fmt.Sprint(word, " ", n+1))
	return c.count.Update(n + 1)
}

// TestRescale_Refused: a person is told why a job keeps its parallelism, and what to do.
func TestRescale_Refused(t *testing.T) {
	k, c := kafka.Shared(t), harness.Processes(t, harness.Options{Size: 1})
	startRescaled(t, harness.Command{Args: []string{k.Bootstrap, k.Topic("lines", 4), k.Topic("counts", 1), c.CheckpointDir(rescaledJob)},
		Env: append(c.ClientEnv(), envRescaled+"=1", "HOLDFAST_PARALLELISM=1", "HOLDFAST_TASK_SLOTS=6")})
	c.WaitStatus(rescaledJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	person := c.CommandLine()
	refused := func(to string, want ...string) {
		t.Helper()
		_, said, code := person.Run("rescale", rescaledJob, "-p", to)
		for _, w := range want {
			if code == 0 || !strings.Contains(said, w) {
				t.Errorf("parallelism %s: status %d, without %q: %s", to, code, w, said)
			}
		}
		for _, o := range c.MustDescribe(rescaledJob).Spec.Operators {
			if o.Parallelism != 1 {
				t.Errorf("operator %s has the parallelism %d", o.Uid, o.Parallelism)
			}
		}
	}
	refused("8", "NOT_ENOUGH_SLOTS", "are missing", "HOLDFAST_TASK_SLOTS")
	person.Must("lock", rescaledJob)
	refused("2", "JOB_LOCKED", "holdfast unlock")
	person.Must("unlock", rescaledJob)
	person.Must("rescale", rescaledJob, "-p", "2")
	for _, o := range c.WaitStatus(rescaledJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING).Spec.Operators {
		if o.Parallelism != 2 {
			t.Errorf("operator %s has the parallelism %d after it was unlocked", o.Uid, o.Parallelism)
		}
	}
}
