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

// directory returns the directory with the test's orders, or "" if there is none.
var directory = sync.OnceValue(func() string { return os.Getenv(EnvDir) })

// `entrance` lets only one goroutine of the process use the directory at a time. A stopped process must not hold the directory's
// lock, or the stopped process would block all other processes.
var entrance sync.Mutex

// Hit marks that the process has reached a point, and takes the action that the test has ordered there. It may never return.
func Hit(p Point) {
	if directory() == "" {
		return
	}
	c := Control{dir: directory()}
	entrance.Lock()
	m, err := c.meet(p, os.Getpid())
	if m.Action == Stop {
		_ = syscall.Kill(m.Pid, syscall.SIGSTOP)
		// The signal takes a moment to arrive. Block here, so that the process cannot run on before it has stopped.
		c.hold(m)
	}
	entrance.Unlock()
	if err != nil {
		// The test then times out waiting for the hit, and reports that.
		fmt.Fprintf(os.Stderr, "crash point %s: %v\n", p, err)
		return
	}
	switch m.Action {
	case Kill:
		_ = syscall.Kill(m.Pid, syscall.SIGKILL) // a process can always signal itself
		select {}
	case Pause:
		c.hold(m)
	case Stop, Count:
	}
}

// `hold` waits until the test releases the process.
func (c *Control) hold(m Meeting) {
	for {
		if _, err := os.Stat(c.holdFile(m)); err != nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
