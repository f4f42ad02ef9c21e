package job

import (
	"context"
	"errors"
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
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Savepoint returns `holdfast savepoint`.
func (a *Commands) Savepoint() *cobra.Command {
	var dispose string
	cmd := &cobra.Command{
		Use: "savepoint JOB [DIR]", GroupID: core.GroupState, Short: "Write a savepoint of a job, or delete one",
		Long: `Takes a checkpoint, writes its state to a new directory below DIR, and waits for it.
DIR defaults to the job's savepoint directory (execution.checkpointing.savepoint-dir), or to
the savepoint directory of a local cluster. DIR is a file://, s3:// or hdfs:// URL that every
node can reach and allows; /path means file:///path.

The savepoint is yours: it may be moved, and it does not depend on the state backend.
--dispose PATH deletes its files. Otherwise Holdfast deletes it only if a job starts from it
with the claim mode CLAIM.`,
		Example: "  holdfast savepoint CheckpointExample s3://bucket/savepoints\n  holdfast savepoint --dispose s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case dispose == "" && cmd.Flags().Changed("dispose"):
				return exit.Errorf(exit.Usage, "--dispose needs the directory of a savepoint; see `%s --help`", cmd.CommandPath())
			case dispose != "" && len(args) > 0:
				return exit.Errorf(exit.Usage, "--dispose PATH takes no JOB; see `%s --help`", cmd.CommandPath())
			case dispose != "":
				return nil
			}
			return core.Between(1, "JOB", "DIR")(cmd, args)
		},
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.Flags().StringVar(&dispose, "dispose", "", "directory of a savepoint to delete")
	core.CompleteFlag(cmd, "dispose", core.FixedWords())
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if dispose != "" {
			return a.disposeSavepoint(ctx, dispose)
		}
		return a.takeSavepoint(ctx, args[0], second(args))
	})
	return cmd
}

// savepointDirectory returns the directory for a savepoint. If `given` is empty, the result is "", which selects the job's default
// directory. If the job has no default and runs on a local cluster, the result is the cluster's savepoint directory.
func savepointDirectory(ctx context.Context, c *connect.Cluster, t core.Target, job, given string) (string, error) {
	l := t.LocalCluster()
	if given != "" || l == nil {
		return snapshots.URL(given), nil
	}
	d, err := jobs.Describe(ctx, c, job)
	if err != nil || d.GetSpec().GetCheckpoint().GetSavepointDirectory() != "" {
		return "", err
	}
	local, err := nodes.Open(l.Dir)
	if err != nil {
		return "", nil // the node says that a directory is needed
	}
	return local.SavepointDir(), nil
}

// `second` returns the second argument, or "" if there is none.
func second(args []string) string {
	if len(args) < 2 {
		return ""
	}
	return args[1]
}

// savepointView is a savepoint that was written.
type savepointView struct {
	Job          string `json:"job"`
	CheckpointID uint64 `json:"checkpoint_id"`
	Path         string `json:"path"`
	DurationMs   int64  `json:"duration_ms"`
	// CheckpointAgeMs is set if the savepoint contains the state of an older checkpoint.
	CheckpointAgeMs int64 `json:"checkpoint_age_ms,omitempty"`
	// Status is the job's status after stop or cancel.
	Status string `json:"status,omitempty"`
	// UnpublishedUnits counts the units of output that the job's exactly-once sinks have not published yet.
	UnpublishedUnits int `json:"unpublished_units,omitempty"`
}

func (a *Commands) takeSavepoint(ctx context.Context, job, dir string) error {
	var begun *holdfastv1.TriggerSavepointResponse
	done, err := a.operate(ctx, job, dir, "savepoint", func(ctx context.Context, s holdfastv1.JobServiceClient, id, dir string) (_ jobs.Begun, err error) {
		begun, err = s.TriggerSavepoint(ctx, &holdfastv1.TriggerSavepointRequest{Job: job, RequestId: id, Directory: dir})
		return begun, err
	})
	if err != nil {
		return err
	}
	v := viewSavepoint(job, done, begun.GetCheckpointAgeMs())
	a.noteAge(&v, done)
	a.noteUnpublished(ctx, &v)
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "savepoint of checkpoint %d written in %d ms: %s\n", v.CheckpointID, v.DurationMs, v.Path)
		return err
	})
}

// noteUnpublished reports unpublished output. The savepoint contains that output too, and the nodes keep publishing the output
// after the job has ended.
func (a *Commands) noteUnpublished(ctx context.Context, v *savepointView) {
	why := ""
	err := a.WithCluster("asking for the job", func(c *connect.Cluster) error {
		d, err := jobs.Describe(ctx, c, v.Job)
		sinks := view.SinksOf(d.GetSinks())
		v.UnpublishedUnits = view.UnpublishedUnits(sinks)
		if i := slices.IndexFunc(sinks, func(s view.Sink) bool { return s.Units > 0 && s.Problem != nil }); i >= 0 {
			why = " (" + sinks[i].Problem.Line() + ")"
		}
		return err
	})
	switch {
	case err != nil:
		a.Note("the savepoint is written; whether output of the job is still unpublished is not known: %v", err)
	case v.UnpublishedUnits > 0:
		a.Note("%d units of output are not published yet%s; the nodes continue to publish them, and the savepoint contains them too: `holdfast sink list %s`", v.UnpublishedUnits, why, v.Job)
	}
}

