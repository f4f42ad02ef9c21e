package daemon

import (
	"math"
	"testing"
)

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
