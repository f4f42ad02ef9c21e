package job

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type sampleView struct {
	TimeMs      int64  `json:"time_ms"`
	Subtask     uint32 `json:"subtask"`
	TimestampMs *int64 `json:"timestamp_ms,omitempty"`
	Key         string `json:"key,omitempty"`
	Value       string `json:"value"`
	Detail      string `json:"detail,omitempty"`
}

func viewSamples(samples []*holdfastv1.RecordSample) []sampleView {
	views := []sampleView{}
	for _, s := range samples {
		views = append(views, sampleView{s.TimeMs, s.SubtaskIndex, s.TimestampMs, s.Key, s.Value, s.Detail})
	}
	return views
}

// Peek returns `holdfast peek`.
func (a *Commands) Peek() *cobra.Command {
	var limit uint32
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "peek JOB OPERATOR", GroupID: core.GroupJobs, Short: "Print records that an operator emits, drops as late or fails on", Args: core.Exactly("JOB", "OPERATOR"),
		Long: `Waits for the next records that the operator emits, and prints them with its newest late and
failed records. For a sink it prints the records that the sink takes. OPERATOR is a uid, or
the name of a function in Java or TypeScript. The command needs the role read-state.`,
		Example:           "  holdfast peek shop enrich\n  holdfast peek shop revenue --wait 1m -n 3",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, nil),
	}
	cmd.Flags().Uint32VarP(&limit, "limit", "n", 10, "the most `records` of each kind, up to 100")
	cmd.Flags().DurationVar(&wait, "wait", 3*time.Second, "how long to wait for emitted records, up to 1m")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if wait < 0 || wait > time.Minute {
			return exit.Errorf(exit.Usage, "--wait must be from 0s to 1m, got %s", wait)
		}
		var r *holdfastv1.PeekResponse
		if err := a.WithCluster("waiting for records", func(c *connect.Cluster) (err error) {
			r, err = jobs.AskAll(ctx, c, wait, func(ctx context.Context, js holdfastv1.JobServiceClient) (*holdfastv1.PeekResponse, error) {
				return js.Peek(ctx, &holdfastv1.PeekRequest{Job: args[0], Operator: args[1], Limit: limit, WaitMs: new(uint32(wait.Milliseconds()))})
			})
			return err
		}); err != nil {
			return err
		}
		for _, note := range r.Notes {
			a.Note("%s", note)
		}
		if len(r.Emitted)+len(r.Notes) == 0 && wait > 0 {
			a.Note("%s emitted nothing in %s; --wait waits longer", args[1], wait)
		}
		samples := map[string][]sampleView{"emitted": viewSamples(r.Emitted), "late": viewSamples(r.Late), "failed": viewSamples(r.Failed)}
		return a.Print(samples, func(w io.Writer) error {
			for _, kind := range []string{"emitted", "late", "failed"} {
				for _, s := range samples[kind] {
					a.writeSample(w, kind, s)
				}
			}
			return nil
		})
	})
	return cmd
}

// writeSample prints a record on separate lines, because a table would truncate the value.
func (a *Commands) writeSample(w io.Writer, kind string, s sampleView) {
	about := fmt.Sprintf("%s, subtask %d", render.Time(s.TimeMs), s.Subtask)
	if s.TimestampMs != nil {
		about += ", event time " + render.Time(*s.TimestampMs)
	}
	if s.Key != "" {
		about += ", key " + render.Printable(s.Key)
	}
	fmt.Fprintf(w, "%s %s\n  %s\n", a.Style.Bold(kind), a.Style.Dim(about), render.Printable(s.Value))
	if s.Detail != "" {
		fmt.Fprintf(w, "  %s\n", render.Printable(s.Detail))
	}
}
