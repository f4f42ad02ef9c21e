//go:build unix

package crashpoint

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// EnvDir is the environment variable that names the control directory, through which a test controls the crash points of its
// processes. If the variable is not set, crash points do nothing.
const EnvDir = "HOLDFAST_TEST_CRASHPOINT_DIR"

// Action is what a process does at a point.
type Action string

// The actions.
const (
	// Count only records that the point was reached.
	Count Action = "count"
	// Kill ends the process with SIGKILL.
	Kill Action = "kill"
	// Pause blocks the goroutine at the point, with any locks that the goroutine holds, until [Control.Release]. The rest of the
	// process continues.
	Pause Action = "pause"
	// Stop sends SIGSTOP to the whole process. [Control.Release] and SIGCONT resume the process.
	Stop Action = "stop"
)

// Order tells processes to take an action, once, at a crash point.
type Order struct {
	Point  Point  `json:"point"`
	Action Action `json:"action"`
	// Nth selects the hit at which the action is taken. Hits are counted from now on, across all processes, starting at 1. 0 means
	// 1.
	Nth int `json:"nth"`
	// Pid selects the process whose hits count. If Pid is 0, all processes count.
	Pid int `json:"pid"`
}

// Meeting records that a process has reached a point.
type Meeting struct {
	Point Point
	Pid   int
	// Action is what the process does there. It is Count if nothing was ordered.
	Action Action
}

// Control is the test's side of the crash points. It is safe for concurrent use, and processes may start and end at any time.
type Control struct{ dir string }

// NewControl creates a directory, and returns a Control that uses that directory.
func NewControl(dir string) (*Control, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create the directory of the crash points: %w", err)
	}
	return &Control{dir: dir}, nil
}

// Env returns the environment variable that puts a process under this Control.
func (c *Control) Env() string { return EnvDir + "=" + c.dir }

// Arm issues an order to current and future processes. It replaces an order for the same point that no process has followed yet.
func (c *Control) Arm(o Order) error {
	o.Nth = max(o.Nth, 1)
	return c.locked(func() error { return c.write(o) })
}

// Disarm withdraws the order for a point. It returns false if there is no order, perhaps because the order has already been carried
// out.
func (c *Control) Disarm(p Point) (was bool, err error) {
	err = c.locked(func() error {
		err := os.Remove(c.orderFile(p))
		was = err == nil
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return was, err
}

// Release releases the process that is held at a crash point. After Stop, the process also needs SIGCONT.
func (c *Control) Release(m Meeting) error { return os.Remove(c.holdFile(m)) }

// Meetings returns all meetings so far, oldest first.
func (c *Control) Meetings() ([]Meeting, error) {
	f, err := os.Open(c.logFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out []Meeting
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var m Meeting
		if _, err := fmt.Sscan(lines.Text(), &m.Point, &m.Pid, &m.Action); err != nil {
			return nil, fmt.Errorf("the line %q does not describe a process that reached a crash point: %w", lines.Text(), err)
		}
		out = append(out, m)
	}
	return out, lines.Err()
}

// Followed returns the newest record of a process that followed an order at a point, if there is one.
func (c *Control) Followed(p Point) (m Meeting, ok bool, err error) {
	all, err := c.Meetings()
	for _, x := range all {
		if x.Point == p && x.Action != Count {
			m, ok = x, true
		}
	}
	return m, ok, err
}

// `meet` records that a process has reached point p. If an order is due at this hit, `meet` removes the order and returns the
// order's action. The record must be visible before the process acts.
func (c *Control) meet(p Point, pid int) (m Meeting, err error) {
	err = c.locked(func() error {
		o, err := c.read(p)
		if err != nil {
			return err
		}
		m = Meeting{Point: p, Pid: pid, Action: Count}
		if o != nil && (o.Pid == 0 || o.Pid == pid) {
			o.Nth--
			if o.Nth > 0 {
				err = c.write(*o)
			} else {
				m.Action = o.Action
				err = os.Remove(c.orderFile(p))
			}
		}
		if err == nil && (m.Action == Pause || m.Action == Stop) {
			err = os.WriteFile(c.holdFile(m), nil, 0o644)
		}
		if err != nil {
			return err
		}
		return c.note(m)
	})
	return m, err
}

func (c *Control) note(m Meeting) error {
	f, err := os.OpenFile(c.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, m.Point, m.Pid, m.Action)
	return errors.Join(err, f.Close())
}

// `read` returns the order for the given point, or nil if there is none.
func (c *Control) read(p Point) (*Order, error) {
	raw, err := os.ReadFile(c.orderFile(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var o Order
	if err := json.Unmarshal(raw, &o); err != nil {
		return nil, fmt.Errorf("read the instruction for the crash point %s: %w", p, err)
	}
	return &o, nil
}

func (c *Control) write(o Order) error {
	raw, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return os.WriteFile(c.orderFile(o.Point), raw, 0o644)
}

// `locked` runs f while holding the directory's lock. The kernel releases the lock of a process that dies.
func (c *Control) locked(f func() error) error {
	l, err := os.OpenFile(filepath.Join(c.dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := flock(l); err != nil {
		return fmt.Errorf("lock the directory of the crash points: %w", err)
	}
	return f()
}

func flock(f *os.File) error {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		if !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func (c *Control) logFile() string { return filepath.Join(c.dir, "meetings") }

func (c *Control) orderFile(p Point) string { return filepath.Join(c.dir, string(p)+".order") }

func (c *Control) holdFile(m Meeting) string {
	return filepath.Join(c.dir, fmt.Sprintf("%s.%d.held", m.Point, m.Pid))
}
