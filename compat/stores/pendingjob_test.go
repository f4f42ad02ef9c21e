//go:build full

package stores

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// topics is the Kafka that the programs read. Its records come in three parts: "before" and "after" of input.txt, and
// between them "backlog". Until "after" is there the topic "stalled" cannot be read, so values wait for that table.
type topics struct {
	address string
	client  *kgo.Client
	stall   *kfake.FaultHandle
	parts   map[string][]*kgo.Record
	// ends are the programs' arguments: TOPIC=END.
	ends []string
}

// firstMinute is the time that the seconds of input.txt count from.
var firstMinute = time.UnixMilli(1_700_000_040_000)

// startTopics serves the topics of the program "pending".
func startTopics(t *testing.T, address string) *topics {
	t.Helper()
	lines := check.List(t, "pending/input.txt")
	for i := range 200 {
		lines = append(lines, fmt.Sprintf("backlog backlog %d k%d %d", i, i%3, i+1))
	}
	return serveTopics(t, address, lines)
}

// serveTopics starts a Kafka with empty topics for lines of the form PART TOPIC SECOND KEY AMOUNT.
func serveTopics(t *testing.T, address string, lines []string) *topics {
	t.Helper()
	k := &topics{parts: map[string][]*kgo.Record{}}
	counts := map[string]int{}
	for _, line := range lines {
		var part, topic, key, amount string
		var second time.Duration
		if _, err := fmt.Sscan(line, &part, &topic, &second, &key, &amount); err != nil {
			t.Fatalf("input.txt: %q: %v", line, err)
		}
		record := &kgo.Record{Topic: topic, Timestamp: firstMinute.Add(second * time.Second), Value: []byte(key + " " + amount)}
		k.parts[part] = append(k.parts[part], record)
		counts[topic]++
	}
	var names []string
	for topic, count := range counts {
		names, k.ends = append(names, topic), append(k.ends, fmt.Sprint(topic, "=", count))
	}
	slices.Sort(k.ends)
	// Positions name their topic by its id, which a new broker would choose at random. Kafka 2.7 has no such ids.
	kafka, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(1, names...), kfake.MaxVersions(kversion.V2_7_0()),
		kfake.ListenFn(func(network, _ string) (net.Listener, error) { return net.Listen(network, address) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	k.address = kafka.ListenAddrs()[0]
	k.stall = kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "stalled", Err: kerr.KafkaStorageError, Count: -1})
	if k.client, err = kgo.NewClient(kgo.SeedBrokers(k.address)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.client.Close)
	return k
}

func (k *topics) write(t *testing.T, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err := k.client.ProduceSync(t.Context(), k.parts[part]...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if part == "after" {
			k.stall.Remove()
		}
	}
}

// process is a program that runs.
type process struct {
	cmd      *exec.Cmd
	out, log lockedBuffer
	ended    chan struct{}
	err      error
}

type lockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// routine matches the lines of a log that each subtask writes when it starts.
var routine = regexp.MustCompile(`(?m)^.*INFO.*(connected|assigned| starts: ).*\n`)

// pending launches the program "pending" on some topics.
func (c *cluster) pending(t *testing.T, command []string, k *topics, job, backend string, env ...string) *process {
	t.Helper()
	return c.launch(t, slices.Concat(command, []string{k.address}, k.ends), job, backend, env...)
}

// launch starts a program as the job of that name, with checkpoints and on a backend.
func (c *cluster) launch(t *testing.T, command []string, job, backend string, env ...string) *process {
	t.Helper()
	env = append(slices.Clone(env), "HOLDFAST_STATE_BACKEND_TYPE="+backend, "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=1 s")
	if backend != "memory" {
		env = append(env, "HOLDFAST_EXECUTION_CHECKPOINTING_DIR=file://"+filepath.Dir(c.dir)+"/files/checkpoints")
	}
	return c.launchUnset(t, command, job, env...)
}

// launchUnset starts a program as the job of that name, with no further setting. It is killed when the test ends.
func (c *cluster) launchUnset(t *testing.T, command []string, job string, env ...string) *process {
	t.Helper()
	ctx, kill := context.WithCancel(context.Background())
	p := &process{ended: make(chan struct{})}
	p.cmd = exec.CommandContext(ctx, command[0], command[1:]...)
	p.cmd.Env = slices.Concat(c.env, env, []string{"HOLDFAST_JOB_NAME=" + job})
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.log
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.err = p.cmd.Wait(); close(p.ended) }()
	t.Cleanup(func() {
		kill()
		<-p.ended
		if log := routine.ReplaceAllString(p.log.String(), ""); t.Failed() {
			t.Logf("the log of %s ends with:\n%s", job, log[max(0, len(log)-4000):])
		}
	})
	return p
}

// subtask matches the number that Java prints before a line, as Flink does.
var subtask = regexp.MustCompile(`(?m)^\d+> `)

// results returns the lines that the program has printed, sorted and each once: a restart may repeat some. Of the results
// that the clock brings early, only the last one of each key counts.
func (p *process) results() []string {
	var lines []string
	early := map[string]string{}
	for line := range strings.Lines(subtask.ReplaceAllString(p.out.String(), "")) {
		line = strings.Replace(line, " (revision)", "", 1) // releases up to 0.6.0 did not mark revisions
		if words := strings.Fields(line); len(words) > 1 && words[0] == "early" {
			early[words[1]] = strings.TrimSpace(line)
		} else {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	for _, line := range early {
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// finish waits for the end of the job and returns its results.
func (p *process) finish(t *testing.T) []string {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(2 * await.Patience()):
		t.Fatalf("the job did not finish within %s", 2*await.Patience())
	}
	if p.err != nil {
		t.Fatalf("the program ended with %v", p.err)
	}
	return p.results()
}

func (p *process) expectRunning(t *testing.T) {
	t.Helper()
	select {
	case <-p.ended:
		t.Fatalf("the program ended early, with %v", p.err)
	default:
	}
}

// awaitResults waits until the program has printed these lines and no others, apart from those of the clock.
func (p *process) awaitResults(t *testing.T, want []string) {
	t.Helper()
	var differs string
	poll(t, "the results of the first part of the input", func() bool {
		p.expectRunning(t)
		differs = difference(want, without(p.results(), "clock", "early"))
		return differs == ""
	}, func() string { return differs })
}

// without leaves out the lines of some operators.
func without(lines []string, uids ...string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		uid, _, _ := strings.Cut(line, " ")
		return slices.Contains(uids, uid)
	})
}

// difference lists the lines that only one of the two has.
func difference(want, got []string) string {
	var text strings.Builder
	for _, line := range want {
		if !slices.Contains(got, line) {
			fmt.Fprintf(&text, "\n\tmissing:    %s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			fmt.Fprintf(&text, "\n\tunexpected: %s", line)
		}
	}
	return text.String()
}
