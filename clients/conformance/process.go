package conformance

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/child"
)

// Process is one of the test operator, beside a scripted node.
type Process struct {
	*child.Process
	t              testing.TB
	control        string
	stdout, stderr string
}

// Start starts the test operator. It is killed with the test.
func (l Language) Start(t testing.TB, env []string, args ...string) *Process {
	t.Helper()
	dir := t.TempDir()
	p := &Process{t: t, control: filepath.Join(dir, "control"), stdout: filepath.Join(dir, "stdout"), stderr: filepath.Join(dir, "stderr")}
	if err := os.Mkdir(p.control, 0o755); err != nil {
		t.Fatal(err)
	}
	stdout, err := os.Create(p.stdout)
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	stderr, err := os.Create(p.stderr)
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	path, words := l.Operator()
	p.Process, err = child.Start(child.Command{
		Path: path, Args: slices.Concat(words, []string{"--control", p.control}, args), Env: append(l.Env(), env...), Stdout: stdout, Stderr: stderr,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}

// Lines returns what it has printed, without half a line at the end.
func (p *Process) Lines() []string {
	b, err := os.ReadFile(p.stdout)
	if err != nil {
		p.t.Fatal(err)
	}
	all := strings.Split(string(b), "\n")
	return all[:len(all)-1]
}

// Log returns the end of what it wrote to standard error.
func (p *Process) Log() string {
	b, _ := os.ReadFile(p.stderr) // for display
	return string(b[max(0, len(b)-4000):])
}

// Ended reports whether the process is gone.
func (p *Process) Ended() bool {
	select {
	case <-p.Done():
		return true
	default:
		return false
	}
}

// Release lets the record hold:NAME go on.
func (p *Process) Release(name string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.control, name+".go"), nil, 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// Held reports whether the record hold:NAME has come.
func (p *Process) Held(name string) bool {
	_, err := os.Stat(filepath.Join(p.control, name+".held"))
	return err == nil
}

// Terminate sends SIGTERM.
func (p *Process) Terminate() {
	p.t.Helper()
	if err := p.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
}

// Patience returns how long a scenario waits for what must come: a process of a language with a slow start on a busy machine.
// HOLDFAST_TEST_PATIENCE, a duration, changes it.
func Patience() time.Duration { return await.Patience() }
