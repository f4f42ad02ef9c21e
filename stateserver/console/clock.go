package console

import "time"

// `started` is the time of startup. The wall clock is read only this once.
var started = time.Now()

// nowMs returns the time in ms since 1970. Like the times in the log, it follows the monotonic clock, so that setting the wall
// clock does not affect ages or expiry times.
func nowMs() int64 { return started.Add(time.Since(started)).UnixMilli() }
