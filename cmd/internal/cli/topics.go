package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// firstScreen is printed when the program is run without arguments.
const firstScreen = `holdfast: stateful stream processing for Kafka, PostgreSQL and files

  holdfast demo                       watch it lose nodes and still count right
  holdfast cluster start              start three nodes on this machine
  holdfast run -- python3 counter.py  run a program, and restart it when it dies
  holdfast list                       list the jobs
  holdfast describe JOB               show its positions, state and failures
  holdfast state list JOB             read its state
  holdfast drill JOB                  test it while its processes are killed
  holdfast stop JOB                   end it with a savepoint
  holdfast sql serve --database URL   keep the views of a database current

` + "`holdfast help` lists all commands, `holdfast help flags` the flags of each.\n"

// exitCodesText lists the exit codes.
func exitCodesText() string {
	var codes strings.Builder
	for _, m := range exit.Meanings() {
		fmt.Fprintf(&codes, "  %-4d %s\n", m.Code, m.Text)
	}
	return codes.String()
}

// helpTopics returns the pages of `holdfast help` that are not commands.
func helpTopics(root *cobra.Command) []*cobra.Command {
	const stable = `The numbers are part of the interface and do not change. An error is one line on
stderr: what went wrong, and what to do.`
	codes := exitCodesText() + "\n`holdfast run` ends with 0 if its job FINISHED and with 1 if it FAILED or was\nCANCELED. --watch that is ended by Ctrl-C ends with 0."
	flags := "Flags:\n" + root.PersistentFlags().FlagUsagesWrapped(core.HelpWidth(root.OutOrStdout())) + "\nExit codes:\n" + codes
	return []*cobra.Command{
		{Use: "flags", Short: "The flags that every command has, and the exit codes", Long: flags},
		{Use: "clusters", Short: "Which cluster a command or a program uses", Long: core.ClusterOrder},
		{Use: "environment", Short: "The variables that commands read", Long: environmentHelp},
		{Use: "exit-codes", Short: "What the exit codes mean", Long: stable + "\n\n" + codes},
	}
}

const environmentHelp = `A flag takes precedence over a variable.

  HOLDFAST_ADDRESS   client addresses of nodes, comma separated; as --address
  HOLDFAST_CONTEXT   name of a context; as --context
  HOLDFAST_TLS_CA_FILE, HOLDFAST_TLS_CERT_FILE, HOLDFAST_TLS_KEY_FILE,
  HOLDFAST_TLS_SERVER_NAME
                     as --tls-ca-file and so on
  HOLDFAST_TOKEN, HOLDFAST_TOKEN_FILE
                     as --token and --token-file
  HOLDFAST_CONFIG    configuration file of nodes and programs; as --config
  HOLDFAST_...       keys of that file, for ` + "`config show`" + `, nodes and
                     programs; see docs/reference/configuration.md
  HOLDFASTD          the holdfastd program that ` + "`cluster start`" + ` starts
  DATABASE_URL       the database of ` + "`sql serve`" + ` and ` + "`sql health`" + `; as --database
  NO_COLOR           if set to anything: no colours; as --no-color
  TERM               if it is dumb: no colours
  XDG_CONFIG_HOME    directory of holdfast/contexts.yaml, the contexts, and of
                     holdfast/local.json, the current local cluster; by default
                     ~/.config
  XDG_DATA_HOME      directory of holdfast/local, the local cluster that has no
                     --dir, and of holdfast/runs, for ` + "`holdfast logs`" + `; by
                     default ~/.local/share

` + "`holdfast run`" + ` sets these for the program:

  HOLDFAST_ADDRESS         the addresses that it uses itself
  HOLDFAST_TLS_...         the TLS files that it uses itself
  HOLDFAST_SUBMISSION_ID   a new one for each run
  HOLDFAST_PROCESS_ID      a new one for each process
  HOLDFAST_PARALLELISM     -p
  HOLDFAST_JOB_NAME        --job, if it is given
  HOLDFAST_EXECUTION_STATE_RECOVERY_PATH, ..._IGNORE_UNCLAIMED_STATE,
  ..._CLAIM_MODE, ..._OUTPUT_MODE
                           --from-savepoint and the flags that belong to it
  HOLDFAST_FRESH, HOLDFAST_REPLACES_GENERATION, HOLDFAST_DROP_STATES
                           --fresh, --replaces and --allow-drop
  HOLDFAST_KEEP_OUTPUT     --keep-output
  HOLDFAST_READY_FILE      a file for each process, if this or
                           HOLDFAST_READY_ADDRESS is set: run itself answers
                           there once all of them are ready

With -o json, results are JSON on stdout: one value, or one on each line with --watch and
from run, demo, drill, diff, state scan and dead-letters list. Fields are only ever added.
Progress and errors are on stderr.`

// addHelp adds the `help` command and its topics.
func addHelp(root *cobra.Command) {
	root.AddCommand(helpTopics(root)...)
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		if c.Name() == "help" {
			c.Run, c.RunE, c.Short = nil, helpAbout, "Show the help of a command or a topic"
		}
	}
}

// helpAbout prints the help of a command or a topic. For an unknown word, cobra would print the root's help and report success.
func helpAbout(cmd *cobra.Command, words []string) error {
	about, rest, err := cmd.Root().Find(words)
	if about == nil {
		return err
	}
	if len(rest) > 0 && about.HasSubCommands() {
		return core.UnknownCommand(about, rest[0])
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}
