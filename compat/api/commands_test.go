//go:build full

package api

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// TestCommands runs each command line of the list with --help: its verb must be there and take all of its flags,
// with values of the kind that they had.
func TestCommands(t *testing.T) {
	for _, line := range check.List(t, "commands.txt") {
		words := strings.Fields(line)
		verb := words
		for i, word := range words {
			if strings.HasPrefix(word, "-") {
				verb = words[:i]
				break
			}
		}
		out, err := exec.Command(check.Program(t, words[0]), append(words[1:], "--help")...).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", line, err, out)
		} else if !strings.Contains(string(out), "\n  "+strings.Join(verb, " ")) {
			t.Errorf("%s: the help is not that of %q:\n%s", line, strings.Join(verb, " "), out)
		}
	}
}
