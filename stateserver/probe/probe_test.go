package probe

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A disk is a resource whose behaviour a test sets.
type disk struct {
	*Prober
	fails, hangs, needed atomic.Bool
	tests                atomic.Int32
}

func newDisk(t *testing.T) *disk {
	d := &disk{}
	d.needed.Store(true)
	d.Prober = New(t.Context(), Config{
		Timing: UsualTiming, Changed: func(Result) {}, Needed: func(Result) bool { return d.needed.Load() },
		Test: func(context.Context, string) error {
			d.tests.Add(1)
			for d.hangs.Load() && t.Context().Err() == nil { // like a system call, it ignores the probe's context
				select {
				case <-time.After(100 * time.Millisecond):
				case <-t.Context().Done():
				}
			}
			if d.fails.Load() {
				return errors.New("full")
			}
			return nil
		},
	})
	return d
}

// after returns the result after some time on the test's fake clock.
func (d *disk) after(wait time.Duration) Result {
	<-time.After(wait)
	synctest.Wait()
	return append(d.Results(), Result{})[0]
}

func TestProber_AHealthyResourceIsProbedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.Suspect("disk", "")
		if r := d.after(time.Minute); r.Resource != "" || d.tests.Load() != 1 {
			t.Errorf("after %d probes the result is %+v, want one probe and no result", d.tests.Load(), r)
		}
	})
}

func TestProber_AFaultLastsUntilAProbeSucceedsOrNobodyCares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		for name, end := range map[string]*atomic.Bool{"a repair": &d.fails, "the end of the job": &d.needed} {
			d.fails.Store(true)
			d.needed.Store(true)
			d.Suspect("disk", "")
			d.after(time.Second)
			d.Judge("disk", true)
			if r := d.after(time.Minute); r.Err == nil || !r.AtFault || r.Count < 60 {
				t.Errorf("the result is %+v, want a fault with a probe each second", r)
			}
			end.Store(false)
			if r := d.after(5 * time.Second); r.Err != nil || r.AtFault {
				t.Errorf("after %s the result is %+v", name, r)
			}
		}
	})
}

func TestProber_AHangCountsWithoutPilingUpAndEarnsPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		for round, want := range []uint32{10, 5} {
			before := d.tests.Load()
			d.hangs.Store(true)
			d.Suspect("disk", "")
			if r := d.after(21 * time.Second); r.Count != want || d.tests.Load() != before+1 {
				t.Errorf("round %d: %d failures from %d tests, want %d from one", round, r.Count, d.tests.Load()-before, want)
			}
			d.Judge("disk", true)
			d.hangs.Store(false)
			d.after(time.Minute)
		}
	})
}

func TestProber_AQuickResourceFailsSooner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.cfg.Quick = func(resource string) bool { return resource == "node" }
		d.hangs.Store(true)
		d.Suspect("disk", "")
		d.Suspect("node", "")
		d.after(1500 * time.Millisecond)
		if !d.Fails("node") || d.Fails("disk") || d.Fails("other") {
			t.Errorf("the results are %+v, want only a failure of the quick resource", d.Results())
		}
	})
}

func TestProber_TheFirstResultsThatTheLeaderWantsAreReportedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		var reports atomic.Int32
		d.cfg.Counted = func() { reports.Add(1) }
		d.Suspect("disk", "")
		d.after(time.Minute)
		if n := reports.Load(); n != 0 {
			t.Errorf("a probe that nobody has asked for causes %d reports", n)
		}
		for range 60 {
			d.Ask("disk")
			d.after(time.Second)
		}
		if n := reports.Load(); n != eagerProbes-1 {
			t.Errorf("a minute as a witness causes %d reports, want %d", n, eagerProbes-1)
		}
	})
}

func TestProber_ASuspicionEndsUnlessTheNodeIsAtFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		ended := func(suspicion <-chan struct{}) bool {
			select {
			case <-suspicion:
				return true
			case <-time.After(5 * time.Second):
				return false
			}
		}
		if !ended(d.Suspect("disk", "")) {
			t.Error("a successful probe has not ended the suspicion")
		}
		d.fails.Store(true)
		suspicion := d.Suspect("disk", "")
		if ended(suspicion) {
			t.Error("the suspicion has ended without a verdict")
		}
		d.Judge("disk", true)
		if ended(suspicion) {
			t.Error("the suspicion has ended although the node is at fault")
		}
		d.Judge("disk", false)
		if !ended(suspicion) || !d.after(0).Cleared {
			t.Error("the suspicion lasts although no node can use the resource")
		}
	})
}

func TestProber_RefusalsForAllNodesAreProbedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.cfg.Refused = func(error) bool { return true }
		d.fails.Store(true)
		d.Suspect("bucket", "")
		d.after(time.Second / 2)
		d.Judge("bucket", false)
		if r := d.after(time.Minute); !r.Outage || r.Count != 6 {
			t.Errorf("the result is %+v, want an outage with 6 probes", r)
		}
	})
}
