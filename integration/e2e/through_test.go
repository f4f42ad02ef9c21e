//go:build full

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	kafkaclient "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job of two parts with a topic between them: the first one numbers the records of each word, the second one counts those of
// words that begin alike.

const (
	throughJob = "two-parts"
	// throughFirst and throughSecond are the uids of what reads for the two parts.
	throughFirst, throughSecond = "source", "number-through"
)

// throughTopics are those of such a job.
type throughTopics struct{ servers, in, between, out string }

var throughPrograms = map[string]func(*testing.T, throughTopics) harness.Command{"go": goThrough, "python": pythonThrough}

// TestThrough_EachPartDies: whichever part is killed, the other one goes on in its attempt, and each record is counted once by both.
func TestThrough_EachPartDies(t *testing.T) {
	for name, program := range throughPrograms {
		t.Run(name, func(t *testing.T) {
			// One node: to even out several ones, subtasks would begin anew.
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1, SessionTimeout: hostedSession})
			p := startThrough(t, c, throughJob, throughTopics{b.address, b.topic(1), b.topic(4), b.topic(1)}, program)
			stop := b.flow(p.topics.in, 40, 300)
			for range 2 {
				for _, part := range []string{throughFirst, throughSecond} {
					k := c.WaitCheckpoint(throughJob, c.Completed(throughJob)+1)
					p.kill(part)
					c.WaitCheckpoint(throughJob, k.Id+1)
				}
			}
			stop()
			p.waitCounted(b.counts(p.topics.in, 1))
		})
	}
}

// TestThrough_LostRecords: a topic that has lost records which the second part did not read suspends the job, as any source's does.
func TestThrough_LostRecords(t *testing.T) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{SessionTimeout: hostedSession})
	p := startThrough(t, c, throughJob, throughTopics{b.address, b.topic(1), b.topic(4), b.topic(1)}, goThrough)
	stop := b.flow(p.topics.in, 40, 400)
	c.WaitCheckpoint(throughJob, 3)
	p.endAllBut(throughFirst)
	p.waitWritten(b, p.written(b)+200)
	ctx, cancel := limited()
	defer cancel()
	offsets := kadm.Offsets{}
	for partition, end := range b.ends(p.topics.between, 4) {
		offsets.Add(kadm.Offset{Topic: p.topics.between, Partition: partition, At: end})
	}
	if _, err := kadm.NewClient(b.client).DeleteRecords(ctx, offsets); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		p.start()
	}
	d := c.WaitStatus(throughJob, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if d.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE {
		t.Errorf("suspended with %v", d.Reason)
	}
	require.NoError(t, c.ResumeJob(throughJob, true))
	c.WaitStatus(throughJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(throughJob, d.Summary.LatestCompletedCheckpoint+2)
	stop()
}

// written counts what is in the topic between the parts, with the ends of transactions.
func (p *throughRun) written(b *broker) (n int64) {
	for _, end := range b.ends(p.topics.between, 4) {
		n += end
	}
	return n
}

func (p *throughRun) waitWritten(b *broker, n int64) {
	p.t.Helper()
	harness.Until(p.t, "more records in the topic", func() error {
		if now := p.written(b); now < n {
			return fmt.Errorf("%d of %d", now, n)
		}
		return nil
	})
}

// endAllBut kills the processes that have nothing of a part of the job.
func (p *throughRun) endAllBut(part string) {
	p.t.Helper()
	for _, s := range p.c.MustDescribe(p.job).Subtasks {
		for id, process := range p.processes {
			if s.OperatorUid == part && id != s.ProcessId {
				process.Kill()
				delete(p.processes, id)
			}
		}
	}
	p.c.WaitJob(p.job, "the rest to be gone", func(d *holdfastv1.JobDescription) error {
		if d.Summary.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("the job is %s", d.Summary.Status)
		}
		return nil
	})
}

