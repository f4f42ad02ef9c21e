//go:build full

package e2e

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// reader types the commands of one page.
type reader struct {
	t      *testing.T
	kafka  string
	top    string // everything that the page makes is below it
	folder string // where the commands begin
	env    []string
	groups []int // of the processes that were started
}

// newReader has what the pages expect: holdfast, holdfastd, Kafka's tools and the Python client in
// PATH, a checkout in the folder, and a home directory without anything.
func newReader(t *testing.T, kafka string) *reader {
	t.Helper()
	root, top := harness.ModuleRoot(t), t.TempDir()
	r := &reader{t: t, kafka: kafka, top: top, folder: filepath.Join(top, "work")}
	tools := filepath.Join(top, "bin")
	for _, dir := range []string{r.folder, tools, filepath.Join(top, "home")} {
		require.NoError(t, os.MkdirAll(dir, 0o755))
	}
	require.NoError(t, os.Symlink(root, filepath.Join(r.folder, "holdfast")))
	if out, err := exec.Command(filepath.Join(root, "integration/kafka/kafka.sh"), "tools", tools).CombinedOutput(); err != nil {
		t.Fatalf("kafka.sh tools: %v\n%s", err, out)
	}
	path := []string{tools, os.Getenv(harness.EnvBin), filepath.Join(root, "build/venv-python/bin"), os.Getenv("PATH")}
	r.env = []string{
		"HOME=" + filepath.Join(top, "home"), "XDG_CONFIG_HOME=", "XDG_DATA_HOME=", "PATH=" + strings.Join(path, ":"), "PYTHONPATH=" + pythonClient(root),
		"GOCACHE=" + goEnv(t, "GOCACHE"), "GOMODCACHE=" + goEnv(t, "GOMODCACHE"),
	}
	for _, cluster := range []string{"home/.local/share/holdfast/local", "work/hf"} {
		harness.Guard(t, filepath.Join(top, cluster, "cluster.json"), top)
	}
	t.Cleanup(r.leave)
	return r
}

// follow runs the blocks of the page in their order.
func (r *reader) follow(blocks []*block) {
	r.t.Helper()
	names := r.names(blocks)
	for _, b := range blocks {
		b.text = names.Replace(b.text)
		switch {
		case !b.commands() && b.mark != "":
			r.write(b)
		case b.runs():
			r.run(b)
		}
	}
}

var (
	created = regexp.MustCompile(`--create --topic (\S+)`)
	// startedBroker matches the address of a broker that a page starts itself.
	startedBroker = regexp.MustCompile(`holdfast demo kafka (\S+)`)
)

// names returns what the page calls things, and what they are here: Kafka, and ports and topics that no other
// page or run has.
func (r *reader) names(blocks []*block) *strings.Replacer {
	pairs := []string{"localhost:9092", r.kafka}
	for _, b := range blocks {
		if m := startedBroker.FindStringSubmatch(b.text); m != nil {
			pairs = append(pairs, m[1], testport.Free(r.t, 1)[0])
		}
		for _, m := range created.FindAllStringSubmatch(b.text, -1) {
			own := harness.RandomName(m[1])
			pairs = append(pairs, "-topic "+m[1], "-topic "+own, `"`+m[1]+`"`, `"`+own+`"`)
		}
	}
	return strings.NewReplacer(pairs...)
}

// write adds a block to its file.
func (r *reader) write(b *block) {
	r.t.Helper()
	path := filepath.Join(r.folder, b.mark)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	require.NoError(r.t, err)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = f.WriteString(b.text)
		err = errors.Join(err, f.Close())
	}
	require.NoError(r.t, err)
}

var (
	compilesGo = regexp.MustCompile(`\bgo (build|vet)\b`)
	// compiling makes pages take turns. Side by side, each would compile the Go client, because neither finds it in the cache yet.
	compiling sync.Mutex
)

// run runs a block to its end, and again until it prints what the page shows.
func (r *reader) run(b *block) {
	r.t.Helper()
	if compilesGo.MatchString(b.text) {
		compiling.Lock()
		defer compiling.Unlock()
	}
	began := time.Now()
	harness.Until(r.t, "the commands of "+b.place, func() error {
		out, err := r.shell(b.text)
		if err != nil && b.prints == "" {
			return harness.Stop("%s: %v\n%s", b.place, err, out)
		}
		return b.compare(out)
	})
	r.t.Logf("%s: %s", b.place, time.Since(began).Round(time.Millisecond))
}

// shell runs a text as if it was typed into one shell with those before it: directory and
// variables stay, and so does what was started with &.
func (r *reader) shell(text string) (string, error) {
	name := filepath.Join(r.top, "output")
	// A file and no pipe, which what goes on in the background would keep open.
	out, err := os.Create(name)
	if err != nil {
		return "", err
	}
	defer out.Close()
	terminal := filepath.Join(r.top, "terminal")
	cmd := exec.Command("bash", "-euo", "pipefail", "-c",
		"[ ! -e "+terminal+" ] || . "+terminal+"\nset -a\n"+text+"\n{ export -p; printf 'cd %q\\n' \"$PWD\"; } >"+terminal)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = r.folder, append(os.Environ(), r.env...), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	r.groups = append(r.groups, cmd.Process.Pid)
	err = cmd.Wait()
	printed, readErr := os.ReadFile(name)
	return string(printed), errors.Join(err, readErr)
}

// leave ends what the page has started.
func (r *reader) leave() {
	for _, group := range r.groups {
		_ = syscall.Kill(-group, syscall.SIGKILL) // most have ended
	}
	_ = filepath.WalkDir(r.top, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "cluster.json" {
			return nil // what is gone has no cluster
		}
		r.t.Logf("stopping %s", filepath.Dir(path))
		if _, errs, code := harness.NewCommandLine(r.t, r.env).Run("cluster", "stop", "--dir", filepath.Dir(path)); code != 0 {
			r.t.Errorf("cluster stop: %s", errs)
		}
		return nil
	})
}

var blanks = regexp.MustCompile(`\s+`)

// matches compares an output with that of a page: the width of columns does not count, ... is any
// text, and on a line of its own any lines.
func matches(page, out string) bool {
	pattern := "^"
	for line := range strings.Lines(page) {
		if line = strings.TrimSpace(line); line == "..." {
			pattern += `(?:.*\n)*`
			continue
		}
		words := strings.Split(regexp.QuoteMeta(blanks.ReplaceAllString(line, " ")), " ")
		pattern += `\s*` + strings.ReplaceAll(strings.Join(words, `[ \t]+`), `\.\.\.`, `.*`) + `[ \t]*\n`
	}
	return regexp.MustCompile(pattern + "$").MatchString(strings.TrimRight(out, "\n") + "\n")
}

func TestMatches(t *testing.T) {
	const out = "NAME   STATUS\ncounts RUNNING\t12 ms\n"
	for page, want := range map[string]bool{
		out: true, "NAME STATUS\ncounts RUNNING ...\n": true, "...\ncounts RUNNING ... ms\n": true, "NAME STATUS\n...\n": true,
		"NAME STATUS\n": false, "NAME STATUS\ncounts FAILED ...\n": false,
	} {
		if matches(page, out) != want {
			t.Errorf("%q: %t", page, !want)
		}
	}
}

// pythonClient returns the folder that has the package holdfast.
func pythonClient(root string) string {
	for _, dir := range []string{"clients/python/src", "clients/python"} {
		if _, err := os.Stat(filepath.Join(root, dir, "holdfast")); err == nil {
			return filepath.Join(root, dir)
		}
	}
	return ""
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}
