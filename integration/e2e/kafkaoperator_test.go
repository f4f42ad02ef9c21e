//go:build full

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// envKafkaOperator turns this test binary into an operator that counts the values of
// topics; it has a kafkaJob.
const envKafkaOperator = "HOLDFAST_TEST_KAFKA_OPERATOR"

const (
	countUID   = "count"
	countState = "count"
)

// kafkaJob tells such an operator what to do.
type kafkaJob struct {
	Job    string
	Topics []string
	// Pattern, instead of Topics.
	Pattern    string
	Properties kafka.Properties
	// Start and Stop are offsets: "", "earliest", "latest", "committed:<reset>",
	// "timestamp:<ms>", or "offsets:<topic>:<partition>:<offset>,...".
	Start, Stop  string
	CheckpointMs int64
	Parallelism  int
	// Moves: records go to the subtasks that have their keys, and need not be there by their partitions.
	Moves   bool
	Backend string
	// PauseUs is how long a record takes.
	PauseUs int
	// Restore is the savepoint to begin from.
	Restore string
}

// kafkaOperator does not return in a process that is to be an operator.
func kafkaOperator() {
	raw := os.Getenv(envKafkaOperator)
	if raw == "" {
		return
	}
	var j kafkaJob
	err := json.Unmarshal([]byte(raw), &j)
	if err == nil {
		err = j.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "operator ended:", err)
	}
	os.Exit(holdfast.ExitCode(err))
}

func (j kafkaJob) run() error {
	var options []holdfast.Option
	if j.Restore != "" {
		options = append(options, holdfast.WithRestore(holdfast.Restore{Path: j.Restore}))
	}
	env := holdfast.GetExecutionEnvironment(options...)
	env.SetParallelism(max(j.Parallelism, 1))
	if j.CheckpointMs > 0 {
		env.EnableCheckpointing(time.Duration(j.CheckpointMs)*time.Millisecond, holdfast.ExactlyOnce)
		env.SetTolerableCheckpointFailureNumber(1000)
	} else {
		env.DisableCheckpointing()
	}
	if j.Backend != "" {
		env.SetStateBackend(holdfast.NamedStateBackend{Name: j.Backend})
	}
	source, err := j.source()
	if err != nil {
		return err
	}
	keyBy := holdfast.KeyBy[string, string]
	if j.Parallelism > 1 && !j.Moves {
		keyBy = holdfast.KeyByCoPartitioned[string, string]
	}
	values := keyBy(holdfast.FromSource(env, "source", source, holdfast.SimpleStringSchema), func(v string) string { return v })
	holdfast.FlatMap(values, countUID, &valueCounter{pause: time.Duration(j.PauseUs) * time.Microsecond}).Print()
	return env.Execute(context.Background(), j.Job)
}

func (j kafkaJob) source() (*kafka.Source, error) {
	s := kafka.NewTopicsSource(j.Topics, j.Properties)
	if j.Pattern != "" {
		s = kafka.NewTopicPatternSource(j.Pattern, j.Properties)
	}
	if j.Start != "" {
		o, err := parseOffsets(j.Start)
		if err != nil {
			return nil, err
		}
		s = s.WithStartingOffsets(o)
	}
	if j.Stop != "" {
		o, err := parseOffsets(j.Stop)
		if err != nil {
			return nil, err
		}
		s = s.WithBounded(o)
	}
	return s, nil
}

func parseOffsets(text string) (kafka.OffsetsInitializer, error) {
	kind, rest, _ := strings.Cut(text, ":")
	switch kind {
	case "earliest":
		return kafka.Earliest(), nil
	case "latest":
		return kafka.Latest(), nil
	case "committed":
		return kafka.CommittedOffsets(kafka.OffsetResetStrategy(rest)), nil
	case "timestamp":
		ms, err := strconv.ParseInt(rest, 10, 64)
		return kafka.Timestamp(ms), err
	case "offsets":
		at := map[kafka.TopicPartition]int64{}
		for _, item := range strings.Split(rest, ",") {
			f := strings.Split(item, ":")
			p, err := strconv.ParseUint(f[1], 10, 32)
			if err != nil {
				return kafka.OffsetsInitializer{}, err
			}
			if at[kafka.TopicPartition{Topic: f[0], Partition: uint32(p)}], err = strconv.ParseInt(f[2], 10, 64); err != nil {
				return kafka.OffsetsInitializer{}, err
			}
		}
		return kafka.Offsets(at), nil
	}
	return kafka.OffsetsInitializer{}, fmt.Errorf("unknown offsets %q", text)
}

