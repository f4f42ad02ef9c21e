// Package memlimit finds out how much memory this process may use.
package memlimit

import (
	"math"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// Limit is a hard limit on this process's memory. A process that exceeds it is killed or crashes.
type Limit struct {
	// Bytes is math.MaxInt64 if there is no limit.
	Bytes int64
	// By names the source of the limit, such as cgroup or RLIMIT_DATA.
	By string
}

// Find returns the lowest memory limit that applies to this process.
func Find() Limit { return find("/") }

// `find` is Find for the file system at root.
func find(root string) Limit {
	lowest := Limit{math.MaxInt64, "nothing"}
	lower := func(bytes int64, by string) {
		if bytes > 0 && bytes < lowest.Bytes {
			lowest = Limit{bytes, by}
		}
	}
	resourceLimits(lower)
	groups, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return lowest
	}
	// Lines are ID:CONTROLLERS:PATH; version 2 has one without controllers.
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case fields[1] == "":
			cgroupLimits(filepath.Join(root, "sys/fs/cgroup"), fields[2], []string{"memory.max", "memory.high"}, lower)
		case strings.Contains(","+fields[1]+",", ",memory,"):
			cgroupLimits(filepath.Join(root, "sys/fs/cgroup/memory"), fields[2], []string{"memory.limit_in_bytes"}, lower)
		}
	}
	return lowest
}

// cgroupLimits reads the limits of a cgroup and of its ancestors, whose limits also apply. In a container, `group` may be a path on
// the host machine, and then only the root cgroup exists.
func cgroupLimits(mount, group string, files []string, lower func(int64, string)) {
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(mount, group, file))
			if err != nil {
				continue
			}
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n < 1<<60 { // "max", and version 1's largest number, are none
				lower(n, "cgroup")
			}
		}
		if group == "/" {
			return
		}
	}
}
