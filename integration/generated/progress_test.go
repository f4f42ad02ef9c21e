//go:build full

package generated

import (
	"fmt"
	"testing"
	"time"
)

func TestProgress_OnlyNewStatesExtendAWait(t *testing.T) {
	const patience = 10
	for name, c := range map[string]struct {
		state func(second int) int
		want  int
	}{
		"stalled":      {func(int) int { return 0 }, patience},
		"slow":         {func(second int) int { return min(second/8, 3) }, 24 + patience},
		"restart loop": {func(second int) int { return second % 3 }, 2 + patience},
		"endless":      {func(second int) int { return second }, longestWait * patience},
	} {
		var p progress
		second := 0
		for ; p.keepsWaiting(time.Unix(int64(second), 0), time.Unix(0, 0), patience*time.Second); second++ {
			p.note(time.Unix(int64(second), 0), fmt.Sprint(c.state(second)))
		}
		if second != c.want {
			t.Errorf("%s: the wait ends at second %d, want %d", name, second, c.want)
		}
	}
}
