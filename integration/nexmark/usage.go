package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// family returns the given processes and all their descendants.
func family(pids ...int) []int {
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

// processorTime returns the user and system time that the processes and their descendants have taken so far, including
// descendants that have ended. A process that has ended counts until its parent has waited for it.
func processorTime(pids ...int) (sum time.Duration, err error) {
	for i, pid := range family(pids...) {
		taken, err := processorTimeOf(pid)
		if err != nil && i < len(pids) {
			return 0, fmt.Errorf("read the processor time of process %d: %w", pid, err)
		}
		if err != nil { // its time has moved to its parent, which was read before that
			return processorTime(pids...)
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

// A file stat has user and system times at these indexes after the command's name: its own, and those of children that were waited for.
const ownTimes, childrenTimes = 11, 13

// statTimes adds the two times at an index, which are in ticks of 10 ms.
func statTimes(raw []byte, index int) (time.Duration, error) {
	fields := strings.Fields(string(raw[strings.LastIndexByte(string(raw), ')')+1:]))
	var user, system int64
	if _, err := fmt.Sscan(fields[index]+" "+fields[index+1], &user, &system); err != nil {
		return 0, err
	}
	return time.Duration(user+system) * 10 * time.Millisecond, nil
}

// compilerTime returns the processor time of the threads with which JVMs compile.
func compilerTime(pids ...int) (sum time.Duration) {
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

// peaks has the highest resident memory of each process, in bytes.
type peaks map[int]int64

// sample notes the peaks of the processes and their descendants. The kernel forgets a peak when the process ends.
func (p peaks) sample(pids ...int) {
	for _, pid := range family(pids...) {
		kb, _, _ := strings.Cut(machine.Field(fmt.Sprintf("/proc/%d/status", pid), "VmHWM"), " ")
		if n, err := strconv.ParseInt(kb, 10, 64); err == nil {
			p[pid] = max(p[pid], n<<10)
		}
	}
}

func (p peaks) sum() (bytes int64) {
	for _, n := range p {
		bytes += n
	}
	return bytes
}
