package sink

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
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Sink returns `holdfast sink`.
func (a *Commands) Sink() *cobra.Command {
	cmd := a.ParentCommand("sink", core.GroupJobs, "Show exactly-once sinks, and unblock output that is stuck",
		"  holdfast sink list CheckpointExample")
	cmd.AddCommand(a.sinkListCommand(), a.sinkShowCommand(), a.sinkResolveCommand(), a.sinkRedirectCommand(), a.sinkDiscardCommand())
	return cmd
}

func (a *Commands) sinkListCommand() *cobra.Command {
	var f core.DirectoryFlags
	var watch bool
	cmd := &cobra.Command{
		Use: "list JOB", Short: "Show what each sink has published, and what is waiting", Args: f.Args(),
		Long: `Nodes publish the output of an exactly-once sink once its checkpoint is complete, even if
the job has ended.

  PUBLISHED  newest checkpoint whose output is in the target
  UNITS      completed checkpoints whose output is not there; RECORDS and SIZE
             are those of that output
  NODE       the node that publishes it
  UP TO      for a sink of the job that this one was restored from: the
             checkpoint up to which it is published before output of this job
  ID         names the marker that records what is published; in Kafka, its
             transactional.id and consumer group

With --savepoint or --checkpoint, the output that was unpublished when that directory was
written is listed.`,
		Example:           "  holdfast sink list CheckpointExample --watch\n  holdfast sink list --savepoint s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, nil),
	}
	f.RegisterPaths(cmd)
	core.WatchFlag(cmd, &watch)
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if f.Path() != "" {
			return a.listSinksOf(ctx, f.Path())
		}
		return a.WatchJob(ctx, watch, "asking for the sinks", args[0], func(ctx context.Context, c *connect.Cluster) (core.Screen, error) {
			d, err := jobs.Describe(ctx, c, args[0])
			list := view.SinksOf(d.GetSinks())
			// A job that has ended may still be publishing output.
			return core.Screen{View: view.SinkList{Sinks: list}, Table: func(w io.Writer) error {
				return a.writeSinks(w, list, "the job has no exactly-once sinks, or has ended and all is published")
			},
				Last: jobs.Ended(d.GetSummary().GetStatus()) && view.UnpublishedUnits(list) == 0}, err
		})
	})
	return cmd
}

// listSinksOf shows the sinks of a checkpoint or savepoint.
func (a *Commands) listSinksOf(ctx context.Context, path string) error {
	var list []view.Sink
	err := a.WithCluster("reading the snapshot", func(c *connect.Cluster) error {
		d, err := snapshots.Describe(ctx, c, path)
		list = view.SinksOf(d.GetSinks())
		return err
	})
	if err != nil {
		return err
	}
	return a.Print(view.SinkList{Sinks: list}, func(w io.Writer) error { return a.writeSinks(w, list, "the snapshot has no exactly-once sinks") })
}

type resolveFlags struct{ published, notPublished, all bool }

func (f *resolveFlags) args(cmd *cobra.Command, args []string) error {
	if f.all {
		return core.Exactly("JOB")(cmd, args)
	}
	return core.AtLeast("JOB", "SINK")(cmd, args)
}

func (f *resolveFlags) check() error {
	if f.published == f.notPublished {
		return exit.Errorf(exit.Usage, "give --published or --not-published, depending on what the target contains; see `holdfast sink resolve --help`")
	}
	return nil
}

func (a *Commands) sinkResolveCommand() *cobra.Command {
	var f resolveFlags
	cmd := &cobra.Command{
		Use: "resolve JOB SINK...", Short: "Decide what a sink with a lost marker has published", Args: f.args,
		Long: `A sink with SINK_MARKER_LOST has stopped publishing: the marker that records what is published
is gone, is older than it should be, or was not written by this cluster. Look at the newest
output in the target (in Kafka, with isolation.level=read_committed) and decide:

  --published      the waiting output is in the target. It is not published
                   again, and it is lost if it was not there after all.
  --not-published  the waiting output is not in the target. It is published now,
                   and appears twice if it was there already.

` + "`holdfast sink list`" + ` shows what is waiting. Output of later checkpoints follows in both
cases. SINK is an id or OPERATOR/SUBTASK; --all means every sink that needs a decision.`,
		Example:           "  holdfast sink resolve CheckpointExample sink/0 --published\n  holdfast sink resolve CheckpointExample --all --not-published",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, a.completeSinks),
	}
	cmd.Flags().BoolVar(&f.published, "published", false, "the waiting output is in the target: do not publish it")
	cmd.Flags().BoolVar(&f.notPublished, "not-published", false, "the waiting output is not in the target: publish it")
	cmd.Flags().BoolVar(&f.all, "all", false, "every sink of the job that needs a decision")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error { return a.resolveSinks(ctx, f, args[0], args[1:]) })
	return cmd
}

