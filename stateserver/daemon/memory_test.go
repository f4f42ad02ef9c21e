package daemon

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMemory_Limits(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64 // 0: none of a cgroup
	}{
		"version 2":                     {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "536870912\n"}, 512 << 20},
		"version 2, a lower soft limit": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n", "sys/fs/cgroup/memory.high": "268435456\n"}, 256 << 20},
		"version 1":                     {map[string]string{"proc/self/cgroup": "5:cpu:/\n4:hugetlb,memory:/a\n0::/\n", "sys/fs/cgroup/memory/a/memory.limit_in_bytes": "536870912\n"}, 512 << 20},
		"version 1 in a container":      {map[string]string{"proc/self/cgroup": "4:memory:/docker/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n"}, 512 << 20},
		"none of version 1":             {map[string]string{"proc/self/cgroup": "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		"no cgroups":                    {nil, 0},
	} {
		root := t.TempDir()
		for file, text := range c.files {
			file = filepath.Join(root, file)
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		}
		if got := findMemoryLimit(root); c.want != 0 && got != (memoryLimit{c.want, "cgroup"}) || c.want == 0 && got.by == "cgroup" {
			t.Errorf("%s: %+v, want %d", name, got, c.want)
		}
	}
}

// The parts of a limit leave room for what Go does not count.
func TestMemory_Shares(t *testing.T) {
	for limit, want := range map[int64][2]int64{256: {128, 32}, 512: {256, 64}, 3 << 10: {2 << 10, 512}, 64 << 10: {63 << 10, 63 << 8}} {
		heap := heapWithin(limit<<20) >> 20
		if cache := cacheWithin(heap<<20) >> 20; heap != want[0] || cache != want[1] {
			t.Errorf("of %d MiB: %d for Go, %d for the cache, want %v", limit, heap, cache, want)
		}
	}
}

func TestDefaultCache_FollowsTheMachine(t *testing.T) {
	const mib, none = 1 << 20, math.MaxInt64
	for _, c := range []struct{ budget, heap, want int64 }{
		{100 * mib, 160 * mib, 40 * mib},
		{1000 * mib, none, 256 * mib},
		{40_000 * mib, none, 8000 * mib},
		{none / 3 * 2, none, 256 * mib},
	} {
		if got := defaultCache(256*mib, c.budget, c.heap); got != c.want {
			t.Errorf("a budget of %d MiB: %d MiB of cache, want %d", c.budget/mib, got/mib, c.want/mib)
		}
	}
}
