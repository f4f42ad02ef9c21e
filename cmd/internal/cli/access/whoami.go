package access

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type identityView struct {
	User   string   `json:"user"`
	Groups []string `json:"groups"`
	// Source is empty for an anonymous caller.
	Source       string      `json:"source"`
	ExpiresMs    int64       `json:"expires_ms,omitempty"`
	Unrestricted bool        `json:"unrestricted"`
	Grants       []grantView `json:"grants"`
}

// Whoami returns `holdfast whoami`.
func (a *Commands) Whoami() *cobra.Command {
	return &cobra.Command{
		Use: "whoami", GroupID: core.GroupAccess, Short: "Show your identity in the cluster and what you may do", Args: core.Exactly(),
		Example: "  holdfast whoami\n  holdfast whoami --token-file ci.token",
		RunE: a.Do(func(ctx context.Context, _ []string) error {
			var me *holdfastv1.WhoAmIResponse
			if err := a.WithCluster("asking a node", func(c *connect.Cluster) error {
				return c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
					me, err = holdfastv1.NewAccessServiceClient(conn).WhoAmI(ctx, &holdfastv1.WhoAmIRequest{})
					return err
				})
			}); err != nil {
				return err
			}
			v := identityView{me.Name, append([]string{}, me.Groups...), me.Source, me.ExpiresMs, me.Unrestricted, viewGrants(me.Grants)}
			return a.Print(v, func(w io.Writer) error { return a.printIdentity(w, me) })
		}),
	}
}

func (a *Commands) printIdentity(w io.Writer, me *holdfastv1.WhoAmIResponse) (err error) {
	who := fmt.Sprintf("user %q, by %s", me.Name, me.Source)
	if me.Source == "" {
		who = "anonymous"
	}
	if len(me.Groups) > 0 {
		who += fmt.Sprintf(", in the groups %q", me.Groups)
	}
	if me.ExpiresMs != 0 {
		who += ", until " + render.Time(me.ExpiresMs)
	}
	fmt.Fprintf(w, "%s\n\n", who)
	switch {
	case me.Unrestricted:
		_, err = fmt.Fprintln(w, "There are no rules: every client may do everything.")
	case len(me.Grants) == 0:
		_, err = fmt.Fprintln(w, "No rule gives you a role; an administrator can grant one with `holdfast rules grant`.")
	default:
		err = a.Table(w, grantTable(me.Grants))
	}
	return err
}
