package run

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCountsOn_WorkersAndStandbys(t *testing.T) {
	job := &holdfastv1.JobDescription{
		Subtasks: []*holdfastv1.SubtaskDescription{
			{ProcessId: "working", Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED},
			{ProcessId: "working", Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING},
			{ProcessId: "lost", Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING},
		},
		Exceptions: []*holdfastv1.ExceptionRecord{{ProcessId: "working"}, {ProcessId: "relieved"}},
		Processes:  []*holdfastv1.Process{{ProcessId: "working"}, {ProcessId: "lost"}, {ProcessId: "relieved"}, {ProcessId: "standby"}},
	}
	for process, want := range map[string]bool{"working": true, "standby": true, "lost": false, "relieved": false, "dropped standby": false} {
		if got := countsOn(job, process); got != want {
			t.Errorf("the cluster counts on the process %q: %t, want %t", process, got, want)
		}
	}
}
