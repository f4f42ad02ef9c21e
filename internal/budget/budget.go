// Package budget shares the memory of a node among its jobs, so that no job can make the node run out of memory.
//
// Every holder of memory for a job opens an [Account] and keeps the account up to date. There are four kinds of memory:
//
//   - Memory that a job needs, such as its state. When the total exceeds the budget, the job that holds the most must stop. That
//     job's accounts then return an [Excess], and [Budget.Excesses] tells the node to suspend the job.
//   - Caches, which shrink to [Account.Room].
//   - Requests, which wait until they fit into [Budget.ForRequests].
//   - The memory of readers and publishers, which shrinks or waits: see [Buffer].
//
// A nil Budget and a nil Account have no limit. docs/reference/limits.md describes the budget for users.
package budget

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// Use says what memory is needed for. It is shown in messages and metrics.
type Use string

// The uses.
const (
	State         Use = "state"
	LogState      Use = "state in the log"
	WorkingCopies Use = "working copies"
	Answers       Use = "answers"
	Exchange      Use = "records between subtasks"
	BackendCache  Use = "backend caches"
	Requests      Use = "requests"
	Readers       Use = "readers"
	Publishers    Use = "publishers"
	Queries       Use = "rows of queries"
	LargeRecords  Use = "large records"
)

// WarnPercent is the percentage of a budget or quota that may be used before users get a warning.
const WarnPercent = 80

// Budget is the memory that the jobs of one node may use together. It is safe for concurrent use.
type Budget struct {
	node  string
	limit int64
	// `needed` counts the bytes that accounts cannot release, `cached` counts the bytes in caches, and `taken` counts the bytes
	// that requests hold.
	needed, cached, taken atomic.Int64
	// `caches` is the number of open accounts that have called Room.
	caches  atomic.Int64
	found   chan struct{}
	buffers buffers

	mu       sync.Mutex
	accounts map[*Account]struct{}
	excesses []*Excess
}

// New returns a budget of the given size in bytes for the named node.
func New(node string, limit int64) *Budget {
	return &Budget{
		node: node, limit: limit, found: make(chan struct{}, 1), accounts: map[*Account]struct{}{},
		buffers: buffers{turn: make(chan struct{}, 1)},
	}
}

// Limit returns the size of the budget in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// quarter returns a quarter of the budget. Caches, requests and buffers may each use that much in total.
func (b *Budget) quarter() int64 { return max(b.limit/4, 1) }

// Tight reports whether jobs need so much of the budget that buffers should stay small.
func (b *Budget) Tight() bool { return b != nil && b.needed.Load() >= b.limit/100*WarnPercent }

// ForRequests returns how many bytes all requests may hold together.
func (b *Budget) ForRequests() int64 {
	if b == nil {
		return math.MaxInt64
	}
	return b.quarter()
}

// CountRequest records that a request holds the given number of bytes. A negative number releases bytes.
func (b *Budget) CountRequest(bytes int64) {
	if b != nil {
		b.taken.Add(bytes)
	}
}

// Holding is the memory that one job holds for one use. Job is empty for memory that all jobs share.
type Holding struct {
	Job   string
	Use   Use
	Bytes int64
}

// Needed returns how much of the budget is held by memory that cannot be evicted.
func (b *Budget) Needed() int64 { return b.needed.Load() }

// Largest returns the job that needs the most memory, and the number of bytes that this job needs.
func (b *Budget) Largest() (job string, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	byJob := map[string]int64{}
	for a := range b.accounts {
		byJob[a.job] += a.needed.Load()
		if a.job != "" && byJob[a.job] > bytes {
			job, bytes = a.job, byJob[a.job]
		}
	}
	return job, bytes
}

// Holdings lists all holders of memory, including caches, buffers and requests, largest first.
func (b *Budget) Holdings() []Holding {
	sums := map[Holding]int64{{Use: Requests}: b.taken.Load()}
	b.mu.Lock()
	for a := range b.accounts {
		sums[Holding{Job: a.job, Use: a.use}] += a.needed.Load() + a.cached.Load() + a.buffered.Load()
	}
	b.mu.Unlock()
	var all []Holding
	for h, bytes := range sums {
		h.Bytes = bytes
		if bytes > 0 {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, func(x, y Holding) int {
		return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), cmp.Compare(x.Job, y.Job), cmp.Compare(x.Use, y.Use))
	})
	return all
}
