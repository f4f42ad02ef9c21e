package sink

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// recordView is a waiting record. In JSON its key and value are base64, or null.
type recordView struct {
	Key         []byte `json:"key"`
	Value       []byte `json:"value"`
	TimestampMs int64  `json:"timestamp_ms"`
}

func (a *Commands) sinkShowCommand() *cobra.Command {
	request := &holdfastv1.ReadOutputRequest{}
	cmd := &cobra.Command{
		Use: "show JOB SINK --record N", Short: "Print a record that waits to be published", Args: core.Exactly("JOB", "SINK"),
		Long: `A sink's problem names a rejected record, but none of its values. This command prints them,
and therefore needs the role read-state.`,
		Example:           "  holdfast sink show shop totals --record 17",
		ValidArgsFunction: a.CompleteJobs(core.AnyJob, a.completeSinks),
	}
	cmd.Flags().Uint64Var(&request.Record, "record", 1, "the record, numbered as in the sink's problem")
	cmd.Flags().Uint64Var(&request.Checkpoint, "checkpoint", 0, "the checkpoint of the record (default: the one in the sink's problem)")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		request.Job = args[0]
		var r *holdfastv1.ReadOutputResponse
		if err := a.WithCluster("reading the record", func(c *connect.Cluster) (err error) {
			r, err = readOutput(ctx, c, args[1], request)
			return err
		}); err != nil {
			return err
		}
		return a.Print(recordView{r.Key, r.Value, r.TimestampMs}, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "key:    %s\nvalue:  %s\ntime:   %s\n", printable(r.Key), printable(r.Value), render.Time(r.TimestampMs))
			return err
		})
	})
	return cmd
}

// readOutput sets the named sink in the request r, and sends the request.
func readOutput(ctx context.Context, c *connect.Cluster, name string, r *holdfastv1.ReadOutputRequest) (*holdfastv1.ReadOutputResponse, error) {
	d, err := jobs.Describe(ctx, c, r.Job)
	if err != nil {
		return nil, err
	}
	sinks, err := firstInLine(view.SinksOf(d.GetSinks()), r.Job, []string{name})
	if err != nil {
		return nil, err
	}
	if len(sinks) > 1 {
		return nil, exit.Errorf(exit.Usage, "the sink %s has several subtasks; name one, such as %s", name, sinks[0].Name())
	}
	r.SinkId = sinks[0].ID
	if r.Checkpoint == 0 {
		if r.Checkpoint, err = stoppedAt(&sinks[0]); err != nil {
			return nil, err
		}
	}
	return jobs.Call(ctx, c, func(ctx context.Context, js holdfastv1.JobServiceClient) (*holdfastv1.ReadOutputResponse, error) {
		return js.ReadOutput(ctx, r)
	})
}

// printable returns b unchanged if a terminal can display it, and quoted otherwise.
func printable(b []byte) string {
	switch {
	case b == nil:
		return "(null)"
	case !utf8.Valid(b) || bytes.ContainsFunc(b, unicode.IsControl):
		return strconv.Quote(string(b))
	}
	return string(b)
}
