package job

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// statusWaiting is the status that tables show for a job without a process. Its status in JSON is CREATED or RESTARTING.
const statusWaiting = "WAITING"

// howToRun is the advice for a WAITING job.
const howToRun = "`holdfast run -- PROGRAM` starts one"

type listFlags struct {
	all      bool
	statuses []string
}

// List returns `holdfast list`.
func (a *Commands) List() *cobra.Command {
	var f listFlags
	var watch bool
	cmd := &cobra.Command{
		Use: "list", GroupID: core.GroupJobs, Short: "List the jobs", Args: core.Exactly(),
		Long: `Jobs that have ended are listed with --all, after the others. A job that is WAITING has
no process: ` + "`holdfast run`" + ` starts one.

With -o json all jobs are listed, and a job without a process has the status CREATED or
RESTARTING.`,
		Example: "  holdfast list\n  holdfast list --status failed,canceled\n  holdfast list -o json | jq -r '.jobs[].name'",
	}
	core.WatchFlag(cmd, &watch)
	cmd.Flags().BoolVarP(&f.all, "all", "a", false, "list jobs that have ended too")
	cmd.Flags().StringSliceVar(&f.statuses, "status", nil, "list only jobs with one of these `statuses`, comma separated")
	core.CompleteFlag(cmd, "status", core.FixedWords(f.known()...))
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error {
		if err := f.check(); err != nil {
			return err
		}
		c, _, err := a.Open()
		if err != nil {
			return err
		}
		defer c.Close()
		return a.ShowOrWatch(ctx, watch, nil, a.WithProgress("listing the jobs", c, func(ctx context.Context, c *connect.Cluster) (core.Screen, error) {
			return a.lookAtJobs(ctx, c, f)
		}))
	})
	return cmd
}

// known returns the statuses that the user can filter by.
func (listFlags) known() []string {
	words := []string{statusWaiting}
	for n := range len(holdfastv1.JobStatus_name) {
		if s := holdfastv1.JobStatus(n); s != holdfastv1.JobStatus_JOB_STATUS_UNSPECIFIED {
			words = append(words, view.StatusName(s))
		}
	}
	return words
}

func (f *listFlags) check() error {
	for i, s := range f.statuses {
		f.statuses[i] = strings.ToUpper(strings.TrimSpace(s))
		if !slices.Contains(f.known(), f.statuses[i]) {
			return exit.Errorf(exit.Usage, "--status must be one or more of %s, got %q", strings.Join(f.known(), ", "), s)
		}
	}
	return nil
}

// listedJob is a job with the status that the table shows.
type listedJob struct {
	view.Job
	shown    string
	restarts uint64
	ended    bool
	reason   string // set if the job needs the user's attention
}

func (a *Commands) lookAtJobs(ctx context.Context, c *connect.Cluster, f listFlags) (core.Screen, error) {
	summaries, err := jobs.List(ctx, c)
	if err != nil {
		return core.Screen{}, err
	}
	var list []listedJob
	for _, s := range summaries {
		j := listedJob{Job: view.JobOf(s), ended: jobs.Ended(s.GetStatus())}
		j.shown, j.restarts = j.Status, j.Restarts
		if a.Format == render.FormatTable || len(f.statuses) > 0 {
			j.lookCloser(ctx, c)
		}
		if len(f.statuses) == 0 || slices.Contains(f.statuses, j.shown) || slices.Contains(f.statuses, j.Status) {
			list = append(list, j)
		}
	}
	views := []view.Job{}
	for _, j := range list {
		views = append(views, j.Job)
	}
	return core.Screen{View: map[string]any{"jobs": views}, Table: func(w io.Writer) error { return a.writeJobs(w, list, f) }}, nil
}

