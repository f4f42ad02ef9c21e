package demo

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"
)

// watchEvery is the polling interval for the output files, and thus the precision of the measured gaps.
const watchEvery = 5 * time.Millisecond

// `line` matches a line that the example prints: time, word and count.
var line = regexp.MustCompile(`^\S+: \((.*),(\d+)\)$`)

// watcher follows the output of all workers. A line counts as progress if it shows a new highest count for its word. A line that is
// printed again after a rollback does not. A watcher is safe for concurrent use.
type watcher struct {
	dir string

	mu      sync.Mutex
	offsets map[string]int64
	rest    map[string][]byte
	highest map[string]int64
	lines   int64
	// `repeated` counts the lines whose count had been printed before.
	repeated int64
	// `grew` records when each file last received a line.
	grew map[string]time.Time
	gaps map[*gap]bool
	err  error
}

// gap measures the interruption after a kill.
type gap struct {
	// `sent` holds the number of times that each word had been sent at the time of the kill.
	sent map[string]int64
	// `longest` is the longest time without progress so far.
	longest time.Duration
	since   time.Time
	// `flows` is closed once a record that was sent after the kill has been printed.
	flows   chan struct{}
	flowing bool
}

func newWatcher(dir string) *watcher {
	return &watcher{
		dir: dir, offsets: map[string]int64{}, rest: map[string][]byte{},
		highest: map[string]int64{}, grew: map[string]time.Time{}, gaps: map[*gap]bool{},
	}
}

// run follows the files until ctx ends.
func (w *watcher) run(ctx context.Context) {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			w.look(time.Now())
		}
	}
}

func (w *watcher) look(now time.Time) {
	files, err := filepath.Glob(filepath.Join(w.dir, "*.out"))
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range files {
		err = errors.Join(err, w.read(f, now))
	}
	if err != nil && w.err == nil {
		w.err = err
	}
}

func (w *watcher) read(path string, now time.Time) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.NewSectionReader(f, w.offsets[path], 1<<62))
	if err != nil {
		return err
	}
	w.offsets[path] += int64(len(raw))
	text := append(w.rest[path], raw...)
	for {
		one, after, ok := bytes.Cut(text, []byte("\n"))
		if !ok {
			w.rest[path] = text
			return nil
		}
		text = after
		w.take(path, string(one), now)
	}
}

// take processes one output line. It leaves malformed lines for the checker to report.
func (w *watcher) take(path, text string, now time.Time) {
	m := line.FindStringSubmatch(text)
	if m == nil {
		return
	}
	n, err := strconv.ParseInt(m[2], 10, 64)
	if err != nil {
		return
	}
	w.lines++
	w.grew[path] = now
	if n <= w.highest[m[1]] {
		w.repeated++
		return
	}
	w.highest[m[1]] = n
	for g := range w.gaps {
		g.progress(m[1], n, now)
	}
}

func (g *gap) progress(word string, n int64, now time.Time) {
	g.longest = max(g.longest, now.Sub(g.since))
	g.since = now
	if n > g.sent[word] && !g.flowing {
		g.flowing = true
		close(g.flows)
	}
}

// `begin` starts a measurement. `at` is the time of the kill, and `sent` holds the counts that had been sent by then.
func (w *watcher) begin(at time.Time, sent map[string]int64) *gap {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := &gap{sent: sent, since: at, flows: make(chan struct{})}
	w.gaps[g] = true
	return g
}

// `end` stops a measurement, and returns the longest time without progress, including the current silence.
func (w *watcher) end(g *gap) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.gaps, g)
	return max(g.longest, time.Since(g.since))
}

// `reached` reports whether every word has been printed with the count that `want` lists for that word.
func (w *watcher) reached(want map[string]int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for word, n := range want {
		if w.highest[word] < n {
			return false
		}
	}
	return true
}

// `newest` returns whichever of the given files received a line most recently, or "" if all are empty.
func (w *watcher) newest(files []string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	newest := ""
	for _, f := range files {
		if at, ok := w.grew[f]; ok && (newest == "" || at.After(w.grew[newest])) {
			newest = f
		}
	}
	return newest
}

// `count` returns the number of lines, and the number of repeated lines among them.
func (w *watcher) count() (lines, repeated int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines, w.repeated
}

func (w *watcher) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
