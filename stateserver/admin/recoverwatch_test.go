package admin

import (
	"testing"
	"time"
)

func TestWatchTime_SuitsTheInterval(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		gap, age time.Duration
		behind   bool
		want     time.Duration
	}{
		"just after a loss":            {6 * s, 2 * s, false, 4 * s},
		"long after a loss":            {6 * s, time.Hour, false, 0},
		"rare checkpoints":             {time.Hour, s, false, 0},
		"behind, with a long interval": {65 * s, 5 * s, true, time.Minute},
		"behind, with a slow clock":    {6 * s, time.Hour, true, gapSlack},
		"behind, with a fast clock":    {6 * s, -time.Hour, true, 6 * s},
	} {
		if got := watchTime(c.gap, c.age, c.behind); got != c.want {
			t.Errorf("%s: the watch lasts %s, want %s", name, got, c.want)
		}
	}
}
