package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Family returns the given processes and all their descendants.
func Family(pids ...int) []int {
	for i := 0; i < len(pids); i++ {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pids[i])) // the pattern is valid
		for _, list := range lists {
			raw, _ := os.ReadFile(list) // a thread that has ended has no children
			for word := range strings.FieldsSeq(string(raw)) {
				if pid, err := strconv.Atoi(word); err == nil {
					pids = append(pids[:len(pids):len(pids)], pid)
				}
			}
		}
	}
	return pids
}

// ProcessorTime returns the user and system time that the processes and their descendants have taken so far, including descendants
// that have ended. A process that has ended counts until it has been reaped by its parent.
func ProcessorTime(pids ...int) (sum time.Duration, err error) {
	for i, pid := range Family(pids...) {
		taken, err := processorTimeOf(pid)
		if err != nil && i < len(pids) {
			return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		sum += taken
	}
	return sum, nil
}

func processorTimeOf(pid int) (time.Duration, error) {
	// This is the clock of clock_getcpuclockid(3). The ticks of /proc are too coarse for idle nodes.
	var own unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &own); err != nil {
		return 0, err
	}
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	children, err := statTimes(raw, childrenTimes)
	return time.Duration(own.Nano()) + children, err
}

// PeakMemory returns the highest resident memory of a process in bytes, or 0 if the process has ended.
func PeakMemory(pid int) int64 {
	kb, _, _ := strings.Cut(Field(fmt.Sprintf("/proc/%d/status", pid), "VmHWM"), " ")
	n, _ := strconv.ParseInt(kb, 10, 64)
	return n << 10
}

// In a /proc stat file, the user and system times are at these indexes after the command's name: first the process's own times,
// then the times of the children that the process has waited for.
const ownTimes, childrenTimes = 11, 13

// statTimes adds the user and system times that start at `index`. The file stores the times in ticks of 10 ms.
func statTimes(raw []byte, index int) (time.Duration, error) {
	fields := strings.Fields(string(raw[strings.LastIndexByte(string(raw), ')')+1:]))
	var user, system int64
	if _, err := fmt.Sscan(fields[index]+" "+fields[index+1], &user, &system); err != nil {
		return 0, err
	}
	return time.Duration(user+system) * 10 * time.Millisecond, nil
}

// CompilerTime returns the processor time that the compiler threads of the given JVMs have used.
func CompilerTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
		for _, thread := range threads {
			if raw, _ := os.ReadFile(thread); strings.Contains(string(raw), " CompilerThre)") { // a thread may have ended
				taken, _ := statTimes(raw, ownTimes)
				sum += taken
			}
		}
	}
	return sum
}
