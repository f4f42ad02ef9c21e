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
)

// tick is the number of events after which a program that runs laps prints READ.
const tick = 10_000

// program is the running processes of one system.
type program struct {
	meter   *meter
	log     *os.File
	workers []*exec.Cmd
	stdins  []io.WriteCloser
	// lines has the standard output of all workers. A nil line says that one worker's output has ended.
	lines chan *string
	ended int
}

// lap is one job over the whole input.
type lap struct {
	from, to mark
	// timed is the number of events between the two marks.
	timed  int64
	result oracle.Result
}

// runProgram runs a system's program for as many laps as the turn needs, and checks the result of each.
func (b *bench) runProgram(ctx context.Context, s system, r row, t *turn, dir string, e endpoints, m *meter) error {
	log, err := os.Create(filepath.Join(b.dir, s.name, strings.ReplaceAll(r.String(), ":", "-")+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	running, kill := context.WithCancel(ctx)
	defer kill()
	p := &program{meter: m, log: log, lines: make(chan *string)}
	in := b.inputs[r.input(t.Events)]
	// Some systems name their consumer group after the job, so no two turns may have the same name.
	job := fmt.Sprintf("%s-%d", r.query, time.Now().UnixMilli())
	line := b.script("run", s, b.servers, in.topic, r.query, r.backend, "file://"+checkpointsIn(dir), job, strconv.FormatInt(t.Events, 10), strconv.Itoa(r.parallelism))
	err = p.start(running, s, r, line, dir, e.env)
	if err == nil {
		err = b.runLaps(p, s, r, t, e)
	}
	if err != nil && p.ended == 0 {
		kill()
	}
	exitErr := p.wait()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(exitErr, errUnsupported):
		return errUnsupported
	case exitErr != nil:
		return fmt.Errorf("%w; see %s", errors.Join(err, exitErr), log.Name())
	}
	return err
}

// runLaps warms the program up, and then times laps until they add up to the flag -steady. A program that cannot repeat its job has one
// lap, which is timed from its start or from its middle.
func (b *bench) runLaps(p *program, s system, r row, t *turn, e endpoints) error {
	repeats := s.laps && !r.ofConnectors() && b.steady > 0
	untimed := t.Events / 2
	switch {
	case repeats:
		untimed = t.Events / 10
	case s.timesWholeJobs(r):
		untimed = 0
	}
	expected := b.inputs[r.input(t.Events)].expected[r.query]
	began := time.Now()
	warm := !repeats
	for {
		l, err := p.follow(t.Events, untimed)
		if err != nil {
			return err
		}
		if e.written != nil {
			l.result, t.Files = e.written()
		}
		if l.result != expected {
			return fmt.Errorf("expected the result %+v, got %+v", expected, l.result)
		}
		if warm {
			t.add(l.from, l.to, l.timed)
		}
		if !repeats || t.Seconds >= b.steady.Seconds() {
			return nil
		}
		warm = !s.jvm || time.Since(began) >= b.steady
		for _, stdin := range p.stdins {
			if _, err := io.WriteString(stdin, "\n"); err != nil {
				return fmt.Errorf("ask the program for another lap: %w", err)
			}
		}
	}
}

// start starts the workers. A system without nodes is one process, and learns from NEXMARK_WORKERS how many workers to run in that process.
func (p *program) start(ctx context.Context, s system, r row, line []string, dir string, env []string) error {
	processes := 1
	if r.twoWorkers {
		env = append(env, "NEXMARK_WORKERS=2", "HOLDFAST_TASK_SLOTS="+strconv.Itoa(r.parallelism))
		if s.nodes {
			processes = 2
		}
	}
	for range processes {
		cmd := exec.CommandContext(ctx, line[0], line[1:]...)
		cmd.Dir = dir
		cmd.Env = environment(env...)
		cmd.Stderr = p.log
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		stdin, err := cmd.StdinPipe()
		if err != nil {
			return err
		}
		stdout, err := cmd.StdoutPipe()
		if err != nil {
			return err
		}
		if err := cmd.Start(); err != nil {
			return err
		}
		p.workers = append(p.workers, cmd)
		p.stdins = append(p.stdins, stdin)
		p.meter.program = append(p.meter.program, cmd.Process.Pid)
		go p.read(stdout)
	}
	return nil
}

func (p *program) read(stdout io.Reader) {
	for s := bufio.NewScanner(stdout); s.Scan(); {
		p.lines <- new(s.Text())
	}
	p.lines <- nil
}

// follow reads the output of one lap. The timed part starts at START or HALF, or when the workers have read the untimed events, and ends
// when each worker has printed RESULT. All other lines go to the log.
func (p *program) follow(events, untimed int64) (l lap, err error) {
	sample := time.NewTicker(250 * time.Millisecond)
	defer sample.Stop()
	var read int64
	for results := 0; results < len(p.workers); {
		var line *string
		select {
		case <-sample.C:
			p.meter.sample()
			continue
		case line = <-p.lines:
		}
		if line == nil {
			p.ended++
			return l, errors.New("the program ended before it printed RESULT")
		}
		word, numbers, _ := strings.Cut(*line, " ")
		switch word {
		case "START":
		case "HALF":
			read = events / 2
		case "READ":
			read += tick
		case "RESULT":
			var part oracle.Result
			if _, err := fmt.Sscan(numbers, &part.Count, &part.Sum); err != nil {
				return l, fmt.Errorf("expected a count and a sum after RESULT, got %q", numbers)
			}
			l.result.Count += part.Count
			l.result.Sum += part.Sum
			results++
			continue
		default:
			fmt.Fprintln(p.log, *line)
			continue
		}
		if l.timed == 0 && read >= untimed {
			l.timed = events - read
			if l.from, err = p.meter.mark(); err != nil {
				return l, err
			}
		}
	}
	if l.timed <= 0 {
		return l, errors.New("the program printed RESULT, but not START, HALF or enough lines READ before it")
	}
	l.to, err = p.meter.mark()
	return l, err
}

// wait tells the workers that there is no further lap, and waits until they have exited.
func (p *program) wait() (err error) {
	for _, stdin := range p.stdins {
		_ = stdin.Close() // a worker that has exited has closed it already
	}
	for p.ended < len(p.workers) {
		if line := <-p.lines; line == nil {
			p.ended++
		} else {
			fmt.Fprintln(p.log, *line)
		}
	}
	for _, cmd := range p.workers {
		exitErr := cmd.Wait()
		if cmd.ProcessState.ExitCode() == exitUnsupported {
			exitErr = errUnsupported
		}
		err = errors.Join(err, exitErr)
	}
	return err
}
