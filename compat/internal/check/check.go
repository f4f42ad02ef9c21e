// Package check is what the tests of compat share: lists of what a release had, and the programs of this build.
package check

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Update is set for a release: the lists take in what is new. A line never leaves them.
var Update = flag.Bool("update", false, "add what is new to the lists; done for a release")

// Keeps fails for every line of the list that today's lines do not have.
func Keeps(t *testing.T, list string, today []string) {
	t.Helper()
	released := List(t, list)
	for _, line := range released {
		if !slices.Contains(today, line) {
			t.Errorf("%s: released, and gone or changed:\n\t%s%s", list, line, similar(line, today))
		}
	}
	if *Update && !t.Failed() {
		all := slices.Concat(released, today)
		slices.Sort(all)
		Write(t, list, slices.Compact(all))
	}
}

// similar is the line that has taken the place of a released one: the same up to the end of its name.
func similar(line string, today []string) string {
	words := strings.SplitAfterN(line, " ", 4)
	name, _, _ := strings.Cut(strings.Join(words[:min(3, len(words))], ""), "(")
	for _, other := range today {
		if strings.HasPrefix(other, name) {
			return "\ntoday:\n\t" + other
		}
	}
	return ""
}

// List is the lines of a file.
func List(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(name)
	if os.IsNotExist(err) && *Update {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	if len(text) == 0 {
		t.Fatalf("%s is empty", name)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// Write makes lines the content of a file.
func Write(t *testing.T, name string, lines []string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Program is one that `make build-programs` has built, or that of HOLDFAST_TEST_BIN.
func Program(t testing.TB, name string) string {
	t.Helper()
	dir := os.Getenv("HOLDFAST_TEST_BIN")
	if dir == "" {
		dir = filepath.Join(Root(), "bin")
	}
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run `make build-programs` first", err)
	}
	return path
}

// Root is the directory of the module.
func Root() string {
	dir, err := os.Getwd()
	for err == nil && dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		dir = filepath.Dir(dir)
	}
	return "."
}

// Run is what a program writes to standard output. It must end with status 0.
func Run(t testing.TB, env []string, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = env
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", filepath.Base(program), strings.Join(args, " "), err, out, stderr.String())
	}
	return string(out)
}
