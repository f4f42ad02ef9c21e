package core

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
)

// DirectoryFlags let a command read the directory of a checkpoint or savepoint instead of a job.
type DirectoryFlags struct{ Checkpoint, Savepoint string }

// RegisterPaths registers the flags that name a directory in place of a job.
func (f *DirectoryFlags) RegisterPaths(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Checkpoint, "checkpoint", "", "directory of a retained checkpoint, in place of JOB")
	cmd.Flags().StringVar(&f.Savepoint, "savepoint", "", "directory of a savepoint, in place of JOB")
	CompleteFlag(cmd, "checkpoint", FixedWords())
	CompleteFlag(cmd, "savepoint", FixedWords())
}

// Path returns the directory of the checkpoint or savepoint, or "" if the command reads a job.
func (f *DirectoryFlags) Path() string {
	switch {
	case f.Savepoint != "":
		return snapshots.URL(f.Savepoint)
	case strings.ContainsAny(f.Checkpoint, "/:"):
		return snapshots.URL(f.Checkpoint)
	}
	return ""
}

// Kind returns "savepoint" or "checkpoint", depending on which flag gave the path.
func (f *DirectoryFlags) Kind() string {
	if f.Savepoint != "" {
		return "savepoint"
	}
	return "checkpoint"
}

// Args requires JOB followed by the named arguments, or only the named arguments if a directory is given.
func (f *DirectoryFlags) Args(rest ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		names := rest
		if f.Path() == "" {
			names = append([]string{"JOB"}, rest...)
		}
		switch {
		case f.Path() != "" && f.Savepoint != "" && strings.ContainsAny(f.Checkpoint, "/:"):
			return exit.Errorf(exit.Usage, "--checkpoint and --savepoint both name a directory; use one of them; see `%s --help`", cmd.CommandPath())
		case len(names) > 0 && names[len(names)-1] == "KEY":
			return AtLeast(names...)(cmd, args)
		case len(names) == 0 && len(args) > 0:
			return exit.Errorf(exit.Usage, "JOB cannot be given together with a directory; see `%s --help`", cmd.CommandPath())
		}
		return Exactly(names...)(cmd, args)
	}
}
