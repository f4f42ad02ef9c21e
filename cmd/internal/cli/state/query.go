package state

import (
	"context"
	"encoding/json"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// maxQueryAnswer is the maximum size of a query response that the command accepts. It fits the largest response after the values
// have been expanded to JSON.
const maxQueryAnswer = 64 << 20

func (a *Commands) stateQueryCommand() *cobra.Command {
	var f stateFlags
	var entry string
	r := &holdfastv1.QueryRequest{}
	cmd := &cobra.Command{
		Use: "query JOB [KEY...]", Short: "Read committed keys of one state, or a page of them",
		Args: core.AtLeast("JOB"),
		Long: `Reads the newest completed checkpoint, so a failure never takes an answer back. Without keys
it prints a page. The exit code is 3 if a key has no value.`,
		Example:           "  holdfast state query shop --state total 7 8\n  holdfast state query shop --state items --entry apple 7",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	f.registerState(cmd)
	core.CompleteFlag(cmd, "uid", a.completeStates(stateUID))
	core.CompleteFlag(cmd, "state", a.completeStates(stateName))
	cmd.Flags().StringVar(&entry, "entry", "", "read only the entry with this `key` of each map")
	cmd.Flags().BoolVar(&r.Live, "live", false, "read the working state, which a failure can take back")
	cmd.Flags().Uint32Var(&r.PageSize, "limit", 1000, "entries in a page, at most 10000")
	cmd.Flags().StringVar(&r.PageToken, "page-token", "", "continue after the page that printed this `token`")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if cmd.Flags().Changed("entry") {
			r.MapKey = &entry
		}
		var answer *holdfastv1.QueryResponse
		err := a.WithCluster("reading the state", func(c *connect.Cluster) error {
			r.Job, r.OperatorUid, r.StateName, r.KeyType, r.Keys = args[0], f.uid, f.state, f.keyType, args[1:]
			if f.uid == "" || f.state == "" {
				s, _, err := f.jobState(ctx, c, r.Job)
				if err != nil {
					return err
				}
				r.OperatorUid, r.StateName = s.OperatorUid, s.StateName
			}
			return c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
				answer, err = holdfastv1.NewStateServiceClient(conn).Query(ctx, r, grpc.MaxCallRecvMsgSize(maxQueryAnswer))
				return err
			})
		})
		if err != nil {
			return err
		}
		return a.printQuery(answer)
	})
	return cmd
}

func (a *Commands) printQuery(answer *holdfastv1.QueryResponse) error {
	entries, missing := []values.Entry{}, []string{}
	for _, e := range answer.Entries {
		view := values.Entry{Key: e.Key, Found: &e.Found}
		if e.Found {
			text, err := json.Marshal(e.Value.AsInterface())
			if err != nil {
				return err
			}
			view.Value = json.RawMessage(text)
		} else {
			missing = append(missing, e.Key)
		}
		entries = append(entries, view)
	}
	result := map[string]any{"checkpoint_id": answer.CheckpointId, "entries": entries, "next_page_token": answer.NextPageToken}
	if err := a.Print(result, func(w io.Writer) error { return a.writeEntries(w, entries, false) }); err != nil {
		return err
	}
	if answer.NextPageToken != "" && a.Format == render.FormatTable {
		a.Note("there are more; --page-token %s shows the next page", answer.NextPageToken)
	}
	if len(missing) > 0 {
		return exit.Errorf(exit.NotFound, "%d of %d keys have no value; the first is %s", len(missing), len(entries), values.Text(missing[0]))
	}
	return nil
}
