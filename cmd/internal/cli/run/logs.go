package run

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/supervise"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// followEvery is the polling interval for growing log files.
const followEvery = 200 * time.Millisecond

type logsFlags struct {
	follow, all, cluster bool
	tail                 int
}

// Logs returns `holdfast logs`.
func (a *Commands) Logs() *cobra.Command {
	var f logsFlags
	cmd := &cobra.Command{
		Use: "logs JOB", GroupID: core.GroupJobs, Short: "Print the logs and output of a job's processes", Args: core.Exactly("JOB"),
		Long: `These are the files of processes that you started with ` + "`holdfast run`" + ` on this machine:
the log (stderr) and the output (stdout) of each process that runs, or ran last. A line
names each file. -o json lists the files instead.

--cluster prints the recent log lines that the job's processes have sent to the nodes,
wherever they run. That needs the role read-state.`,
		Example:           "  holdfast logs CheckpointExample\n  holdfast logs CheckpointExample -f --tail 20\n  holdfast logs CheckpointExample --cluster",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, nil),
	}
	cmd.Flags().BoolVarP(&f.follow, "follow", "f", false, "keep printing new output until Ctrl-C, including that of later processes")
	cmd.Flags().BoolVar(&f.all, "all", false, "print the files of earlier processes too")
	cmd.Flags().BoolVar(&f.cluster, "cluster", false, "print the recent lines of all processes, which the nodes keep")
	cmd.Flags().IntVar(&f.tail, "tail", -1, "number of `lines` to print from the end of each file; -1 prints all")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error { return a.logs(ctx, args[0], f) })
	return cmd
}

// RunsDir returns the directory in which runs are recorded.
func RunsDir() (string, error) {
	dir, err := contexts.DataDir()
	return filepath.Join(dir, "runs"), err
}

type processView struct {
	supervise.RunProcess
	JobID   string `json:"job_id,omitempty"`
	Program string `json:"program"`
}

func (a *Commands) logs(ctx context.Context, job string, f logsFlags) error {
	if f.cluster {
		return a.clusterLogs(ctx, job, f)
	}
	belongs, err := a.runsOf(ctx, job)
	if err != nil {
		return err
	}
	find := func() ([]processView, error) {
		dir, err := RunsDir()
		if err != nil {
			return nil, err
		}
		runs, err := supervise.Runs(dir)
		return processesOf(slices.DeleteFunc(runs, func(r supervise.Run) bool { return !belongs(r) }), f.all), err
	}
	list, err := find()
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return exit.Errorf(exit.NotFound, "you have started no process of the job %s with `holdfast run` on this machine; --cluster prints the recent log lines of other processes", job)
	}
	return a.Print(map[string]any{"processes": list}, func(w io.Writer) error {
		p := &logPrinter{out: w, tail: f.tail, read: map[string]int64{}}
		if err := p.print(list); err != nil || !f.follow {
			return err
		}
		return p.follow(ctx, list, find)
	})
}

// runsOf returns a function that recognizes the runs of a job. If no node answers, it matches the name or the id that each run has
// recorded.
func (a *Commands) runsOf(ctx context.Context, job string) (func(supervise.Run) bool, error) {
	var d *holdfastv1.JobDescription
	err := a.WithCluster("asking for the job", func(c *connect.Cluster) (err error) {
		d, err = jobs.Describe(ctx, c, job)
		return err
	})
	if exit.CodeOf(err) == exit.Unavailable {
		a.Note("%v", err)
		return func(r supervise.Run) bool {
			return r.JobName == job || r.JobID != "" && strings.HasPrefix(r.JobID, job)
		}, nil
	}
	if err != nil {
		return nil, err
	}
	processes := map[string]bool{}
	for _, s := range d.GetSubtasks() {
		processes[s.GetProcessId()] = true
	}
	for _, e := range d.GetExceptions() {
		processes[e.GetProcessId()] = true
	}
	summary := d.GetSummary()
	return func(r supervise.Run) bool {
		return r.JobID == summary.GetJobId() || r.SubmissionID == summary.GetSubmissionId() ||
			slices.ContainsFunc(r.Processes, func(p supervise.RunProcess) bool { return processes[p.ProcessID] })
	}, nil
}

// processesOf returns the processes of the given runs. Unless `all` is set, it returns only the newest process in each slot of the
// newest run.
func processesOf(runs []supervise.Run, all bool) (out []processView) {
	if !all {
		runs = runs[max(0, len(runs)-1):]
	}
	for _, r := range runs {
		for i, p := range r.Processes {
			later := slices.ContainsFunc(r.Processes[i+1:], func(o supervise.RunProcess) bool { return o.Slot == p.Slot })
			if all || !later {
				out = append(out, processView{RunProcess: p, JobID: r.JobID, Program: r.Program})
			}
		}
	}
	return out
}

// logPrinter prints log files, and later their new lines.
type logPrinter struct {
	out  io.Writer
	tail int
	// `read` records how far each file has been read. `last` is the most recently printed file.
	read map[string]int64
	last string
}

func (p *logPrinter) print(list []processView) error {
	for _, process := range list {
		for _, name := range []string{process.Log, process.Out} {
			if err := p.file(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// follow prints new lines until ctx ends. It keeps reading the log file of a replaced process, because the last lines may explain
// why the process ended.
func (p *logPrinter) follow(ctx context.Context, list []processView, find func() ([]processView, error)) error {
	p.tail = -1
	for jobs.Pause(ctx, followEvery) == nil {
		found, err := find()
		if err != nil {
			return err
		}
		for _, f := range found {
			if !slices.ContainsFunc(list, func(o processView) bool { return o.ProcessID == f.ProcessID }) {
				list = append(list, f)
			}
		}
		if err := p.print(list); err != nil {
			return err
		}
	}
	return nil
}

// `file` prints the new lines of the named file.
func (p *logPrinter) file(name string) error {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the user has removed it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	from, known := p.read[name]
	if !known && p.tail >= 0 {
		if from, err = lastLines(f, p.tail); err != nil {
			return err
		}
	}
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil || end <= from {
		p.read[name] = from
		return err
	}
	if p.last != name {
		if p.last != "" {
			fmt.Fprintln(p.out)
		}
		fmt.Fprintf(p.out, "==> %s <==\n", name)
		p.last = name
	}
	n, err := io.Copy(p.out, io.NewSectionReader(f, from, end-from))
	p.read[name] = from + n
	return err
}

// lastLines returns the offset at which the last n lines of a file begin.
func lastLines(f io.Reader, n int) (int64, error) {
	var starts []int64
	r, at, begins := bufio.NewReader(f), int64(0), true
	for {
		part, err := r.ReadSlice('\n')
		if begins && len(part) > 0 {
			starts = append(starts, at)
			starts = starts[max(0, len(starts)-n):]
		}
		at += int64(len(part))
		begins = err == nil // a long line comes in parts
		switch {
		case errors.Is(err, io.EOF) && len(starts) == 0:
			return at, nil
		case errors.Is(err, io.EOF):
			return starts[0], nil
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return 0, err
		}
	}
}
