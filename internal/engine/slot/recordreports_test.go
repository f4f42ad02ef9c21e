package slot

import (
	"errors"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// awaitInHand waits for a heartbeat with the record at an offset.
func awaitInHand(t *testing.T, s *faketest.Stream, offset int64) {
	t.Helper()
	for end := time.Now().Add(faketest.Patience); ; time.Sleep(time.Millisecond) { // between two looks: heartbeats come by themselves
		in := s.Heartbeat.Load().GetInHand()
		if in.GetOffset() == offset && in.GetTopic() == topic {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("in hand is %v, want offset %d", in, offset)
		}
	}
}

func TestRule8_5_ARecordIsReportedBeforeItIsTaken(t *testing.T) {
	a := testAssign()
	a.ReportRecords = true
	r := newRig(t, nil)
	s := r.host.AcceptWelcome()
	s.StopEcho()
	s.Assign(a)
	r.deliver(100, "a", "b")
	for i, want := range []string{"a=1\n", "a=1\nb=1\n"} {
		awaitInHand(t, s, int64(100+i))
		s.Quiet(20 * time.Millisecond) // not even a Get of its key
		s.Echo()
		s.Absent(s.Get())
		if i == 1 {
			r.awaitOutput(want)
		}
	}
	for end := time.Now().Add(faketest.Patience); s.Heartbeat.Load().GetInHand() != nil; time.Sleep(time.Millisecond) { // the same
		if time.Now().After(end) {
			t.Fatal("the last record is in hand for ever")
		}
	}
}

// Rule 8.5: the reports end once a checkpoint has completed and the attempt has lived for a while.
func TestRule8_5_ReportsEnd(t *testing.T) {
	a := testAssign()
	a.ReportRecords = true
	r := newRig(t, nil)
	r.slot.reportsFor = 0
	s := r.host.AcceptWelcome()
	s.Assign(a)
	r.countFirst(s)
	s.Barrier(5, 1)
	s.BarrierPassed()
	s.Ack(5, s.Flush().GetSeq())
	s.Ack(5, s.Ready().GetSeq())
	s.Complete(5, 1)
	r.deliver(101, "a")
	r.awaitOutput("a=1\na=2\n")
	s.StopEcho()
	r.deliver(102, "a")
	r.awaitOutput("a=1\na=2\na=3\n")
}

// User code that does not return must not keep its slot: another one takes the place.
func TestSlot_CodeThatDoesNotReturnLosesItsSlot(t *testing.T) {
	r := newRigWith(t, nil, func(*rig) {})
	r.slot.inbox.patience = 50 * time.Millisecond
	s := r.host.AcceptWelcome()
	reached, release := r.blockOn("stuck")
	defer release()
	s.Assign(testAssign())
	r.deliver(100, "stuck", "next")
	s.Absent(s.Get())
	<-reached
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Revoke{Revoke: &holdfastv1.Revoke{FencingToken: 5}}})
	r.wait()
	if !errors.Is(r.err, ErrStuck) {
		t.Errorf("Run returned %v", r.err)
	}
	release()
	select {
	case <-r.closed: // the attempt ends with the record in hand
	case <-time.After(faketest.Patience):
		t.Error("the user code was not closed")
	}
	if got := r.output(); got != "" {
		t.Errorf("the output is %q", got)
	}
}
