// Package demo shows Holdfast at work. It starts a cluster, a Kafka broker and a word-counting job, kills processes in turn with
// SIGKILL, and checks that every record was counted exactly once. A second demo does the same to a view in a temporary PostgreSQL.
// For a user's own first job, the package also serves the broker alone, and writes and reads its topics.
package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/drill"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/supervise"
)

const (
	nodeCount = 3
	jobName   = "CheckpointExample"
	// stateUID and stateName match the names in the example program.
	stateUID  = "stateful-mapper"
	stateName = "CheckpointExample"

	// stepLimit is the timeout of each wait.
	stepLimit = 30 * time.Second
	// runLimit is the longest that the demo may take to reach its verdict.
	runLimit = 90 * time.Second
	// remind is how often the demo says what it is waiting for.
	remind = 2 * time.Second
	// callPatience is the retry time of a call. It is long enough to outlast an election.
	callPatience = 10 * time.Second
	// operatorGrace is the time between SIGTERM and SIGKILL when a worker is stopped.
	operatorGrace = 5 * time.Second
)

// Config holds the flags of `holdfast demo`.
type Config struct {
	// RecordsPerSecond is the rate at which records are produced. It must be positive.
	RecordsPerSecond float64
	// Dir is the directory for all files. If it is empty, a temporary one is used.
	Dir string
	// Keep leaves everything running after the verdict, until the context ends.
	Keep     bool
	Timeline *drill.Timeline
	// Verdict is called once, as soon as the result is known.
	Verdict func(Result)
	// User and Host are parts of the output files' names.
	User, Host string
}

// demo holds the state of one run of the demo.
type demo struct {
	cfg Config
	drill.Rig
	dir      string
	ownDir   bool
	broker   *kfake.Cluster
	holdfast string
	server   string
	traffic  *traffic
	watch    *watcher
	super    *supervise.Supervisor
	// superDone receives the result of the supervisor's Run.
	superDone chan error
	stopSuper context.CancelFunc
	stopWatch context.CancelFunc
	result    Result
	// storesFiles gives the nodes a checkpoint directory, which SQL jobs need.
	storesFiles bool
}

// Run runs the demo and prints its verdict. By the time Run returns, all of the demo's processes have ended.
func Run(ctx context.Context, cfg Config) error {
	d := &demo{cfg: cfg, Rig: newRig(cfg.Timeline), result: Result{Demo: "failed", Kills: []Kill{}}}
	d.Failure = d.failure
	began := time.Now()
	err := d.untilVerdict(ctx)
	if err == nil {
		d.result.Demo = "ok"
	}
	d.result.DurationMs = time.Since(began).Milliseconds()
	if err != nil {
		d.result.Error = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	playing := cfg.Keep && err == nil
	if playing {
		d.play(ctx)
	}
	keepFiles := playing || err != nil && !errors.Is(err, context.Canceled)
	err = errors.Join(err, d.cleanUp(keepFiles))
	if !playing {
		if err == nil {
			d.next()
		}
		cfg.Verdict(d.result)
	}
	return err
}

func newRig(timeline *drill.Timeline) drill.Rig {
	return drill.Rig{Timeline: timeline, Limit: stepLimit, Remind: remind}
}

func (d *demo) untilVerdict(ctx context.Context) error {
	return runSteps(ctx, runLimit,
		d.prepare, d.startCluster, d.startOperators, d.startTraffic,
		d.killLeader, d.killLeader, d.killOperator, d.killHost,
		d.drain, d.check)
}

// runSteps runs the steps until one fails. Their context ends when runSteps returns.
func runSteps(ctx context.Context, limit time.Duration, steps ...func(context.Context) error) error {
	limited, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the demo did not finish within %s", limit))
	defer cancel()
	for _, step := range steps {
		if err := step(limited); err != nil {
			if ctx.Err() != nil {
				return context.Canceled
			}
			if cause := context.Cause(limited); cause != nil {
				return errors.Join(cause, err)
			}
			return err
		}
	}
	return nil
}

// `locate` finds the programs, and makes the directory.
func (d *demo) locate() (err error) {
	if d.holdfast, err = os.Executable(); err != nil {
		return err
	}
	if d.server, err = procs.Find("holdfastd", "HOLDFASTD"); err != nil {
		return err
	}
	d.dir, err = d.makeDir()
	return err
}

// `prepare` locates the programs and the directory, and starts the broker.
func (d *demo) prepare(context.Context) (err error) {
	if err := d.locate(); err != nil {
		return err
	}
	if d.broker, err = startBroker(); err != nil {
		return fmt.Errorf("start the embedded broker: %w", err)
	}
	d.Text("\nThree nodes, a Kafka topic and a job that counts words.\nEach process is killed in turn, and in the end every count is checked.\n\n")
	d.Say("an embedded Kafka broker listens on %s", d.brokers())
	return nil
}

func (d *demo) makeDir() (string, error) {
	if d.cfg.Dir == "" {
		d.ownDir = true
		return os.MkdirTemp("", "holdfast-demo-")
	}
	dir, err := filepath.Abs(d.cfg.Dir)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		// The counts of an earlier run would be mixed with this run's.
		return "", fmt.Errorf("%s is not empty; the demo needs a directory of its own", dir)
	}
	return dir, err
}

