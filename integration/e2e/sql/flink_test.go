package sql

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// flink is a JVM that runs one job after the other. It is stopped outside its turns.
type flink struct {
	backend string
	process *os.Process
	input   io.Writer
	answers *bufio.Scanner
}

// startFlinks starts a JVM for each of Flink's backends, or none if FLINK_LIB is not set.
func startFlinks(b *testing.B) (all []*flink) {
	if os.Getenv("FLINK_LIB") == "" {
		return nil
	}
	const runner = "../../nexmark/java/run.sh"
	dir := b.TempDir()
	if out, err := exec.CommandContext(b.Context(), runner, "build", "flink", dir).CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	for _, backend := range []string{"hashmap", "rocksdb"} {
		java := exec.CommandContext(b.Context(), runner, "sql", "flink", dir, backend, "file://"+dir)
		java.Stderr = os.Stderr
		input, err := java.StdinPipe()
		require.NoError(b, err)
		output, err := java.StdoutPipe()
		require.NoError(b, err)
		require.NoError(b, java.Start())
		b.Cleanup(func() { _ = java.Wait() }) // the end of the context has killed it
		all = append(all, &flink{backend, java.Process, input, bufio.NewScanner(output)})
	}
	return all
}

// turn lets the process run during `work`.
func (f *flink) turn(b *testing.B, work func()) {
	f.resume(b)
	work()
	f.pause(b)
}

func (f *flink) resume(b *testing.B) { require.NoError(b, f.process.Signal(syscall.SIGCONT)) }
func (f *flink) pause(b *testing.B)  { require.NoError(b, f.process.Signal(syscall.SIGSTOP)) }

// replaceJob cancels the current job, and starts a script unless that is empty.
func (f *flink) replaceJob(b *testing.B, script string) {
	_, err := fmt.Fprintln(f.input, strings.ReplaceAll(script, "\n", " "))
	require.NoError(b, err)
	if !f.answers.Scan() || f.answers.Text() != "ok" {
		b.Fatalf("Flink answers %q", f.answers.Text())
	}
}
