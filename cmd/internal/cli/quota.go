package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type quotaView struct {
	Subject      string  `json:"subject"`
	LogBytes     *uint64 `json:"log_bytes,omitempty"`
	StorageBytes *uint64 `json:"storage_bytes,omitempty"`
	Subtasks     *uint64 `json:"subtasks,omitempty"`
}

type usageView struct {
	Subject  string `json:"subject"`
	Resource string `json:"resource"`
	Used     uint64 `json:"used"`
	// Limit is 0 where there is none.
	Limit uint64 `json:"limit"`
}

func viewUsage(usage []*holdfastv1.Usage) []usageView {
	all := []usageView{}
	for _, u := range usage {
		all = append(all, usageView{u.GetSubject(), coordinator.ResourceName(u.GetResource()), u.GetUsed(), u.GetLimit()})
	}
	return all
}

func (u usageView) what() string {
	return strings.ReplaceAll(strings.TrimSuffix(u.Resource, "_bytes"), "_", " ")
}

func (u usageView) amount(n uint64) string {
	if u.Resource == "subtasks" {
		return fmt.Sprint(n)
	}
	return render.Bytes(n)
}

func (u usageView) percent() uint64 { return uint64(100 * float64(u.Used) / float64(u.Limit)) }

// usageTable has what is used of each quota.
func usageTable(usage []usageView) render.Table {
	t := render.Table{Header: []string{"QUOTA OF", "RESOURCE", "USED", "LIMIT", "FULL"}}
	for _, u := range usage {
		if u.Limit > 0 {
			t.Add(u.Subject, u.what(), u.amount(u.Used), u.amount(u.Limit), fmt.Sprintf("%d %%", u.percent()))
		}
	}
	return t
}

// writeNearLimits warns of the limits on bytes that a job is about to reach.
func (a *app) writeNearLimits(w io.Writer, v descriptionView) {
	for _, u := range v.Usage {
		if u.Limit == 0 || u.percent() < budget.WarnPercent || u.Resource == "subtasks" || v.Status == "SUSPENDED" {
			continue
		}
		text := fmt.Sprintf("%s uses %d %% of its %s quota of %s; above it the largest job is suspended", u.Subject, u.percent(), u.what(), u.amount(u.Limit))
		if node, ok := strings.CutPrefix(u.Subject, "node:"); ok {
			text = fmt.Sprintf("node %s uses %d %% of its memory budget of %s, mostly for this job, which is suspended if it keeps growing", node, u.percent(), u.amount(u.Limit))
		}
		a.field(w, "warning", "%s", text)
	}
}

func (a *app) quotaCommand() *cobra.Command {
	cmd := a.parent("quota", groupAccess, "Limit what a job or a user may use",
		"  holdfast quota set user:alice --storage 100gb --subtasks 64\n  holdfast quota list")
	cmd.Long = `A quota is for job:NAME, for all jobs of user:NAME, or for the cluster. The subjects
'job:*' and 'user:*' set the default for each job and each user.

A job that would have too many subtasks is refused. One that has too many bytes is
suspended, and loses nothing: raise the quota, then run "holdfast resume JOB".`
	cmd.AddCommand(a.quotaListCommand(), a.quotaSetCommand(), a.quotaRemoveCommand())
	return cmd
}

func (a *app) quotaListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show the quotas, and what is used of them", Args: exactly(),
		Example: "  holdfast quota list",
		RunE:    a.do(func(ctx context.Context, _ []string) error { return a.changeQuota(ctx, nil) }),
	}
}

func (a *app) quotaSetCommand() *cobra.Command {
	var log, storage, subtasks string
	cmd := &cobra.Command{
		Use: "set SUBJECT", Short: "Set limits of a job, a user or the cluster", Args: exactly("SUBJECT"),
		Long:    `SUBJECT is job:NAME, user:NAME or cluster. Limits that are not given stay as they are.` + "\n" + `"none" lifts a limit.`,
		Example: "  holdfast quota set job:orders --log 512mb\n  holdfast quota set 'user:*' --subtasks 32\n  holdfast quota set cluster --log none",
	}
	cmd.Flags().StringVar(&log, "log", "", "`size` of the state on the memory backend, such as 512mb")
	cmd.Flags().StringVar(&storage, "storage", "", "`size` of checkpoints and unpublished output in the storage")
	cmd.Flags().StringVar(&subtasks, "subtasks", "", "`number` of subtasks")
	cmd.RunE = a.do(func(ctx context.Context, args []string) (err error) {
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

// parseLimit reads the value of a flag: nil if it is not given, 0 for "none".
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
		return nil, exit.Errorf(exit.Usage, "--%s: a limit must be above 0; \"none\" lifts it", flag)
	}
	return new(uint64(size)), nil
}

func (a *app) quotaRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove SUBJECT", Short: "Remove the limits of a subject, so that the defaults apply", Args: exactly("SUBJECT"),
		Example: "  holdfast quota remove job:orders",
		RunE: a.do(func(ctx context.Context, args []string) error {
			return a.changeQuota(ctx, &holdfastv1.SetQuotaRequest{Quota: &holdfastv1.Quota{Subject: args[0]}, Clear: true})
		}),
	}
}

// changeQuota makes a change, unless it is nil, and prints the quotas as they are then.
func (a *app) changeQuota(ctx context.Context, change *holdfastv1.SetQuotaRequest) error {
	if change != nil {
		if err := coordinator.CheckSubject(change.Quota.Subject); err != nil {
			return exit.Errorf(exit.Usage, "%v", err)
		}
	}
	var list *holdfastv1.ListQuotasResponse
	if err := a.withCluster("asking for the quotas", func(c *connect.Cluster) error {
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

func (a *app) printQuotas(list *holdfastv1.ListQuotasResponse) error {
	limit := func(n *uint64, text func(uint64) string) string {
		switch {
		case n == nil:
			return "-"
		case *n == 0:
			return "none"
		}
		return text(*n)
	}
	quotas, usage := []quotaView{}, viewUsage(list.GetUsage())
	t := render.Table{Header: []string{"SUBJECT", "LOG", "STORAGE", "SUBTASKS"}}
	for _, q := range list.GetQuotas() {
		quotas = append(quotas, quotaView{q.Subject, q.LogBytes, q.StorageBytes, q.Subtasks})
		t.Add(q.Subject, limit(q.LogBytes, render.Bytes), limit(q.StorageBytes, render.Bytes), limit(q.Subtasks, func(n uint64) string { return fmt.Sprint(n) }))
	}
	return a.print(map[string]any{"quotas": quotas, "usage": usage}, func(w io.Writer) error {
		used := usageTable(usage)
		if err := a.table(w, t); err != nil || len(used.Rows) == 0 {
			return err
		}
		fmt.Fprintln(w)
		return a.table(w, used)
	})
}
