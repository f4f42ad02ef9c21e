package procs

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// The positions of fields in /proc/PID/stat, counted from the field after the program's name. See proc(5).
const (
	stateField      = 0
	parentField     = 1
	flagsField      = 6
	userTimeField   = 11
	systemTimeField = 12
	threadsField    = 17
)

var tracerLine = regexp.MustCompile(`(?m)^TracerPid:\s*([1-9]\d*)$`)

func procFile(pid int, name string) (string, error) {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(raw), err
}

// statFields returns the fields of /proc/PID/stat after the program's name, which may contain anything.
func statFields(pid int) ([]string, error) {
	stat, err := procFile(pid, "stat")
	if err != nil {
		return nil, err
	}
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
	if len(fields) <= threadsField {
		return nil, fmt.Errorf("pid %d has ended", pid)
	}
	return fields, nil
}

// StatusOf returns the status of a process, or an error if the process has ended.
func StatusOf(pid int) (Status, error) {
	fields, err := statFields(pid)
	if err != nil {
		return Status{}, err
	}
	if fields[stateField] == "Z" {
		return Status{}, fmt.Errorf("pid %d has ended", pid)
	}
	s := Status{Stopped: strings.EqualFold(fields[stateField], "T"), CPU: fields[userTimeField] + " " + fields[systemTimeField]}
	if s.Parent, err = strconv.Atoi(fields[parentField]); err != nil {
		return Status{}, err
	}
	s.Wakeups = wakeupsOf(pid)
	status, err := procFile(pid, "status")
	if m := tracerLine.FindStringSubmatch(status); m != nil {
		name, _ := os.ReadFile("/proc/" + m[1] + "/comm") // the pid is enough
		s.Tracer = strings.TrimSpace(fmt.Sprintf("%s (pid %s)", strings.TrimSpace(string(name)), m[1]))
	} else if fields[stateField] == "t" {
		s.Tracer = "a debugger" // in another pid namespace
	}
	return s, err
}

var switchesLine = regexp.MustCompile(`(?m)^(?:non)?voluntary_ctxt_switches:\s*\d+$`)

// wakeupsOf lists the context switches of each thread of a process.
func wakeupsOf(pid int) string {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // without threads, the result is empty
	var all []string
	for _, thread := range threads {
		status, err := procFile(pid, "task/"+thread.Name()+"/status")
		if err != nil || strings.Contains(status, "\nState:\tR") {
			return ""
		}
		all = append(all, switchesLine.FindAllString(status, -1)...)
	}
	return strings.Join(all, "\n")
}

// SpecOf returns the program, arguments, environment and directory of a running process of this user.
func SpecOf(pid int) (Spec, error) {
	args, err := commandLine(pid)
	if err != nil {
		return Spec{}, err
	}
	environ, err := procFile(pid, "environ")
	if err != nil {
		return Spec{}, err
	}
	spec := Spec{Path: args[0], Args: args[1:], Env: strings.FieldsFunc(environ, func(r rune) bool { return r == 0 }), OnlyEnv: true}
	if spec.Dir, err = os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); err != nil {
		return Spec{}, err
	}
	if _, err := os.Stat(spec.Dir); err != nil {
		spec.Dir = "" // it has been deleted
	}
	return spec, nil
}
