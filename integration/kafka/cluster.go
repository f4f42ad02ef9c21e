package kafka

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Cluster is some brokers, and a client of theirs. Methods that cannot do what they say
// end the test. Those that start and end brokers are for the test's goroutine.
type Cluster struct {
	// Bootstrap is where clients begin.
	Bootstrap string
	// Replication is how many copies of a topic there are.
	Replication int16

	t      testing.TB
	client *kgo.Client
	// Of brokers of the test's own.
	dir  string
	port int
	size int
	up   []string // how kafka.sh starts them
	env  []string // of kafka.sh
}

// Shared returns the brokers that the tier has started.
func Shared(t testing.TB) *Cluster {
	t.Helper()
	k := &Cluster{t: t, Bootstrap: harness.RequireEnv(t, harness.EnvKafka)[0], Replication: 1}
	k.connect()
	return k
}

// Own starts brokers that the test may kill, 1 or 3, with heaps of the given number of
// MiB. What three of them have acknowledged survives any one.
func Own(t testing.TB, size, heapMiB int) *Cluster {
	t.Helper()
	k := &Cluster{t: t, dir: filepath.Join(t.TempDir(), "kafka"), port: ports(t, size), size: size, Replication: int16(size)}
	var all []string
	for i := range size {
		all = append(all, net.JoinHostPort("127.0.0.1", strconv.Itoa(k.port+i)))
	}
	k.Bootstrap = strings.Join(all, ",")
	k.up = []string{"up", "--brokers", strconv.Itoa(size), "--heap", fmt.Sprintf("%dm", heapMiB), "--small",
		// A broker that died is missed after this time, and its partitions have another leader.
		"--set", "broker.session.timeout.ms=3000", "--set", "broker.heartbeat.interval.ms=500"}
	k.start()
	return k
}

// start starts the brokers, and ends them with the test.
func (k *Cluster) start() {
	k.t.Helper()
	k.t.Cleanup(func() {
		if k.t.Failed() || harness.KeepLogs() {
			k.showLogs()
		}
		k.script("down", "--hard", "--clean")
	})
	for i := range k.size {
		harness.Guard(k.t, k.pidFile(i), k.dir)
	}
	harness.Guard(k.t, filepath.Join(k.dir, "node-zookeeper", "pid"), k.dir)
	k.script(k.up...)
	k.connect()
}

// Settings are of one broker that is not as usual.
type Settings struct {
	// Version of Kafka; "" is the newest.
	Version string
	// JVM has flags of it.
	JVM string
	// Properties of the broker, which may listen on port and on the one after it: kafka.sh takes port and makes the others.
	Properties func(port int) map[string]string
}

// WithSettings starts a small broker of the test's own.
func WithSettings(t testing.TB, s Settings) *Cluster {
	t.Helper()
	k := &Cluster{t: t, dir: filepath.Join(t.TempDir(), "kafka"), port: ports(t, 2), size: 1, Replication: 1}
	k.Bootstrap = net.JoinHostPort("127.0.0.1", strconv.Itoa(k.port))
	if s.Version != "" {
		k.env = append(k.env, "KAFKA_VERSION="+s.Version)
	}
	k.env = append(k.env, "KAFKA_OPTS="+s.JVM)
	k.up = []string{"up", "--heap", "256m", "--small"}
	for name, value := range s.Properties(k.port) {
		k.up = append(k.up, "--set", name+"="+value)
	}
	k.start()
	return k
}

// ports finds the first of some free ports in a row, of which also those of the
// controllers, a hundred above, are free.
func ports(t testing.TB, size int) int {
	t.Helper()
	free := func(port int) bool {
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		if err != nil {
			return false
		}
		_ = l.Close() // only tried
		return true
	}
	for port := 20000 + os.Getpid()%400*10; port < 31000; port += 10 {
		ok := true
		for i := range size {
			ok = ok && free(port+i) && free(port+100+i)
		}
		if ok {
			return port
		}
	}
	t.Fatal("found no free ports for brokers")
	return 0
}

