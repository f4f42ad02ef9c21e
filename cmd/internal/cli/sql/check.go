package sql

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcheck"
)

func checkCommand(app *core.App) *cobra.Command {
	c := &command{App: app, local: true}
	cmd := &cobra.Command{
		Use: "check --database URL", Short: "Show how the materialized views of a database would be maintained", Args: cobra.NoArgs,
		Long: `Lists the materialized views of a PostgreSQL database, with the mode that each would get if you
adopted them all. An incremental view is computed from the changed rows. For a recomputed view,
the database runs the whole query, and the list says why. Next come an estimate of the disk
space that Holdfast needs, and any set-up without which served views are recomputed. Warnings
say what adopting the views would do to subscribers, routines that refresh a view, and
readers that rely on its order.

The command changes nothing, and needs neither a cluster nor replication. The password comes
from the URL, PGPASSWORD or .pgpass.`,
		Example: "  holdfast sql check --database postgres://app@localhost/shop",
	}
	cmd.Flags().StringVar(&c.database, "database", "", "`URL` of the PostgreSQL database")
	cmd.RunE = app.Do(func(ctx context.Context, _ []string) error {
		if c.database == "" {
			return exit.Errorf(exit.Usage, "name the database with --database URL")
		}
		properties, err := c.login()
		if err != nil {
			return err
		}
		report, err := pgcheck.Check(ctx, properties, &connector.Env{AllowNoLogin: true})
		if err != nil {
			return err
		}
		return app.Print(report, func(w io.Writer) error { return writeReport(w, report) })
	})
	return cmd
}

func writeReport(w io.Writer, report *pgcheck.Report) error {
	var text strings.Builder
	incremental := 0
	for _, v := range report.Views {
		fmt.Fprintf(&text, "%s: %s\n", render.Printable(v.Schema+"."+v.Name), v.Mode)
		for _, reason := range v.Reasons {
			fmt.Fprintf(&text, "    %s\n", render.Printable(reason))
		}
		if v.Mode == bind.Incremental {
			incremental++
		}
	}
	fmt.Fprintf(&text, "%d of %d materialized views would be incremental\n", incremental, len(report.Views))
	writeDisk(&text, report)
	for _, missing := range report.SetUp {
		fmt.Fprintf(&text, "to set up: %s\n", render.Printable(missing))
	}
	for _, warning := range report.Warnings {
		fmt.Fprintf(&text, "warning: %s\n", render.Printable(warning))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func writeDisk(text *strings.Builder, report *pgcheck.Report) {
	if report.Disk == nil {
		return
	}
	fmt.Fprintf(text, "disk: about %s in all; a cluster needs the same again for its checkpoints\n", humanize.IBytes(report.Disk.TotalBytes))
	fmt.Fprintf(text, "    %s for the tables, which the views share\n", humanize.IBytes(report.Disk.TablesBytes))
	for _, v := range report.Views {
		if v.DiskBytes != nil {
			fmt.Fprintf(text, "    %s for %s\n", humanize.IBytes(*v.DiskBytes), render.Printable(v.Schema+"."+v.Name))
		}
	}
	for _, table := range report.Disk.Unanalyzed {
		fmt.Fprintf(text, "    this is a guess, because %s has never been analyzed or hides its statistics from you; run ANALYZE on it\n", render.Printable(table))
	}
}
