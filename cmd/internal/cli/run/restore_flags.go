package run

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/snapshots"
)

// restoreFlags say which snapshot a job starts from. They reach the program as the environment variables for the
// execution.state-recovery.* settings.
type restoreFlags struct {
	path, claimMode       string
	allow, fork, takeOver bool
}

func (f *restoreFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&f.path, "from-savepoint", "s", "", "`directory` of a savepoint or retained checkpoint to start from")
	flags.BoolVarP(&f.allow, "allow-non-restored-state", "n", false, "start even if the savepoint, or the last job of this name, has state that the program does not have")
	flags.StringVar(&f.claimMode, "claim-mode", "", "who owns the files of the savepoint: NO_CLAIM (you) or CLAIM (the job) (default NO_CLAIM)")
	flags.BoolVar(&f.takeOver, "take-over", false, "the job that made the savepoint has ended, here or elsewhere: publish its unpublished exactly-once output")
	flags.BoolVar(&f.fork, "fork", false, "the job that made the savepoint keeps running; the two jobs publish the savepoint's output only once")
	core.CompleteFlag(cmd, "from-savepoint", core.FixedWords())
	core.CompleteFlag(cmd, "claim-mode", core.FixedWords("NO_CLAIM", "CLAIM"))
}

func (f *restoreFlags) check() error {
	switch mode := strings.ToUpper(f.claimMode); {
	case mode != "" && mode != "NO_CLAIM" && mode != "CLAIM":
		return exit.Errorf(exit.Usage, "--claim-mode must be NO_CLAIM or CLAIM, got %q", f.claimMode)
	case f.path == "" && (mode != "" || f.fork || f.takeOver):
		return exit.Errorf(exit.Usage, "--claim-mode, --take-over and --fork need --from-savepoint")
	case f.fork && f.takeOver:
		return exit.Errorf(exit.Usage, "use --take-over if the savepoint's job has ended, or --fork if it keeps running, but not both")
	}
	return nil
}

// environment returns the variables for the program. Without --from-savepoint it returns none, so that the program's own
// environment applies.
func (f *restoreFlags) environment() []string {
	const family = "HOLDFAST_EXECUTION_STATE_RECOVERY_"
	switch {
	case f.path == "" && f.allow:
		return []string{family + "IGNORE_UNCLAIMED_STATE=true"}
	case f.path == "":
		return nil
	}
	mode := strings.ToUpper(f.claimMode)
	if mode == "" {
		mode = "NO_CLAIM"
	}
	env := []string{
		family + "PATH=" + snapshots.URL(f.path),
		family + "IGNORE_UNCLAIMED_STATE=" + strconv.FormatBool(f.allow),
		family + "CLAIM_MODE=" + mode,
	}
	switch {
	case f.fork:
		env = append(env, family+"OUTPUT_MODE=FORK")
	case f.takeOver:
		env = append(env, family+"OUTPUT_MODE=TAKE_OVER")
	}
	return env
}
