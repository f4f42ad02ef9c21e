// Package diskspace keeps the files of jobs from filling the disk of a node, on which the Raft log depends.
//
// A [Guard] knows how much disk space jobs may use, and how much each job is using. Writers ask the Guard before they write, and
// wait if there is no room. The Guard's owner calls [Guard.Measure] regularly and suspends the job that the result names.
package diskspace

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
)

const (
	// sparePercent and evictPercent govern the local copies of checkpoint files. Copies are downloaded only until sparePercent of
	// the allowance is used. An eviction removes copies until the use falls to evictPercent.
	sparePercent, evictPercent = 65, 70
	// warnPercent is the share of the allowance at which the eviction of copies begins. A warning follows if eviction does not free
	// enough space.
	warnPercent = 80
	// stopPercent is the share at which the largest job is stopped. The remaining space lets the other jobs work until that job's
	// files are gone.
	stopPercent = 95
)

// ErrFull says that there is no room for a file.
var ErrFull = errors.New("the disk space for jobs on this node is used up")

// Config describes the directory that a Guard watches.
type Config struct {
	// Dir is the directory that holds the files of jobs. If the name of an entry two levels below Dir begins with a subtask's id
	// and a dash, the entry belongs to that subtask's job.
	Dir string
	// Limit limits the total size of the files below Dir. If Limit is 0, the only limit is the size of the file system.
	Limit int64
	// JobOf returns the job of a subtask, or "". Runs reports whether a job is neither suspended nor ended.
	JobOf func(subtask uint64) string
	Runs  func(job string) bool
	// Evict removes about the given number of bytes of files that are kept only to avoid downloads.
	Evict func(bytes int64)
	// Stopped is closed when the owner stops calling Measure. From then on, writes fail instead of waiting.
	Stopped <-chan struct{}
	// Space returns the size of the file system and its free bytes. If Space is nil, the operating system is asked.
	Space func() (total, free int64, err error)
}

// Guard shares out the disk space of one node. Its methods may be called concurrently, except Measure. The methods for writers do
// nothing on a nil Guard.
type Guard struct {
	cfg Config
	// Due receives a value when a writer wants Measure to be called soon.
	Due chan struct{}

	mu        sync.Mutex
	allowance int64
	// byJob holds the bytes of each job, and under "" the bytes of temporary files and copies. Each value is the last measurement
	// plus the bytes written after that measurement. `since` holds only those newly written bytes.
	byJob, since map[string]int64
	used         int64            // the sum of byJob
	unlinked     int64            // bytes of open files without a name
	waiting      map[*waiter]bool // writers that wait for room
	measured     chan struct{}    // closed by the next measurement
	short        shortage
}

// waiter is a write that waits for room.
type waiter struct {
	job   string
	bytes int64
}

// New returns a guard that allows everything until its first measurement.
func New(cfg Config) *Guard {
	if cfg.Space == nil {
		cfg.Space = func() (int64, int64, error) { return space(cfg.Dir) }
	}
	return &Guard{
		cfg: cfg, Due: make(chan struct{}, 1), allowance: math.MaxInt64,
		byJob: map[string]int64{}, since: map[string]int64{}, waiting: map[*waiter]bool{}, measured: make(chan struct{}),
	}
}

// `share` returns the given percentage of the allowance. The caller holds mu.
func (g *Guard) share(percent int64) int64 { return g.allowance / 100 * percent }

// `add` counts n bytes that the job is about to write. The caller holds mu.
func (g *Guard) add(job string, n int64) {
	before := g.used
	g.byJob[job] += n
	g.since[job] += n
	g.used += n
	if warn := g.share(warnPercent); before <= warn && g.used > warn || g.used > g.share(stopPercent) {
		g.poke()
	}
}

func (g *Guard) stopped() bool {
	select {
	case <-g.cfg.Stopped:
		return true
	default:
		return false
	}
}

func (g *Guard) poke() {
	select {
	case g.Due <- struct{}{}:
	default:
	}
}

// `largest` returns the job with the most bytes among those that `match` accepts, or "". The caller holds mu.
func (g *Guard) largest(match func(job string) bool) (largest string) {
	for job, n := range g.byJob {
		if job != "" && match(job) && (largest == "" || n > g.byJob[largest] || n == g.byJob[largest] && job < largest) {
			largest = job
		}
	}
	return largest
}

func anyJob(string) bool { return true }

// tooMuch reports whether adding n bytes would push the files of jobs, excluding temporary files, past stopPercent of the
// allowance. The caller holds mu.
func (g *Guard) tooMuch(n int64) bool { return g.used-g.byJob[""]+n > g.share(stopPercent) }

// `fits` reports whether a job may write n bytes now. The caller holds mu.
func (g *Guard) fits(job string, n int64) bool {
	return g.used+n <= g.allowance && (!g.tooMuch(n) || g.largest(anyJob) != job)
}

// `await` requests a measurement, and waits until the measurement is done or ctx ends. The caller holds mu, which is released
// during the wait.
func (g *Guard) await(ctx context.Context, w *waiter) {
	measured := g.measured
	g.waiting[w] = true
	g.poke()
	g.mu.Unlock()
	select {
	case <-measured:
	case <-g.cfg.Stopped:
	case <-ctx.Done():
	}
	g.mu.Lock()
	delete(g.waiting, w)
}

// Take waits until a job may write n bytes, and counts those bytes as used. It returns ErrFull if ctx ends first.
func (g *Guard) Take(ctx context.Context, job string, n int) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for !g.fits(job, int64(n)) {
		if ctx.Err() != nil || g.stopped() {
			return ErrFull
		}
		g.await(ctx, &waiter{job, int64(n)})
	}
	g.add(job, int64(n))
	return nil
}

// TakeTemporary counts n bytes of a file that belongs to no job, such as a download for a savepoint. No job can be suspended to
// make room for such a file, so TakeTemporary returns ErrFull if a fresh measurement shows no room.
func (g *Guard) TakeTemporary(ctx context.Context, n int) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	// Wait for up to two measurements. The first one may have begun before this call, and so may have evicted nothing.
	for tries := 0; g.used+int64(n) > g.share(stopPercent); tries++ {
		if tries == 2 {
			return fmt.Errorf("%w: %d MiB of %d MiB in %s; free some space there, or raise state.disk.max-size", ErrFull, g.used>>20, g.allowance>>20, g.cfg.Dir)
		}
		g.await(ctx, &waiter{"", int64(n)})
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	g.add("", int64(n))
	return nil
}

// Spare counts n bytes for an optional local copy of a checkpoint file. It returns false if the space should be left to jobs.
func (g *Guard) Spare(n int64) bool {
	if g == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.used+n > g.share(sparePercent) {
		return false
	}
	g.add("", n)
	return true
}

// Unlinked notes that open, unlinked files have grown by n bytes, or shrunk if n is negative. A measurement cannot find such files.
func (g *Guard) Unlinked(n int64) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unlinked += n
}
