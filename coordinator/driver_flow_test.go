package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A host says once what it measured. That counts until it says more, and for the same attempt only.
func TestDriver_DescribesTheFlowOfTheRunningAttempts(t *testing.T) {
	l := newLeader(t)
	l.Must(coordinator.SubmitNormalized(coordinator.WideSpec(t), "job"))
	l.Must(coordinator.Splits("job", 100, 100))
	l.wide(coordinator.WideSubtasks, true)
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	says := func() (out []float64) {
		d := l.M.Describe("job")
		l.d.DescribeFlow(l.now, l.M, d)
		for _, s := range d.Subtasks {
			out = append(out, s.GetFlow().GetRecordsInPerSecond())
		}
		return out
	}
	s, token := l.streams["n1"][0], l.M.Describe("job").Subtasks[1].FencingToken
	s.Flow = &internalv1.StreamFlow{SubtaskId: 2, FencingToken: token, Flow: &holdfastv1.SubtaskFlow{RecordsInPerSecond: 40}}
	l.pass(time.Second)
	l.streams["n1"][0] = &internalv1.OperatorStream{SessionId: s.SessionId, JobId: s.JobId, OperatorUids: s.OperatorUids, InstanceId: s.InstanceId, ProcessId: s.ProcessId, AcceptsEdges: true}
	l.pass(time.Second)
	if got := says(); got[1] != 40 || got[0] != 0 {
		t.Errorf("records a second: %v", got)
	}
	l.Must(coordinator.Lose(2, token))
	l.pass(time.Second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if got := says(); got[1] != 0 {
		t.Errorf("those of another attempt: %v", got)
	}
}
