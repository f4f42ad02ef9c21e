package core

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/version"
)

// defaultPatience is the default of --timeout, which says how long a call is retried. It is long enough for an election and a slow
// disk.
const defaultPatience = 15 * time.Second

// Frame adds the global flags, the help templates and the handling of usage errors to a program's root command.
func (a *App) Frame(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = version.ThisBuild().String()
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return UnknownCommand(cmd, args[0])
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
	flags.StringVar(&a.Addresses, "address", "", "client `addresses` of nodes, comma separated; each is tried (default: see holdfast help clusters)")
	a.contextFlag(root)
	a.TLSFlags.register(flags)
	flags.BoolVar(&a.noColor, "no-color", false, "no colours, as with NO_COLOR")
	flags.StringVarP(&a.output, "output", "o", string(render.FormatTable), "format of results: table or json")
	flags.DurationVar(&a.Patience, "timeout", defaultPatience, "how long to retry while no leader or no node answers; 3 s if every address refuses connections")
	CompleteFlag(root, "output", FixedWords(string(render.FormatTable), string(render.FormatJSON)))
	CompleteFlag(root, "context", CompleteContexts)
	CompleteFlag(root, "address", FixedWords())
}

// UnknownCommand returns the error for an unknown command, with suggestions of similar ones.
func UnknownCommand(cmd *cobra.Command, word string) error {
	text := fmt.Sprintf("unknown command %q", word)
	cmd.SuggestionsMinimumDistance = 2
	if near := cmd.SuggestionsFor(word); len(near) > 0 {
		text += fmt.Sprintf("; did you mean `%s %s`?", cmd.CommandPath(), strings.Join(near, "`, or `"+cmd.CommandPath()+" "))
		return exit.Errorf(exit.Usage, "%s `%s --help` lists all", text, cmd.CommandPath())
	}
	return exit.Errorf(exit.Usage, "%s; see `%s --help`", text, cmd.CommandPath())
}

// ParentCommand returns a command that only groups others. Unlike cobra's default, it fails on an unknown subcommand.
func (a *App) ParentCommand(use, group, short, example string) *cobra.Command {
	return &cobra.Command{
		Use: use, GroupID: group, Short: short, Example: example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return UnknownCommand(cmd, args[0])
			}
			return cmd.Help()
		},
	}
}

// The headings under which help lists the commands.
const (
	GroupStart   = "start"
	GroupCluster = "cluster"
	GroupJobs    = "jobs"
	GroupState   = "state"
	GroupAccess  = "access"
	GroupOther   = "other"
)

// flagError rewrites a flag's parse error to say what the value should be, instead of how Go failed to parse it.
func flagError(err error) error {
	var bad *pflag.InvalidValueError
	if !errors.As(err, &bad) {
		return err
	}
	wanted := map[string]string{
		"int": "a whole number", "int64": "a whole number", "uint": "a whole number from 0", "uint32": "a whole number from 0", "uint64": "a whole number from 0",
		"duration": "a duration such as 500ms, 30s or 5m", "bool": "true or false", "float64": "a number",
	}[bad.GetFlag().Value.Type()]
	if wanted == "" {
		return err
	}
	return fmt.Errorf("--%s must be %s, got %q", bad.GetFlag().Name, wanted, bad.GetValue())
}
