package memlimit

import "golang.org/x/sys/unix"

// Machine returns the size of the machine's memory in bytes, or 0 if the size is unknown.
func Machine() int64 {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return 0
	}
	return int64(bytes)
}
