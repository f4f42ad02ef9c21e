package procs

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"time"
)

// execLimit is how long a live process may have no command line.
const execLimit = 5 * time.Second

// commandLine returns the arguments of a process. A process has none while it executes a program or ends, so commandLine waits to see
// which of the two is happening.
func commandLine(pid int) ([]string, error) {
	path := fmt.Sprintf("/proc/%d/cmdline", pid)
	raw, err := os.ReadFile(path)
	for end := time.Now().Add(execLimit); err == nil && len(raw) == 0 && mayGetArguments(pid) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
		raw, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, err
	}
	var args []string
	for part := range bytes.SplitSeq(bytes.TrimSuffix(raw, []byte{0}), []byte{0}) {
		args = append(args, string(part))
	}
	return args, nil
}

// mayGetArguments reports whether a process is neither a thread of the kernel nor a zombie. The first thread alone is a zombie while another
// thread executes a program.
func mayGetArguments(pid int) bool {
	const kernelThread = 0x00200000 // PF_KTHREAD
	fields, err := statFields(pid)
	if err != nil {
		return false
	}
	flags, err := strconv.ParseUint(fields[flagsField], 10, 64)
	return err == nil && flags&kernelThread == 0 && (fields[stateField] != "Z" || fields[threadsField] != "1")
}

// `exiting` reports whether the process has released its memory, including the command line, but still has live threads. Those
// threads may be in the middle of a write.
func exiting(pid int) bool {
	args, err := commandLine(pid)
	if err != nil || len(args) != 1 || args[0] != "" {
		return false
	}
	tasks, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	return err == nil && len(tasks) > 1
}
