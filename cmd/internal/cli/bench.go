package cli

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// benchProgram is the separate program that holds the benchmarks, so that holdfast does not need their dependencies.
const benchProgram = "holdfast-bench"

func (a *app) benchCommand() *cobra.Command {
	return &cobra.Command{
		Use: "bench", GroupID: core.GroupOther, Short: "Run benchmarks, with a program that you build from source",
		Long: `Runs the separate program holdfast-bench with the same arguments. The packages of Holdfast do not
include it. It must be in the directory of this program or in PATH. To build it, run this in a clone of Holdfast:

  make build-bench

` + "`holdfast bench --help`" + ` lists the measurements.`,
		Example:            "  holdfast bench jobs\n  holdfast bench failover --kills 10 -o json",
		DisableFlagParsing: true,
		ValidArgsFunction:  completeBench,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.Started = true
			program, err := procs.Find(benchProgram, "")
			if err != nil && (slices.Contains(args, "--help") || slices.Contains(args, "-h")) {
				return cmd.Help()
			}
			if err != nil {
				return exit.Errorf(exit.Failure, "the benchmarks are in the program %s, which is neither beside this program nor in PATH; "+
					"`make build-bench` in a clone of Holdfast builds it", benchProgram)
			}
			// Replace this process, so that the benchmark program gets the terminal and the signals, and sets the exit code.
			err = syscall.Exec(program, append([]string{benchProgram}, args...), os.Environ())
			return fmt.Errorf("run %s: %w", program, err)
		},
	}
}

// completeBench asks holdfast-bench.
func completeBench(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	program, err := procs.Find(benchProgram, "")
	if err != nil {
		return nil, core.NoFiles
	}
	out, err := exec.Command(program, append(append([]string{cobra.ShellCompRequestCmd}, args...), word)...).Output()
	if err != nil {
		return nil, core.NoFiles
	}
	// The last line consists of a colon followed by the completion directive.
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	last := len(lines) - 1
	directive, err := strconv.Atoi(strings.TrimPrefix(lines[last], ":"))
	if err != nil {
		return nil, core.NoFiles
	}
	return lines[:last], cobra.ShellCompDirective(directive)
}