func viewSavepoint(job string, c *holdfastv1.Checkpoint, ageMs int64) savepointView {
	return savepointView{
		Job: job, CheckpointID: c.GetId(), Path: c.GetSavepointPath(), DurationMs: max(c.GetEndedMs()-c.GetTriggeredMs(), 0), CheckpointAgeMs: ageMs,
	}
}

// noteAge reports the age of the saved state if the job had no process to take a new checkpoint.
func (a *Commands) noteAge(v *savepointView, c *holdfastv1.Checkpoint) {
	switch {
	case c.GetSubtasks() == 0:
		a.Note("job %s has completed no checkpoint yet: its state is the savepoint that it began from", v.Job)
	case v.CheckpointAgeMs > 0:
		a.Note("no process of job %s runs, so this is its newest checkpoint, completed %s ago; a job that starts from it reads all later records again", v.Job, view.DurationText(uint64(v.CheckpointAgeMs+999)/1000*1000))
	}
}

// beginSavepoint is like jobs.Begin, but also takes the savepoint directory.
type beginSavepoint func(ctx context.Context, s holdfastv1.JobServiceClient, requestID, dir string) (jobs.Begun, error)

// operate starts a savepoint by calling `begin`, and shows progress until the savepoint is done.
func (a *Commands) operate(ctx context.Context, job, dir, what string, begin beginSavepoint) (done *holdfastv1.Checkpoint, err error) {
	c, t, err := a.Open()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	progress := render.StartProgress(a.Stderr, "waiting for the "+what)
	defer progress.Stop()
	if dir, err = savepointDirectory(ctx, c, t, job, dir); err != nil {
		return nil, err
	}
	done, err = jobs.Operate(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient, id string) (jobs.Begun, error) {
		return begin(ctx, s, id, dir)
	}, func(chk *holdfastv1.Checkpoint) { progress.Set(operationText(what, chk)) })
	if errors.Is(err, context.Canceled) {
		a.Note("the savepoint is still being written; `holdfast checkpoints %s` shows it", job)
	}
	return done, err
}

func operationText(what string, c *holdfastv1.Checkpoint) string {
	if c.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING {
		return fmt.Sprintf("the %s: %d of %d subtasks have acknowledged checkpoint %d", what, len(c.GetAcks()), max(int(c.GetSubtasks()), len(c.GetAcks())), c.GetId())
	}
	return fmt.Sprintf("the %s: checkpoint %d is complete, its savepoint is being written", what, c.GetId())
}

func (a *Commands) disposeSavepoint(ctx context.Context, path string) error {
	var files uint32
	err := a.WithCluster("deleting the savepoint", func(c *connect.Cluster) error {
		answer, err := jobs.Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.DisposeSavepointResponse, error) {
			return s.DisposeSavepoint(ctx, &holdfastv1.DisposeSavepointRequest{Path: snapshots.URL(path)})
		})
		files = answer.GetFiles()
		return err
	})
	if err != nil {
		return err
	}
	return a.Print(map[string]any{"path": path, "files": files}, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "deleted %s: %d files\n", path, files)
		return err
	})
}

// Stop returns `holdfast stop`.
func (a *Commands) Stop() *cobra.Command {
	var dir string
	var drain bool
	cmd := &cobra.Command{
		Use: "stop JOB", GroupID: core.GroupJobs, Short: "End a job with a savepoint", Args: core.Exactly("JOB"),
		Long: `No record after the savepoint is processed, and the job ends as FINISHED once the
savepoint is written. If it cannot be written the job continues.

With --drain, event time advances to its end before the savepoint, so all pending event-time
timers and windows fire. That needs running workers. Windows by count or processing time do
not fire, and the command names them. A later run continues the windows whose results go only
to upsert tables. If the job has other windows, or timers, a later run needs --fresh or
--from-savepoint.`,
		Example:           "  holdfast stop CheckpointExample\n  holdfast stop CheckpointExample --savepoint-path hdfs://namenode:8020/savepoints",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.Flags().StringVarP(&dir, "savepoint-path", "p", "", "`directory` below which the savepoint is written (default: as for `holdfast savepoint`)")
	cmd.Flags().BoolVar(&drain, "drain", false, "first fire all pending event-time timers and windows")
	core.CompleteFlag(cmd, "savepoint-path", core.FixedWords())
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		return a.stopJob(ctx, &holdfastv1.StopRequest{Job: args[0], Directory: dir, Drain: drain})
	})
	return cmd
}

