package access

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type quotaView struct {
	Subject      string  `json:"subject"`
	LogBytes     *uint64 `json:"log_bytes,omitempty"`
	StorageBytes *uint64 `json:"storage_bytes,omitempty"`
	Subtasks     *uint64 `json:"subtasks,omitempty"`
}

// Quota returns `holdfast quota`.
func (a *Commands) Quota() *cobra.Command {
	cmd := a.ParentCommand("quota", core.GroupAccess, "Limit what a job or a user may use",
		"  holdfast quota set user:alice --storage 100gb --subtasks 64\n  holdfast quota list")
	cmd.Long = `A quota is for job:NAME, for all jobs of user:NAME, or for the cluster. The subjects
'job:*' and 'user:*' set the default for each job and each user.

A job that would have too many subtasks is refused. A job that uses too many bytes is
suspended without losing anything: raise the quota, then run "holdfast resume JOB".`
	cmd.AddCommand(a.quotaListCommand(), a.quotaSetCommand(), a.quotaRemoveCommand())
	return cmd
}

func (a *Commands) quotaListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show the quotas and how much of each is used", Args: core.Exactly(),
		Example: "  holdfast quota list",
		RunE:    a.Do(func(ctx context.Context, _ []string) error { return a.changeQuota(ctx, nil) }),
	}
}

func (a *Commands) quotaSetCommand() *cobra.Command {
	var log, storage, subtasks string
	cmd := &cobra.Command{
		Use: "set SUBJECT", Short: "Set limits of a job, a user or the cluster", Args: core.Exactly("SUBJECT"),
		Long:    `SUBJECT is job:NAME, user:NAME or cluster. Limits that are not given stay as they are.` + "\n" + `"none" lifts a limit.`,
		Example: "  holdfast quota set job:orders --log 512mb\n  holdfast quota set 'user:*' --subtasks 32\n  holdfast quota set cluster --log none",
	}
	cmd.Flags().StringVar(&log, "log", "", "`size` of the state on the memory backend, such as 512mb")
	cmd.Flags().StringVar(&storage, "storage", "", "`size` of checkpoints and unpublished output in the storage")
	cmd.Flags().StringVar(&subtasks, "subtasks", "", "`number` of subtasks")
	cmd.RunE = a.Do(func(ctx context.Context, args []string) (err error) {
		q := &holdfastv1.Quota{Subject: args[0]}
		if q.LogBytes, err = parseLimit("log", log); err != nil {
			return err
		}
		if q.StorageBytes, err = parseLimit("storage", storage); err != nil {
			return err
		}
		if q.Subtasks, err = parseLimit("subtasks", subtasks); err != nil {
			return err
		}
		if log+storage+subtasks == "" {
			return exit.Errorf(exit.Usage, "give at least one of --log, --storage and --subtasks")
		}
		return a.changeQuota(ctx, &holdfastv1.SetQuotaRequest{Quota: q})
	})
	return cmd
}

// parseLimit parses the value of a limit flag. It returns nil if the flag is not given, and 0 for "none".
func parseLimit(flag, text string) (*uint64, error) {
	switch {
	case text == "":
		return nil, nil
	case strings.EqualFold(text, "none"):
		return new(uint64), nil
	}
	size, err := flinkunits.ParseSize(text)
	if _, notWhole := strconv.ParseUint(text, 10, 63); flag == "subtasks" && notWhole != nil {
		err = fmt.Errorf("%q is not a whole number", text)
	}
	switch {
	case err != nil:
		return nil, exit.Errorf(exit.Usage, "--%s: %v", flag, err)
	case size == 0:
		return nil, exit.Errorf(exit.Usage, "--%s must be above 0, or \"none\" to remove the limit", flag)
	}
	return new(uint64(size)), nil
}

func (a *Commands) quotaRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove SUBJECT", Short: "Remove the limits of a subject, so that the defaults apply", Args: core.Exactly("SUBJECT"),
		Example: "  holdfast quota remove job:orders",
		RunE: a.Do(func(ctx context.Context, args []string) error {
			return a.changeQuota(ctx, &holdfastv1.SetQuotaRequest{Quota: &holdfastv1.Quota{Subject: args[0]}, Clear: true})
		}),
	}
}

// changeQuota applies `change` if it is not nil, and prints the resulting quotas.
func (a *Commands) changeQuota(ctx context.Context, change *holdfastv1.SetQuotaRequest) error {
	if change != nil {
		if err := coordinator.CheckSubject(change.Quota.Subject); err != nil {
			return exit.Errorf(exit.Usage, "%v", err)
		}
	}
	var list *holdfastv1.ListQuotasResponse
	if err := a.WithCluster("asking for the quotas", func(c *connect.Cluster) error {
		return c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
			cluster := holdfastv1.NewClusterServiceClient(conn)
			if change != nil {
				if _, err := cluster.SetQuota(ctx, change); err != nil {
					return err
				}
			}
			list, err = cluster.ListQuotas(ctx, &holdfastv1.ListQuotasRequest{})
			return err
		})
	}); err != nil {
		return err
	}
	return a.printQuotas(list)
}

func (a *Commands) printQuotas(list *holdfastv1.ListQuotasResponse) error {
	limit := func(n *uint64, text func(uint64) string) string {
		switch {
		case n == nil:
			return "-"
		case *n == 0:
			return "none"
		}
		return text(*n)
	}
	quotas, usage := []quotaView{}, view.UsageOf(list.GetUsage())
	t := render.Table{Header: []string{"SUBJECT", "LOG", "STORAGE", "SUBTASKS"}}
	for _, q := range list.GetQuotas() {
		quotas = append(quotas, quotaView{q.Subject, q.LogBytes, q.StorageBytes, q.Subtasks})
		t.Add(q.Subject, limit(q.LogBytes, humanize.IBytes), limit(q.StorageBytes, humanize.IBytes), limit(q.Subtasks, func(n uint64) string { return fmt.Sprint(n) }))
	}
	return a.Print(map[string]any{"quotas": quotas, "usage": usage}, func(w io.Writer) error {
		used := view.UsageTable(usage)
		if err := a.Table(w, t); err != nil || len(used.Rows) == 0 {
			return err
		}
		fmt.Fprintln(w)
		return a.Table(w, used)
	})
}
