package hosting

import (
	"testing"
	"testing/synctest"
	"time"
)

// Rule F20, on a simulated clock.
func TestYielder_PausesOnceForEachCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		y := &yielder{limit: time.Second}
		for _, c := range []struct {
			checkpoint  uint64
			lasts, want time.Duration
		}{{0, time.Hour, 0}, {1, 200 * time.Millisecond, 200 * time.Millisecond}, {2, time.Hour, time.Second}, {2, time.Hour, 0}} {
			began := time.Now()
			y.pending = func() uint64 {
				if time.Since(began) < c.lasts {
					return c.checkpoint
				}
				return 0
			}
			y.yield()
			if time.Since(began) != c.want {
				t.Errorf("%+v: it paused for %s", c, time.Since(began))
			}
		}
	})
}
