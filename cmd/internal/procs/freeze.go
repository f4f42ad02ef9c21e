package procs

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"syscall"
)

// Freeze stops a process with SIGSTOP, and returns the function that lets it continue. The process also continues if this program
// dies first, even by SIGKILL: a shell waits for the end of a pipe from this program, and then sends SIGCONT.
func Freeze(pid int) (thaw func() error, err error) {
	guard := exec.Command("/bin/sh", "-c", `read _; kill -CONT "$0"`, strconv.Itoa(pid))
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := guard.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := guard.Start(); err != nil {
		return nil, err
	}
	thaw = func() error {
		err := ignoreGone(syscall.Kill(pid, syscall.SIGCONT))
		_ = pipe.Close() // nothing was written
		_ = guard.Wait() // it fails if the process has ended
		return err
	}
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return nil, errors.Join(fmt.Errorf("stop pid %d: %w", pid, err), thaw())
	}
	return thaw, nil
}
