package core

import (
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

// usageTemplate renders the part of a command's help that follows the description. Global flags and exit codes are documented in
// `holdfast help flags` instead. If a command with subcommands also runs by itself, its Use has more than its name.
const usageTemplate = `Usage:
{{- if or (not .HasAvailableSubCommands) (ne .Use .Name)}}
  {{.UseLine}}{{end}}
{{- if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND{{end}}
{{- if .HasExample}}

Examples:
{{.Example}}{{end}}
{{- if .HasAvailableSubCommands}}{{$all := .Commands}}
{{- if .Groups}}{{range $group := .Groups}}

{{.Title}}{{range $all}}{{if and (eq .GroupID $group.ID) (or .IsAvailableCommand (eq .Name "help"))}}
  {{rpad .Name .NamePadding}}  {{.Short}}{{end}}{{end}}{{end}}
{{- else}}

Commands:{{range $all}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}}  {{.Short}}{{end}}{{end}}{{end}}{{end}}
{{- with ownFlags .}}

Flags:
{{.}}{{end}}
{{- if .HasHelpSubCommands}}

Topics, as in ` + "`holdfast help flags`" + `:{{range .Commands}}{{if .IsAdditionalHelpTopicCommand}}
  {{rpad .Name .NamePadding}}  {{.Short}}{{end}}{{end}}{{end}}

{{if .HasAvailableSubCommands}}` + "`{{.CommandPath}} COMMAND --help` shows the help of a command.\n{{end}}" +
	"`holdfast help flags` shows the flags of all commands, and the exit codes." + `
`

// helpTemplate renders a command's help, starting with a description of the command.
const helpTemplate = `{{.Short}}.
{{- with .Long}}

{{wrapHelp . $}}{{end}}
{{if .Runnable}}
{{.UsageString}}{{end}}`

// List commands in the order in which users need them, not alphabetically.
func init() { cobra.EnableCommandSorting = false }

// ownFlags describes a command's own flags, without --help.
func ownFlags(cmd *cobra.Command) string {
	if !cmd.HasParent() {
		return ""
	}
	own := pflag.NewFlagSet("", pflag.ContinueOnError)
	own.SortFlags = cmd.Flags().SortFlags
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" {
			own.AddFlag(f)
		}
	})
	return strings.TrimRight(own.FlagUsagesWrapped(HelpWidth(cmd.OutOrStdout())), "\n")
}

// HelpWidth returns the column at which help is wrapped.
func HelpWidth(w io.Writer) int {
	const usual, readable = 80, 100
	if columns, _ := render.Size(w); columns > 0 {
		return min(columns, readable)
	}
	return usual
}

// wrapHelp wraps the paragraphs of a text. Lines that begin with a space form a table, and are left unchanged.
func wrapHelp(text string, cmd *cobra.Command) string {
	width := HelpWidth(cmd.OutOrStdout())
	var out, paragraph []string
	flush := func() {
		if len(paragraph) > 0 {
			out = append(out, render.Wrap(strings.Join(paragraph, " "), width, 0))
			paragraph = nil
		}
	}
	for l := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if l != "" && l[0] != ' ' {
			paragraph = append(paragraph, l)
			continue
		}
		flush()
		out = append(out, l)
	}
	flush()
	return strings.Join(out, "\n")
}
