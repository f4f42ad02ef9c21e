package provisional

import "testing"

func TestEarlyInterval_ReadingGrowsWithTheInputs(t *testing.T) {
	if got := earlyInterval(10, inputsPerSecond-1); got != 10 {
		t.Errorf("few inputs change the interval to %d ms", got)
	}
	const perMs = 10 // inputs that arrive
	for _, inputs := range []int{100_000, 1_000_000, 10_000_000} {
		read := 0
		for now := int64(0); now*perMs < int64(inputs); now += earlyInterval(1000, int(now*perMs)) {
			read += int(now * perMs)
		}
		if read > 3*inputs {
			t.Errorf("the early results of %d inputs read %d", inputs, read)
		}
	}
}
