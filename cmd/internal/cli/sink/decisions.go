package sink

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file implements the commands that unblock output when a sink's target rejects that output.

type redirectFlags struct {
	topics, properties        []string
	servers, url, table, path string
	yes                       bool
}

func (a *Commands) sinkRedirectCommand() *cobra.Command {
	var f redirectFlags
	cmd := &cobra.Command{
		Use: "redirect JOB SINK...", Short: "Send the output of a sink to another target", Args: core.AtLeast("JOB", "SINK"),
		Long: `Output of an exactly-once sink waits for the topic and the brokers that its job named. If
these never become available, or have moved, name new ones: both the waiting output and all
later output go there. The program and other sinks of the same operator are not changed.

Nothing is published twice as long as the brokers stay the same, or if nothing was published
yet ("not opened" in ` + "`holdfast sink list`" + `). With other brokers, Holdfast cannot know
whether the oldest waiting output has already reached the old brokers; --yes publishes it to
the new brokers anyway. The same holds for another database or directory.

SINK is an id, OPERATOR/SUBTASK, or OPERATOR for all its subtasks. After a restore, a name
refers to the sinks of the earlier job as long as they have unpublished output.`,
		Example: "  holdfast sink redirect CheckpointExample sink --topic bills-2\n" +
			"  holdfast sink redirect CheckpointExample sink --bootstrap-servers kafka.example.com:9092 --yes",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, a.completeSinks),
	}
	cmd.Flags().StringArrayVar(&f.topics, "topic", nil, "the new topic; OLD=NEW for a sink with several")
	cmd.Flags().StringVar(&f.servers, "bootstrap-servers", "", "the new brokers as host:port, comma separated")
	cmd.Flags().StringVar(&f.table, "table", "", "the new table of a PostgreSQL sink")
	cmd.Flags().StringVar(&f.url, "url", "", "the new database of a PostgreSQL sink")
	cmd.Flags().StringVar(&f.path, "path", "", "the URL of the new directory of a file sink")
	cmd.Flags().StringArrayVar(&f.properties, "property", nil, "NAME=VALUE of another property of the sink; without a value it is removed")
	cmd.Flags().BoolVar(&f.yes, "yes", false, "publish the waiting output even if some of it may be in the old target")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		return a.decideSinks(ctx, args[0], args[1:], f.check, func(ctx context.Context, js holdfastv1.JobServiceClient, s *view.Sink, id string) error {
			r, err := f.request(s)
			if err != nil {
				return err
			}
			r.Job, r.SinkId, r.RequestId = args[0], s.ID, id
			_, err = js.RedirectSink(ctx, r)
			return err //nolint:wrapcheck // the gRPC status says what to do
		}, func(s *view.Sink) string {
			return fmt.Sprintf("%s: redirected, with %d units of %d records that wait", s.ID, s.Units, s.Records)
		})
	})
	return cmd
}

func (f *redirectFlags) check() error {
	if len(f.topics)+len(f.properties) == 0 && f.servers+f.url+f.table+f.path == "" {
		return exit.Errorf(exit.Usage, "say where the output is to go: --topic, --bootstrap-servers, --table, --url, --path or --property")
	}
	return nil
}

// request builds the request that redirects a sink.
func (f *redirectFlags) request(s *view.Sink) (*holdfastv1.RedirectSinkRequest, error) {
	r := &holdfastv1.RedirectSinkRequest{Topics: map[string]string{}, Properties: map[string]string{}, AcceptRepeated: f.yes}
	for _, topic := range f.topics {
		old, next, several := strings.Cut(topic, "=")
		if !several {
			if len(s.Topics) != 1 {
				return nil, exit.Errorf(exit.Usage, "the sink %s has the topics %s; choose one with --topic OLD=NEW", s.ID, strings.Join(s.Topics, ", "))
			}
			old, next = s.Topics[0], topic
		}
		r.Topics[old] = next
	}
	for _, p := range f.properties {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, exit.Errorf(exit.Usage, "--property must be NAME=VALUE, got %s", p)
		}
		r.Properties[name] = value
	}
	inDatabase := s.Traits.GetMarkerProperty() == "url"
	hasPath := s.Traits.GetGathered() && !inDatabase && !s.Traits.GetInProgram()
	if f.table+f.url != "" && !inDatabase || f.path != "" && !hasPath {
		return nil, exit.Errorf(exit.Usage, "--table and --url are for PostgreSQL sinks and --path is for file sinks, but the sink %s is of another kind", s.ID)
	}
	if to := f.table + f.path; to != "" {
		r.Topics[s.Topics[0]] = to
	}
	if f.url != "" {
		r.Properties["url"] = f.url
	}
	if f.servers != "" {
		r.Properties["bootstrap.servers"] = f.servers
	}
	return r, nil
}

type discardFlags struct {
	all        bool
	checkpoint uint64
	records    []uint
}

