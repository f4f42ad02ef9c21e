package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// entrant is one system in one row, with its processes. If the program repeats its job, the processes stay for all rounds, and so
// start and warm up only once. Otherwise each turn has its own.
type entrant struct {
	bench  *bench
	system system
	row    row
	events int64
	// out is set after a turn that failed or was refused. A further turn would probably use up its time limit.
	out bool

	// dir is empty while the entrant is closed.
	dir       string
	endpoints endpoints
	cleanups  []func()
	meter     *meter
	cluster   *cluster
	program   *program
}

func (e *entrant) subject() subject {
	if e.row.query == idle {
		return subject{idle, 0, e.system.name}
	}
	return subject{e.row.String(), e.events, e.system.name}
}

func (e *entrant) input() *input { return e.bench.inputs[e.row.input(e.events)] }

func (e *entrant) repeats() bool {
	if e.row.ofConnectors() {
		return e.system.jvm
	}
	return e.system.laps && e.bench.steady > 0
}

// measure runs one turn, and writes its figures into t.
func (e *entrant) measure(f *fixtures, t *turn) (err error) {
	limit := e.bench.limit
	ctx, cancel := context.WithTimeoutCause(f.Context(), limit, fmt.Errorf("the turn did not end within %v; see -limit", limit))
	defer cancel()
	defer func() {
		if err != nil || !e.repeats() {
			err = errors.Join(err, e.close())
		}
	}()
	if e.dir == "" {
		if err := e.open(ctx, f); err != nil {
			return err
		}
	}
	switch {
	case e.row.query == idle:
		err = rest(ctx, e.meter, t)
	case e.repeats():
		err = e.runLaps(ctx, f, t)
	case e.system.timesWholeJobs(e.row):
		return e.runWholeJobs(ctx, f, t)
	default:
		err = e.runJob(ctx, f, t, e.dir, e.events/2)
	}
	t.PeakBytes = e.meter.peaks.sum()
	return err
}

// open starts the servers that the program needs.
func (e *entrant) open(ctx context.Context, f *fixtures) (err error) {
	if e.dir, err = os.MkdirTemp(e.bench.scratch, "entrant"); err != nil {
		return err
	}
	if err := os.Mkdir(checkpointsIn(e.dir), 0o755); err != nil {
		return err
	}
	e.endpoints = endpoints{}
	if e.row.ofConnectors() {
		e.endpoints = startEndpoints(f, e.row.query, e.input(), e.dir)
		e.cleanups = f.keep()
	}
	e.meter = &meter{database: e.endpoints.database, peaks: peaks{}}
	if !e.system.nodes {
		return nil
	}
	if e.cluster, err = startCluster(ctx, e.bench.bin(e.system), e.dir); err != nil {
		return err
	}
	e.meter.nodes = e.cluster.pids
	e.endpoints.env = append(e.endpoints.env, "HOLDFAST_ADDRESS="+e.cluster.addresses)
	return nil
}

// close ends the entrant's processes, if it has any, and removes their files.
func (e *entrant) close() error {
	err := e.stopProgram()
	if e.cluster != nil {
		err = errors.Join(err, e.cluster.stop())
		e.cluster = nil
	}
	cleanUp(e.cleanups)
	e.cleanups = nil
	err = errors.Join(err, os.RemoveAll(e.dir))
	e.dir = ""
	return err
}

// runLaps times laps until they add up to the flag -steady. A query over orders has one lap in a turn, as in the other systems.
func (e *entrant) runLaps(ctx context.Context, f *fixtures, t *turn) error {
	if e.program == nil {
		if err := e.warmUp(ctx, f); err != nil {
			return err
		}
	}
	if e.row.ofConnectors() {
		return e.runLap(ctx, f, t, 0)
	}
	for t.Seconds < e.bench.steady.Seconds() {
		if err := e.runLap(ctx, f, t, e.events/10); err != nil {
			return err
		}
	}
	return nil
}

// warmUp starts the program, and runs laps that do not count: one, or for a JVM as many as the flag -warm-up needs.
func (e *entrant) warmUp(ctx context.Context, f *fixtures) error {
	if err := e.startProgram(e.dir); err != nil {
		return err
	}
	var warm turn
	for warm.Laps == 0 || e.system.jvm && warm.Seconds < e.bench.warmUp.Seconds() {
		if err := e.runLap(ctx, f, &warm, 0); err != nil {
			return err
		}
	}
	return nil
}

// runWholeJobs starts the program again and again, each time without state, until its jobs add up to the flag -steady.
func (e *entrant) runWholeJobs(ctx context.Context, f *fixtures, t *turn) error {
	for t.Laps == 0 || t.Seconds < e.bench.steady.Seconds() {
		dir := filepath.Join(checkpointsIn(e.dir), fmt.Sprint("lap-", t.Laps)) // the nodes may write only there
		if err := os.MkdirAll(checkpointsIn(dir), 0o755); err != nil {
			return err
		}
		e.meter.program, e.meter.peaks = nil, peaks{}
		if err := e.runJob(ctx, f, t, dir, 0); err != nil {
			return err
		}
		t.PeakBytes = max(t.PeakBytes, e.meter.peaks.sum())
	}
	return nil
}

// runJob runs the program for a single lap.
func (e *entrant) runJob(ctx context.Context, f *fixtures, t *turn, dir string, untimed int64) error {
	if err := e.startProgram(dir); err != nil {
		return err
	}
	if err := e.runLap(ctx, f, t, untimed); err != nil {
		return err
	}
	return e.stopProgram()
}

// runLap runs one job, checks its result, and adds the part after the untimed events to t.
func (e *entrant) runLap(ctx context.Context, f *fixtures, t *turn, untimed int64) error {
	l, err := e.program.nextLap(ctx, e.events, untimed)
	if err != nil {
		return err
	}
	if e.endpoints.written != nil {
		l.result, t.Files = e.endpoints.written(f)
	}
	expected := e.input().expected[e.row.query]
	if e.row.ofConnectors() && !e.repeats() { // the result includes the job with which the program has warmed up
		expected.Count *= 2
		expected.Sum *= 2
	}
	if l.result != expected {
		return fmt.Errorf("expected the result %+v, got %+v", expected, l.result)
	}
	t.add(l.from, l.to, l.timed)
	return nil
}

// startProgram starts the system's program in dir. The program begins its first lap at once.
func (e *entrant) startProgram(dir string) error {
	b, r := e.bench, e.row
	log, err := os.Create(filepath.Join(b.dir, e.system.name, strings.ReplaceAll(r.String(), ":", "-")+".log"))
	if err != nil {
		return err
	}
	// Some systems name their consumer group after the job, so no two programs may have the same name.
	job := fmt.Sprintf("%s-%d", r.query, time.Now().UnixMilli())
	line := b.script("run", e.system, b.servers, e.input().topic, r.query, r.backend, "file://"+checkpointsIn(dir), job,
		fmt.Sprint(e.events), fmt.Sprint(r.parallelism))
	running, kill := context.WithCancel(context.Background())
	e.program = &program{meter: e.meter, log: log, kill: kill, lines: make(chan *string)}
	return e.program.start(running, e.system, r, line, dir, e.endpoints.env)
}

func (e *entrant) stopProgram() error {
	p := e.program
	if p == nil {
		return nil
	}
	e.program = nil
	return p.stop()
}
