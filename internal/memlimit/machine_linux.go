package memlimit

import "golang.org/x/sys/unix"

// Machine returns the size of the machine's memory in bytes, or 0 if the size is unknown.
func Machine() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}