func (d *demo) brokers() string { return strings.Join(d.broker.ListenAddrs(), ",") }

func (d *demo) outputDir() string { return filepath.Join(d.dir, "output") }

func (d *demo) startCluster(ctx context.Context) (err error) {
	if d.Cluster, err = nodes.Create(filepath.Join(d.dir, "cluster"), nodeCount, 0, ""); err != nil {
		return err
	}
	d.Cluster.Bound, d.Cluster.NoCheckpointDir = true, !d.storesFiles
	if _, err = d.Cluster.Start(d.server); err != nil {
		return err
	}
	if err = d.Slowly("the nodes to serve", func() error { return d.Cluster.WaitServing(ctx, stepLimit) }); err != nil {
		return err
	}
	if d.API, err = connect.Open(d.Cluster.Addresses(), callPatience, nil); err != nil {
		return err
	}
	leader, err := d.Leader(ctx)
	if err != nil {
		return err
	}
	d.Say("%d nodes are up, and %s leads", nodeCount, leader.Name)
	return nil
}

func (d *demo) startTraffic(ctx context.Context) (err error) {
	if d.traffic, err = newTraffic(d.broker.ListenAddrs(), d.cfg.RecordsPerSecond); err != nil {
		return err
	}
	// The traffic outlives this step, and runs until `drain` stops the traffic.
	d.traffic.start(context.WithoutCancel(ctx))
	d.Say("%g records a second are written from here on, whatever dies", d.cfg.RecordsPerSecond)
	if err := d.settle(ctx); err != nil {
		return err
	}
	_, worker, err := d.working(ctx)
	if err != nil {
		return err
	}
	d.Say("process %d counts them, with a checkpoint each second", worker.Pid)
	return nil
}

// cleanUp stops everything that was started, in reverse order.
func (d *demo) cleanUp(keepFiles bool) error {
	var errs []error
	if d.traffic != nil {
		d.traffic.close()
	}
	if d.super != nil {
		d.stopSuper()
		<-d.superDone //nolint:errcheck // the result is already known
		d.stopWatch()
	}
	if d.API != nil {
		d.API.Close()
	}
	if d.Cluster != nil {
		// If the directory is kept, stop the nodes gracefully.
		_, err := d.Cluster.Stop(d.ownDir)
		errs = append(errs, err)
	}
	if d.broker != nil {
		d.broker.Close()
	}
	if d.ownDir && !keepFiles {
		errs = append(errs, os.RemoveAll(d.dir))
	} else if d.dir != "" {
		d.Text("\nData, output and logs are in %s\n", d.dir)
	}
	return errors.Join(errs...)
}
