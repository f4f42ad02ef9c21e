package driver

import (
	"cmp"
	"maps"
	"slices"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxProcesses is the capacity of each of the two maps in knownProcesses.
const maxProcesses = 4096

// knownProcesses remembers processes by their ids, even after they have ended. It keeps a young map and an old map. When the young
// map is full, it becomes the old map, and the previous old map is dropped. Hosts report live processes repeatedly, so those
// processes are never forgotten for long.
type knownProcesses struct {
	young, old map[string]*holdfastv1.Process
}

func (k *knownProcesses) get(id string) *holdfastv1.Process { return cmp.Or(k.young[id], k.old[id]) }

func (k *knownProcesses) note(streams []*internalv1.OperatorStream) {
	for _, s := range streams {
		if s.Process.GetHost() == "" { // an older client, or a source that a node reads for the process
			continue
		}
		if k.young == nil || len(k.young) == maxProcesses {
			k.young, k.old = map[string]*holdfastv1.Process{}, k.young
		}
		k.young[s.ProcessId] = s.Process
	}
}

// describeProcesses returns the connected processes of a job, and any other known processes that the job's subtasks and exceptions
// refer to.
func (d *Driver) describeProcesses(now time.Time, job *holdfastv1.JobDescription) []*holdfastv1.Process {
	byID := map[string]*holdfastv1.Process{}
	add := func(id string, otherwise *holdfastv1.Process) {
		if p := cmp.Or(d.processes.get(id), otherwise); p != nil {
			byID[id] = p
		}
	}
	d.anyRuns(now, job.GetSummary().GetJobId(), func(s standby) bool {
		add(s.ProcessId, s.Process)
		return false
	})
	for _, s := range job.Subtasks {
		add(s.ProcessId, nil)
	}
	for _, e := range job.Exceptions {
		add(e.ProcessId, nil)
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *holdfastv1.Process) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Pid, b.Pid), cmp.Compare(a.ProcessId, b.ProcessId))
	})
}