// TestThrough_AtLeastOnce: records pass without a checkpoint, and after a failure none is missing.
func TestThrough_AtLeastOnce(t *testing.T) {
	for name, program := range throughPrograms {
		t.Run(name, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1, SessionTimeout: hostedSession})
			p := startThrough(t, c, throughJob, throughTopics{b.address, b.topic(1), b.topic(4), b.topic(1)}, program, "AT_LEAST_ONCE=1")
			b.produceKeys(p.topics.in, 300, byMurmur2())
			p.waitState(b.counts(p.topics.in, 1))
			if _, err := c.Trigger(throughJob, harness.RandomName("trigger")); err != nil {
				t.Fatal(err)
			}
			c.WaitCheckpoint(throughJob, 0)
			b.produceKeys(p.topics.in, 300, byMurmur2())
			p.waitState(b.counts(p.topics.in, 1))
			p.kill(throughFirst)
			b.produceKeys(p.topics.in, 300, byMurmur2())
			harness.Until(t, "every record in the counts of the second part", func() error {
				got, err := c.ReadCounts(harness.StateRef{Job: throughJob, Operator: "count", State: "count"})
				if n := harness.Sum(got); err != nil || n < 1200 { // 300 came again
					return fmt.Errorf("%d, %w", n, err)
				}
				return nil
			})
		})
	}
}

// TestThrough_OnePartIsGone: while no process has the second part, the first one has checkpoints, and emits what they cover.
func TestThrough_OnePartIsGone(t *testing.T) {
	for _, backend := range []string{"memory", "filesystem", "rocksdb"} {
		t.Run(backend, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{SessionTimeout: hostedSession})
			p := startThrough(t, c, throughJob, throughTopics{b.address, b.topic(1), b.topic(4), b.topic(1)}, goThrough, "HOLDFAST_STATE_BACKEND_TYPE="+backend)
			stop := b.flow(p.topics.in, 40, 200)
			c.WaitCheckpoint(throughJob, 3)
			p.endAllBut(throughFirst)
			before := p.written(b)
			c.WaitCheckpoint(throughJob, c.Completed(throughJob)+5)
			p.waitWritten(b, before+100) // more than the ends of some transactions
			for range 3 {
				p.start()
			}
			c.WaitStatus(throughJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			c.WaitCheckpoint(throughJob, c.Completed(throughJob)+1)
			stop()
			p.waitCounted(b.counts(p.topics.in, 1))
		})
	}
}

// TestThrough_Snapshots: a copy of the job that shares the topic with it, a new version, and a job that begins again from an older
// savepoint each count all records once.
func TestThrough_Snapshots(t *testing.T) {
	for name, program := range throughPrograms {
		t.Run(name, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{SessionTimeout: hostedSession})
			topics := throughTopics{b.address, b.topic(1), b.topic(4), b.topic(1)}
			p := startThrough(t, c, throughJob, topics, program)
			stop := b.flow(topics.in, 40, 200)
			c.WaitCheckpoint(throughJob, 3)
			savepoint := c.Savepoint(throughJob, c.CheckpointDir("savepoints"))
			k := c.WaitCheckpoint(throughJob, c.Completed(throughJob)+3)
			from := []string{"HOLDFAST_EXECUTION_STATE_RECOVERY_PATH=" + savepoint, "HOLDFAST_EXECUTION_STATE_RECOVERY_OUTPUT_MODE="}

			copied := startThrough(t, c, "copy", topics, program, from[0], from[1]+"FORK")
			c.WaitCheckpoint("copy", 3)
			c.WaitCheckpoint(throughJob, k.Id+3)
			stop()
			p.waitState(b.counts(topics.in, 1))
			copied.waitState(b.counts(topics.in, 1))

			stop = b.flow(topics.in, 40, 200)
			next := startThrough(t, c, throughJob, topics, program, "HOLDFAST_RELEASE=next")
			c.WaitJob(throughJob, "the next version to work", func(d *holdfastv1.JobDescription) error {
				if n := d.Summary.Generation; n < 2 || d.Summary.LatestCompletedCheckpoint < 3 {
					return fmt.Errorf("version %d works, with checkpoint %d", n, d.Summary.LatestCompletedCheckpoint)
				}
				return nil
			})
			stop()
			next.waitState(b.counts(topics.in, 1))

			require.NoError(t, c.Cancel(throughJob))
			c.WaitStatus(throughJob, holdfastv1.JobStatus_JOB_STATUS_CANCELED)
			again := startThrough(t, c, "again", topics, program, from[0], from[1]+"TAKE_OVER")
			again.waitState(b.counts(topics.in, 1))
			copied.waitState(b.counts(topics.in, 1))
		})
	}
}