// resolvedView is the printed result of the user's decision on whether a sink's output was published.
type resolvedView struct {
	ID string `json:"id"`
	// Decision is PUBLISHED or NOT_PUBLISHED. Units counts the units that the decision applies to.
	Decision string `json:"decision"`
	Units    uint32 `json:"units"`
	Records  uint64 `json:"records"`
}

func (a *Commands) resolveSinks(ctx context.Context, f resolveFlags, job string, names []string) error {
	if err := f.check(); err != nil {
		return err
	}
	done := []resolvedView{}
	err := a.WithCluster("deciding about the sinks", func(c *connect.Cluster) error {
		d, err := jobs.Describe(ctx, c, job)
		if err != nil {
			return err
		}
		chosen, err := chooseSinks(view.SinksOf(d.GetSinks()), job, names)
		if err != nil {
			return err
		}
		for _, s := range chosen {
			id := jobs.RequestID()
			if _, err := jobs.Call(ctx, c, func(ctx context.Context, js holdfastv1.JobServiceClient) (*holdfastv1.ResolveSinkResponse, error) {
				return js.ResolveSink(ctx, &holdfastv1.ResolveSinkRequest{Job: job, SinkId: s.ID, Published: f.published, RequestId: id})
			}); err != nil {
				return err
			}
			v := resolvedView{ID: s.ID, Decision: "NOT_PUBLISHED", Units: s.Units, Records: s.Records}
			if f.published {
				v.Decision = "PUBLISHED"
			}
			done = append(done, v)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.Print(map[string]any{"job": job, "sinks": done}, func(w io.Writer) error {
		for _, v := range done {
			what := "are being published"
			if f.published {
				what = "count as published"
			}
			fmt.Fprintf(w, "%s: %d units with %d records %s\n", v.ID, v.Units, v.Records, what)
		}
		return nil
	})
}

// chooseSinks finds the named sinks or, without names, all sinks that need a decision.
func chooseSinks(list []view.Sink, job string, names []string) (chosen []view.Sink, err error) {
	if len(names) == 0 {
		for _, s := range list {
			if s.Asks() {
				chosen = append(chosen, s)
			}
		}
		if len(chosen) == 0 {
			return nil, exit.Errorf(exit.Refused, "no sink of %s needs a decision; `holdfast sink list %s` shows the sinks", job, job)
		}
		return chosen, nil
	}
	for _, name := range names {
		var fit []view.Sink
		for _, s := range list {
			if s.ID == name || s.Name() == name {
				fit = append(fit, s)
			}
		}
		switch {
		case len(fit) == 0:
			return nil, exit.Errorf(exit.NotFound, "%s has no unfinished sink %s; `holdfast sink list %s` shows them", job, name, job)
		case len(fit) > 1:
			return nil, exit.Errorf(exit.Usage, "%s has several sinks named %s, because it also has the sinks of the job that it was restored from. Name one by its id: `holdfast sink list %s` shows them", job, name, job)
		}
		chosen = append(chosen, fit[0])
	}
	return chosen, nil
}

// completeSinks completes the sinks of a job that need a decision.
func (a *Commands) completeSinks(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	return a.AskCluster(func(ctx context.Context, c *connect.Cluster) (out []string, err error) {
		d, err := jobs.Describe(ctx, c, args[0])
		for _, s := range view.SinksOf(d.GetSinks()) {
			if s.Asks() && strings.HasPrefix(s.ID, word) {
				out = append(out, cobra.CompletionWithDesc(s.ID, s.Problem.Line()))
			}
		}
		return out, err
	})
}

// writeSinks writes the detailed table of sinks. If there are no sinks, it writes the sentence `none`.
func (a *Commands) writeSinks(w io.Writer, list []view.Sink, none string) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, none)
		return err
	}
	t := view.SinkTable(nil)
	t.Header = append([]string{"ID"}, t.Header[1:]...)
	for _, s := range list {
		t.Add(append([]any{s.ID}, s.Row()[1:]...)...)
	}
	if err := a.Table(w, t); err != nil {
		return err
	}
	var hints []string
	if slices.ContainsFunc(list, func(s view.Sink) bool { return s.Asks() }) {
		hints = append(hints, "a sink needs a decision about its waiting output: `holdfast sink resolve --help`")
	}
	if slices.ContainsFunc(list, func(s view.Sink) bool { return s.Problem != nil && !s.Asks() && s.Units > 0 }) {
		hints = append(hints, "if a problem cannot be solved, `holdfast sink redirect` and `holdfast sink discard` get around it")
	}
	if len(hints) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(hints, "\n"))
	return err
}
