//go:build full

package largestate

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	turns    = flag.String("turns", "", "systems with sizes in GB, such as holdfast:1.2,flink:1.2")
	built    = flag.String("programs", "", "the directory in which run.sh has built the programs")
	window   = flag.Duration("window", 30*time.Second, "how long the throughput is measured; the other phases last in proportion")
	brief    = flag.Bool("brief", false, "shorten what follows the throughput, and leave out the cold query and Flink's rescale")
	patience = flag.Duration("patience", 20*time.Minute, "how long filling or restoring the state may take")
	reportTo = flag.String("report", "", "a file for the results, in JSON")
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// result has the figures of one system at one size. Pauses and rates are by the name of the change.
type result struct {
	System               string             `json:"system"`
	GB                   float64            `json:"gb"`
	RecordsPerSecond     float64            `json:"records_per_second"`
	RecordsPerCoreSecond float64            `json:"records_per_core_second"`
	PauseSeconds         map[string]float64 `json:"pause_seconds"`
	RateAfter            map[string]float64 `json:"records_per_second_after,omitempty"`
	CheckpointMs         []int64            `json:"checkpoint_ms,omitempty"`
	NodeMemoryBytes      int64              `json:"node_memory_bytes,omitempty"`
	ColdQueryBytes       int64              `json:"cold_query_bytes,omitempty"`
}

// turn measures one result.
type turn struct {
	programs
	result
	storage   string
	downloads *line
}

func TestLargeState(t *testing.T) {
	if *turns == "" {
		t.Skip("a benchmark: run `make bench-large-state`")
	}
	report := struct {
		Machine machine.Description `json:"machine"`
		Results []result            `json:"results"`
	}{Machine: machine.Describe()}
	for name := range strings.SplitSeq(*turns, ",") {
		t.Run(name, func(t *testing.T) {
			system, size, _ := strings.Cut(name, ":")
			gb, err := strconv.ParseFloat(size, 64)
			run := map[string]func(*turn){"holdfast": (*turn).holdfast, "flink": (*turn).flink}[system]
			if err != nil || run == nil {
				t.Fatalf("want holdfast:GB or flink:GB, got %q", name)
			}
			x := &turn{
				programs: programs{t: t, control: t.TempDir()},
				result:   result{System: system, GB: gb, PauseSeconds: map[string]float64{}, RateAfter: map[string]float64{}},
			}
			x.storage, x.downloads = distantStorage(t)
			run(x)
			if wrong := x.events("WRONG", time.Time{}); len(wrong) > 0 {
				t.Fatalf("%d values were missing or wrong, the first of key %d", len(wrong), wrong[0].n)
			}
			report.Results = append(report.Results, x.result)
			if *reportTo != "" {
				text, err := json.MarshalIndent(report, "", " ")
				require.NoError(t, errors.Join(err, os.WriteFile(*reportTo, append(text, '\n'), 0o644)))
			}
		})
	}
}

const checkpoints = "s3://ckpt/large"

func (x *turn) arguments() []string {
	return []string{fmt.Sprintf("%.0f", x.GB*1e6), checkpoints, x.control}
}

// steady waits until the state is filled and checkpointed, and then measures the throughput.
func (x *turn) steady(checkpoint func(), pids ...int) {
	began := time.Now()
	x.await(4, "FIRST", time.Time{})
	checkpoint()
	x.t.Logf("filled in %.0f s", time.Since(began).Seconds())
	<-time.After(*window * 3 / 2) // compactions catch up, and Holdfast spreads the state over its nodes
	before, err := machine.ProcessorTime(pids...)
	x.RecordsPerSecond = x.rate(time.Now(), *window)
	after, err2 := machine.ProcessorTime(pids...)
	require.NoError(x.t, errors.Join(err, err2))
	x.RecordsPerCoreSecond = x.RecordsPerSecond * window.Seconds() / (after - before).Seconds()
	x.t.Logf("%.0f records a second, %.0f a core-second", x.RecordsPerSecond, x.RecordsPerCoreSecond)
}

// change measures the pause that a change causes, and returns its end.
func (x *turn) change(name string, do func()) time.Time {
	subtasks, began := 4, time.Now()
	if name == "rescale" {
		subtasks = 6
	}
	do()
	resumed, pause := x.pause(subtasks, began)
	x.PauseSeconds[name] = pause.Seconds()
	x.t.Logf("%s: no output for %.2f s", name, pause.Seconds())
	return resumed
}

func (x *turn) flink() {
	x.start(filepath.Join(harness.ModuleRoot(x.t), "integration/largestate/flink/run.sh"), nil, slices.Concat([]string{*built}, x.arguments(), []string{x.storage})...)
	checkpoint := func() {
		began := time.Now()
		x.command("checkpoint")
		x.await(1, "CHECKPOINT", began)
	}
	x.steady(checkpoint, x.newest.Pid())
	changes := []string{"host", "version"}
	if !*brief {
		changes = append(changes, "rescale")
	}
	for _, name := range changes {
		checkpoint()
		x.change(name, func() { x.command(name) })
	}
}