// TestThrough_Ends: a job whose input ends is FINISHED once the second part has counted everything, too.
func TestThrough_Ends(t *testing.T) {
	for name, program := range throughPrograms {
		for _, parallelism := range []string{"1", "4"} {
			t.Run(name+" at parallelism "+parallelism, func(t *testing.T) {
				b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
				p := &throughRun{t: t, c: c, topics: throughTopics{b.address, b.topic(4), b.topic(4), b.topic(1)}}
				b.produceKeys(p.topics.in, 300, byMurmur2())
				b.produceKeys(p.topics.in, 200, byMurmur2())
				command := program(t, p.topics)
				command.Env = append(append(command.Env, c.ClientEnv()...), "BOUNDED=1", "HOLDFAST_PARALLELISM="+parallelism)
				process := startOrders(t, command)
				select {
				case <-process.Done():
				case <-time.After(harness.Patience()):
					t.Fatalf("the job did not end in %s", harness.Patience())
				}
				if code := process.ExitCode(); code != 0 {
					t.Errorf("the program ended with status %d", code)
				}
				p.waitCounted(b.counts(p.topics.in, 4))
			})
		}
	}
}

// TestThrough_ManagedTopic: the job creates the topic, and deletes what its second part has read. The topic goes with the state.
func TestThrough_ManagedTopic(t *testing.T) {
	for name, program := range throughPrograms {
		t.Run(name, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1, SessionTimeout: hostedSession})
			topics := throughTopics{b.address, b.topic(1), harness.RandomName("managed"), b.topic(1)}
			p := startThrough(t, c, throughJob, topics, program, "MANAGED=1")
			stop := b.flow(topics.in, 40, 200)
			admin := kadm.NewClient(b.client)
			harness.Until(t, "records that were read to be deleted", func() error {
				ctx, cancel := limited()
				defer cancel()
				starts, err := admin.ListStartOffsets(ctx, topics.between)
				if err != nil {
					return err
				}
				gone := int64(0)
				starts.Each(func(o kadm.ListedOffset) { gone += o.Offset })
				if n := len(starts[topics.between]); n != 8 || gone == 0 {
					return fmt.Errorf("of %d partitions the first %d records are gone", n, gone)
				}
				return nil
			})
			p.kill(throughSecond)
			c.WaitCheckpoint(throughJob, c.Completed(throughJob)+1)
			stop()
			p.waitCounted(b.counts(topics.in, 1))
			c.CommandLine().Must("cancel", "--purge", "--yes", throughJob)
			harness.Until(t, "the topic to be deleted", func() error {
				ctx, cancel := limited()
				defer cancel()
				found, err := admin.ListTopics(ctx)
				if err == nil && found.Has(topics.between) {
					err = fmt.Errorf("it has %d partitions", len(found[topics.between].Partitions))
				}
				return err
			})
		})
	}
}

// TestThrough_CompactedTopic: the job fails at its start and says why.
func TestThrough_CompactedTopic(t *testing.T) {
	for name, program := range throughPrograms {
		t.Run(name, func(t *testing.T) {
			b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
			topics := throughTopics{b.address, b.topic(1), "compacted-" + name, b.topic(1)}
			ctx, cancel := limited()
			defer cancel()
			policy := "compact"
			if _, err := kadm.NewClient(b.client).CreateTopic(ctx, 2, 1, map[string]*string{"cleanup.policy": &policy}, topics.between); err != nil {
				t.Fatal(err)
			}
			command := program(t, topics)
			command.Env = append(command.Env, c.ClientEnv()...)
			startOrders(t, command)
			if d := c.WaitStatus(throughJob, holdfastv1.JobStatus_JOB_STATUS_FAILED); !strings.Contains(d.Reason.GetMessage(), "is compacted (cleanup.policy=compact)") {
				t.Errorf("the reason is %v", d.Reason)
			}
		})
	}
}

