package coordinator

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// endOthers lets so many other jobs end that the records of those before are forgotten.
func (l *log) endOthers(prefix string) {
	l.t.Helper()
	for i := range MaxEndedJobs + 1 {
		name := fmt.Sprintf("%s-%d", prefix, i)
		l.must(submit(counterSpec(name), "s1", name))
		l.must(cancel(name))
	}
}

// A cancelled job does not come back when a supervisor starts its program again, however many others have ended.
func TestEndedNames_ACancelledJobStaysCancelled(t *testing.T) {
	l := newLog(t)
	l.must(submit(counterSpec("count"), "s1", "job"))
	l.must(cancel("job"))
	l.endOthers("other")
	if l.m.byID["job"] != nil {
		t.Fatal("the record of the job is still there")
	}
	for _, submission := range []string{"", "s1"} {
		r := l.refused(submit(counterSpec("count"), submission, "again"), holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
		if r.Error.Metadata["job_id"] != "job" || r.Error.Metadata["status"] != "CANCELED" {
			t.Errorf("the refusal is %v", r.Error)
		}
	}
	l.must(submit(counterSpec("count"), "s2", "next"))
	l.must(cancel("next"))
	l.endOthers("more")
	l.refused(submit(counterSpec("count"), "s2", "again"), holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
}

// Names are in snapshots, bounded, and nodes of older versions know none.
func TestEndedNames_AreRestoredAndBounded(t *testing.T) {
	l := newLog(t)
	l.endOthers("first")
	l.endOthers("second")
	again, err := RestoreMachine(newFakeState(), l.m.Records())
	if err != nil {
		t.Fatal(err)
	}
	want, got := l.m.Records(), again.Records()
	if len(want) != len(got) || len(l.m.endedNames.oldestFirst) != MaxEndedJobs+1 {
		t.Fatalf("%d records, %d restored; %d names", len(want), len(got), len(l.m.endedNames.oldestFirst))
	}
	for i := range want {
		if !proto.Equal(want[i], got[i]) {
			t.Fatalf("record %d is %v, restored %v", i, want[i], got[i])
		}
	}
	var e endedNames
	for i := range MaxEndedNames + 10 {
		e.keep(&internalv1.EndedName{Name: fmt.Sprint(i)})
	}
	if len(e.byName) != MaxEndedNames || len(e.oldestFirst) != MaxEndedNames || e.byName["9"] != nil || e.byName["10"] == nil {
		t.Errorf("%d and %d names are kept, of at most %d", len(e.byName), len(e.oldestFirst), MaxEndedNames)
	}
	old := newLog(t)
	old.m.clusterVersion = 2
	old.endOthers("first")
	old.endOthers("second")
	if n := len(old.m.endedNames.oldestFirst); n != 0 {
		t.Errorf("cluster version 2 keeps %d names", n)
	}
}
