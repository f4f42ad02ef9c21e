package main

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// lookEvery is how often the schedule asks whether another job fits. It starts at most one further job in that time.
const lookEvery = 2 * time.Second

// lanes decides how many jobs run at a time: one for each core, and more while processors are idle. Many scenarios mostly wait,
// but those with constant traffic get slower and slower if they have too little of a core.
type lanes struct {
	least, most int
	// idle and total are the machine's processor times at the last look.
	idle, total uint64
}

// newLanes returns exactly n lanes, or the default for n = 0.
func newLanes(n int) *lanes {
	if n > 0 {
		return &lanes{least: n, most: n}
	}
	cores := min(runtime.NumCPU(), 8)
	return &lanes{least: cores, most: 3 * cores}
}

// hasIdleCore reports whether a good part of a core has been idle since the last call. Only Linux says so.
func (l *lanes) hasIdleCore() bool {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return false
	}
	var user, nice, system, idle, disk, interrupts, softInterrupts, stolen uint64
	if _, err := fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &disk, &interrupts, &softInterrupts, &stolen); err != nil {
		return false
	}
	total := user + nice + system + idle + disk + interrupts + softInterrupts + stolen
	idleCores := float64(idle+disk-l.idle) / float64(total-l.total+1) * float64(runtime.NumCPU())
	l.idle = idle + disk
	l.total = total
	return idleCores > 0.4
}
