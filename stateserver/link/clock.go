package link

import "time"

// steadyClock provides the time that this node writes into the log. It reads the wall clock once at the start, and then follows the
// monotonic clock. Setting the wall clock therefore affects no decision based on these times (restart delays, failure rates), and
// time never runs backwards.
//
// The drawback is that any error in the wall clock at startup remains in the displayed times.
type steadyClock struct {
	wall  time.Time
	since time.Time // with a monotonic reading
}

func newSteadyClock(wall func() time.Time) steadyClock {
	if wall == nil {
		wall = time.Now
	}
	return steadyClock{wall: wall().Round(0), since: time.Now()}
}

// `now` returns the current time, which is comparable only with other times of the same clock.
func (c steadyClock) now() time.Time { return c.wall.Add(time.Since(c.since)) }
