package coordinator

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/specv1"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxFuzzSubtasks keeps the fuzzer from spending its time on wide jobs.
const maxFuzzSubtasks = 64

// FuzzSubmit takes any specification: it is refused with a field, or it normalizes
// to itself, makes a job, and the same submission joins that job.
func FuzzSubmit(f *testing.F) {
	for _, s := range []*holdfastv1.JobSpec{
		CounterSpec("count"), WithoutCheckpoints(CounterSpec("a b")), CoPartitioned(CounterSpec("wide"), 3), {},
		OnDisk(CounterSpec("host")), WithoutCheckpoints(OnDisk(CounterSpec("home"))),
		{Name: "x", RestartStrategy: &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: &holdfastv1.FailureRate{}}}},
	} {
		b, err := proto.Marshal(s)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, uint32(1))
		f.Add(b, uint32(7))
	}
	f.Fuzz(func(t *testing.T, data []byte, partitions uint32) {
		in := &holdfastv1.JobSpec{}
		if proto.Unmarshal(data, in) != nil {
			return
		}
		before := proto.CloneOf(in)
		out, refused := specv1.Normalize(in)
		if !proto.Equal(in, before) {
			t.Fatal("the argument was changed")
		}
		if refused != "" {
			return
		}
		if again, refused := specv1.Normalize(out); refused != "" || !proto.Equal(again, out) {
			t.Fatalf("%v normalizes to %v, %s", out, again, refused)
		}
		live(t, in, out, partitions%8)
	})
}

// live submits an accepted specification and brings its subtasks up.
func live(t *testing.T, in, out *holdfastv1.JobSpec, partitions uint32) {
	t.Helper()
	subtasks := uint32(0)
	for _, o := range out.Operators {
		if o.Source != nil {
			subtasks += o.Parallelism
		}
	}
	if subtasks > maxFuzzSubtasks {
		return
	}
	l := NewLog(t)
	l.Node("node", "", out.StateBackend.Name)
	l.Must(Submit(in, "s", "job"))
	if r := l.Must(Submit(out, "s", "other")); !r.Joined || r.JobId != "job" {
		t.Fatalf("the same job again gave %v", r)
	}
	for _, o := range out.Operators {
		if o.Source == nil {
			continue
		}
		r := &internalv1.RecordSplits{JobId: "job", OperatorUid: o.Uid}
		for p := range partitions {
			r.Splits = append(r.Splits, &holdfastv1.Split{Topic: "t", Partition: p, StartOffset: proto.Int64(0)})
		}
		if l.Do(&internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: r}}).Error != nil {
			return // such splits end the job
		}
	}
	for s := uint64(1); s <= uint64(subtasks); s++ {
		l.Must(Assign("job", Target(s, 0, fmt.Sprint("s", s))))
		if a := l.M.AssignFrame(s); a == nil || a.SubtaskIndex >= a.Parallelism {
			t.Fatalf("subtask %d is assigned as %v", s, a)
		}
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.M.Describe("job")
	if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
		t.Fatal(err)
	}
}
