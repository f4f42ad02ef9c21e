package job

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Checkpoints returns `holdfast checkpoints`.
func (a *Commands) Checkpoints() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use: "checkpoints JOB [ID]", GroupID: core.GroupJobs, Short: "Show a job's checkpoints and their statistics", Args: core.Between(1, "JOB", "ID"),
		Long: `Without ID, lists the most recent checkpoints, newest first, with a summary of all completed
checkpoints. With ID, shows the figures of each subtask for that checkpoint.

  END TO END   from the trigger to the last subtask's acknowledgement
  STATE        keys and values of the state in the checkpoint
  FLUSHED      keys and values that changed since the previous checkpoint
  UPLOADED     bytes of files that were written for this checkpoint alone
  DIRECTORY    its files or savepoint, for run --from-savepoint, verify and diff
  START DELAY  from the trigger until the subtask receives the first barrier
  SYNC         finishing the current record and sealing the state, while no
               other record is processed
  ASYNC        flushing what was sealed, while records are processed
  ALIGNMENT    from the first barrier of another subtask until the cut. Records
               that came before the barriers are processed meanwhile; after
               100 ms the rest are stored in the checkpoint
  IN FLIGHT    those stored records, which were moving between subtasks

START DELAY and END TO END compare the clocks of two nodes.`,
		Example:           "  holdfast checkpoints CheckpointExample\n  holdfast checkpoints CheckpointExample 7\n  holdfast checkpoints CheckpointExample --watch",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, a.CompleteCheckpoints(false)),
	}
	core.WatchFlag(cmd, &watch)
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		look := a.lookAtCheckpoints(args[0])
		if len(args) == 2 {
			id, err := strconv.ParseUint(args[1], 10, 64)
			if err != nil || id == 0 {
				return exit.Errorf(exit.Usage, "the checkpoint id must be a whole number above 0, got %q; `holdfast checkpoints %s` lists them", args[1], args[0])
			}
			look = a.lookAtCheckpoint(args[0], id)
		}
		return a.WatchJob(ctx, watch, "asking for the checkpoints", args[0], look)
	})
	return cmd
}

func (a *Commands) lookAtCheckpoints(job string) func(context.Context, *connect.Cluster) (core.Screen, error) {
	return func(ctx context.Context, c *connect.Cluster) (core.Screen, error) {
		answer, err := core.ListCheckpoints(ctx, c, job)
		v := view.CheckpointListOf(answer)
		if err == nil && v.Counts.Triggered == 0 {
			d, err := jobs.Describe(ctx, c, job)
			v.Disabled = err == nil && d.GetSpec().GetCheckpoint().GetIntervalMs() == 0
		}
		return core.Screen{View: v, Table: func(w io.Writer) error { return a.writeCheckpoints(w, v) }}, err
	}
}

func (a *Commands) lookAtCheckpoint(job string, id uint64) func(context.Context, *connect.Cluster) (core.Screen, error) {
	return func(ctx context.Context, c *connect.Cluster) (core.Screen, error) {
		answer, err := jobs.Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.DescribeCheckpointResponse, error) {
			return s.DescribeCheckpoint(ctx, &holdfastv1.DescribeCheckpointRequest{Job: job, CheckpointId: id})
		})
		v := view.CheckpointDetailOf(answer)
		pending := answer.GetCheckpoint().GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_PENDING
		return core.Screen{View: v, Table: func(w io.Writer) error { return a.writeCheckpointDetail(w, v) }, Last: !pending}, err
	}
}

