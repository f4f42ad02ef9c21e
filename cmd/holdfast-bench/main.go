// Command holdfast-bench measures a cluster on this machine. `holdfast bench` runs it.
package main

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/operator"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
)

func main() {
	debug.SetTraceback("none") // as holdfast
	p := &program{&core.App{Stdout: os.Stdout, Stderr: os.Stderr}}
	root := p.root()
	p.Frame(root)
	root.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	os.Exit(int(p.Execute(root, os.Args[1:])))
}

// program has the measurements as commands.
type program struct{ *core.App }

func (p *program) root() *cobra.Command {
	root := &cobra.Command{
		Use: "holdfast-bench", Short: "Run benchmarks against a cluster on this machine",
		Long: `Each measurement starts nodes of its own in a temporary directory, waits for the disk as
nodes do, and leaves nothing behind. Before it prints any figure, it checks the
nodes' counts against the input. The output names the size of the machine, because the figures
hold only for that machine.`,
		Example:           "  holdfast bench jobs\n  holdfast bench failover --kills 10 -o json",
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: "holdfast bench"},
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.AddCommand(p.benchFailoverCommand(), p.benchCountCommand(), p.benchCommitsCommand(), p.benchPublishCommand(), p.benchRecoveryCommand(),
		p.benchIntakeCommand(), p.benchJobsCommand(), p.benchJobsOperatorCommand(), p.operatorCommand())
	return root
}

// operatorName is the command whose processes are the operators of measurements with Kafka.
const operatorName = "operator"

func (p *program) operatorCommand() *cobra.Command {
	return &cobra.Command{
		Use: operatorName, Hidden: true, Short: "The operator of measurements with Kafka", DisableFlagParsing: true,
		RunE: p.Do(func(ctx context.Context, args []string) error { return operator.Run(ctx, args) }),
	}
}

// self returns the command line of a command of this program.
func self(command string) ([]string, error) {
	path, err := os.Executable()
	return []string{path, command}, err
}
