package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/integration/nexmark/oracle"
	"github.com/holdfast-io/holdfast/internal/machine"
)

// turn is the record of one system running one row once. Its figures cover the second half of the input.
type turn struct {
	// Run is when the driver started. It tells the runs in turns.jsonl apart.
	Run    time.Time `json:"run"`
	Round  int64     `json:"round"`
	Row    string    `json:"row"`
	Events int64     `json:"events"`
	System string    `json:"system"`
	Load   float64   `json:"load"`
	// Stolen is the share of the machine's processor time that its host gave to other machines during the turn.
	Stolen float64 `json:"stolen"`

	Seconds         float64 `json:"seconds,omitempty"`
	ProgramSeconds  float64 `json:"program_core_seconds,omitempty"`
	NodesSeconds    float64 `json:"nodes_core_seconds,omitempty"`
	DatabaseSeconds float64 `json:"database_core_seconds,omitempty"`
	// CompilerSeconds is what a JVM took to compile, where that is left out of ProgramSeconds.
	CompilerSeconds float64 `json:"compiler_core_seconds,omitempty"`
	Files           int     `json:"files,omitempty"`
	// PeakBytes is the sum of the highest resident memory of the program and the nodes, over the whole turn.
	PeakBytes int64 `json:"peak_bytes,omitempty"`
	// Error is set if the turn failed or had a wrong result. It then has no figures.
	Error string `json:"error,omitempty"`
}

func (t turn) perSecond() float64     { return float64(t.Events) / 2 / t.Seconds }
func (t turn) perCoreSecond() float64 { return float64(t.Events) / 2 / t.coreSeconds() }
func (t turn) cores() float64         { return t.coreSeconds() / t.Seconds }
func (t turn) nodesPart() float64     { return t.NodesSeconds / t.coreSeconds() }
func (t turn) databasePart() float64  { return t.DatabaseSeconds / t.coreSeconds() }
func (t turn) files() float64         { return float64(t.Files) }
func (t turn) memory() float64        { return float64(t.PeakBytes) }
func (t turn) coreSeconds() float64   { return t.ProgramSeconds + t.NodesSeconds + t.DatabaseSeconds }

func (t turn) String() string {
	head := fmt.Sprintf("round %d  %-16s %-16s", t.Round, t.Row, t.System)
	var tail string
	switch {
	case t.Error != "":
		return head + "FAILED: " + t.Error
	case t.Row == idle:
		return head + fmt.Sprintf("%9.4f cores", t.cores())
	case t.DatabaseSeconds > 0:
		tail = fmt.Sprintf(", database %2.0f %%", 100*t.databasePart())
	case t.Files > 0:
		tail = fmt.Sprintf(", %d files", t.Files)
	}
	return head + fmt.Sprintf("%9.0f events per core-second, %9.0f per second, nodes %2.0f %%, %5d MiB, %2.0f %% stolen",
		t.perCoreSecond(), t.perSecond(), 100*t.nodesPart(), t.PeakBytes>>20, 100*t.Stolen) + tail
}

// exitUnsupported is the exit code of a program that cannot run its row.
const exitUnsupported = 3

var errUnsupported = errors.New("the system cannot run this row")

// mark is the time and the processor times at one moment of a turn.
type mark struct {
	at                                 time.Time
	program, nodes, database, compiler time.Duration
}

// meter measures the processes of a turn.
type meter struct {
	program, nodes, database []int
	marks                    []mark
	peaks                    peaks
}

func (m *meter) mark() error {
	program, programErr := machine.ProcessorTime(m.program...)
	nodes, nodesErr := machine.ProcessorTime(m.nodes...)
	database, databaseErr := machine.ProcessorTime(m.database...)
	m.marks = append(m.marks, mark{time.Now(), program, nodes, database, machine.CompilerTime(m.program...)})
	m.sample()
	return errors.Join(programErr, nodesErr, databaseErr)
}

func (m *meter) sample() {
	m.peaks.sample(m.program...)
	m.peaks.sample(m.nodes...)
}

