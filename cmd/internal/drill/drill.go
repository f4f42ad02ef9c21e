// Package drill gives a running job the failure test of the demo. It kills and freezes the leader, a host and a worker of a local
// cluster in turn, measures each pause, and finally runs the user's check.
//
// The drill knows nothing about a job's input or output. It measures progress by checkpoints, which also works for an idle job, and
// leaves the results to the check. It harms a process only if it knows how that process comes back.
package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// fewestNodes is the size of the smallest cluster that can lose a node.
	fewestNodes = 3
	// startLimit is how long the drill waits for a job that is not running yet.
	startLimit = 15 * time.Second
	// midway is how long the job runs after a checkpoint before the next fault, so that there is something to roll back.
	midway = 500 * time.Millisecond
)

// Config holds the arguments of `holdfast drill`.
type Config struct {
	Job    string
	Faults []Fault
	// MaxPause is the longest pause that passes. Rig.Limit applies to all other waits.
	MaxPause time.Duration
	// Check is a shell command that exits with 0 if the job's results are right, or "".
	Check string
	// CheckEnv is added to the check's environment. CheckOut receives everything that the check prints.
	CheckEnv []string
	CheckOut io.Writer
	// RunsDir holds the journals of `holdfast run`.
	RunsDir string
}

// drill holds the state of one run.
type drill struct {
	*Rig
	cfg Config
	// `job` is the newest description of the job.
	job    *holdfastv1.JobDescription
	result Result
	// `skipped` holds the reason why each fault that was left out could not be tried.
	skipped map[Fault]string
}

// errFinished means that a bounded job has reached the end of its input.
var errFinished = errors.New("the job has finished")

// Run tries the faults, runs the check, and prints the verdict. Whenever it returns, the processes that it has harmed are running
// again, or the error says which is not. The result is nil if the drill has refused to begin.
func Run(ctx context.Context, rig *Rig, cfg Config) (*Result, error) {
	d := &drill{Rig: rig, cfg: cfg, skipped: map[Fault]string{}, result: Result{Check: checkNotRun, Faults: []Pause{}}}
	lock, err := d.lock()
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := d.checkCluster(ctx); err != nil {
		return nil, err
	}
	if err := d.checkJob(ctx); err != nil {
		return nil, err
	}
	err = d.tryAll(ctx)
	if err == nil {
		err = d.check(ctx)
	}
	d.conclude(err)
	return &d.result, err
}

// `lock` keeps out a second drill, with which a majority of the nodes could be down at once.
func (d *drill) lock() (*os.File, error) {
	lock, err := os.Create(filepath.Join(d.Cluster.Dir(), "drill.lock"))
	if err == nil && syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		_ = lock.Close() // it is empty
		return nil, exit.Errorf(exit.Refused, "another drill is running on the cluster in %s; wait until it has ended", d.Cluster.Dir())
	}
	return lock, err
}

// checkCluster refuses a cluster that could not survive the loss of a node.
func (d *drill) checkCluster(ctx context.Context) error {
	all := d.Cluster.Nodes()
	if len(all) < fewestNodes {
		return exit.Errorf(exit.Refused, "a drill needs at least %d nodes, but the cluster in %s has %d; `holdfast node add` adds one", fewestNodes, d.Cluster.Dir(), len(all))
	}
	for _, n := range all {
		if !n.Running() {
			return exit.Errorf(exit.Refused, "a drill needs all nodes, but %[1]s is not running; `holdfast node start %[1]s --dir %[2]s` starts it", n.Name, d.Cluster.Dir())
		}
	}
	return d.Slowly("the nodes to serve", func() error { return d.Cluster.WaitServing(ctx, startLimit) })
}

// checkJob refuses a job that the faults would damage, or that does not work even without them.
func (d *drill) checkJob(ctx context.Context) (err error) {
	for deadline := time.Now().Add(startLimit); ; {
		if d.job, err = jobs.Describe(ctx, d.API, d.cfg.Job); err != nil {
			return err
		}
		if allRunning(d.job) || atRest(d.job) || time.Now().After(deadline) {
			break
		}
		if err := jobs.Pause(ctx, poll); err != nil {
			return err
		}
	}
	name := d.job.GetSummary().GetName()
	if !allRunning(d.job) {
		return exit.Errorf(exit.Refused, "a drill needs a running job, but %s %s; `holdfast describe %[1]s` says more", name, trouble(d.job))
	}
	if d.job.GetSpec().GetCheckpoint().GetIntervalMs() == 0 {
		return exit.Errorf(exit.Refused, "%s takes no checkpoints, so a fault would lose records or state; enable checkpoints in its program first", name)
	}
	d.result.Job = name
	if _, err := d.commit(ctx, d.API, time.Now(), d.Limit); err != nil && ctx.Err() == nil {
		return exit.Errorf(exit.Refused, "%s makes no progress even without a fault: %w", name, err)
	}
	d.Say("%s is running on the %d nodes in %s", name, len(d.Cluster.Nodes()), d.Cluster.Dir())
	return ctx.Err()
}

