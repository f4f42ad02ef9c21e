package cluster

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type scheduleView struct {
	Directory  string       `json:"directory"`
	IntervalMs uint64       `json:"interval_ms"`
	NextMs     int64        `json:"next_ms"`
	Problem    string       `json:"problem"`
	Backups    []backupView `json:"backups"`
}

type backupView struct {
	Path       string                `json:"path"`
	TimeMs     int64                 `json:"time_ms"`
	Bytes      uint64                `json:"bytes"`
	Savepoints []backupSavepointView `json:"savepoints"`
}

type backupSavepointView struct {
	Job   string `json:"job"`
	Path  string `json:"path,omitempty"`
	Error string `json:"error,omitempty"`
}

func (a *Commands) snapshotListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the backups that the cluster writes on a schedule", Args: core.Exactly(),
		Long: `Nodes write backups if backup.directory is set. The exit code is 1 while a backup is overdue.
With --output json the savepoints of each backup are shown, too.`,
		Example: "  holdfast snapshot list",
		RunE: a.Do(func(ctx context.Context, _ []string) error {
			var list *holdfastv1.ListBackupsResponse
			if err := a.WithCluster("listing the backups", func(c *connect.Cluster) error {
				return c.DoSlowly(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
					list, err = holdfastv1.NewClusterServiceClient(conn).ListBackups(ctx, &holdfastv1.ListBackupsRequest{})
					return err
				})
			}); err != nil {
				return err
			}
			if err := a.printBackups(list); err != nil || list.Problem == "" {
				return err
			}
			return exit.Errorf(exit.Failure, "backups are not being written on schedule: %s", list.Problem)
		}),
	}
}

func (a *Commands) printBackups(list *holdfastv1.ListBackupsResponse) error {
	v := scheduleView{list.Directory, list.IntervalMs, list.NextMs, list.Problem, []backupView{}}
	t := render.Table{Header: []string{"TIME", "SIZE", "SAVEPOINTS", "FILE"}}
	for _, b := range list.Backups {
		x, written := backupView{b.Path, b.TimeMs, b.Bytes, []backupSavepointView{}}, 0
		for _, s := range b.Savepoints {
			x.Savepoints = append(x.Savepoints, backupSavepointView{s.Job, s.Path, s.Error})
			if s.Path != "" {
				written++
			}
		}
		v.Backups = append(v.Backups, x)
		t.Add(render.Time(b.TimeMs), humanize.IBytes(b.Bytes), fmt.Sprintf("%d of %d", written, len(b.Savepoints)), b.Path)
	}
	return a.Print(v, func(w io.Writer) error {
		if list.Directory == "" {
			_, err := fmt.Fprintln(w, "There is no schedule: the leader has no backup.directory. `holdfast snapshot save` takes a backup now.")
			return err
		}
		fmt.Fprintf(w, "every %s into %s; the next is due at %s\n\n", flinkunits.FormatDuration(time.Duration(list.IntervalMs)*time.Millisecond), list.Directory, render.Time(list.NextMs))
		return t.Write(w) // paths are never cut
	})
}
