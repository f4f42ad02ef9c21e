package drill

import (
	"errors"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestObstacle_OutputMustBePublished(t *testing.T) {
	sink := &holdfastv1.SinkDescription{OperatorUid: "out", Units: 1, Published: 6}
	subtask := &holdfastv1.SubtaskDescription{Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING}
	job := &holdfastv1.JobDescription{
		Summary:  &holdfastv1.JobSummary{Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, Subtasks: 1},
		Subtasks: []*holdfastv1.SubtaskDescription{subtask}, Sinks: []*holdfastv1.SinkDescription{sink},
	}
	for checkpoint, want := range map[uint64]string{0: "no checkpoint completes", 6: "", 7: `the sink "out" does not publish its output`} {
		if got := obstacle(job, checkpoint); got != want {
			t.Errorf("checkpoint %d: %q, want %q", checkpoint, got, want)
		}
	}
	subtask.Status = holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING
	if got := obstacle(job, 6); !strings.Contains(got, "only 0 of its 1 subtasks") {
		t.Errorf("with a waiting subtask: %q", got)
	}
}

func TestConclude_SaysWhatIsNotVerified(t *testing.T) {
	var out strings.Builder
	d := &drill{
		Rig:     &Rig{Timeline: &Timeline{Out: &out}},
		cfg:     Config{Faults: []Fault{KillLeader, FreezeLeader, KillWorker, KillHost}},
		skipped: map[Fault]string{KillWorker: string(unsupervised)},
		result:  Result{Check: checkNotRun, Faults: []Pause{{Fault: KillLeader, PauseMs: 1200, Records: 5}, {Fault: FreezeLeader, PauseMs: 3400}}},
	}
	d.conclude(errors.New("timed out"))
	for _, want := range []string{
		"within 3.4 s", "with --check", "none arrived during freeze-leader;", "kill-worker: nothing is known to restart",
		"kill-host: the drill ended too early", "freeze-host, freeze-worker: left out by --faults",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the verdict lacks %q:\n%s", want, &out)
		}
	}
	if d.result.Drill != "failed" || strings.Contains(out.String(), "check passed") {
		t.Errorf("the result is %+v, want a failure without a check", d.result)
	}
}
