package watermark

import (
	"testing"
	"time"
)

// Rule T10.
func TestNewest_TravelsOnceTheInputHasSettled(t *testing.T) {
	s, l := sourceWith(byDefault, 2), NewLeast(None, 1)
	s.told(0, 1000, true, noon)
	s.told(1, 7000, true, noon)
	for _, c := range []struct {
		silence time.Duration
		want    int64
	}{{30 * time.Second, None}, {time.Minute, 7000}} {
		l.Set(0, s.Mark(noon.Add(c.silence)))
		if got := l.Mark().Newest(); got != c.want {
			t.Errorf("after %s the newest timestamp is %d, want %d", c.silence, got, c.want)
		}
	}
}

// Rule T10.
func TestJump_LeavesDataTimeAndEndsWhenTheWatermarkCatchesUp(t *testing.T) {
	var j Jump
	j.To(9000)
	quiet := Mark{Time: 500, Idle: true}.WithDataTime(100)
	wantTimes(t, "at first", j.Apply(quiet, noon), 9000, 100)
	wantTimes(t, "a second later", j.Apply(quiet, noon.Add(time.Second)), 10_000, 100)
	wantTimes(t, "with new records", j.Apply(Mark{Time: 700}, noon.Add(time.Hour)), 10_000, 700)
	wantTimes(t, "past the jump", j.Apply(Mark{Time: 11_000}, noon.Add(time.Hour)), 11_000, 11_000)
	if j.TimeMs() != nil {
		t.Errorf("a checkpoint would still store the jump to %d", *j.TimeMs())
	}
}

// Rule U10.
func TestJoinDataTime_StaysAtTheStreamThatEndsFirst(t *testing.T) {
	l := NewLeast(None, 2)
	l.KeepDataTime(None, time.Minute)
	l.HoldAtEnds()
	l.Set(0, Ended(100).Closed())
	l.Set(1, Mark{Time: 900})
	wantTimes(t, "while one stream runs", l.Mark(), 900, 100)
	l.Set(1, Ended(900).Closed())
	wantTimes(t, "at the end", l.Mark(), End, End)
	if got := l.Mark().JoinDataTime(); got != 100 {
		t.Errorf("the data time of joins is %d, want 100", got)
	}
}
