// Command manual writes the man pages and completion scripts of holdfast and holdfastd into a directory with the layout of
// /usr/share. The files are generated from the commands' help and the configuration keys, so the files always match the programs.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: manual DIRECTORY SECONDS, where SECONDS is the date of the pages, in seconds since 1970")
	}
	seconds, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return fmt.Errorf("the date: %w", err)
	}
	all, err := files(time.Unix(seconds, 0).UTC())
	if err != nil {
		return err
	}
	for name, content := range all {
		path := filepath.Join(args[0], name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// `files` returns the contents of all generated files, keyed by path.
func files(date time.Time) (map[string][]byte, error) {
	all := map[string][]byte{}
	holdfast, holdfastd := cli.Tree(), daemon.Tree()
	for _, p := range append(commandPages(holdfast), daemonPage(holdfastd), configurationPage()) {
		all[fmt.Sprintf("man/man%d/%s.%[1]d", p.section, p.name)] = p.roff(date)
	}
	for _, root := range []*cobra.Command{holdfast, holdfastd} {
		var bash, zsh, fish bytes.Buffer
		if err := errors.Join(root.GenBashCompletionV2(&bash, true), root.GenZshCompletion(&zsh), root.GenFishCompletion(&fish, true)); err != nil {
			return nil, fmt.Errorf("completion of %s: %w", root.Name(), err)
		}
		all["bash-completion/completions/"+root.Name()] = bash.Bytes()
		all["zsh/site-functions/_"+root.Name()] = zsh.Bytes()
		all["fish/vendor_completions.d/"+root.Name()+".fish"] = fish.Bytes()
	}
	return all, nil
}
