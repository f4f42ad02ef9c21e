//go:build !linux

package procs

import (
	"os/exec"
	"strconv"
	"strings"
)

// Without /proc, the arguments come from ps, which prints them as one space-separated string. An argument that contains a space is
// therefore not found, and a process with such an argument is left alone.
func commandLine(pid int) ([]string, error) {
	out, err := exec.Command("ps", "-o", "command=", "-p", strconv.Itoa(pid)).Output()
	return strings.Fields(string(out)), err
}

// `exiting` always returns false, because an exiting process cannot be recognized without /proc.
func exiting(int) bool { return false }
