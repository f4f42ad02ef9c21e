package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/internal/config"
)

func pageName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// commandPages returns the pages of a command and of all its subcommands. Help topics become sections of the first page.
func commandPages(cmd *cobra.Command) []*page {
	p := commandPage(cmd, 1)
	pages := []*page{p}
	if cmd.HasAvailableSubCommands() {
		p.heading("Commands")
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			p.item(pageName(sub)+"(1)", "", sub.Short+".")
			pages = append(pages, commandPages(sub)...)
		}
	}
	for _, topic := range cmd.Commands() {
		// The "flags" help topic would repeat the options and the exit codes.
		if topic.IsAdditionalHelpTopicCommand() && topic.Name() != "flags" {
			p.heading(strings.ReplaceAll(topic.Name(), "-", " "))
			p.text(topic.Long)
		}
	}
	if cmd.HasParent() {
		p.seeAlso(slices.Compact([]string{pageName(cmd.Parent()) + "(1)", pageName(cmd.Root()) + "(1)"})...)
	} else {
		p.seeAlso("holdfastd(8)", "holdfast.yaml(5)")
	}
	return pages
}

func daemonPage(cmd *cobra.Command) *page {
	p := commandPage(cmd, 8)
	p.seeAlso("holdfast(1)", "holdfast.yaml(5)")
	return p
}

// commandPage returns the page with the help of one command.
func commandPage(cmd *cobra.Command, section int) *page {
	p := &page{name: pageName(cmd), section: section, summary: cmd.Short}
	p.heading("Synopsis")
	if len(cmd.Groups()) > 0 || cmd.HasParent() && cmd.HasAvailableSubCommands() {
		p.text(cmd.CommandPath() + " COMMAND")
	} else {
		p.text(cmd.UseLine())
	}
	p.heading("Description")
	p.text(cmp.Or(cmd.Long, cmd.Short+"."))
	if cmd.HasAvailableLocalFlags() {
		p.heading("Options")
		cmd.LocalFlags().VisitAll(p.flag)
	}
	if cmd.HasExample() {
		p.heading("Examples")
		p.text(cmd.Example)
	}
	return p
}

func (p *page) flag(f *pflag.Flag) {
	if f.Hidden {
		return
	}
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	argument, meaning := pflag.UnquoteUsage(f)
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
		meaning += " (default " + f.DefValue + ")"
	}
	p.item(name, argument, meaning)
}

func configurationPage() *page {
	p := &page{name: "holdfast.yaml", section: 5, summary: "Configuration of Holdfast's nodes and programs"}
	p.heading("Description")
	p.text(`A node reads the file that --config or HOLDFAST_CONFIG names, once, when it starts; a program reads that of the
variable. The packages have it at /etc/holdfast/holdfast.yaml. Keys are written with dots, nested, or both.

The variable of a key is HOLDFAST_ and the key in capitals, with _ for . and -. It overrides the file.

  holdfast config check FILE           reports every error in a file
  holdfast config show --config FILE   prints each value and where it comes from`)
	group := ""
	for _, k := range config.Keys() {
		if title := string(k.Scope) + "s: " + k.Group; title != group {
			group = title
			p.heading(title)
		}
		meaning := k.About
		var words []string
		for _, w := range k.Values {
			words = append(words, w.Name)
		}
		if words != nil && k.Open == "" {
			meaning += " One of " + strings.Join(words, ", ") + "."
		}
		p.item(k.Name, k.Type, meaning+" Default: "+cmp.Or(k.Derived, k.Default, "none")+".")
	}
	p.seeAlso("holdfastd(8)", "holdfast-config(1)")
	return p
}
