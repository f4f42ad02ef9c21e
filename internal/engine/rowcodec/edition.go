package rowcodec

import "sync/atomic"

// jobsOf030 counts the jobs of this process that keep the behaviour of release 0.3.0. Deserializers are plain functions, which do
// not know their job.
var jobsOf030 atomic.Int32

// ReadAs030 makes the process read rows as release 0.3.0 did, until `end` is called: names match as in encoding/json, and a long
// integer without a type is a float64.
func ReadAs030() (end func()) {
	jobsOf030.Add(1)
	return func() { jobsOf030.Add(-1) }
}

func readsAs030() bool { return jobsOf030.Load() > 0 }
