package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A process with a number of its own slots keeps it; others have as many as the job needs.
func TestDriver_RescalesWithTheProcessesThatAreThere(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(6)
	l.Must(l.StartOf("a", "one", 2))
	l.Must(coordinator.Splits("one", 100, 200))
	l.M.JobRecord("one").Spec.Checkpoint.IntervalMs = uint64(time.Hour.Milliseconds())
	slots := uint32(4)
	for i := range 4 {
		s := string(rune('a' + i))
		l.streams["node"] = append(l.streams["node"], &internalv1.OperatorStream{
			SessionId: s, JobId: "one", OperatorUids: []string{"source", "counter"}, InstanceId: "i" + s, ProcessId: "p", TaskSlots: &slots,
		})
	}
	l.pass(time.Second)
	to := []*holdfastv1.ParallelismOverride{coordinator.CounterAt(5, 2)}
	if missing, all := l.d.ShortOf(l.now, l.M.View, "one", to); missing != 3 || all != 7 {
		t.Errorf("%d of %d slots are missing", missing, all)
	}
	l.Must(coordinator.RescaleJob("one", "two", to...))
	l.pass(time.Minute)
	if coordinator.IsCut(l.Working("one").Pending) {
		t.Fatal("the job is cut for a parallelism that it cannot have")
	}
	slots = 0
	l.pass(time.Second)
	if !coordinator.IsCut(l.Working("one").Pending) {
		t.Fatal("the job is not rescaled")
	}
}

func TestDriver_ARescaleCountsTheSlotsThatANodeRunsForAProcess(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(6)
	l.Must(l.StartOf("a", "one", 2))
	l.Must(coordinator.Splits("one", 100, 200))
	for i, uid := range []string{"counter", "counter", "source", "source"} {
		s := string(rune('a' + i))
		l.streams["node"] = append(l.streams["node"], &internalv1.OperatorStream{
			SessionId: s, JobId: "one", OperatorUids: []string{uid}, InstanceId: "i" + s, ProcessId: "p", TaskSlots: new(uint32),
		})
	}
	l.pass(time.Second)
	for _, parallelism := range []uint32{1, 9} {
		to := []*holdfastv1.ParallelismOverride{coordinator.CounterAt(parallelism, 2)}
		if missing, all := l.d.ShortOf(l.now, l.M.View, "one", to); missing != 0 {
			t.Errorf("at the parallelism %d, %d of %d slots are missing", parallelism, missing, all)
		}
	}
}

// A job that leaves its parallelism to the cluster follows its processes, once their number has been another one for a while.
func TestDriver_AutoParallelism(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(6)
	c := l.StartOf("a", "one", 1)
	for _, o := range c.GetSubmitJob().Spec.Operators {
		o.Parallelism, o.AutoParallelism = 1, true
	}
	l.Must(c)
	l.Must(coordinator.Splits("one", 100, 200))
	l.M.JobRecord("one").Spec.Checkpoint.IntervalMs = uint64(time.Hour.Milliseconds())
	processes := func(job string, n int) {
		l.streams["node"] = nil
		for i := range 4 * n {
			s := job + string(rune('a'+i))
			l.streams["node"] = append(l.streams["node"], &internalv1.OperatorStream{
				SessionId: s, JobId: job, OperatorUids: []string{"source", "counter"}, InstanceId: "i" + s, ProcessId: string(rune('a' + i%n)), TaskSlots: new(uint32),
			})
		}
	}
	processes("one", 1)
	l.pass(30 * time.Second)
	processes("one", 2)
	l.pass(5 * time.Second)
	processes("one", 3)
	l.pass(9 * time.Second)
	if l.M.CandidateOf(l.Working("one")) != nil {
		t.Fatal("the job is rescaled before its processes are all there")
	}
	l.pass(2 * time.Second)
	next := l.M.CandidateOf(l.Working("one"))
	if next == nil || next.Spec.Operators[0].Parallelism != 3 || next.Spec.Operators[1].Parallelism != 3 {
		t.Fatalf("with three processes the job gets %v", next.GetSpec())
	}
	l.Must(coordinator.TakeOver("one", next.JobId, 0))
	processes(next.JobId, 3)
	l.pass(time.Second)
	processes(next.JobId, 2)
	l.pass(50 * time.Second)
	if l.M.CandidateOf(l.Named("count")) != nil {
		t.Fatal("the job shrinks at once")
	}
	l.pass(12 * time.Second)
	if j := l.Named("count"); j.Spec.Operators[1].Parallelism != 2 && l.M.CandidateOf(j).GetSpec().GetOperators()[1].Parallelism != 2 {
		t.Fatalf("the job does not shrink: %v", j.Spec)
	}
}
