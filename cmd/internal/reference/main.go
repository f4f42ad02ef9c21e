// Command reference writes the site's reference pages for the commands and the Go client into a directory. Run it from the root of
// the repository.
package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: reference DIRECTORY")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(dir string) error {
	pages, err := packagePages()
	if err != nil {
		return err
	}
	var commands strings.Builder
	commands.WriteString("# Commands\n\n")
	writeCommand(&commands, cli.Tree())
	writeCommand(&commands, daemon.Tree())
	pages["commands.md"] = commands.String()
	for name, text := range pages {
		path := filepath.Join(dir, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// writeCommand writes the help for a command, its subcommands and its help topics.
func writeCommand(w io.Writer, cmd *cobra.Command) {
	level := max(2, len(strings.Fields(cmd.CommandPath())))
	fmt.Fprintf(w, "%s %s\n\n", strings.Repeat("#", level), cmd.CommandPath())
	if !cmd.HasAvailableSubCommands() {
		writeCode(w, "text", cmd.UseLine())
	}
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		if strings.Contains(paragraph, "  ") { // laid out in columns
			writeCode(w, "text", paragraph)
		} else {
			fmt.Fprintf(w, "%s\n\n", strings.ReplaceAll(paragraph, "<", "&lt;"))
		}
	}
	writeCode(w, `text title="Flags"`, cmd.LocalFlags().FlagUsagesWrapped(110))
	writeCode(w, `bash title="Examples"`, cmd.Example)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			writeCommand(w, sub)
		} else if sub.IsAdditionalHelpTopicCommand() {
			fmt.Fprintf(w, "## %s help %s\n\n", cmd.CommandPath(), sub.Name())
			writeCode(w, "text", sub.Long)
		}
	}
}

// writeCode writes a code block, unless `code` is empty.
func writeCode(w io.Writer, language, code string) {
	if code != "" {
		fmt.Fprintf(w, "```%s\n%s\n```\n\n", language, strings.TrimRight(code, "\n"))
	}
}
