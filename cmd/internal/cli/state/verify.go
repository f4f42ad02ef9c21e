package state

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Verify returns `holdfast verify`.
func (a *Commands) Verify() *cobra.Command {
	return &cobra.Command{
		Use: "verify PATH", GroupID: core.GroupState, Short: "Check every file of a checkpoint or savepoint", Args: core.Exactly("PATH"),
		Long: `PATH is the directory of _metadata: that of a savepoint, or chk-N of a job. Every file that
it names is compared with its size and hash. The exit code is 1 if one is MISSING,
TRUNCATED, TOO_LONG or FLIPPED, or if the directory contains a FOREIGN one.`,
		Example:           "  holdfast verify s3://bucket/savepoints/savepoint-0a1b2c-0123456789ab",
		ValidArgsFunction: core.FixedWords(),
		RunE:              a.Do(func(ctx context.Context, args []string) error { return a.verify(ctx, args[0]) }),
	}
}

type fileProblemView struct {
	Fault       string `json:"fault"`
	Path        string `json:"path"`
	Detail      string `json:"detail,omitempty"`
	OperatorUID string `json:"operator_uid,omitempty"`
	Subtask     uint32 `json:"subtask"`
}

type verifyView struct {
	Path     string            `json:"path"`
	Files    uint64            `json:"files"`
	Bytes    uint64            `json:"bytes"`
	Problems []fileProblemView `json:"problems"`
}

func (a *Commands) verify(ctx context.Context, path string) error {
	var found *snapshots.Verification
	err := a.WithClusterProgress("reading every file", func(c *connect.Cluster, p *render.Progress) (err error) {
		found, err = snapshots.Verify(ctx, c, path, func(n int) { p.Set(fmt.Sprintf("reading every file: %d problems so far", n)) })
		return err
	})
	if err != nil {
		return err
	}
	v := verifyView{Path: path, Files: found.Verified.GetFiles(), Bytes: found.Verified.GetBytes(), Problems: []fileProblemView{}}
	t := render.Table{Header: []string{"FAULT", "FILE", "SUBTASK", "DETAIL"}}
	for _, p := range found.Problems {
		pv := viewFileProblem(p)
		v.Problems = append(v.Problems, pv)
		subtask := "-"
		if pv.OperatorUID != "" {
			subtask = fmt.Sprintf("%s/%d", pv.OperatorUID, pv.Subtask)
		}
		t.Add(pv.Fault, pv.Path, subtask, pv.Detail)
	}
	err = a.Print(v, func(w io.Writer) error {
		if len(v.Problems) > 0 {
			if err := a.Table(w, t); err != nil {
				return err
			}
			fmt.Fprintln(w)
		}
		_, err := fmt.Fprintf(w, "%s: _metadata and %d further files with %s were checked: %d problems\n", path, v.Files, humanize.IBytes(v.Bytes), len(v.Problems))
		return err
	})
	if err == nil && len(v.Problems) > 0 {
		return exit.Errorf(exit.Failure, "%s does not match its _metadata: %d problems", path, len(v.Problems))
	}
	return err
}

func viewFileProblem(p *holdfastv1.SnapshotProblem) fileProblemView {
	return fileProblemView{
		Fault: strings.TrimPrefix(p.GetFault().String(), "SNAPSHOT_FAULT_"), Path: p.GetPath(), Detail: p.GetDetail(),
		OperatorUID: p.GetOperatorUid(), Subtask: p.GetSubtaskIndex(),
	}
}