const job = "large"

func (x *turn) holdfast() {
	c := harness.Processes(x.t, harness.Options{
		Roots: []string{checkpoints}, KeepState: time.Hour, DataLimit: 2 << 30,
		Flags: []string{"--s3-endpoint", x.storage, "--state-cache-size", "512 mb", "--debug-pprof"},
	})
	start := func(release string) {
		x.start(filepath.Join(*built, "job"), append(c.ClientEnv(), "HOLDFAST_RELEASE="+release), x.arguments()...)
	}
	measure := func(name string, do func()) {
		x.RateAfter[name] = x.rate(x.change(name, do), phase(*window, *window/3))
		x.t.Logf("%s: then %.2f of the throughput before", name, x.RateAfter[name]/x.RecordsPerSecond)
		for _, i := range c.RunningNodes() {
			mb := func(name string) float64 { return c.Metrics(i)["holdfast_stateserver_state_"+name+"_bytes"] / 1e6 }
			x.t.Logf("  node %d: %.0f MB local, %.0f MB remote, %.0f MB of standby copies missing", i, mb("local"), mb("remote"), mb("standby_missing"))
			x.NodeMemoryBytes = max(x.NodeMemoryBytes, machine.PeakMemory(c.Pid(i)))
		}
	}
	for i := range c.Size() {
		address, _ := c.MetricsAddress(i)
		x.t.Logf("profiles: http://%s/debug/pprof/", address)
	}
	start("1")
	x.steady(func() { x.checkpoint(c) }, x.newest.Pid(), c.Pid(0), c.Pid(1), c.Pid(2))
	x.slowCheckpoints(c)
	measure("program", func() {
		x.newest.Kill()
		start("1")
	})
	subtasks := c.MustDescribe(job).Subtasks
	host := c.NodeIndex(subtasks[len(subtasks)-1].NodeId)
	measure("host", func() { c.Kill(host) })
	c.Start(host)
	<-time.After(*window / 3) // the node catches up
	measure("version", func() { start("2") })
	measure("rescale", func() { c.CommandLine().Must("rescale", job, "updater", "--parallelism", "6") })
	x.t.Logf("the largest node had %d MiB", x.NodeMemoryBytes>>20)
	if !*brief {
		x.coldQuery(c)
	}
}

// phase returns the length of a phase that the flag -brief shortens.
func phase(full, short time.Duration) time.Duration {
	if *brief {
		return short
	}
	return full
}

// coldQuery measures the downloads for one key when no node has any file.
func (x *turn) coldQuery(c *harness.Cluster) {
	x.newest.Kill()
	x.t.Setenv("HOLDFAST_STATE_COPIES", "0")
	for i := range c.Size() {
		c.Kill(i)
		require.NoError(x.t, os.RemoveAll(filepath.Join(c.Node(i).DataDir, "state")))
	}
	c.StartAll()
	before := x.downloads.bytes.Load()
	if answer := c.CommandLine().Must("state", "query", job, "--state", "value", "1000000007", "-o", "json"); len(answer) < 1000 {
		x.t.Errorf("want a value of 1,000 bytes, got %s", answer)
	}
	x.ColdQueryBytes = x.downloads.bytes.Load() - before
	x.t.Logf("a query downloaded %d bytes", x.ColdQueryBytes)
}

// checkpoint takes a checkpoint and returns its duration in ms.
func (x *turn) checkpoint(c *harness.Cluster) (ms int64) {
	began, refused := time.Now().UnixMilli(), errors.New("not triggered yet")
	require.NoError(x.t, harness.Soon(*patience, func() error {
		done := harness.Completed(c.Checkpoints(job))
		ms = done.GetEndedMs() - done.GetTriggeredMs()
		if done.GetTriggeredMs() >= began {
			return nil
		}
		if refused != nil { // as while another one is pending
			_, refused = c.Trigger(job, fmt.Sprint(began))
		}
		return errors.Join(errors.New("no checkpoint has completed"), refused)
	}))
	return ms
}

// slowCheckpoints measures checkpoints at the same rate of change for every size.
func (x *turn) slowCheckpoints(c *harness.Cluster) {
	x.command("slow")
	<-time.After(*window / 3)
	x.checkpoint(c)
	for end := time.Now().Add(phase(*window, *window/2)); time.Now().Before(end); {
		next := time.After(3 * time.Second)
		x.CheckpointMs = append(x.CheckpointMs, x.checkpoint(c))
		<-next
	}
	require.NoError(x.t, os.Remove(filepath.Join(x.control, "slow")))
	x.t.Log("checkpoints took", x.CheckpointMs, "ms")
}
