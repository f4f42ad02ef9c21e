//go:build full

package sql

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/require"
)

var flinkBackend = flag.String("sql.backend", "hashmap", "Flink's state backend: hashmap or rocksdb")

// flink is a JVM that runs one job after the other. It is stopped while it has no job.
type flink struct {
	*backlog
	dir     string
	process *os.Process
	input   io.Writer
	answers chan string
	// `printed` has the lines of the connector print. It may be read while no job runs.
	printed []string
}

// startFlink starts a JVM that lasts as long as `owner`.
func startFlink(t, owner testing.TB, events *backlog) *flink {
	const runner = "../../nexmark/java/run.sh"
	dir := owner.TempDir()
	if out, err := exec.CommandContext(t.Context(), runner, "build", "flink", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	java := exec.CommandContext(owner.Context(), runner, "sql", "flink", dir, *flinkBackend, "file://"+dir, checkpointInterval())
	java.Stderr = os.Stderr
	input, err := java.StdinPipe()
	require.NoError(t, err)
	output, err := java.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, java.Start())
	owner.Cleanup(func() { _ = java.Wait() }) // the end of the context has killed it
	f := &flink{backlog: events, dir: dir, process: java.Process, input: input, answers: make(chan string, 1)}
	go f.listen(bufio.NewScanner(output))
	return f
}

func needFlink(t testing.TB) {
	if os.Getenv("FLINK_LIB") == "" {
		t.Skip("FLINK_LIB does not name the directory with Flink's jars")
	}
}

func (f *flink) listen(lines *bufio.Scanner) {
	defer close(f.answers)
	for lines.Scan() {
		if answer, ok := strings.CutPrefix(lines.Text(), "ok "); ok {
			f.answers <- answer
		} else {
			f.printed = append(f.printed, lines.Text())
		}
	}
}

func (f *flink) ask(t testing.TB, command string) (c recordCounts) {
	_, err := fmt.Fprintln(f.input, strings.ReplaceAll(command, "\n", " "))
	require.NoError(t, err)
	if _, err := fmt.Sscan(<-f.answers, &c.read, &c.written); err != nil {
		t.Fatalf("Flink has not answered %.40q: %v", command, err)
	}
	return c
}

func (f *flink) pids() []int { return []int{f.process.Pid} }

func (f *flink) start(t testing.TB, q sqlsuite.Query) {
	sink := "WITH ('connector' = 'blackhole')"
	if q.Name == "q10" {
		sink = fmt.Sprintf("PARTITIONED BY (c6, c7) WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = 'file://%s/results')", f.dir)
	}
	f.startInto(t, q, sink)
}

func (f *flink) startInto(t testing.TB, q sqlsuite.Query, sink string) {
	require.NoError(t, f.process.Signal(syscall.SIGCONT))
	source := fmt.Sprintf("'topic' = '%s', 'properties.bootstrap.servers' = '%s', 'properties.group.id' = 'flink'", f.topic, f.kafka.Bootstrap)
	f.ask(t, q.InFlink(source, sink))
}

func (f *flink) checkpoint(t testing.TB) recordCounts { return f.ask(t, "checkpoint") }

func (f *flink) stop(t testing.TB) {
	f.ask(t, "cancel")
	require.NoError(t, f.process.Signal(syscall.SIGSTOP))
}
