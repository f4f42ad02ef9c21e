//go:build full

package cookbook

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// build is a source tree with its clients, and the directory of the programs that were built from it.
type build struct{ root, bin string }

func thisBuild(t *testing.T) build {
	return build{harness.ModuleRoot(t), builtDir(t, harness.EnvBin, "holdfast", "make build")}
}

// builtDir returns the directory that a variable names. It must have a program, which the command `remedy` builds.
func builtDir(t *testing.T, variable, program, remedy string) string {
	dir := os.Getenv(variable)
	if _, err := os.Stat(filepath.Join(dir, program)); err != nil || !filepath.IsAbs(dir) {
		t.Fatalf("%s must be the absolute path of a directory with %s, got %q; `%s` builds one", variable, program, dir, remedy)
	}
	return dir
}

// run runs a recipe of any tree as a new job, with the nodes and the client of this build, and returns its output.
func (b build) run(t *testing.T, dir, language string) string {
	if len(glob(t, dir, "schema.sql")) > 0 {
		makeOnce(t, harness.ModuleRoot(t), "postgres")
	}
	env := b.install(t, language)
	return recipe{t, b.place(t, dir), env}.output(languages[language].launcher)
}

// install builds the client of a language, and returns the environment of a reader who has installed it.
func (b build) install(t *testing.T, language string) []string {
	if language != "go" && language != "sql" {
		makeOnce(t, filepath.Join(b.root, "examples"), language)
	}
	env := append(os.Environ(),
		"PATH="+b.bin+":"+b.root+"/build/venv-python/bin:"+os.Getenv("PATH"),
		"PYTHONPATH="+b.root+"/clients/python",
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath", // so that all copies share the compiled packages
		"no_proxy=127.0.0.1",
	)
	if language == "java" {
		env = append(env, "CLASSPATH="+b.root+"/build/java/classes:"+read(t, b.root, "build/java/classpath"))
	}
	return env
}

// made has the call of make for each directory and target.
var made sync.Map

func makeOnce(t *testing.T, dir, target string) {
	once, _ := made.LoadOrStore([2]string{dir, target}, sync.OnceValue(func() error {
		if out, err := exec.Command("make", "-C", dir, target).CombinedOutput(); err != nil {
			return fmt.Errorf("make -C %s %s: %w\n%s", dir, target, err, out)
		}
		return nil
	}))
	require.NoError(t, once.(func() error)())
}

// place copies a recipe into a tree of links to this build, and returns the copy. So each run has its own node and state, and imports
// the build's clients.
func (b build) place(t *testing.T, dir string) string {
	root, name := t.TempDir(), filepath.Base(dir)
	copied := filepath.Join(root, "examples", name)
	require.NoError(t, os.MkdirAll(copied, 0o755))
	linkEntries(t, b.root, root, "examples", "build", ".git")
	linkEntries(t, filepath.Join(b.root, "examples"), filepath.Dir(copied), name)
	require.NoError(t, os.Symlink(filepath.Join(harness.ModuleRoot(t), "build"), filepath.Join(root, "build"))) // for PostgreSQL
	for _, e := range entries(t, dir, "job", ".holdfast") {
		if to := filepath.Join(copied, e.Name()); e.IsDir() {
			require.NoError(t, os.CopyFS(to, os.DirFS(filepath.Join(dir, e.Name()))))
		} else {
			require.NoError(t, os.WriteFile(to, []byte(read(t, dir, e.Name())), 0o644))
		}
	}
	return copied
}

func linkEntries(t *testing.T, from, to string, except ...string) {
	for _, e := range entries(t, from, except...) {
		require.NoError(t, os.Symlink(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())))
	}
}

func entries(t *testing.T, dir string, except ...string) []os.DirEntry {
	all, err := os.ReadDir(dir)
	require.NoError(t, err)
	return slices.DeleteFunc(all, func(e os.DirEntry) bool { return slices.Contains(except, e.Name()) })
}