// throughRun is such a job, with a process for each subtask and one more.
type throughRun struct {
	t         *testing.T
	job       string
	c         *harness.Cluster
	topics    throughTopics
	program   func(*testing.T, throughTopics) harness.Command
	processes map[string]*harness.Process
	started   int
	env       []string
}

func startThrough(t *testing.T, c *harness.Cluster, job string, topics throughTopics, program func(*testing.T, throughTopics) harness.Command, env ...string) *throughRun {
	t.Helper()
	p := &throughRun{t: t, c: c, job: job, topics: topics, program: program, processes: map[string]*harness.Process{}, env: env}
	for range 4 {
		p.start()
	}
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return p
}

// start starts a process with a slot.
func (p *throughRun) start() {
	p.t.Helper()
	p.started++
	id := fmt.Sprintf("process-%d", p.started)
	command := p.program(p.t, p.topics)
	command.Env = append(append(append(command.Env, p.c.ClientEnv()...), "HOLDFAST_TASK_SLOTS=1", "HOLDFAST_PROCESS_ID="+id, "HOLDFAST_JOB_NAME="+p.job), p.env...)
	p.processes[id] = startOrders(p.t, command)
}

// kill kills a process of a part of the job, and starts another one once the rest of the job was seen to go on.
func (p *throughRun) kill(part string) {
	p.t.Helper()
	attempts := func(d *holdfastv1.JobDescription) (of map[string]uint64, victim string) {
		of = map[string]uint64{}
		for _, s := range d.Subtasks {
			if s.OperatorUid == part && s.Index == 0 {
				victim = s.ProcessId // none where checkpoints go on without it
				continue
			}
			of[fmt.Sprint(s.OperatorUid, s.Index)] = s.Attempt
		}
		return of, victim
	}
	before, victim := attempts(p.c.MustDescribe(p.job))
	process := p.processes[victim]
	if process == nil {
		p.t.Fatalf("no process %q has a subtask of %s", victim, part)
	}
	process.Kill()
	delete(p.processes, victim)
	p.c.WaitJob(p.job, "another process to have the part that died", func(d *holdfastv1.JobDescription) error {
		after, now := attempts(d)
		for subtask, attempt := range before {
			if after[subtask] != attempt {
				return harness.Stop("%s began anew when a subtask of %s died", subtask, part)
			}
		}
		if now == victim || now == "" || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("it is with %s, and the job is %s", now, d.Summary.Status)
		}
		return nil
	})
	p.start()
}

// waitCounted waits until each record is there once with its number and with its place in the second count.
func (p *throughRun) waitCounted(words map[string]int64) {
	p.t.Helper()
	want := map[string]bool{}
	totals := map[string]int64{}
	for word, n := range words {
		totals[word[:2]] += n
		for i := range n {
			want[fmt.Sprintf("%s %d", word, i+1)] = true
		}
	}
	for group, n := range totals {
		for i := range n {
			want[fmt.Sprintf("%s: %d", group, i+1)] = true
		}
	}
	got, reader := map[string]bool{}, kafka.Shared(p.t).Read(p.topics.out, 1, true)
	harness.Until(p.t, "each record to be counted by both parts", func() (err error) {
		reader.ToEnd(func(r *kgo.Record) {
			for what := range strings.SplitSeq(string(r.Value), ", ") {
				if got[what] || !want[what] {
					err = harness.Stop("%q is there twice, or should not be there", what)
				}
				got[what] = true
			}
		})
		if err == nil && len(got) < len(want) {
			err = fmt.Errorf("%d of %d counts", len(got), len(want))
		}
		return err
	})
	p.t.Logf("%d records of %d words were counted once by both parts", harness.Sum(words), len(words))
}