func (k *Cluster) connect() {
	k.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Bootstrap, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(2*time.Millisecond), kgo.MaxBufferedRecords(100_000),
		// A topic that was just made is not on every broker at once; who waits has a bound.
		kgo.UnknownTopicRetries(-1))
	require.NoError(k.t, err)
	k.client = client
	k.t.Cleanup(client.Close)
}

// Client returns a client whose records name their partition.
func (k *Cluster) Client() *kgo.Client { return k.client }

func (k *Cluster) admin() *kadm.Client { return kadm.NewClient(k.client) }

// Size returns how many brokers of its own the test has.
func (k *Cluster) Size() int { return k.size }

// script runs a command of kafka.sh.
func (k *Cluster) script(args ...string) {
	k.t.Helper()
	args = append(args, "--port", strconv.Itoa(k.port), "--dir", k.dir)
	log, err := os.CreateTemp(k.t.TempDir(), "kafka-sh-")
	require.NoError(k.t, err)
	defer log.Close()
	// Spawned, so that it does not go on when the test dies.
	p, err := harness.Spawn(harness.Command{Path: scriptPath(k.t), Args: args, Env: k.env, Stdout: log, Stderr: log})
	require.NoError(k.t, err)
	if code := p.ExitCode(); code != 0 {
		said, _ := os.ReadFile(log.Name())
		k.t.Fatalf("kafka.sh %s: exit code %d\n%s", strings.Join(args, " "), code, said)
	}
}

func scriptPath(t testing.TB) string {
	return filepath.Join(harness.ModuleRoot(t), "integration", "kafka", "kafka.sh")
}

func (k *Cluster) pidFile(i int) string {
	return filepath.Join(k.dir, fmt.Sprintf("node-%d", i+1), "pid")
}

// Pid returns the process of a broker of the test's own.
func (k *Cluster) Pid(i int) int { return k.signal(i, 0) }

// Kill ends a broker of the test's own, from 0, with SIGKILL.
func (k *Cluster) Kill(i int) {
	k.t.Helper()
	pid := k.signal(i, syscall.SIGKILL)
	harness.Until(k.t, fmt.Sprintf("broker %d to be gone", i), func() error {
		if err := syscall.Kill(pid, 0); err == nil {
			return fmt.Errorf("process %d is there", pid)
		}
		return nil
	})
}

// Freeze stops a broker with SIGSTOP, and Thaw lets it go on.
func (k *Cluster) Freeze(i int) { k.t.Helper(); k.signal(i, syscall.SIGSTOP) }

// Thaw ends Freeze.
func (k *Cluster) Thaw(i int) { k.t.Helper(); k.signal(i, syscall.SIGCONT) }

func (k *Cluster) signal(i int, s syscall.Signal) (pid int) {
	k.t.Helper()
	raw, err := os.ReadFile(k.pidFile(i))
	if err == nil {
		pid, err = strconv.Atoi(strings.TrimSpace(string(raw)))
	}
	if err == nil {
		err = syscall.Kill(pid, s)
	}
	if err != nil {
		k.t.Fatalf("send %s to broker %d: %v", s, i, err)
	}
	return pid
}

// StartAll starts the brokers that do not run, and waits until they serve.
func (k *Cluster) StartAll() {
	k.t.Helper()
	k.script(k.up...)
}

// Tool runs a program of Kafka's own to its end, as a user would, and returns its
// standard output.
func (k *Cluster) Tool(class string, args ...string) string {
	k.t.Helper()
	cmd := exec.Command(scriptPath(k.t), append([]string{"run", class}, args...)...)
	// Short-lived: the first compiler is enough.
	cmd.Env = slices.Concat(os.Environ(), k.env, []string{"TOOL_TIER=1"})
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		k.t.Fatalf("%s %s: %v\n%s%s", class, strings.Join(args, " "), err, out.String(), errs.String())
	}
	return out.String()
}

func (k *Cluster) showLogs() {
	logs, _ := filepath.Glob(filepath.Join(k.dir, "node-*", "server.log")) // the pattern is right
	for _, name := range logs {
		b, _ := os.ReadFile(name)
		lines := strings.Split(strings.TrimSpace(string(b)), "\n")
		k.t.Logf("the end of %s:\n%s", name, strings.Join(lines[max(0, len(lines)-200):], "\n"))
	}
}
