//go:build full

package largestate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// programs are the processes of one job, which print into one file.
type programs struct {
	t       *testing.T
	control string
	newest  *harness.Process
}

// event is a line that a program has printed.
type event struct {
	at time.Time
	n  int64
}

func (p *programs) start(path string, env []string, args ...string) {
	open := func(name string) *os.File {
		f, err := os.OpenFile(filepath.Join(p.control, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		require.NoError(p.t, err)
		p.t.Cleanup(func() { f.Close() })
		return f
	}
	process, err := harness.Spawn(harness.Command{Path: path, Args: args, Env: env, Stdout: open("out"), Stderr: open("log")})
	require.NoError(p.t, err)
	p.t.Cleanup(process.Kill)
	p.newest = process
}

func (p *programs) command(name string) {
	require.NoError(p.t, os.WriteFile(filepath.Join(p.control, name), nil, 0o600))
}

func (p *programs) read(name string) string {
	text, err := os.ReadFile(filepath.Join(p.control, name))
	require.NoError(p.t, err)
	return string(text)
}

// events returns the lines of one kind since a time.
func (p *programs) events(kind string, since time.Time) (out []event) {
	for line := range strings.Lines(p.read("out")) {
		var ms, n int64
		if numbers, ok := strings.CutPrefix(line, kind); ok {
			if _, err := fmt.Sscanln(numbers, &ms, &n); err == nil && ms >= since.UnixMilli() {
				out = append(out, event{time.UnixMilli(ms), n})
			}
		}
	}
	return out
}

// await waits for n lines of one kind.
func (p *programs) await(n int, kind string, since time.Time) []event {
	for limit := time.After(*patience); ; {
		if got := p.events(kind, since); len(got) >= n {
			return got[:n]
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-p.newest.Done():
			p.t.Fatalf("the program has ended:\n%s", p.read("log"))
		case <-limit:
			p.t.Fatalf("waited in vain for %d lines %s:\n%s", n, kind, p.read("log"))
		}
	}
}

// pause waits until all subtasks have started again. It returns when the last one did, and how long that was after the last record before.
func (p *programs) pause(subtasks int, since time.Time) (resumed time.Time, pause time.Duration) {
	first, stopped := p.await(subtasks, "FIRST", since), since
	for _, e := range p.events("DONE", since) {
		if e.at.Before(first[0].at) {
			stopped = e.at
		}
	}
	return first[subtasks-1].at, first[subtasks-1].at.Sub(stopped)
}

// rate waits for the end of a window, and returns its records a second.
func (p *programs) rate(from time.Time, window time.Duration) float64 {
	<-time.After(time.Until(from.Add(window)))
	records := int64(0)
	for _, e := range p.events("DONE", from) {
		if e.at.Sub(from) <= window {
			records += e.n
		}
	}
	return float64(records) / window.Seconds()
}
