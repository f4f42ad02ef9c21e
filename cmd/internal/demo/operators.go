package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/supervise"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// exampleVariable is an environment variable that can name the example program. If it is set, that program does the counting
// instead of Count.
const exampleVariable = "HOLDFAST_EXAMPLE_CHECKPOINT"

// OperatorCommand is the holdfast subcommand that runs Count.
const OperatorCommand = "demo-operator"

// `operator` returns the command line of the counting process.
func (d *demo) operator() (path string, args []string, err error) {
	if os.Getenv(exampleVariable) == "" {
		return d.holdfast, []string{OperatorCommand, "--bootstrap-servers", d.brokers()}, nil
	}
	path, err = procs.Find("", exampleVariable)
	return path, []string{
		"-checkpoint-enable", "-checkpoint-interval", "1000", "-checkpoint-mode", "EXACTLY_ONCE",
		"-bootstrap-servers", d.brokers(), "-topic", topic, "-group-id", "holdfast-demo",
		"-auto-offset-reset", "earliest", "-job-name", jobName, "-key-by", "record", "-parallelism", "1",
	}, err
}

// startOperators starts one active process and one standby process.
func (d *demo) startOperators(ctx context.Context) error {
	path, args, err := d.operator()
	if err != nil {
		return err
	}
	d.super = supervise.New(supervise.Config{
		Path: path, Args: args,
		Processes: 2, Parallelism: 1, Addresses: d.Cluster.Addresses(), Env: withoutTLS(),
		Logs:    supervise.LogNames{Dir: d.outputDir(), User: d.cfg.User, Job: jobName, Host: d.cfg.Host},
		Restart: true, MinDelay: 200 * time.Millisecond, MaxDelay: 2 * time.Second, GiveUp: 5, Grace: operatorGrace,
		// Restart a process even if the user has asked that process to stop.
		Over:   func(context.Context, procs.Exit, int) bool { return false },
		Report: func(ctx context.Context, id string) error { return jobs.ReportExit(ctx, d.API, id) },
	})
	d.supervise()
	var job *holdfastv1.JobDescription
	err = d.Until(ctx, "the job to run with one process standing by", func(ctx context.Context) (bool, error) {
		var err error
		job, err = d.describe(ctx)
		return err == nil && running(job) != nil && job.GetStandbySlots() > 0, nil
	})
	if err != nil {
		return err
	}
	d.Say("the job %s runs on %s; one process works, one stands by", jobName, d.NodeName(ctx, running(job).GetNodeId()))
	return nil
}

// `supervise` runs the supervisor and the output watcher in the background.
func (d *demo) supervise() {
	work, stop := context.WithCancel(context.Background())
	d.stopSuper, d.superDone = stop, make(chan error, 1)
	super, done := d.super, d.superDone
	bug.Go(func() {
		err := super.Run(work)
		if err == nil {
			err = errors.New("the operator processes have ended")
		}
		done <- err
	})
	watching, stopWatch := context.WithCancel(context.Background())
	d.stopWatch = stopWatch
	w := newWatcher(d.outputDir())
	d.watch = w
	bug.Go(func() { w.run(watching) })
}

// withoutTLS returns the variables that turn TLS off for the demo's processes, whatever the user's other clusters use.
func withoutTLS() []string { return grpctls.Settings{}.Override() }

// describe asks for the job with a short timeout; the caller retries.
func (d *demo) describe(ctx context.Context) (*holdfastv1.JobDescription, error) {
	return jobs.Describe(ctx, d.API, jobName)
}

// `running` returns the job's only subtask if that subtask is running.
func running(job *holdfastv1.JobDescription) *holdfastv1.SubtaskDescription {
	for _, s := range job.GetSubtasks() {
		if s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && s.GetInstanceId() != "" {
			return s
		}
	}
	return nil
}

// `worker` returns the process that runs the subtask s. It looks for a process whose id is part of the subtask's instance id. If
// there is none, it returns the process that printed last.
func (d *demo) worker(s *holdfastv1.SubtaskDescription) (supervise.Process, error) {
	all := d.super.Processes()
	var files []string
	for _, p := range all {
		if strings.Contains(s.GetInstanceId(), p.ProcessID) {
			return p, nil
		}
		files = append(files, p.Out)
	}
	newest := d.watch.newest(files)
	for _, p := range all {
		if p.Out == newest {
			return p, nil
		}
	}
	return supervise.Process{}, errors.New("no operator process has printed anything")
}

// `failure` returns an error once the workers have failed.
func (d *demo) failure() error {
	select {
	case err := <-d.superDone:
		d.superDone <- err // for those who ask later
		return fmt.Errorf("the operators: %w", err)
	default:
		return nil
	}
}
