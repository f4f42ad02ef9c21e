package daemon

import (
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// memoryLimit is a hard limit on this process's memory. A process that exceeds it is killed or crashes.
type memoryLimit struct {
	bytes int64 // math.MaxInt64: none
	// `by` names the source of the limit, such as cgroup or RLIMIT_DATA.
	by string
}

// goMemoryVariable is the variable that sets the Go runtime's memory limit.
const goMemoryVariable = "GOMEMLIMIT"

// fitMemory adapts the node's memory settings to the memory limit of the process, and logs the result. It makes the Go runtime
// collect earlier near the limit, and sizes the caches of the state backends as a share of the heap. It leaves explicitly
// configured settings unchanged.
func fitMemory(log *slog.Logger, cfg *Config, cacheSet bool) {
	limit := findMemoryLimit("/")
	if limit.bytes != math.MaxInt64 && os.Getenv(goMemoryVariable) == "" {
		debug.SetMemoryLimit(heapWithin(limit.bytes))
	}
	paceCollections(cfg.memoryBudget())
	if !cacheSet {
		cfg.StateCacheBytes = defaultCache(cfg.StateCacheBytes, cfg.memoryBudget(), debug.SetMemoryLimit(-1))
	}
	log.Info("memory", "limit", mebibytes(limit.bytes), "limited_by", limit.by, "go_limit", mebibytes(debug.SetMemoryLimit(-1)), "budget", mebibytes(cfg.memoryBudget()), "state_cache", mebibytes(cfg.StateCacheBytes))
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
	if machine := machineMemory(); machine > 0 {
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

// findMemoryLimit returns the lowest memory limit that applies to this process. root is "/", except in tests.
func findMemoryLimit(root string) memoryLimit {
	lowest := memoryLimit{math.MaxInt64, "nothing"}
	lower := func(bytes int64, by string) {
		if bytes > 0 && bytes < lowest.bytes {
			lowest = memoryLimit{bytes, by}
		}
	}
	for by, resource := range map[string]int{"RLIMIT_DATA": unix.RLIMIT_DATA, "RLIMIT_AS": unix.RLIMIT_AS} {
		var r unix.Rlimit
		if unix.Getrlimit(resource, &r) == nil && r.Cur < math.MaxInt64 {
			lower(int64(r.Cur), by)
		}
	}
	groups, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return lowest
	}
	// Lines are ID:CONTROLLERS:PATH; version 2 has one without controllers.
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case fields[1] == "":
			cgroupLimits(filepath.Join(root, "sys/fs/cgroup"), fields[2], []string{"memory.max", "memory.high"}, lower)
		case strings.Contains(","+fields[1]+",", ",memory,"):
			cgroupLimits(filepath.Join(root, "sys/fs/cgroup/memory"), fields[2], []string{"memory.limit_in_bytes"}, lower)
		}
	}
	return lowest
}

// cgroupLimits reads the limits of a cgroup and of its ancestors, whose limits also apply. In a container, `group` may be a path on
// the host machine, and then only the root cgroup exists.
func cgroupLimits(mount, group string, files []string, lower func(int64, string)) {
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(mount, group, file))
			if err != nil {
				continue
			}
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n < 1<<60 { // "max", and version 1's largest number, are none
				lower(n, "cgroup")
			}
		}
		if group == "/" {
			return
		}
	}
}
