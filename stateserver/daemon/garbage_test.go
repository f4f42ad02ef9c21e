package daemon

import "testing"

func TestGCPercent_OnlyBusyNodesWithSmallHeapsGetMoreRoom(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 4 << 20: 400, 24 << 20: 200, 48 << 20: 100, 8 << 30: 100} {
		if got := gcPercent(live, 1<<20); got != 100 {
			t.Errorf("a quiet node with %d live bytes has GOGC %d, want 100", live, got)
		}
		if got := gcPercent(live, 1<<30); got != want {
			t.Errorf("with %d live bytes GOGC is %d, want %d", live, got, want)
		}
	}
}
