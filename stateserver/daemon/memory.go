package daemon

import (
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/garbage"
	"github.com/holdfast-io/holdfast/internal/memlimit"
)

// goMemoryVariable is the variable that sets the Go runtime's memory limit.
const goMemoryVariable = "GOMEMLIMIT"

// fitMemory adapts the node's memory settings to the memory limit of the process, and logs the result. It makes the Go runtime
// collect earlier near the limit, and sizes the caches of the state backends as a share of the heap. It leaves explicitly
// configured settings unchanged.
func fitMemory(log *slog.Logger, cfg *Config, cacheSet bool) {
	limit := memlimit.Find()
	if limit.Bytes != math.MaxInt64 && os.Getenv(goMemoryVariable) == "" {
		debug.SetMemoryLimit(heapWithin(limit.Bytes))
	}
	garbage.Pace(cfg.memoryBudget())
	if !cacheSet {
		cfg.StateCacheBytes = defaultCache(cfg.StateCacheBytes, cfg.memoryBudget(), debug.SetMemoryLimit(-1))
	}
	log.Info("memory", "limit", mebibytes(limit.Bytes), "limited_by", limit.By, "go_limit", mebibytes(debug.SetMemoryLimit(-1)), "budget", mebibytes(cfg.memoryBudget()), "state_cache", mebibytes(cfg.StateCacheBytes))
}

// heapWithin returns the heap size for the given memory limit. It reserves half of a small limit, or 1 GiB of a large one, for
// memory that Go does not count: thread stacks, the runtime's own tables, and allocations during a collection.
func heapWithin(limit int64) int64 { return max(limit/2, limit-1<<30) }

// memoryBudget returns the memory that jobs may use. Unless the user has set a budget, the result is two thirds of the heap. The
// rest is for the Raft log, for connections, and for garbage. Without a limit the heap may grow as far as the memory of the machine
// allows.
func (c Config) memoryBudget() int64 {
	if c.MemoryBudget > 0 {
		return c.MemoryBudget
	}
	heap := debug.SetMemoryLimit(-1)
	if machine := memlimit.Machine(); machine > 0 {
		heap = min(heap, heapWithin(machine))
	}
	return heap / 3 * 2
}

// defaultCache returns the cache size to use if the user has set none. That is the larger of the usual size and a fifth of the
// budget, capped by what the heap allows. Large states need a large cache: the filters and indexes alone take 256 MiB for about 13
// GB of state.
func defaultCache(usual, budget, heap int64) int64 {
	const unknown = math.MaxInt64 / 2 // a budget this large says that the memory of the machine is not known
	if budget < unknown {
		usual = max(usual, budget/5)
	}
	return min(usual, cacheWithin(heap))
}

// cacheWithin returns the largest cache size for the given heap size, which is a quarter of the heap. The heap must also hold the
// data that is being read and written.
func cacheWithin(heap int64) int64 { return max(heap/4, 1<<20) }

func mebibytes(n int64) string {
	if n == math.MaxInt64 {
		return "none"
	}
	return strconv.FormatInt(n>>20, 10) + "MiB"
}