// waitState waits until both parts have counted what is in the topic.
func (p *throughRun) waitState(words map[string]int64) {
	p.t.Helper()
	groups := map[string]int64{}
	for word, n := range words {
		groups[word[:2]] += n
	}
	for uid, want := range map[string]map[string]int64{"number": words, "count": groups} {
		harness.Until(p.t, p.job+" to have the counts of "+uid, func() error {
			got, err := p.c.ReadCounts(harness.StateRef{Job: p.job, Operator: uid, State: "count"})
			if err != nil {
				return err
			}
			d := harness.Difference(got, want)
			switch {
			case d == "":
				return nil
			case harness.Sum(got) > harness.Sum(want):
				return harness.Stop("%s", d)
			}
			return fmt.Errorf("%d of %d: %s", harness.Sum(got), harness.Sum(want), d)
		})
	}
	p.t.Logf("%s has counted %d records once", p.job, harness.Sum(words))
}

func pythonThrough(t *testing.T, topics throughTopics) harness.Command {
	root := harness.ModuleRoot(t)
	return harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
		Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "through.py"), topics.servers, topics.in, topics.between, topics.out},
		Env:  []string{"PYTHONPATH=" + pythonClient(root)},
	}
}

func goThrough(t *testing.T, topics throughTopics) harness.Command {
	binary, err := os.Executable()
	require.NoError(t, err)
	return harness.Command{Path: binary, Args: []string{topics.servers, topics.in, topics.between, topics.out}, Env: []string{envThrough + "=1"}}
}

// envThrough turns this test binary into testdata/through.py in Go.
const envThrough = "HOLDFAST_TEST_THROUGH"

// throughOperator does not return in a process that is to be one.
func throughOperator() {
	if os.Getenv(envThrough) == "" {
		return
	}
	err := countTwice(throughTopics{os.Args[1], os.Args[2], os.Args[3], os.Args[4]})
	fmt.Fprintln(os.Stderr, "the program ended:", err)
	os.Exit(holdfast.ExitCode(err))
}

// wordCount is a word, and how often it was there by then.
type wordCount struct {
	Word string
	N    int64
}

func countTwice(topics throughTopics) error {
	properties := kafkaclient.Properties{"bootstrap.servers": topics.servers}
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(200 * time.Millisecond)
	guarantee := sink.ExactlyOnce
	if os.Getenv("AT_LEAST_ONCE") != "" {
		env.EnableCheckpointing(time.Hour, holdfast.AtLeastOnce)
		guarantee = sink.AtLeastOnce
	}
	source := kafkaclient.NewSource(topics.in, properties).WithStartingOffsets(kafkaclient.Earliest())
	if os.Getenv("BOUNDED") != "" {
		source = source.WithBounded(kafkaclient.Latest())
	}
	between := kafkaclient.NewTopic(topics.between, properties)
	if os.Getenv("MANAGED") != "" {
		between = between.Managed(0).WithRetention(100 * time.Millisecond)
	}
	words := holdfast.FromSource(env, "source", source, holdfast.SimpleStringSchema)
	numbers := holdfast.Map(holdfast.KeyBy(words, func(w string) string { return w }), "number", &counting[string, wordCount]{made: func(w string, n int64) wordCount { return wordCount{w, n} }})
	groups := holdfast.KeyBy(numbers, func(n wordCount) string { return n.Word[:2] }).Through(between)
	counts := holdfast.Map(groups, "count", &counting[wordCount, string]{made: func(w wordCount, n int64) string {
		return fmt.Sprintf("%s %d, %s: %d", w.Word, w.N, w.Word[:2], n)
	}}).SetParallelism(2)
	holdfast.SinkTo(counts, "sink", kafkaclient.NewSink(topics.out, properties).WithDeliveryGuarantee(guarantee), holdfast.SimpleStringSerializer)
	return env.Execute(context.Background(), throughJob)
}

// counting numbers the values of each key.
type counting[IN, OUT any] struct {
	made  func(v IN, n int64) OUT
	count *holdfast.ValueState[int64]
}

// Open declares the state.
func (c *counting[IN, OUT]) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

// Map counts one value.
func (c *counting[IN, OUT]) Map(v IN) (out OUT, err error) {
	n, err := c.count.Value()
	if err != nil {
		return out, err
	}
	return c.made(v, n+1), c.count.Update(n + 1)
}
