package garbage

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

// held keeps the memory of a test alive.
var held []byte

func awaitPercent(t *testing.T, want uint64, meanwhile func()) {
	t.Helper()
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for end := time.Now().Add(time.Minute); ; meanwhile() {
		metrics.Read(percent)
		if percent[0].Value.Uint64() == want {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("with %d live bytes GOGC is %d, want %d", len(held), percent[0].Value.Uint64(), want)
		}
	}
}

func TestPace_FollowsAHeapThatGrowsSuddenly(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	Pace(1 << 30)
	awaitPercent(t, 4*usualPercent, func() { held = make([]byte, 1<<20) })
	held = make([]byte, 2*leastGarbage)
	// Pace runs in a cleanup after each collection, and the runtime offers no way to wait for a cleanup.
	pause := func() { time.Sleep(20 * time.Millisecond) }
	for range 3 {
		runtime.GC()
		pause()
	}
	awaitPercent(t, usualPercent, pause)
}

func TestGCPercent_OnlyBusyProcessesWithSmallHeapsGetMoreRoom(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 4 << 20: 400, 24 << 20: 200, 48 << 20: 100, 8 << 30: 100} {
		if got := gcPercent(leastGarbage, live, 1<<20); got != 100 {
			t.Errorf("a quiet process with %d live bytes has GOGC %d, want 100", live, got)
		}
		if got := gcPercent(leastGarbage, live, 1<<30); got != want {
			t.Errorf("with %d live bytes GOGC is %d, want %d", live, got, want)
		}
	}
}

func TestBusyGarbage_GrowsWithPointersWithinTheBudget(t *testing.T) {
	for _, c := range []struct{ scanned, budget, want uint64 }{{1, 4096, 48}, {16, 4096, 128}, {64, 4096, 256}, {64, 170, 48}} {
		if got := busyGarbage(c.scanned<<20, int64(c.budget<<20)) >> 20; got != c.want {
			t.Errorf("%d MiB with pointers and a budget of %d MiB allow %d MiB of garbage, want %d", c.scanned, c.budget, got, c.want)
		}
	}
}

func TestProgramBudget_SparesSmallContainers(t *testing.T) {
	for mib, want := range map[int64]uint64{0: 0, 256: 0, 2047: 0, 2048: 64, 32 << 10: 1024} {
		got := uint64(0)
		if budget := programBudget(mib << 20); budget > 0 {
			got = busyGarbage(1<<40, budget) >> 20
		}
		if got != want {
			t.Errorf("a program with %d MiB may have %d MiB of garbage, want %d", mib, got, want)
		}
	}
}

func TestIsMostlyCache_NeedsALargeHeapWithFewPointers(t *testing.T) {
	for heap, want := range map[[2]uint64]bool{{1 << 30, 100 << 20}: true, {1 << 30, 512 << 20}: false, {100 << 20, 1 << 20}: false} {
		if got := isMostlyCache(heap[0], heap[1]); got != want {
			t.Errorf("isMostlyCache(%d, %d) = %t, want %t", heap[0], heap[1], got, want)
		}
	}
}
