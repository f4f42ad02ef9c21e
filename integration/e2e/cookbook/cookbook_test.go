//go:build full

package cookbook

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// languages has the pattern of each language's source file, and the program that runs it.
var languages = map[string]struct{ file, launcher string }{
	"python":     {"job.py", "python3"},
	"go":         {"main.go", "./job"},
	"java":       {"*.java", "java"},
	"typescript": {"job.ts", "npx"},
	"sql":        {"job.sql", "job.sql"},
}

// endless are the recipes that run until Ctrl-C.
var endless = []string{"enrich", "backfill", "serve-state", "postgres-revenue", "postgres-view"}

func TestCookbook_CommandsGiveTheExpectedOutput(t *testing.T) {
	t.Parallel()
	this := thisBuild(t)
	eachRecipe(t, filepath.Join(this.root, "examples"), func(t *testing.T, dir, language string) {
		if got, want := this.run(t, dir, language), read(t, dir, "expected.txt"); !sameLines(got, want) {
			t.Errorf("the recipe printed\n%s\nwant, in any order:\n%s", got, want)
		}
	})
}

// eachRecipe runs the parallel subtest RECIPE/LANGUAGE for each program below a directory.
func eachRecipe(t *testing.T, parent string, test func(t *testing.T, dir, language string)) {
	readmes := glob(t, parent, "*/README.md")
	if len(readmes) == 0 {
		t.Fatalf("%s has no recipes", parent)
	}
	for _, readme := range readmes {
		dir := filepath.Dir(readme)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			for name, language := range languages {
				if len(glob(t, dir, language.file)) == 0 {
					continue
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(t, dir, name)
				})
			}
		})
	}
}

func sameLines(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.Lines(a)), slices.Sorted(strings.Lines(b)))
}

type recipe struct {
	t   *testing.T
	dir string
	env []string
}

// output runs the README's command for one language, and returns what it prints. If the README also has a curl command, the output of
// curl counts, and must become the expected one.
func (r recipe) output(launcher string) string {
	t, patience := r.t, 5*harness.Patience() // the command may have to compile
	readme := strings.ReplaceAll(read(t, r.dir, "README.md"), "localhost:8000", testport.Free(t, 1)[0])
	line := regexp.MustCompile(`(?m)^.*holdfast (run .* --|sql .*) ` + launcher + `.*$`).FindString(readme)
	if line == "" {
		t.Fatalf("the README has no command that runs %s", launcher)
	}
	stdout, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	require.NoError(t, err)
	defer stdout.Close()
	ctx, interrupt := context.WithTimeout(t.Context(), patience)
	job := r.command(ctx, line)
	job.Stdout, job.Stderr = stdout, t.Output()
	require.NoError(t, job.Start())
	stop := func() { interrupt(); _ = job.Wait() } // an interrupted command fails
	defer stop()

	want := read(t, r.dir, "expected.txt")
	if curl := regexp.MustCompile(`(?m)^curl .*$`).FindString(readme); curl != "" {
		answers := func() string { out, _ := r.command(t.Context(), curl).Output(); return string(out) } // curl fails until the server listens
		await.Until(t, patience, "the answers\n"+want, func() bool { return answers() == want }, answers)
		return want
	}
	output := func() string { return read(t, stdout.Name()) }
	if slices.Contains(endless, filepath.Base(r.dir)) {
		await.Until(t, patience, "the output\n"+want, func() bool { return strings.Count(output(), "\n") >= strings.Count(want, "\n") }, output)
		stop()
	} else {
		require.NoError(t, job.Wait())
	}
	return output()
}

// command returns a line of a shell. The end of ctx interrupts it as Ctrl-C would.
func (r recipe) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-c", line)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = r.dir, r.env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = harness.Patience()
	return cmd
}

func read(t *testing.T, path ...string) string {
	content, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(content)
}

func glob(t *testing.T, dir, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	require.NoError(t, err)
	return paths
}
