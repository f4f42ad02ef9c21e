package slot

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Heartbeats say how far the source is read, and go on saying it while user code is stuck: that is when somebody wants to
// know how much waits.
func TestProgress_OfAStuckAttempt(t *testing.T) {
	r := newRig(t, nil)
	s := r.host.AcceptWelcome()
	before := s.Heartbeats.Load()
	r.await("heartbeats", func() bool { return s.Heartbeats.Load() > before+1 })
	if p := s.Source.Load(); p != nil {
		t.Fatalf("a standby says %v", p)
	}
	r.src.watermark.Store(102)
	_, release := r.blockOn("c")
	defer release()
	s.Assign(testAssign())
	r.deliver(100, "a", "b")
	s.Absent(s.Get())
	r.await("two records and no lag", func() bool {
		p := s.Source.Load()
		return p.GetAttempt() == 5 && p.GetRecords() == 2 && p.Lag != nil && p.GetLag() == 0
	})
	r.src.watermark.Store(110)
	r.deliver(102, "c")
	s.Absent(s.Get())
	r.await("a lag of 8 records", func() bool { return s.Source.Load().GetLag() == 8 })
	release()
	r.await("the third record", func() bool { return s.Source.Load().GetRecords() == 3 && s.Source.Load().GetLag() == 7 })
	r.src.watermark.Store(-1)
	r.await("a lag that nobody knows", func() bool { p := s.Source.Load(); return p != nil && p.Lag == nil })
}

// Nobody waits for what lies after the stop of a bounded source.
func TestProgress_OfABoundedSource(t *testing.T) {
	r := newRig(t, nil)
	s := r.host.AcceptWelcome()
	r.src.watermark.Store(110)
	a := testAssign()
	a.Splits[0].StopOffset = new(int64(103))
	s.Assign(a)
	r.deliver(100, "a", "b")
	s.Absent(s.Get())
	r.await("two records", func() bool { return s.Source.Load().GetRecords() == 2 })
	if p := s.Source.Load(); p.GetLag() != 1 {
		t.Errorf("the lag is %d, and one record is left", p.GetLag())
	}
}

// A record counts once, however often the run that it is in was interrupted.
func TestProgress_OfInterruptedRuns(t *testing.T) {
	r, s := publishing(t, &holdfastv1.Limits{OutputsInFlight: 1}, putLarge)
	r.deliver(100, "a", "b", "c", "d")
	s.Absent(s.Get())
	for seq, key := range []string{"a", "b", "c", "d"} {
		wantOutput(t, s, 5, uint64(seq+1), key)
		s.SinkAck(5, uint64(seq+1))
	}
	r.deliver(104, "a")
	wantOutput(t, s, 5, 5, "a")
	r.await("five records", func() bool { return s.Source.Load().GetRecords() >= 5 })
	if n := s.Source.Load().GetRecords(); n != 5 {
		t.Errorf("%d records were counted of 5", n)
	}
}
