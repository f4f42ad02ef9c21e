package sql

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// databaseVariable is the default of --database for a served database.
const databaseVariable = "DATABASE_URL"

func serveCommand(app *core.App) *cobra.Command {
	c := &command{App: app}
	cmd := &cobra.Command{
		Use: "serve --database URL", Short: "Maintain all views that a database declares", Args: cobra.NoArgs,
		Long: `Installs the schema holdfast in a PostgreSQL database, and maintains every view that is created
there with holdfast.create_view or holdfast.adopt_view. It reads changes from the WAL (change data
capture), and applies them incrementally where the query allows. All views share one job and one
replication slot. A second serve of the same database waits, and takes over when the first ends.

On a cluster the command returns once the job is submitted, and --password must refer to a
secret of the nodes.

With --local no cluster is needed. The command runs until it is interrupted, waits for a
database that is away, and prints each change of a view's state. The password comes from the
URL, PGPASSWORD or .pgpass. The state is kept in .holdfast; if that is lost, the views are
computed again. For a health check, run holdfast sql health, or set HOLDFAST_READY_ADDRESS or
HOLDFAST_READY_FILE.`,
		Example: `  holdfast sql serve --local --database postgres://app@localhost/shop
  holdfast sql serve --database postgres://app@db/shop --password '${file:shop}'
  holdfast sql serve --local --database postgres://app@localhost/shop --remove`,
	}
	c.servedFlags(cmd)
	c.jobFlags(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&c.remove, "remove", false, "end the job, and drop its state and its replication slot, but not its views")
	flags.StringVar(&c.metrics, "metrics-listen", "", "`address` at which the private node serves its metrics (default: a free port on loopback)")
	cmd.RunE = app.Do(func(ctx context.Context, _ []string) error {
		request, err := c.serveRequest()
		switch {
		case err != nil:
			return err
		case !c.local:
			return c.run(ctx, request)
		case c.remove:
			return c.runNamed(ctx, c.name, request)
		}
		return (&server{command: c, request: request}).serve(ctx)
	})
	return cmd
}

// servedFlags adds the flags that `findServed` reads.
func (c *command) servedFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.database, "database", "", "`URL` of the PostgreSQL database (default $"+databaseVariable+")")
	cmd.Flags().StringVar(&c.name, "name", "", "`name` of the job (default: serve- and the database's name)")
}

// findServed fills in the defaults of --database and --name.
func (c *command) findServed(needsDatabase bool) error {
	if c.name != "" && !needsDatabase {
		return nil
	}
	c.database = cmp.Or(c.database, strings.TrimSpace(os.Getenv(databaseVariable)))
	u, err := url.Parse(c.database)
	if err != nil || u.Host == "" || len(u.Path) < 2 {
		return exit.Errorf(exit.Usage, "set --database or %s to a URL of the form postgres://user@host:5432/database", databaseVariable)
	}
	c.name = cmp.Or(c.name, bind.JobName("serve-"+u.Path[1:]))
	return nil
}

func (c *command) serveRequest() (_ *holdfastv1.SubmitSqlRequest, err error) {
	switch {
	case c.remove && c.rebuild:
		return nil, exit.Errorf(exit.Usage, "--remove ends the job and --rebuild starts it again; use only one of them")
	case c.metrics != "" && !c.local:
		return nil, exit.Errorf(exit.Usage, "--metrics-listen needs --local; on a cluster, the nodes serve the metrics")
	}
	if err := c.findServed(!c.remove); err != nil {
		return nil, err
	}
	r := &holdfastv1.SubmitSqlRequest{Serve: true, Name: c.name, Rebuild: c.rebuild, Remove: c.remove, RequestId: jobs.RequestID()}
	if r.Settings, err = c.jobSettings(); err != nil {
		return nil, err
	}
	r.Database, err = c.login()
	return r, err
}
