package daemon

import "golang.org/x/sys/unix"

// machineMemory returns the size of the machine's memory in bytes, or 0 if the size is unknown.
func machineMemory() int64 {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return 0
	}
	return int64(bytes)
}