func (a *Commands) writeCheckpoints(w io.Writer, v view.CheckpointList) error {
	if v.Disabled {
		_, err := fmt.Fprintln(w, "checkpoints are disabled; enable them in the program or with execution.checkpointing.interval")
		return err
	}
	t := render.Table{
		Header: []string{"ID", "STATUS", "TRIGGER", "TRIGGERED", "ACKS", "END TO END", "STATE", "FLUSHED", "UPLOADED", "RETAINED", "DIRECTORY", "REASON"},
		Spare:  []string{"UPLOADED", "FLUSHED", "RETAINED", "ACKS", "TRIGGER"},
	}
	for _, c := range v.Checkpoints {
		duration, retained, reason := "-", "", ""
		if c.EndedMs > 0 {
			duration = fmt.Sprintf("%d ms", c.DurationMs)
		}
		if c.Retained {
			retained = "yes"
		}
		if c.Reason != nil {
			reason = c.Reason.Line()
		}
		if c.SavepointError != nil {
			reason = "savepoint: " + c.SavepointError.Line()
		}
		t.Add(c.ID, c.Status, c.TriggerText(), render.Time(c.TriggeredMs), fmt.Sprintf("%d/%d", c.Acks, c.Subtasks), duration,
			humanize.IBytes(c.StateBytes), humanize.IBytes(c.FlushedBytes), humanize.IBytes(c.UploadedBytes), retained, view.OrDash(c.Directory()), reason)
	}
	if err := a.Table(w, t); err != nil {
		return err
	}
	n := v.Counts
	fmt.Fprintf(w, "\n%d triggered, %d in progress, %d completed, %d failed, %d restored\n", n.Triggered, n.InProgress, n.Completed, n.Aborted, n.Restored)
	if v.Summary == nil {
		return nil
	}
	fmt.Fprintln(w)
	s := render.Table{Header: []string{fmt.Sprintf("OVER %d COMPLETED", v.Summary.EndToEndMs.Count), "MINIMUM", "AVERAGE", "MAXIMUM"}}
	ms := func(n uint64) string { return fmt.Sprintf("%d ms", n) }
	for _, row := range []struct {
		name  string
		stats view.Stats
		unit  func(uint64) string
	}{{"end to end", v.Summary.EndToEndMs, ms}, {"state", v.Summary.StateBytes, humanize.IBytes}, {"flushed", v.Summary.FlushedBytes, humanize.IBytes}} {
		s.Add(row.name, row.unit(row.stats.Min), row.unit(row.stats.Avg), row.unit(row.stats.Max))
	}
	return a.Table(w, s)
}

func (a *Commands) writeCheckpointDetail(w io.Writer, v view.CheckpointDetail) error {
	fmt.Fprintf(w, "checkpoint   %d\nstatus       %s\ntrigger      %s\ntriggered    %s\nacks         %d of %d\n",
		v.ID, a.Style.Word(v.Status), v.TriggerText(), render.Time(v.TriggeredMs), v.Acks, v.Subtasks)
	if v.EndedMs > 0 {
		fmt.Fprintf(w, "end to end   %d ms\n", v.DurationMs)
	}
	fmt.Fprintf(w, "state        %s\nflushed      %s\nuploaded     %s\n", humanize.IBytes(v.StateBytes), humanize.IBytes(v.FlushedBytes), humanize.IBytes(v.UploadedBytes))
	if v.MaxAlignmentMs != nil {
		fmt.Fprintf(w, "alignment    up to %s\nin flight    %s\n", millis(v.MaxAlignmentMs), humanize.IBytes(v.InFlightBytes))
	}
	if v.Retained {
		fmt.Fprintln(w, "retained     yes")
	}
	if v.Reason != nil {
		fmt.Fprintf(w, "reason       %s\n", v.Reason.Line())
	}
	for _, line := range [][2]string{{"directory", v.Path}, {"savepoint", v.Savepoint}} {
		if line[1] != "" {
			fmt.Fprintf(w, "%-12s %s\n", line[0], line[1])
		}
	}
	if v.SavepointError != nil {
		fmt.Fprintf(w, "savepoint    not written: %s\n", v.SavepointError.Line())
	}
	fmt.Fprintln(w)
	t := render.Table{Header: []string{"SUBTASK", "ACKED", "END TO END", "START DELAY", "SYNC", "ASYNC", "STATE", "FLUSHED", "UPLOADED"}}
	if v.MaxAlignmentMs != nil {
		t.Header, t.Spare = append(t.Header, "ALIGNMENT", "IN FLIGHT"), []string{"FLUSHED", "SYNC"}
	}
	add := func(cells ...any) { t.Add(cells[:len(t.Header)]...) }
	for _, s := range v.SubtaskList {
		add(s.Name(), render.Time(s.AckedMs), fmt.Sprintf("%d ms", s.EndToEndMs), millis(s.StartDelayMs), millis(s.SyncMs), millis(s.AsyncMs),
			humanize.IBytes(s.StateBytes), humanize.IBytes(s.FlushedBytes), humanize.IBytes(s.Uploaded), millis(s.AlignmentMs), humanize.IBytes(s.InFlight))
	}
	for _, s := range v.Missing {
		add(s.Name(), "not yet", "-", "-", "-", "-", "-", "-", "-", "-", "-")
	}
	if err := a.Table(w, t); err != nil || len(v.SubtaskList) < 2 {
		return err
	}
	return a.writeSubtaskSummary(w, v.SubtaskList)
}

