package coordinator

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// endOthers lets so many other jobs end that the records of those before are forgotten.
func (l *Log) endOthers(prefix string) {
	l.T.Helper()
	for i := range MaxEndedJobs + 1 {
		name := fmt.Sprintf("%s-%d", prefix, i)
		l.Must(Submit(CounterSpec(name), "s1", name))
		l.Must(Cancel(name))
	}
}

// A cancelled job does not come back when a supervisor starts its program again, however many others have ended.
func TestEndedNames_ACancelledJobStaysCancelled(t *testing.T) {
	l := NewLog(t)
	l.Must(Submit(CounterSpec("count"), "s1", "job"))
	l.Must(Cancel("job"))
	l.endOthers("other")
	if l.M.byID["job"] != nil {
		t.Fatal("the record of the job is still there")
	}
	for _, submission := range []string{"", "s1"} {
		r := l.Refused(Submit(CounterSpec("count"), submission, "again"), holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
		if r.Error.Metadata["job_id"] != "job" || r.Error.Metadata["status"] != "CANCELED" {
			t.Errorf("the refusal is %v", r.Error)
		}
	}
	l.Must(Submit(CounterSpec("count"), "s2", "next"))
	l.Must(Cancel("next"))
	l.endOthers("more")
	l.Refused(Submit(CounterSpec("count"), "s2", "again"), holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
}

// Names are in snapshots, bounded, and nodes of older versions know none.
func TestEndedNames_AreRestoredAndBounded(t *testing.T) {
	l := NewLog(t)
	l.endOthers("first")
	l.endOthers("second")
	again, err := RestoreMachine(newFakeState(), l.M.Records())
	if err != nil {
		t.Fatal(err)
	}
	want, got := l.M.Records(), again.Records()
	if len(want) != len(got) || len(l.M.endedNames.oldestFirst) != MaxEndedJobs+1 {
		t.Fatalf("%d records, %d restored; %d names", len(want), len(got), len(l.M.endedNames.oldestFirst))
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
	old := NewLog(t)
	old.M.clusterVersion = 2
	old.endOthers("first")
	old.endOthers("second")
	if n := len(old.M.endedNames.oldestFirst); n != 0 {
		t.Errorf("cluster version 2 keeps %d names", n)
	}
}
