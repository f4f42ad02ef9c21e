// Package await lets tests wait for a condition. It polls until the condition holds, and fails the test with a description of the
// condition if the timeout expires.
package await

import (
	"os"
	"testing"
	"time"
)

// Pause returns the pause before the next poll. It grows with the time waited so far, because a poll may start a process or query a node,
// and so take the processor from the work that the test is waiting for.
func Pause(waited time.Duration) time.Duration {
	return min(2*time.Millisecond+waited/20, 50*time.Millisecond)
}

// Rest sleeps between two polls of a wait that started at `begin`. The last poll started at `polled`. A costly poll, such as one that
// runs psql, adds to the [Pause], but at most a tenth of the time waited so far.
func Rest(begin, polled time.Time) {
	waited := time.Since(begin)
	time.Sleep(Pause(waited) + min(4*time.Since(polled), waited/10, 200*time.Millisecond))
}

// Patience returns how long a test waits for something that must happen: a minute, or the duration in HOLDFAST_TEST_PATIENCE. It
// only ends tests that hang, so no correct run should come near it.
func Patience() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("HOLDFAST_TEST_PATIENCE")); err == nil && d > 0 {
		return d
	}
	return time.Minute
}

// Until polls until `ok` returns true, for at most `patience`. On timeout it fails the test with a message that names `what`, and
// logs the result of each `instead` function, which describes the actual state.
func Until(t testing.TB, patience time.Duration, what string, ok func() bool, instead ...func() string) {
	t.Helper()
	begin := time.Now()
	for polled := begin; !ok(); polled = time.Now() {
		if time.Since(begin) < patience {
			Rest(begin, polled)
			continue
		}
		for _, f := range instead {
			t.Logf("there is instead: %s", f())
		}
		t.Fatalf("waited %s in vain for %s", patience, what)
	}
}