// writeSubtaskSummary prints the figures by which subtasks can be compared.
func (a *Commands) writeSubtaskSummary(w io.Writer, list []view.SubtaskAck) error {
	fmt.Fprintln(w)
	t := render.Table{Header: []string{"OVER THE SUBTASKS", "MINIMUM", "AVERAGE", "MAXIMUM"}}
	for _, row := range []struct {
		name string
		of   func(view.SubtaskAck) *float64
	}{
		{"end to end", func(s view.SubtaskAck) *float64 { f := float64(s.EndToEndMs); return &f }},
		{"start delay", func(s view.SubtaskAck) *float64 { return s.StartDelayMs }},
		{"alignment", func(s view.SubtaskAck) *float64 { return s.AlignmentMs }},
		{"sync", func(s view.SubtaskAck) *float64 { return s.SyncMs }},
		{"async", func(s view.SubtaskAck) *float64 { return s.AsyncMs }},
	} {
		var all []float64
		sum := 0.0
		for _, s := range list {
			if f := row.of(s); f != nil {
				all, sum = append(all, *f), sum+*f
			}
		}
		switch {
		case len(all) == 0 && row.name == "alignment":
			continue // no records move between subtasks
		case len(all) == 0:
			t.Add(row.name, "-", "-", "-")
			continue
		}
		least, most, average := slices.Min(all), slices.Max(all), sum/float64(len(all))
		t.Add(row.name, millis(&least), millis(&average), millis(&most))
	}
	return a.Table(w, t)
}

// millis formats a duration in milliseconds. `ms` is nil if the duration was not measured.
func millis(ms *float64) string {
	switch {
	case ms == nil:
		return "-"
	case *ms < 10:
		return fmt.Sprintf("%.2f ms", *ms)
	default:
		return fmt.Sprintf("%.0f ms", *ms)
	}
}

// Checkpoint returns `holdfast checkpoint`.
func (a *Commands) Checkpoint() *cobra.Command {
	return &cobra.Command{
		Use: "checkpoint JOB", GroupID: core.GroupJobs, Short: "Take a checkpoint now and wait for its outcome", Args: core.Exactly("JOB"),
		Example: "  holdfast checkpoint CheckpointExample", ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
		RunE: a.DoJob(func(ctx context.Context, args []string) error {
			var done *holdfastv1.Checkpoint
			err := a.WithCluster("waiting for the checkpoint", func(c *connect.Cluster) (err error) {
				done, err = jobs.TakeCheckpoint(ctx, c, args[0])
				return err
			})
			if err != nil {
				return err
			}
			v := view.CheckpointOf(done)
			return a.Print(v, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "checkpoint %d completed in %d ms\n", v.ID, v.DurationMs)
				return err
			})
		}),
	}
}