// valueCounter emits "value count".
type valueCounter struct {
	pause time.Duration
	count *holdfast.ValueState[int64]
}

// Open declares the state.
func (c *valueCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: countState})
	return err
}

// FlatMap counts one record.
func (c *valueCounter) FlatMap(value string, out holdfast.Collector[string]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	if c.pause > 0 {
		// The program under test, and no wait of a test: by it a topic that is written already
		// lasts through the kills.
		time.Sleep(c.pause)
	}
	out.Collect(fmt.Sprintf("%s %d", value, n+1))
	return c.count.Update(n + 1)
}

// kafkaProcess is an operator process of a kafkaJob.
type kafkaProcess struct {
	*harness.Process
	stdout, stderr string
}

// startKafkaJob starts an operator process. It is killed at the end of the test.
func startKafkaJob(t *testing.T, c *harness.Cluster, j kafkaJob, env ...string) *kafkaProcess {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	raw, err := json.Marshal(j)
	require.NoError(t, err)
	dir := t.TempDir()
	p := &kafkaProcess{stdout: filepath.Join(dir, "stdout"), stderr: filepath.Join(dir, "stderr")}
	stdout, err := os.Create(p.stdout)
	require.NoError(t, err)
	defer stdout.Close()
	stderr, err := os.Create(p.stderr)
	require.NoError(t, err)
	defer stderr.Close()
	addresses := c.Addresses()
	p.Process, err = harness.Spawn(harness.Command{
		Path: self, Dir: dir, Stdout: stdout, Stderr: stderr,
		Env: slices.Concat([]string{envKafkaOperator + "=" + string(raw), "HOLDFAST_ADDRESS=" + strings.Join(addresses, ",")}, harness.SecurityEnv(addresses), env),
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("the end of what operator %d of %s logged:\n%s", p.Pid(), j.Job, tailOf(p.stderr))
		}
	})
	return p
}

// printedNumbers returns the numbers that processes have printed of each value.
func printedNumbers(t *testing.T, processes ...*kafkaProcess) map[string]map[int64]bool {
	t.Helper()
	out := map[string]map[int64]bool{}
	for _, p := range processes {
		b, err := os.ReadFile(p.stdout)
		require.NoError(t, err)
		lines := strings.SplitAfter(string(b), "\n")
		for _, line := range lines[:len(lines)-1] { // the last one may be half a line of a process that was killed
			f := strings.Fields(line)
			n, err := strconv.ParseInt(f[len(f)-1], 10, 64)
			if err != nil || len(f) < 2 {
				t.Fatalf("a process printed %q", line)
			}
			value := f[len(f)-2]
			if out[value] == nil {
				out[value] = map[int64]bool{}
			}
			out[value][n] = true
		}
	}
	return out
}

// checkCounted compares what processes of one job printed with how often each value is
// there: every number up to it, and none above. What an attempt printed behind its
// newest checkpoint is there again.
func checkCounted(t *testing.T, want map[string]int64, processes ...*kafkaProcess) {
	t.Helper()
	got := printedNumbers(t, processes...)
	lost, double := int64(0), int64(0)
	for value, n := range want {
		for i := int64(1); i <= n; i++ {
			if !got[value][i] {
				lost++
			}
		}
	}
	for value, numbers := range got {
		for n := range numbers {
			if n > want[value] {
				double++
			}
		}
	}
	if lost != 0 || double != 0 {
		t.Errorf("%d numbers were never printed, %d are above how often their value is there: printed %v of %v", lost, double, len(got), len(want))
	}
	t.Logf("%d records of %d values: %d lost, %d counted twice", harness.Sum(want), len(want), lost, double)
}
