package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// walk visits every command that a person sees.
func walk(c *cobra.Command, visit func(*cobra.Command)) {
	if c.Hidden || c.Name() == "help" {
		return
	}
	visit(c)
	for _, sub := range c.Commands() {
		walk(sub, visit)
	}
}

// isTopic tells a page of help from a command.
func isTopic(c *cobra.Command) bool { return !c.Runnable() }

func TestHelp_EveryCommandIsDocumented(t *testing.T) {
	walk((&app{&core.App{}}).root(), func(c *cobra.Command) {
		if c.Short == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: the summary is %q", c.CommandPath(), c.Short)
		}
		if isTopic(c) {
			return
		}
		if c.Example == "" || !strings.HasPrefix(c.Example, "  ") {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			if !strings.Contains(line, "holdfast") {
				t.Errorf("%s: the example %q does not call holdfast", c.CommandPath(), line)
			}
		}
		if c.HasParent() && !c.Parent().HasParent() && c.GroupID == "" {
			t.Errorf("%s is in no group", c.CommandPath())
		}
		var stdout, stderr strings.Builder
		args := append(strings.Fields(c.CommandPath())[1:], "--help")
		if code := Main(args, &stdout, &stderr); code != exit.OK {
			t.Errorf("%v: %d, %s", args, code, stderr.String())
		}
		text := stdout.String()
		if !strings.HasPrefix(text, c.Short+".\n") {
			t.Errorf("%s: the help does not begin with what it does:\n%s", c.CommandPath(), text)
		}
		for _, once := range []string{"--tls-ca-file string", "--no-color ", "Exit codes:"} {
			if strings.Contains(text, once) {
				t.Errorf("%s repeats what `holdfast help flags` has: %s", c.CommandPath(), once)
			}
		}
		for l := range strings.Lines(text) {
			if len(l) > 81 && !strings.HasPrefix(l, "  holdfast") {
				t.Errorf("%s: %d characters: %s", c.CommandPath(), len(l)-1, l)
			}
		}
		if !strings.Contains(text, "`holdfast help flags`") {
			t.Errorf("%s does not say where the other flags are", c.CommandPath())
		}
	})
}

// pflag takes the first words in backquotes as the name of a flag's value, even if they were meant as a command.
func TestHelp_ValuesOfFlagsAreOneWord(t *testing.T) {
	walk((&app{&core.App{}}).root(), func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if value, _ := pflag.UnquoteUsage(f); strings.Contains(value, " ") {
				t.Errorf("%s: the help shows --%s %s", c.CommandPath(), f.Name, value)
			}
		})
	})
}

// The first screen shows what a newcomer types, and fits any terminal.
func TestHelp_FirstScreen(t *testing.T) {
	var stdout, stderr strings.Builder
	if code := Main(nil, &stdout, &stderr); code != exit.OK || stderr.Len() > 0 {
		t.Fatalf("%d, %s", code, stderr.String())
	}
	if lines := strings.Count(stdout.String(), "\n"); lines > 14 {
		t.Errorf("%d lines", lines)
	}
	for l := range strings.Lines(stdout.String()) {
		if len(l) > 81 {
			t.Errorf("%d characters: %s", len(l), l)
		}
		if words := strings.Fields(l); len(words) > 1 && strings.HasPrefix(l, "  holdfast ") {
			if _, _, err := (&app{&core.App{}}).root().Find(words[1:2]); err != nil {
				t.Errorf("%s: %v", l, err)
			}
		}
	}
}

func TestHelp_Groups(t *testing.T) {
	var stdout, stderr strings.Builder
	if code := Main([]string{"--help"}, &stdout, &stderr); code != exit.OK {
		t.Fatal(code)
	}
	for _, want := range []string{"First steps:", "Cluster:", "Jobs:", "State:", "Other:", "  environment ", "  exit-codes ", "  flags "} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("no %q in the help:\n%s", want, stdout.String())
		}
	}
}

func TestHelp_TopicsFitATerminal(t *testing.T) {
	for _, topic := range helpTopics((&app{&core.App{}}).root()) {
		for l := range strings.Lines(mustLine(t, "help "+topic.Name())) {
			if len(l) > 81 {
				t.Errorf("%s: %d characters: %s", topic.Name(), len(l)-1, l)
			}
		}
	}
}

func TestHelp_Topics(t *testing.T) {
	for topic, want := range map[string]string{"exit-codes": "  4    no leader", "flags": "  130  interrupted", "clusters": "HOLDFAST_ADDRESS", "environment": "HOLDFAST_TLS_CA_FILE", "describe": "holdfast describe JOB"} {
		var stdout, stderr strings.Builder
		if code := Main([]string{"help", topic}, &stdout, &stderr); code != exit.OK || !strings.Contains(stdout.String(), want) {
			t.Errorf("%s: %d, %s%s", topic, code, stdout.String(), stderr.String())
		}
	}
}

// notJSON are the commands whose output is not a result.
var notJSON = map[string]string{
	"holdfast":            "prints its help",
	"holdfast cluster":    "prints its help",
	"holdfast node":       "prints its help",
	"holdfast sink":       "prints its help",
	"holdfast state":      "prints its help",
	"holdfast config":     "prints its help",
	"holdfast context":    "prints its help",
	"holdfast completion": "prints a shell script",
	"holdfast bench":      "is another program",
}

// Every command takes -o json and refuses another format before it does anything.
func TestOutput_EveryPrintingCommandKnowsTheFormats(t *testing.T) {
	hermetic(t)
	walk((&app{&core.App{}}).root(), func(c *cobra.Command) {
		if isTopic(c) || notJSON[c.CommandPath()] != "" || c.HasSubCommands() {
			return
		}
		args := strings.Fields(c.CommandPath())[1:]
		for range strings.Count(c.Use, " ") {
			args = append(args, "x")
		}
		code, stdout, stderr := exit.Code(-1), "", ""
		// As many arguments as the command takes.
		for n := len(args); n >= len(strings.Fields(c.CommandPath()))-1; n-- {
			var out, errs strings.Builder
			code = Main(append([]string{"-o", "yaml"}, args[:n]...), &out, &errs)
			stdout, stderr = out.String(), errs.String()
			if strings.Contains(stderr, "--output must be table or json") {
				break
			}
		}
		if code != exit.Usage || !strings.Contains(stderr, "--output must be table or json") || stdout != "" {
			t.Errorf("%s -o yaml: %d, %q, %q", c.CommandPath(), code, stdout, stderr)
		}
	})
}
