// Package garbage lets a busy process collect its garbage less often.
package garbage

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/memlimit"
)

const (
	// leastGarbage is the minimum number of bytes that a busy process allocates between two garbage collections. By default Go collects
	// whenever the heap has doubled. On a node that only forwards records, the heap is so small that this happens dozens of times a
	// second.
	leastGarbage = 48 << 20
	// A collection takes longer the more of the heap has pointers. A busy process therefore allocates garbagePerScanned bytes for each
	// such byte, up to one part in budgetParts of its memory budget.
	garbagePerScanned, budgetParts = 8, 16
	// busyRate is how many bytes a second a process must allocate to count as busy.
	busyRate = 64 << 20
	// usualPercent is Go's default for GOGC.
	usualPercent = 100
	// cachePercent is the value of GOGC for a heap above leastCacheHeap that is mostly cache.
	cachePercent, leastCacheHeap = 60, 640 << 20
	// leastForProgram is the memory below which a user's program keeps Go's own pace.
	leastForProgram = 2 << 30
)

// PaceProgram is like Pace, for a user's program, but never collects earlier than Go would. Only its first call has an effect.
func PaceProgram() { paceProgram() }

var paceProgram = sync.OnceFunc(func() {
	if budget := programBudget(min(memlimit.Find().Bytes, memlimit.Machine(), debug.SetMemoryLimit(-1))); budget > 0 {
		pace(budget, false)
	}
})

// programBudget returns the budget of a program that may use the given memory, or 0 if it has none to spare. The program's garbage then
// grows by at most a thirty-second of that memory.
func programBudget(memory int64) int64 {
	if memory < leastForProgram {
		return 0
	}
	return memory / 2
}

// Pace adjusts GOGC to the load for the life of the process, unless the user has set GOGC. It stops once other code changes that setting.
// A memory limit takes precedence.
func Pace(budget int64) { pace(budget, true) }

// `pace` collects earlier than Go would only if savesMemory is set.
func pace(budget int64, savesMemory bool) {
	if os.Getenv("GOGC") != "" {
		return
	}
	since, before, rate := time.Now(), uint64(0), 0.0
	var adjust func(percent int)
	// GOGC is a share of the live heap, which may double from one collection to the next. It is therefore chosen again after each.
	adjust = func(percent int) {
		heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/gogc:percent"}}
		metrics.Read(heap)
		if heap[3].Value.Uint64() != uint64(percent) {
			return
		}
		live, allocated, scanned := heap[0].Value.Uint64(), heap[1].Value.Uint64(), heap[2].Value.Uint64()
		if took := time.Since(since); took >= time.Second {
			rate = float64(allocated-before) / took.Seconds()
			since, before = time.Now(), allocated
		}
		next := gcPercent(busyGarbage(scanned, budget), live, rate)
		if savesMemory && isMostlyCache(live, scanned) {
			next = cachePercent
		}
		if next != percent {
			debug.SetGCPercent(next)
		}
		runtime.AddCleanup(new(*byte), adjust, next) // runs after the next collection
	}
	adjust(usualPercent)
}

// isMostlyCache reports whether a heap is large, but has so few pointers that collecting it is cheap. Doubling such a heap only wastes memory.
func isMostlyCache(live, scanned uint64) bool { return live > leastCacheHeap && scanned < live/4 }

// busyGarbage returns how many bytes a busy process allocates between two collections, if so many bytes of its heap have pointers.
func busyGarbage(scanned uint64, budget int64) uint64 {
	return max(min(garbagePerScanned*scanned, uint64(budget/budgetParts)), leastGarbage)
}

// gcPercent returns the value of GOGC for a heap with the given live bytes, in a process that allocates the given number of bytes
// per second.
func gcPercent(garbage, live uint64, rate float64) int {
	if rate < busyRate {
		return usualPercent
	}
	return int(min(max(100*garbage/max(live, 1), usualPercent), 4*usualPercent))
}
