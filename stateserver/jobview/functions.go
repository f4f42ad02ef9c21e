package jobview

import (
	"cmp"
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Function describes one function of a job, with the time that the function takes in its slowest subtask.
type Function struct {
	// Name is the uid of the operator, unless the operator runs several functions.
	Name        string `json:"name"`
	OperatorUID string `json:"operator_uid"`
	Subtask     uint32 `json:"subtask"`
	MsPerSecond uint32 `json:"ms_per_second"`
}

// Functions returns the functions of some subtasks, slowest first. Functions of one subtask that have the same name count as one.
func Functions(subtasks []*holdfastv1.SubtaskDescription) (all []Function) {
	for _, s := range subtasks {
		sums := map[string]uint32{}
		for _, t := range s.GetFlow().GetFunctions() {
			name := cmp.Or(t.GetFunction(), t.GetOperatorUid())
			sums[name] += t.GetMsPerSecond()
			f := Function{name, t.GetOperatorUid(), s.GetIndex(), min(sums[name], 1000)}
			if i := slices.IndexFunc(all, func(other Function) bool { return other.Name == name }); i < 0 {
				all = append(all, f)
			} else if f.MsPerSecond > all[i].MsPerSecond {
				all[i] = f
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Function) int { return cmp.Compare(b.MsPerSecond, a.MsPerSecond) })
	return all
}

// slowMs is the threshold for a slow function, in milliseconds spent per second.
const slowMs = 500

// SlowFunction returns the function that takes at least half of a subtask's time, or nil. If there are several, it returns the
// slowest.
func SlowFunction(subtasks []*holdfastv1.SubtaskDescription) *Function {
	if all := Functions(subtasks); len(all) > 0 && all[0].MsPerSecond >= slowMs {
		return &all[0]
	}
	return nil
}

// ProcessName returns the name of a job's process, as NameOf does, or the id if the process is unknown.
func ProcessName(d *holdfastv1.JobDescription, id string) string {
	for _, p := range d.GetProcesses() {
		if p.GetProcessId() == id {
			return NameOf(p)
		}
	}
	return id
}

// NameOf returns "host:pid", or the id of a process that has not reported its host.
func NameOf(p *holdfastv1.Process) string {
	if p.GetHost() == "" {
		return p.GetProcessId()
	}
	return fmt.Sprintf("%s:%d", p.GetHost(), p.GetPid())
}