// measure runs one turn, and writes its figures into t.
func (b *bench) measure(f *fixtures, s system, r row, t *turn) (err error) {
	ctx, cancel := context.WithTimeoutCause(f.Context(), b.limit, fmt.Errorf("the turn did not end within %v; see -limit", b.limit))
	defer cancel()
	dir, err := os.MkdirTemp(b.scratch, "turn")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.Mkdir(checkpointsIn(dir), 0o755); err != nil {
		return err
	}
	var e endpoints
	if r.ofConnectors() {
		e = startEndpoints(f, r.query, b.inputs[r.input(t.Events)], dir)
	}
	m := &meter{database: e.database, peaks: peaks{}}
	if s.nodes {
		c, startErr := startCluster(ctx, b.bin(s), dir)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, c.stop()) }()
		m.nodes, e.env = c.pids, append(e.env, "HOLDFAST_ADDRESS="+c.addresses)
	}
	if r.query == idle {
		err = rest(ctx, m)
	} else {
		err = b.runProgram(ctx, s, r, t, dir, e, m)
	}
	if err != nil {
		return err
	}
	from, to := m.marks[0], m.marks[1]
	t.Seconds, t.PeakBytes = to.at.Sub(from.at).Seconds(), m.peaks.sum()
	t.ProgramSeconds, t.NodesSeconds = (to.program - from.program).Seconds(), (to.nodes - from.nodes).Seconds()
	t.DatabaseSeconds = (to.database - from.database).Seconds()
	if r.ofConnectors() { // a JVM compiles again for the second job, which a long job would not notice
		t.CompilerSeconds = (to.compiler - from.compiler).Seconds()
		t.ProgramSeconds -= t.CompilerSeconds
	}
	return nil
}

// checkpointsIn returns the directory for checkpoints in the directory of a turn.
func checkpointsIn(dir string) string { return filepath.Join(dir, "checkpoints") }

// rest lets new nodes settle, and then measures them while nothing happens.
func rest(ctx context.Context, m *meter) error {
	for _, wait := range []time.Duration{2 * time.Second, 4 * time.Second} {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := m.mark(); err != nil {
			return err
		}
	}
	return nil
}

// runProgram runs a system's program to its end and checks its result.
func (b *bench) runProgram(ctx context.Context, s system, r row, t *turn, dir string, e endpoints, m *meter) error {
	in := b.inputs[r.input(t.Events)]
	log, err := os.Create(filepath.Join(b.dir, s.name, strings.ReplaceAll(r.String(), ":", "-")+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	// Some systems name their consumer group after the job, so no two turns may have the same name.
	job := fmt.Sprintf("%s-%d", r.query, time.Now().UnixMilli())
	line := b.script("run", s, b.servers, in.topic, r.query, r.backend, "file://"+checkpointsIn(dir), job, strconv.FormatInt(t.Events, 10), strconv.Itoa(r.parallelism))
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, environment(e.env...), log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	m.program = []int{cmd.Process.Pid}
	got, followErr := m.follow(stdout, log)
	switch err := cmd.Wait(); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case cmd.ProcessState.ExitCode() == exitUnsupported:
		return errUnsupported
	case err != nil:
		return fmt.Errorf("%w; see %s", err, log.Name())
	case followErr != nil:
		return followErr
	case e.written != nil:
		got, t.Files = e.written()
	}
	if got != in.expected[r.query] {
		return fmt.Errorf("expected the result %+v, got %+v", in.expected[r.query], got)
	}
	return nil
}

// follow reads a program's output to its end, sets a mark at HALF and at RESULT, and copies all other lines to log.
func (m *meter) follow(stdout io.Reader, log io.Writer) (result oracle.Result, err error) {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(stdout); s.Scan(); {
			lines <- s.Text()
		}
	}()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	var seen []string
	for {
		select {
		case <-tick.C:
			m.sample()
		case line, open := <-lines:
			switch word, numbers, _ := strings.Cut(line, " "); {
			case !open && strings.Join(seen, " ") != "HALF RESULT":
				return result, fmt.Errorf("expected the program to print HALF and then RESULT, got %q", seen)
			case !open:
				return result, err
			case word == "RESULT":
				_, scanErr := fmt.Sscan(numbers, &result.Count, &result.Sum)
				seen, err = append(seen, word), errors.Join(err, m.mark(), scanErr)
			case word == "HALF":
				seen, err = append(seen, word), errors.Join(err, m.mark())
			default:
				fmt.Fprintln(log, line)
			}
		}
	}
}
