package console

import "time"

// started is the one reading of the wall clock.
var started = time.Now()

// nowMs returns the time since 1970 as the times of the log have it: a clock that is set later moves neither an age nor an expiry.
func nowMs() int64 { return started.Add(time.Since(started)).UnixMilli() }
