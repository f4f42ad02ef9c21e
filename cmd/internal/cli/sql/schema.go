package sql

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

func schemaCommand(app *core.App) *cobra.Command {
	return &cobra.Command{
		Use: "schema", Short: "Print the SQL that installs Holdfast's functions", Args: cobra.NoArgs,
		Long: `Prints one statement that installs or migrates the schema holdfast. The command holdfast sql serve
runs it by itself, so you need it only for a database that is migrated before it is served, such
as that of your tests. Running the statement again does no harm.`,
		Example: "  holdfast sql schema > migrations/holdfast.sql\n  holdfast sql schema | psql shop",
		RunE: app.Do(func(context.Context, []string) error {
			script := pgdeclare.Script()
			return app.Print(map[string]string{"script": script}, func(w io.Writer) error {
				_, err := io.WriteString(w, script)
				return err
			})
		}),
	}
}
