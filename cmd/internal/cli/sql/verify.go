package sql

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/lists"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// verifyLimit is how long a node may take for a comparison, which runs each query in full.
	verifyLimit = 24 * time.Hour
	mostShown   = 1000
)

// verified is the JSON form of a comparison.
type verified struct {
	Position string         `json:"position,omitempty"`
	Views    []verifiedView `json:"views"`
}

type verifiedView struct {
	Name        string         `json:"name"`
	Obstacle    string         `json:"obstacle,omitempty"`
	Columns     []string       `json:"columns,omitempty"`
	Rows        uint64         `json:"rows"`
	Missing     uint64         `json:"missing"`
	Extra       uint64         `json:"extra"`
	Differences []differingRow `json:"differences,omitempty"`
	Caveats     []string       `json:"caveats,omitempty"`
}

type differingRow struct {
	Extra bool   `json:"extra"`
	Text  string `json:"text"`
}

func verifyCommand(app *core.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify JOB", Short: "Compare the views of a job with what their database answers", Args: cobra.ExactArgs(1),
		Long: `Lets PostgreSQL run the query of each materialized view of a running job, and shows the rows that
differ. Both sides are taken at the same WAL position (LSN), so the application
may keep writing. The views pause for a few seconds, and the database needs one free replication
slot for that time. Nothing stays if the command is interrupted.

A served view is compared under its own owner and settings. If it is recomputed or reads the clock,
and differs, it is brought up to date and compared again. Notes name the differences that its query
leaves open, such as the order of a list.

The exit code is 0 if all views are equal, 1 if any differs, and otherwise 5 if one cannot be
compared.`,
		Example: `  holdfast sql verify revenue
  holdfast sql verify --local --limit 100 revenue`,
	}
	limit := cmd.Flags().Int("limit", 20, "`number` of differing rows to show for each view, at most 1000")
	local := cmd.Flags().Bool("local", false, "compare a job that another command runs with --local in this directory")
	cmd.RunE = app.Do(func(ctx context.Context, args []string) error {
		if *limit < 1 || *limit > mostShown {
			return exit.Errorf(exit.Usage, "--limit must be from 1 to %d, got %d", mostShown, *limit)
		}
		if *local {
			if err := app.FindLocalSQL(args[0]); err != nil {
				return err
			}
		}
		return verify(ctx, app, &holdfastv1.VerifySqlRequest{Job: args[0], MaxRows: uint32(*limit)})
	})
	return cmd
}

func verify(ctx context.Context, app *core.App, r *holdfastv1.VerifySqlRequest) error {
	cluster, _, err := app.Open()
	if err != nil {
		return err
	}
	defer cluster.Close()
	var answer *holdfastv1.VerifySqlResponse
	var last error
	err = cluster.DoWithin(ctx, verifyLimit, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		answer, last = holdfastv1.NewJobServiceClient(conn).VerifySql(ctx, r)
		return last
	})
	if last != nil && exit.Reason(last) == "INVALID_REQUEST" {
		return exit.Errorf(exit.Refused, "%s", render.Printable(status.Convert(last).Message()))
	}
	if err != nil {
		return err
	}
	shown := verifiedOf(answer)
	if err := app.Print(shown, shown.write); err != nil {
		return err
	}
	return shown.outcome()
}

func verifiedOf(answer *holdfastv1.VerifySqlResponse) verified {
	all := verified{Position: answer.GetPosition()}
	for _, v := range answer.GetViews() {
		one := verifiedView{Name: v.Name, Obstacle: v.Obstacle, Columns: v.Columns, Rows: v.Rows, Missing: v.Missing, Extra: v.Extra, Caveats: v.Caveats}
		one.Differences = lists.Map(v.Differences, func(row *holdfastv1.DifferingRow) differingRow { return differingRow{row.Extra, row.Text} })
		all.Views = append(all.Views, one)
	}
	return all
}

// differs reports whether a view is wrong. With an obstacle, rows that differ prove nothing.
func (v verifiedView) differs() bool { return v.Missing+v.Extra > 0 && v.Obstacle == "" }

func (all verified) outcome() error {
	switch {
	case slices.ContainsFunc(all.Views, verifiedView.differs):
		return exit.Errorf(exit.Failure, "a view differs from the answer of its database; to replace its rows, call holdfast.refresh_view, "+
			"or submit its script with --rebuild")
	case slices.ContainsFunc(all.Views, func(v verifiedView) bool { return v.Obstacle != "" }):
		return exit.Errorf(exit.Refused, "not every result of the job can be compared")
	}
	return nil
}

func (all verified) write(w io.Writer) error {
	lines := lists.FlatMap(all.Views, func(v verifiedView) []string { return v.lines(all.Position) })
	_, err := io.WriteString(w, lists.Join(lines, "", func(line string) string { return render.Printable(line) + "\n" }))
	return err
}

func (v verifiedView) lines(position string) []string {
	lines := []string{v.verdict(position)}
	if v.Missing+v.Extra > 0 {
		lines = append(lines, "           ("+strings.Join(v.Columns, ",")+")")
	}
	for _, row := range v.Differences {
		label := "missing"
		if row.Extra {
			label = "extra"
		}
		lines = append(lines, fmt.Sprintf("  %-7s  %s", label, row.Text))
	}
	if more := v.Missing + v.Extra - uint64(len(v.Differences)); more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	for _, caveat := range v.Caveats {
		lines = append(lines, "  note: "+caveat)
	}
	return lines
}

func (v verifiedView) verdict(position string) string {
	rows := view.Plural(int(v.Rows), "row", "rows")
	switch {
	case v.Obstacle != "":
		return fmt.Sprintf("%s cannot be compared: %s", v.Name, v.Obstacle)
	case v.differs():
		return fmt.Sprintf("%s differs from the database's answer of %s at %s: %d missing, %d extra", v.Name, rows, position, v.Missing, v.Extra)
	}
	return fmt.Sprintf("%s equals the database's answer of %s at %s", v.Name, rows, position)
}