func (a *Commands) sinkDiscardCommand() *cobra.Command {
	var f discardFlags
	cmd := &cobra.Command{
		Use: "discard JOB SINK...", Short: "Discard output that cannot be published", Args: core.AtLeast("JOB", "SINK"),
		Long: `Discarded output is never published and cannot be recovered. All other output is published in
order. Choose what to discard:

  --record N       a record that its target rejects, as the problem names it
  --checkpoint N   the waiting output up to a checkpoint
  --all            all that is waiting now

Output that was being sent may still arrive, whole. SINK is an id,
OPERATOR/SUBTASK, or OPERATOR for all its subtasks. After a restore, a name refers to the
sinks of the earlier job as long as they have unpublished output.`,
		Example:           "  holdfast sink discard CheckpointExample sink/0 --record 17\n  holdfast sink discard CheckpointExample sink --all",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, a.completeSinks),
	}
	cmd.Flags().UintSliceVar(&f.records, "record", nil, "the records to discard, comma separated, numbered as in the sink's problem")
	cmd.Flags().Uint64Var(&f.checkpoint, "checkpoint", 0, "the waiting output up to this checkpoint; with --record, the checkpoint of the record")
	cmd.Flags().BoolVar(&f.all, "all", false, "all output that is waiting now")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		return a.decideSinks(ctx, args[0], args[1:], f.check, func(ctx context.Context, js holdfastv1.JobServiceClient, s *view.Sink, id string) error {
			r, err := f.request(s)
			if err != nil {
				return err
			}
			r.Job, r.SinkId, r.RequestId = args[0], s.ID, id
			_, err = js.DiscardOutput(ctx, r)
			return err //nolint:wrapcheck // the error's status says what to do
		}, f.done)
	})
	return cmd
}

func (f *discardFlags) check() error {
	if given := f.all || f.checkpoint > 0 || len(f.records) > 0; !given || f.all && (f.checkpoint > 0 || len(f.records) > 0) {
		return exit.Errorf(exit.Usage, "say what to discard: --record, --checkpoint or --all")
	}
	return nil
}

// request builds the request that discards output of a sink.
func (f *discardFlags) request(s *view.Sink) (*holdfastv1.DiscardOutputRequest, error) {
	r := &holdfastv1.DiscardOutputRequest{Checkpoint: f.checkpoint}
	for _, n := range f.records {
		r.Records = append(r.Records, uint64(n))
	}
	var err error
	if f.all {
		r.Checkpoint = s.Newest
	} else if f.checkpoint == 0 {
		r.Checkpoint, err = stoppedAt(s)
	}
	return r, err
}

// stoppedAt returns the id of the checkpoint named in the sink's problem.
func stoppedAt(s *view.Sink) (uint64, error) {
	if s.Problem != nil {
		if n, err := strconv.ParseUint(s.Problem.Metadata["checkpoint"], 10, 64); err == nil {
			return n, nil
		}
	}
	return 0, exit.Errorf(exit.Refused, "the sink %s has not stopped at a record; name the record's checkpoint with --checkpoint", s.ID)
}

func (f *discardFlags) done(s *view.Sink) string {
	switch {
	case len(f.records) > 0:
		return fmt.Sprintf("%s: %d records are given up", s.ID, len(f.records))
	case f.all:
		return fmt.Sprintf("%s: %d units with %d records are given up", s.ID, s.Units, s.Records)
	}
	return fmt.Sprintf("%s: the output up to checkpoint %d is given up", s.ID, f.checkpoint)
}

// decideSinks applies the same decision to each named sink, and prints the results.
func (a *Commands) decideSinks(ctx context.Context, job string, names []string, check func() error,
	call func(context.Context, holdfastv1.JobServiceClient, *view.Sink, string) error, done func(*view.Sink) string) error {
	if err := check(); err != nil {
		return err
	}
	var chosen []view.Sink
	err := a.WithCluster("deciding about the sinks", func(c *connect.Cluster) error {
		d, err := jobs.Describe(ctx, c, job)
		if err != nil {
			return err
		}
		if chosen, err = firstInLine(view.SinksOf(d.GetSinks()), job, names); err != nil {
			return err
		}
		for i := range chosen {
			id := jobs.RequestID()
			if _, err := jobs.Call(ctx, c, func(ctx context.Context, js holdfastv1.JobServiceClient) (any, error) {
				return nil, call(ctx, js, &chosen[i], id)
			}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.Print(map[string]any{"job": job, "sinks": chosen}, func(w io.Writer) error {
		for i := range chosen {
			fmt.Fprintln(w, done(&chosen[i]))
		}
		return nil
	})
}

// firstInLine finds the sinks that the user names by id, by operator, or by operator and subtask. If a name matches sinks of
// several jobs, firstInLine selects only the sinks of the job that must publish first.
func firstInLine(list []view.Sink, job string, names []string) (chosen []view.Sink, err error) {
	for _, name := range names {
		first, found := "", false
		for _, s := range list {
			lineage, _, _ := strings.Cut(s.ID, "/")
			if s.ID != name && (s.Name() != name && s.OperatorUID != name || found && lineage != first) {
				continue
			}
			first, found = lineage, true
			chosen = append(chosen, s)
		}
		if !found {
			return nil, exit.Errorf(exit.NotFound, "%s has no unfinished sink %s; `holdfast sink list %s` shows the sinks", job, name, job)
		}
	}
	return chosen, nil
}