// atRest reports whether a job will not run again by itself.
func atRest(job *holdfastv1.JobDescription) bool {
	status := job.GetSummary().GetStatus()
	return jobs.Ended(status) || status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
}

// `trouble` says why a job is not running, as the rest of a sentence about the job.
func trouble(job *holdfastv1.JobDescription) string {
	text := "is " + view.StatusName(job.GetSummary().GetStatus())
	if reason := view.ErrorOf(job.GetReason()); reason != nil {
		return text + ": " + reason.String()
	}
	if atRest(job) {
		return text
	}
	return fmt.Sprintf("has a worker for only %d of its %d subtasks", job.GetSummary().GetSubtasksRunning(), job.GetSummary().GetSubtasks())
}

func (d *drill) tryAll(ctx context.Context) error {
	for _, f := range d.cfg.Faults {
		err := d.try(ctx, f)
		if errors.Is(err, errFinished) {
			d.Say("%s has reached the end of its input", d.result.Job)
			if err := d.awaitOutput(ctx); err != nil {
				return err
			}
			break
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f, err)
		}
	}
	if len(d.result.Faults) == 0 {
		return errors.New("no fault could be tried")
	}
	return nil
}

// `try` causes one fault, waits until the job makes progress in spite of it, and then undoes it.
func (d *drill) try(ctx context.Context, f Fault) error {
	if err := jobs.Pause(ctx, midway); err != nil {
		return err
	}
	if _, err := d.describe(ctx, d.API); err != nil {
		return err
	}
	v, err := d.choose(ctx, f)
	if spared, ok := errors.AsType[sparedError](err); ok {
		d.skipped[f] = string(spared)
		d.Say("%s is left out: %s", f, spared)
		return nil
	}
	if err != nil {
		return err
	}
	others, err := d.without(v.node)
	if err != nil {
		return err
	}
	defer others.Close()
	read, began := recordsRead(d.job), time.Now()
	undo, err := v.strike()
	if err != nil {
		return err
	}
	d.Signal(f.signal(), "%s (pid %d)", v.name, v.pid)
	longest, err := d.withstand(ctx, others, began)
	// The process comes back even after Ctrl-C.
	if undone := undo(context.WithoutCancel(ctx)); undone != nil {
		return fmt.Errorf("%s has not come back: %w", v.name, undone)
	}
	if err == nil {
		longest, err = d.welcomeBack(ctx, longest)
	}
	if err == nil || errors.Is(err, errFinished) {
		d.result.Faults = append(d.result.Faults, Pause{
			Fault: f, Target: v.name, Pid: v.pid, PauseMs: longest.Milliseconds(), Records: max(recordsRead(d.job), read) - read,
		})
	}
	return err
}

// `withstand` waits until the job works while the fault lasts, and returns the longest pause.
func (d *drill) withstand(ctx context.Context, api *connect.Cluster, began time.Time) (time.Duration, error) {
	read := recordsRead(d.job)
	longest, err := d.longestPause(ctx, api, began)
	if err != nil {
		return longest, err
	}
	d.Then("the job continues after a pause of %s", seconds(longest))
	return longest, d.awaitReading(ctx, api, read)
}

// welcomeBack waits until the job works with the process that has returned. It returns the longer of that pause and the earlier one.
func (d *drill) welcomeBack(ctx context.Context, earlier time.Duration) (time.Duration, error) {
	pause, err := d.longestPause(ctx, d.API, time.Now())
	if err != nil || pause <= earlier {
		return earlier, err
	}
	if seconds(pause) != seconds(earlier) {
		d.Then("its return has paused the job for %s", seconds(pause))
	}
	return pause, nil
}

// `without` returns a client that leaves out a node, and that does not wait long for any other. A call that hangs would add to the
// measured pause.
func (d *drill) without(node string) (*connect.Cluster, error) {
	addresses := d.Cluster.Addresses()
	if n, err := d.Cluster.Node(node); err == nil {
		addresses = slices.DeleteFunc(addresses, func(a string) bool { return a == n.ClientAddress })
	}
	return connect.Open(addresses, time.Second, d.API.Client())
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
