package machine

import "testing"

func TestTicks_StolenSince(t *testing.T) {
	before := parseTicks("cpu  100 0 50 800 0 0 0 50 7 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n")
	after := parseTicks("cpu  200 0 70 830 0 0 0 100 90 0\n")
	if got := after.StolenSince(before); got != 0.25 {
		t.Errorf("the stolen share is %v, want 0.25", got)
	}
	if got := parseTicks("").StolenSince(parseTicks("")); got != 0 {
		t.Errorf("without /proc/stat the stolen share is %v, want 0", got)
	}
}
