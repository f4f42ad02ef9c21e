//go:build crashpoints && unix

package crashpoint

import (
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"
)

// Enabled is true if this build has crash points.
const Enabled = true

// directory is where the process is told what to do; "" for nowhere.
var directory = sync.OnceValue(func() string { return os.Getenv(EnvDir) })

// entrance is to the directory, for one goroutine of the process at a time: a process that
// is stopped must not have the lock of the directory, or all others would stand still too.
var entrance sync.Mutex

// Hit marks that the process has reached a point, and does there what the test has ordered. It may never return.
func Hit(p Point) {
	if directory() == "" {
		return
	}
	c := Control{dir: directory()}
	entrance.Lock()
	m, err := c.meet(p, os.Getpid())
	if m.Action == Stop {
		_ = syscall.Kill(m.Pid, syscall.SIGSTOP)
		// The kernel takes its time, and who is released has been stopped.
		c.hold(m)
	}
	entrance.Unlock()
	if err != nil {
		// The test waits for a hit in vain, and says so.
		fmt.Fprintf(os.Stderr, "crash point %s: %v\n", p, err)
		return
	}
	switch m.Action {
	case Kill:
		_ = syscall.Kill(m.Pid, syscall.SIGKILL) // of the process itself it cannot fail
		select {}
	case Pause:
		c.hold(m)
	case Stop, Count:
	}
}

// hold waits until the test lets go.
func (c *Control) hold(m Meeting) {
	for {
		if _, err := os.Stat(c.holdFile(m)); err != nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
