package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// runner starts the processes of jobs and set-ups, and keeps their logs.
type runner struct {
	flags testFlags
	logs  string
	// scratch is a directory for test binaries and the data of servers.
	scratch string
	// packages are compiled before the first test.
	packages []string
	started  atomic.Int32

	mu sync.Mutex
	// addresses has the variable that each server has set, by the name of its set-up.
	addresses map[string]string
	stops     []string
}

func newRunner(flags testFlags) (*runner, error) {
	r := &runner{flags: flags, logs: "build/suite", addresses: map[string]string{}}
	if err := os.MkdirAll(r.logs, 0o755); err != nil {
		return nil, err
	}
	var err error
	r.logs, err = os.MkdirTemp(r.logs, time.Now().Format("2006-01-02-150405-"))
	if err != nil {
		return nil, err
	}
	r.scratch, err = os.MkdirTemp("", "holdfast-suite-")
	return r, err
}

func (r *runner) runJob(ctx context.Context, j *job) result {
	res := result{title: j.String(), heading: j.group.name}
	args := j.args(r.flags)
	if j.group.command != "" {
		// Checks in the background need no timely turn on a core, and tests with clusters do.
		if j.group.background {
			args = append([]string{"nice"}, args...)
		}
		r.execute(ctx, &res, process{args: args, env: r.env(j.group), limit: j.limit()}, nil)
		if len(res.failures) == 0 {
			res.passed = 1
		}
	} else {
		// Go's own limit comes first, because it prints the goroutines. It does not include compiling.
		p := process{args: append(args, j.keepBinary(r.scratch)...), env: r.env(j.group), limit: j.limit() + defaultLimit}
		r.execute(ctx, &res, p, func(events io.Reader, log io.Writer) { res.judge(j, readEvents(events, log)) })
	}
	if len(j.entries) == 1 && len(res.failures) == 0 {
		res.costs = map[string]cost{j.entries[0].key(): {res.wall.Seconds(), res.cpu.Seconds()}}
	}
	return res
}

func (r *runner) env(g *group) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	env := append([]string{"HOLDFAST_TEST_INVARIANTS=1", "HOLDFAST_TEST_BUILT=" + r.scratch}, g.env...)
	for _, name := range g.needs {
		env = append(env, setUps[name].env...)
		if address := r.addresses[name]; address != "" {
			env = append(env, address)
		}
	}
	top, _ := os.Getwd() // main has read files relative to it
	for i := range env {
		env[i] = strings.ReplaceAll(env[i], "$PWD", top)
	}
	return env
}

func (r *runner) runSetUp(ctx context.Context, name string) result {
	s := setUps[name]
	res := result{title: "set-up: " + name, heading: "set-up"}
	if s.address != "" && os.Getenv(s.address) != "" {
		return res // the caller has a server
	}
	r.mu.Lock()
	if s.stop != "" {
		r.stops = append(r.stops, s.stop)
	}
	r.mu.Unlock()
	var printed bytes.Buffer
	env := []string{"SCRATCH=" + r.scratch, "GO_TAGS=" + fullTag, "GO_PACKAGES=" + strings.Join(r.packages, " ")}
	p := process{args: []string{"bash", "-euo", "pipefail", "-c", s.command}, env: env, limit: 45 * time.Minute}
	r.execute(ctx, &res, p, func(stdout io.Reader, log io.Writer) {
		_, _ = io.Copy(io.MultiWriter(&printed, log), stdout) // a server without an address fails its tests
	})
	if s.address != "" {
		r.mu.Lock()
		r.addresses[name] = s.address + "=" + strings.TrimSpace(printed.String())
		r.mu.Unlock()
	}
	return res
}

// close ends the servers that set-ups have started, and removes their data.
func (r *runner) close() {
	defer os.RemoveAll(r.scratch) //nolint:errcheck // what is left is in the temporary directory
	for _, command := range r.stops {
		p := process{args: []string{"bash", "-c", command}, env: []string{"SCRATCH=" + r.scratch}, limit: time.Minute}
		if _, err := p.run(context.Background()); err != nil {
			fmt.Fprintf(os.Stderr, "suite: %s: %v\n", command, err)
		}
	}
}

// execute runs the process with a log of its own. If read is given, it gets the standard output.
// A process that fails is a failure of the result, unless read has found a more specific one.
func (r *runner) execute(ctx context.Context, res *result, p process, read func(stdout io.Reader, log io.Writer)) {
	res.log = filepath.Join(r.logs, fmt.Sprintf("%03d-%s.log", r.started.Add(1), strings.ReplaceAll(res.heading, " ", "-")))
	file, err := os.Create(res.log)
	if err != nil {
		res.failures = append(res.failures, failure{name: res.title + ": " + err.Error()})
		return
	}
	defer file.Close()
	fmt.Fprintln(file, "$", strings.Join(slices.Concat(p.env, p.args), " "))
	var log io.Writer = file
	if r.flags.verbose {
		log = io.MultiWriter(file, os.Stdout)
	}
	p.stdout = log
	p.stderr = log
	from, to := io.Pipe()
	var reading sync.WaitGroup
	if read != nil {
		p.stdout = to
		reading.Go(func() { read(from, log) })
	}
	start := time.Now()
	res.cpu, err = p.run(ctx)
	res.wall = time.Since(start)
	_ = to.Close() // closing a pipe never fails
	reading.Wait()
	if err != nil && len(res.failures) == 0 {
		text, _ := os.ReadFile(res.log) // the failure stands without it
		res.failures = append(res.failures, failure{res.title + ": " + err.Error(), slices.Collect(strings.Lines(string(text)))})
	}
}
