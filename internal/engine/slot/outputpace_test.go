package slot

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPace_TheWayToTheNodeIsNoSlowFunction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, seq := pace{room: leastBatch}, uint64(0)
		answersAfter := func(d time.Duration) {
			for range 10 {
				seq++
				p.sent(seq, true)
				time.Sleep(d) // the clock of synctest: it takes no real time
				p.answered(seq, seq)
			}
		}
		answersAfter(300 * time.Millisecond)
		if p.room != edgeBytes {
			t.Errorf("at a distant node a batch has %d bytes, want %d", p.room, edgeBytes)
		}
		answersAfter(time.Second)
		if p.room != leastBatch {
			t.Errorf("before a slow function a batch has %d bytes, want %d", p.room, leastBatch)
		}
	})
}
