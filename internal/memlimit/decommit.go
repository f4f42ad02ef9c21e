package memlimit

import (
	"os"
	"runtime"
	"strings"
	"syscall"
)

// largestToDecommit is the largest limit at which free memory is decommitted. Each gap in the heap then becomes a mapping of its own,
// and a larger heap could exceed the 65,530 mappings that Linux allows a process by default.
const largestToDecommit = 1 << 30

// Decommit keeps free memory from counting towards a small RLIMIT_DATA. Go returns free pages to Linux but leaves them mapped, and
// that limit counts mappings. The gaps in a fragmented heap can therefore crash a process that uses half of its limit.
//
// GODEBUG=harddecommit=1 prevents this, but the runtime reads that setting only when it starts. Decommit therefore executes the
// program again, in the same process, and must come first in main. It does nothing if the user has chosen a value.
func Decommit() error {
	limit := Find()
	settings := os.Getenv("GODEBUG")
	if runtime.GOOS != "linux" || limit.By != "RLIMIT_DATA" || limit.Bytes > largestToDecommit || strings.Contains(settings, "harddecommit=") {
		return nil
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.Setenv("GODEBUG", strings.TrimPrefix(settings+",harddecommit=1", ",")); err != nil {
		return err
	}
	return syscall.Exec(program, os.Args, os.Environ())
}
