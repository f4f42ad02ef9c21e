package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/version"
)

const (
	groupStart   = "start"
	groupCluster = "cluster"
	groupJobs    = "jobs"
	groupState   = "state"
	groupAccess  = "access"
	groupOther   = "other"
)

// defaultPatience is long enough for an election and a slow disk.
const defaultPatience = 15 * time.Second

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:     "holdfast",
		Short:   "Run and administer stateful stream processing over Kafka",
		Example: "  holdfast demo\n  holdfast cluster start\n  holdfast run -- ./my-program\n  holdfast list",
	}
	root.RunE = func(*cobra.Command, []string) error {
		_, err := fmt.Fprint(a.stdout, firstScreen)
		return err
	}
	a.frame(root)
	root.AddGroup(
		&cobra.Group{ID: groupStart, Title: "First steps:"},
		&cobra.Group{ID: groupCluster, Title: "Cluster:"},
		&cobra.Group{ID: groupJobs, Title: "Jobs:"},
		&cobra.Group{ID: groupState, Title: "State:"},
		&cobra.Group{ID: groupAccess, Title: "Rights:"},
		&cobra.Group{ID: groupOther, Title: "Other:"},
	)
	root.SetHelpCommandGroupID(groupOther)
	root.AddCommand(a.demoCommand(), a.demoCheckCommand(), a.demoOperatorCommand(), a.clusterCommand(), a.initCommand(), a.nodeCommand(), a.snapshotCommand())
	status := a.clusterStatusCommand()
	status.Hidden, status.Example = true, "  holdfast status"
	root.AddCommand(status)
	root.AddCommand(a.jobCommands()...)
	root.AddCommand(a.stateCommand(), a.savepointCommand(), a.seekCommand(), a.diffCommand(), a.verifyCommand())
	root.AddCommand(a.whoamiCommand(), a.rulesCommand(), a.quotaCommand(), a.tokenCommand(), a.certificateCommand())
	root.AddCommand(a.configCommand(), a.contextCommand(), a.benchCommand(), a.completionCommand(), a.versionCommand())
	addHelp(root)
	return root
}

// frame gives the root command of a program the global flags, and the way in which
// holdfast shows help and reports what is wrong with a command line.
func (a *app) frame(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = version.ThisBuild().String()
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return unknownCommand(cmd, args[0])
		}
		return nil
	}
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return exit.Errorf(exit.Usage, "%w; see `%s --help`", flagError(err), cmd.CommandPath())
	})
	cobra.AddTemplateFunc("ownFlags", ownFlags)
	cobra.AddTemplateFunc("wrapHelp", wrapHelp)
	root.SetUsageTemplate(usageTemplate)
	root.SetHelpTemplate(helpTemplate)
	flags := root.PersistentFlags()
	flags.StringVar(&a.addressList, "address", "", "client `addresses` of nodes, comma separated; each is tried (default: see holdfast help clusters)")
	a.contextFlag(root)
	a.tlsFlags.register(flags)
	flags.BoolVar(&a.noColor, "no-color", false, "no colours, as with NO_COLOR")
	flags.StringVarP(&a.output, "output", "o", string(render.FormatTable), "format of results: table or json")
	flags.DurationVar(&a.patience, "timeout", defaultPatience, "how long to retry while no leader or no node answers; 3 s if every address refuses connections")
	completeFlag(root, "output", fixedWords(string(render.FormatTable), string(render.FormatJSON)))
	completeFlag(root, "context", completeContexts)
	completeFlag(root, "address", fixedWords())
}

// unknownCommand names the commands that the word is close to.
func unknownCommand(cmd *cobra.Command, word string) error {
	text := fmt.Sprintf("unknown command %q", word)
	cmd.SuggestionsMinimumDistance = 2
	if near := cmd.SuggestionsFor(word); len(near) > 0 {
		text += fmt.Sprintf("; did you mean `%s %s`?", cmd.CommandPath(), strings.Join(near, "`, or `"+cmd.CommandPath()+" "))
		return exit.Errorf(exit.Usage, "%s `%s --help` lists all", text, cmd.CommandPath())
	}
	return exit.Errorf(exit.Usage, "%s; see `%s --help`", text, cmd.CommandPath())
}

// parent is a command that only holds others. cobra would print its help and
// call that success, also for a word that no command has.
func (a *app) parent(use, group, short, example string) *cobra.Command {
	return &cobra.Command{
		Use: use, GroupID: group, Short: short, Example: example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommand(cmd, args[0])
			}
			return cmd.Help()
		},
	}
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", GroupID: groupOther, Short: "Print the version of this program", Args: exactly(),
		Example: "  holdfast version -o json",
		RunE: a.do(func(context.Context, []string) error {
			build := version.ThisBuild()
			return a.print(build, func(w io.Writer) error {
				_, err := fmt.Fprintln(w, "holdfast", build)
				return err
			})
		}),
	}
}
