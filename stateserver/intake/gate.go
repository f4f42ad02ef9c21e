// Package intake reads the requests of clients within a bounded amount of memory. It learns the size of a message before it reads
// the message, and estimates the decoded size before decoding the message. DESIGN.md explains the bounds.
package intake

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// smallBytes is the size up to which a message needs no memory reservation, so that a flood of large requests cannot keep out
	// `holdfast cancel`.
	smallBytes = 16 << 10
	// `copies` is the number of copies of a message that are in memory at once: the bytes as received, the bytes joined into one
	// buffer, and the decoded fields.
	copies = 3
	// maxDepth bounds the nesting of a message. The deepest message of the API has fewer than ten levels.
	maxDepth = 32
	// maxWaiting is the maximum number of requests that may wait for memory. Further requests are refused.
	maxWaiting = 64
	// waitLimit limits how long a request waits for memory.
	waitLimit = 20 * time.Second
	// readLimit bounds how long a message may take to arrive, so that a slow sender cannot hold on to its reserved memory.
	readLimit = 2 * time.Minute
	// largeHeap caps the heap size from which NewGate derives its limits. A larger heap does not raise the limits.
	largeHeap = 2 << 30
)

// Gate limits the memory that a node spends on reading requests. It is safe for concurrent use.
type Gate struct {
	// `bodies` provides memory for the bytes of messages, and is the node's budget. `expansions` provides the additional memory
	// that decoded messages need, up to maxExpansion. A request always takes from `bodies` first, so two requests never wait for
	// each other.
	bodies, expansions pool
	maxExpansion       int64
	// `uploads` counts the streams on which a client sends a savepoint. gRPC buffers a whole window for each such stream.
	uploads    *semaphore.Weighted
	maxUploads int64
	waiting    atomic.Int32
	// `garbage` counts the bytes that were released since the gate last ran the garbage collector. The gate runs the collector when
	// the count reaches maxGarbage.
	garbage    atomic.Int64
	maxGarbage int64
	// waitLimit and readLimit equal the constants with the same names, except in tests.
	waitLimit, readLimit time.Duration
}

// pool is an amount of memory that all requests share.
type pool interface {
	Take(ctx context.Context, n int64) (release func(), err error)
	TryTake(n int64) (release func(), ok bool)
}

// fixedPool is a pool of a fixed size.
type fixedPool struct{ *semaphore.Weighted }

// Take implements pool.
func (p fixedPool) Take(ctx context.Context, n int64) (release func(), err error) {
	return func() { p.Release(n) }, p.Acquire(ctx, n)
}

// TryTake implements pool.
func (p fixedPool) TryTake(n int64) (release func(), ok bool) {
	return func() { p.Release(n) }, p.TryAcquire(n)
}

// budgetPool is the part of a node's budget that is shared by all requests. A request that is larger than the whole pool waits
// until no other request uses the pool.
type budgetPool struct {
	memory *budget.Budget
	room   *semaphore.Weighted
}

// Take implements pool.
func (p budgetPool) Take(ctx context.Context, n int64) (release func(), err error) {
	if err := p.room.Acquire(ctx, p.weight(n)); err != nil {
		return nil, err
	}
	return p.count(n), nil
}

// TryTake implements pool.
func (p budgetPool) TryTake(n int64) (release func(), ok bool) {
	if !p.room.TryAcquire(p.weight(n)) {
		return nil, false
	}
	return p.count(n), true
}

func (p budgetPool) weight(n int64) int64 { return min(n, p.memory.ForRequests()) }

func (p budgetPool) count(n int64) (release func()) {
	p.memory.CountRequest(n)
	return func() {
		p.memory.CountRequest(-n)
		p.room.Release(p.weight(n))
	}
}

// NewGate returns a gate for a node with the given memory budget and a heap of up to heapBytes.
func NewGate(memory *budget.Budget, heapBytes int64) *Gate {
	maxGarbage := heapBytes / 8
	heapBytes = min(heapBytes, largeHeap)
	uploads, maxExpansion := max(heapBytes/(32<<20), 2), min(max(heapBytes/4, 32<<20), 128<<20)
	return &Gate{
		bodies: budgetPool{memory, semaphore.NewWeighted(memory.ForRequests())}, expansions: fixedPool{semaphore.NewWeighted(maxExpansion)}, maxExpansion: maxExpansion,
		uploads: semaphore.NewWeighted(uploads), maxUploads: uploads,
		maxGarbage: maxGarbage, waitLimit: waitLimit, readLimit: readLimit,
	}
}

// checkDecoded refuses a message that would never fit once it is decoded.
func (g *Gate) checkDecoded(size, decoded int64) error {
	if decoded-size <= g.maxExpansion {
		return nil
	}
	return failure.Status(failure.TooLarge(fmt.Sprintf(
		"a message of %d bytes has so many elements that it would take about %d MiB of memory, and this node allows %d MiB; send fewer elements in each message",
		size, decoded>>20, g.maxExpansion>>20)))
}

func overloaded() error {
	return failure.Status(failure.Overloaded("this node is already reading as many large requests as its memory allows; try again, or use " +
		"another node"))
}

// `claim` is the memory that one call has reserved for its current message. It is safe for concurrent use.
type claim struct {
	gate *Gate

	mu sync.Mutex
	// `held` is the number of reserved bytes. The functions in `releases` release those bytes.
	held     int64
	releases []func()
	// `closed` is set when the call has ended. A goroutine of the call may still be reading then.
	closed bool
}

// takeBody reserves memory for a message of the given size. Unless `wait` is set, it fails at once if not enough memory is
// available.
func (c *claim) takeBody(ctx context.Context, size int64, wait bool) error {
	if size <= smallBytes {
		return nil
	}
	return c.take(ctx, c.gate.bodies, copies*size, wait)
}

// takeExpansion waits until it can reserve memory for the decoded form of a message. The message must have passed checkDecoded.
func (c *claim) takeExpansion(ctx context.Context, size, decoded int64) error {
	if decoded-size <= copies*smallBytes {
		return nil
	}
	return c.take(ctx, c.gate.expansions, decoded-size, true)
}

func (c *claim) take(ctx context.Context, from pool, n int64, wait bool) error {
	release, ok := from.TryTake(n)
	if !ok && wait {
		release, ok = c.gate.await(ctx, from, n)
	}
	if !ok {
		return overloaded()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		release()
		return overloaded()
	}
	c.held, c.releases = c.held+n, append(c.releases, release)
	return nil
}

func (g *Gate) await(ctx context.Context, from pool, n int64) (release func(), ok bool) {
	defer g.waiting.Add(-1)
	if g.waiting.Add(1) > maxWaiting {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, g.waitLimit)
	defer cancel()
	release, err := from.Take(ctx, n)
	return release, err == nil
}

// `collect` runs the garbage collector to free the memory of past requests before that memory is reserved again. Large requests
// produce garbage faster than a concurrent collection removes that garbage, and Go's heap limit is only a soft limit.
func (g *Gate) collect(released int64) {
	if g.garbage.Add(released) >= g.maxGarbage {
		g.garbage.Store(0)
		runtime.GC()
	}
}

// `release` releases the memory that is reserved for the current message.
func (c *claim) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == 0 {
		return
	}
	c.gate.collect(c.held)
	for _, release := range c.releases {
		release()
	}
	c.held, c.releases = 0, nil
}

// `close` releases the reserved memory, and prevents further reservations.
func (c *claim) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.release()
}