// stopJob ends a job with a savepoint, as FINISHED or CANCELED.
func (a *Commands) stopJob(ctx context.Context, r *holdfastv1.StopRequest) error {
	var begun *holdfastv1.StopResponse
	done, err := a.operate(ctx, r.GetJob(), r.GetDirectory(), "savepoint with which the job ends", func(ctx context.Context, s holdfastv1.JobServiceClient, id, dir string) (_ jobs.Begun, err error) {
		r.RequestId, r.Directory = id, dir
		begun, err = s.Stop(ctx, r)
		return begun, err
	})
	if err != nil {
		return err
	}
	v := viewSavepoint(r.GetJob(), done, begun.GetCheckpointAgeMs())
	a.noteAge(&v, done)
	v.Status = "FINISHED"
	if r.GetCancel() {
		v.Status = "CANCELED"
	}
	a.noteUnpublished(ctx, &v)
	if r.GetDrain() {
		a.noteUndrained(ctx, &v)
	}
	return a.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "%s is %s; savepoint of checkpoint %d: %s\n", v.Job, a.Style.Word(v.Status), v.CheckpointID, v.Path)
		return err
	})
}

// noteUndrained names the windows and timers that a drain has left in the savepoint.
func (a *Commands) noteUndrained(ctx context.Context, v *savepointView) {
	if v.CheckpointAgeMs > 0 {
		a.Note("nothing was drained, because that needs running workers")
		return
	}
	err := a.WithCluster("asking for the job", func(c *connect.Cluster) error {
		d, err := jobs.Describe(ctx, c, v.Job)
		for _, t := range d.GetTotals() {
			for _, n := range t.GetNotices() {
				if n.GetKind() == "unfinished" {
					a.Note("not drained: %s", n.GetText())
				}
			}
		}
		return err
	})
	if err != nil {
		a.Note("whether the drain has left windows unwritten is not known: %v", err)
	}
}

// Cancel returns `holdfast cancel`.
func (a *Commands) Cancel() *cobra.Command {
	var withSavepoint bool
	var f cancelFlags
	cmd := &cobra.Command{
		Use: "cancel JOB...", GroupID: core.GroupJobs, Short: "End jobs for good",
		Long: `The checkpoints of a cancelled job are deleted, unless its retention is
RETAIN_ON_CANCELLATION. Its newest state is kept for a while: ` + "`holdfast restore`" + ` brings
the job back with that state, and --purge deletes the state at once. On a terminal, the
command asks for confirmation unless --yes is given. With --with-savepoint and a single JOB, a
savepoint is written first, below the directory given after JOB or else below the job's
savepoint directory. If the savepoint fails, the job keeps running. Exactly-once output of
completed checkpoints is still published.`,
		Example: "  holdfast cancel CheckpointExample\n  holdfast cancel CheckpointExample --with-savepoint s3://bucket/savepoints",
		Args: func(cmd *cobra.Command, args []string) error {
			if withSavepoint {
				return core.Between(1, "JOB", "DIR")(cmd, args)
			}
			if len(args) > 1 && slices.ContainsFunc(args[1:], isDirectory) {
				return exit.Errorf(exit.Usage, "a directory can be given only with --with-savepoint; nothing was cancelled; see `%s --help`", cmd.CommandPath())
			}
			return core.AtLeast("JOB")(cmd, args)
		},
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.Flags().BoolVar(&withSavepoint, "with-savepoint", false, "write a savepoint first, as in: cancel JOB DIR --with-savepoint")
	f.register(cmd)
	cmd.RunE = a.Do(func(ctx context.Context, args []string) error {
		if withSavepoint {
			return a.ForJob(ctx, args[0], func(job string) error {
				return a.stopJob(ctx, &holdfastv1.StopRequest{Job: job, Directory: second(args), Cancel: true})
			})
		}
		return a.cancelJobs(ctx, args, f)
	})
	return cmd
}

func isDirectory(arg string) bool { return strings.HasPrefix(arg, "/") || strings.Contains(arg, "://") }

// cancelJobs cancels several jobs, after checking that all of them exist.
func (a *Commands) cancelJobs(ctx context.Context, names []string, f cancelFlags) error {
	if len(names) > 1 {
		for _, name := range names {
			if err := a.ForJob(ctx, name, func(job string) error { return a.mustExist(ctx, job) }); err != nil {
				return err
			}
		}
	}
	if err := a.mayCancel(f, names); err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		errs = append(errs, a.ForJob(ctx, name, func(job string) error { return a.cancelJob(ctx, job, f.purge) }))
	}
	return errors.Join(errs...)
}

func (a *Commands) mustExist(ctx context.Context, job string) error {
	return a.WithCluster("asking for the job", func(c *connect.Cluster) error {
		_, err := jobs.Describe(ctx, c, job)
		return err
	})
}
