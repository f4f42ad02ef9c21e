//go:build !linux

package procs

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// StatusOf returns the status of a process, or an error if the process has ended.
func StatusOf(pid int) (Status, error) {
	out, err := exec.Command("ps", "-o", "stat=", "-o", "ppid=", "-o", "time=", "-p", strconv.Itoa(pid)).Output()
	fields := strings.Fields(string(out))
	if err != nil || len(fields) != 3 || fields[0][0] == 'Z' {
		return Status{}, fmt.Errorf("pid %d has ended", pid)
	}
	s := Status{Stopped: fields[0][0] == 'T', CPU: fields[2]}
	if strings.Contains(fields[0], "X") {
		s.Tracer = "a debugger"
	}
	s.Parent, err = strconv.Atoi(fields[1])
	return s, err
}

// SpecOf always fails, because the environment of a process cannot be read reliably without /proc.
func SpecOf(int) (Spec, error) { return Spec{}, errors.ErrUnsupported }
