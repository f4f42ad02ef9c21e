package machine

import (
	"os"
	"strconv"
	"strings"
)

// Ticks is the processor time of a machine since it started. Stolen is the part of that time that the host of a virtual machine has
// given to other machines. Both are 0 if the system does not report these times.
type Ticks struct{ All, Stolen uint64 }

// ReadTicks returns the present values.
func ReadTicks() Ticks {
	stat, _ := os.ReadFile("/proc/stat") // only Linux has it
	return parseTicks(string(stat))
}

func parseTicks(stat string) (t Ticks) {
	const steal = 8 // later columns repeat time that is already counted
	line, _, _ := strings.Cut(stat, "\n")
	columns := strings.Fields(line)
	if len(columns) <= steal {
		return t
	}
	for _, column := range columns[1 : steal+1] {
		t.Stolen, _ = strconv.ParseUint(column, 10, 64)
		t.All += t.Stolen
	}
	return t
}

// StolenSince returns the share of processor time that was stolen since an earlier reading, from 0 to 1.
func (t Ticks) StolenSince(before Ticks) float64 {
	if t.All <= before.All {
		return 0
	}
	return float64(t.Stolen-before.Stolen) / float64(t.All-before.All)
}
