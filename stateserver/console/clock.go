package console

import "time"

// started is the only reading of the wall clock.
var started = time.Now()

// nowMs returns the time in ms since 1970. Like the times in the log, it follows the monotonic clock, so that setting the wall
// clock changes no age or expiry.
func nowMs() int64 { return started.Add(time.Since(started)).UnixMilli() }
