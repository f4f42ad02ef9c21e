//go:build linux || darwin

package memlimit

import (
	"math"

	"golang.org/x/sys/unix"
)

// resourceLimits reads the limits that setrlimit sets.
func resourceLimits(lower func(int64, string)) {
	for by, resource := range map[string]int{"RLIMIT_DATA": unix.RLIMIT_DATA, "RLIMIT_AS": unix.RLIMIT_AS} {
		var r unix.Rlimit
		if unix.Getrlimit(resource, &r) == nil && r.Cur < math.MaxInt64 {
			lower(int64(r.Cur), by)
		}
	}
}