// lookCloser fetches the job's description to fill in what the summary lacks: whether the job is waiting for a process, why it is
// suspended, and how many restarts followed a failure. It skips ended jobs, and running jobs that never restarted.
func (j *listedJob) lookCloser(ctx context.Context, c *connect.Cluster) {
	if j.ended || j.Status == "RUNNING" && j.Restarts == 0 {
		return
	}
	d, err := jobs.Describe(ctx, c, j.JobID)
	if err != nil {
		return // fall back to the summary
	}
	j.restarts = jobs.Restarts(d)
	if jobs.Waits(d) {
		j.shown = statusWaiting
	}
	if why := view.ErrorOf(d.GetReason()); why != nil && j.Status == "SUSPENDED" {
		j.reason = why.Line()
	}
}

// writeJobs lists the live jobs first, and then the ended ones, newest first.
func (a *Commands) writeJobs(w io.Writer, list []listedJob, f listFlags) error {
	t := render.Table{
		Header: []string{"NAME", "STATUS", "SUBTASKS", "CHECKPOINT", "RESTARTS", "CREATED", "JOB ID", "RECORDS/S", "LAG", "DROPPED"},
		Spare:  []string{"DROPPED", "RESTARTS", "CHECKPOINT", "CREATED"},
	}
	add := func(j listedJob) {
		t.Add(j.Name, j.shown, fmt.Sprintf("%d/%d", j.SubtasksRunning, j.Subtasks), j.LatestCompletedCheckpoint, j.restarts, render.Minute(j.CreatedMs), j.JobID,
			figure("%.1f", j.RecordsPerSecond), figure("%d", j.Lag), j.Count())
	}
	list = newestOfEach(list)
	waiting, hidden := false, 0
	for _, j := range list {
		if !j.ended {
			waiting = waiting || j.shown == statusWaiting
			add(j)
		}
	}
	for _, j := range slices.Backward(list) {
		switch {
		case !j.ended:
		case f.all || len(f.statuses) > 0:
			add(j)
		default:
			hidden++
		}
	}
	if err := a.Table(w, t); err != nil {
		return err
	}
	var notes []string
	for _, j := range list {
		if j.Count() > 0 && (!j.ended || f.all || len(f.statuses) > 0) {
			notes = append(notes, fmt.Sprintf("%s has dropped %s (%s); `holdfast describe` says where and why", j.Name, view.Plural(j.Count(), "record", "records"), j.Reasons()))
		}
		if j.Problem != "" {
			notes = append(notes, fmt.Sprintf("%s is held up: %s", j.Name, render.Printable(j.Problem)))
		}
		if j.CheckpointsHeld != "" {
			notes = append(notes, j.Name+": "+j.CheckpointsHeld)
		}
		if complaint := j.Results.Complaint(); complaint != "" {
			notes = append(notes, fmt.Sprintf("the results of %s are not current (%s)", j.Name, render.Printable(complaint)))
		} else if j.reason != "" {
			notes = append(notes, fmt.Sprintf("%s is SUSPENDED: %s", j.Name, j.reason))
		}
	}
	if waiting {
		notes = append(notes, "WAITING: no process works on the job; "+howToRun)
	}
	switch {
	case hidden > 0:
		notes = append(notes, fmt.Sprintf("%s ended; `holdfast list --all` lists them too", view.Plural(hidden, "job has", "jobs have")))
	case len(t.Rows) == 0 && len(f.statuses) == 0:
		notes = append(notes, "no jobs; `holdfast run -- PROGRAM` runs one")
	}
	if len(notes) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(notes, "\n"))
	return err
}

// figure formats a number that may be unknown.
func figure[N int64 | float64](format string, n *N) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprintf(format, *n)
}

// newestOfEach keeps only the newest job of each name.
func newestOfEach(list []listedJob) []listedJob {
	newest := map[string]string{}
	for _, j := range list {
		newest[j.Name] = j.JobID
	}
	return slices.DeleteFunc(slices.Clone(list), func(j listedJob) bool { return newest[j.Name] != j.JobID })
}
