//go:build full

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// toolLimit bounds one run of a tool.
const toolLimit = 5 * time.Minute

// slots are those of the one process of each job.
const slots = 8

// tool returns the directory of one of tools.sh.
func tool(t *testing.T, name string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "./tools.sh", name)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("tools.sh %s: %v", name, err)
	}
	return strings.TrimSpace(string(out))
}

// run runs a program to its end, in a directory of its own, and returns all that it printed.
func run(t *testing.T, env []string, stdin, program string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), toolLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.Stdin = t.TempDir(), append(os.Environ(), env...), strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func testdata(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("testdata", name))
	require.NoError(t, err)
	return path
}

// startCluster starts processes with a REST port each.
func startCluster(t *testing.T, o harness.Options) *harness.Cluster {
	t.Helper()
	if harness.AllTLS() && !o.TLS {
		t.Skip("this scenario is about a port without TLS")
	}
	o.Flags = append(o.Flags, "--rest-listen", "127.0.0.1:0")
	return harness.Processes(t, o)
}

// webAddresses are the HTTP ports of a node.
type webAddresses struct {
	REST    string `json:"rest_address"`
	Console string `json:"console_address"`
	Metrics string `json:"metrics_address"`
}

func addressesOf(t *testing.T, c *harness.Cluster, i int) (a webAddresses) {
	t.Helper()
	c.Until("daemon.json", func() error {
		raw, err := os.ReadFile(filepath.Join(c.Node(i).DataDir, "daemon.json"))
		if err != nil {
			return err
		}
		return json.Unmarshal(raw, &a)
	})
	return a
}

// restAddress is that of a node.
func restAddress(t *testing.T, c *harness.Cluster, i int) string {
	t.Helper()
	return addressesOf(t, c, i).REST
}

// call makes a request that must be answered with the status, and reads the answer into to, if that is not nil.
func call(t *testing.T, method, url string, body any, want int, to any) string {
	t.Helper()
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			t.Fatal(err)
		}
	}
	r, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(text))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer answer.Body.Close()
	if text, err = io.ReadAll(answer.Body); err != nil || answer.StatusCode != want {
		t.Fatalf("%s %s: %d %s, %v; want %d", method, url, answer.StatusCode, text, err, want)
	}
	if to != nil {
		if err := json.Unmarshal(text, to); err != nil {
			t.Fatalf("%s %s: %v in %s", method, url, err, text)
		}
	}
	return string(text)
}

// startJob runs a count by key at parallelism 2 in this process, and returns its id once it has a checkpoint.
func startJob(t *testing.T, c *harness.Cluster, name string, options ...holdfast.Option) string {
	t.Helper()
	env := holdfast.GetExecutionEnvironment(append(options,
		holdfast.WithAddresses(c.Addresses()...), holdfast.WithTaskSlots(slots), holdfast.WithLogger(slog.New(slog.DiscardHandler)))...)
	env.SetParallelism(2)
	env.EnableCheckpointing(time.Second)
	source := datagen.NewSource(datagen.Options{Splits: 4, RecordsPerSecond: 20, Keys: 5})
	keys := holdfast.FromSource(env, "keys", source, func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	timed := holdfast.AssignTimestampsAndWatermarks(keys, holdfast.ForMonotonousTimestamps[string]().
		WithTimestampAssigner(func(string, int64) int64 { return time.Now().UnixMilli() }))
	holdfast.FlatMap(holdfast.KeyBy(timed, func(key string) string { return key }), "counter", &counter{})
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(t.Context(), name) }()
	t.Cleanup(func() {
		if err := <-ended; t.Failed() {
			t.Logf("the program of %s ended with: %v", name, err)
		}
	})
	id := c.WaitStatus(name, holdfastv1.JobStatus_JOB_STATUS_RUNNING).Summary.JobId
	c.WaitCheckpoint(name, 0)
	return id
}

// failOnce makes the next record fail that any counter gets.
var failOnce atomic.Bool

type counter struct{ count *holdfast.ValueState[int64] }

func (c *counter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *counter) FlatMap(key string, out holdfast.Collector[string]) error {
	if failOnce.Swap(false) {
		return errors.New("this record fails once")
	}
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprint(key, n+1))
	return c.count.Update(n + 1)
}
