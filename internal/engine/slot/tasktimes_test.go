package slot

import (
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The time of an attempt goes into one thing after the other: waits for records, a record that takes long, and output that the host
// does not answer.
func TestTaskTimes_SayWhatAnAttemptWaitsFor(t *testing.T) {
	r, s := publishing(t, &holdfastv1.Limits{OutputsInFlight: 1}, putLarge)
	// grows waits until only this time goes on.
	grows := func(what string, of func(*holdfastv1.TaskTimes) uint64) {
		t.Helper()
		var from *holdfastv1.TaskTimes
		r.await("time that is "+what, func() bool {
			now := s.Source.Load().GetTimes()
			if now == nil {
				return false
			}
			all := func(t *holdfastv1.TaskTimes) uint64 { return t.BusyMs + t.IdleMs + t.BackpressuredMs }
			if from == nil || of(now)-of(from)+5 < all(now)-all(from) {
				from = now // it has just begun
			}
			return of(now) >= of(from)+50
		})
	}
	grows("idle", (*holdfastv1.TaskTimes).GetIdleMs)
	reached, release := r.blockOn("a")
	defer release()
	r.deliver(100, "a", "b")
	s.Absent(s.Get())
	<-reached
	grows("busy", (*holdfastv1.TaskTimes).GetBusyMs)
	release()
	wantOutput(t, s, 5, 1, "a")
	grows("back-pressured within a batch", (*holdfastv1.TaskTimes).GetBackpressuredMs)
	s.SinkAck(5, 1)
	wantOutput(t, s, 5, 2, "b")
	grows("back-pressured between batches", (*holdfastv1.TaskTimes).GetBackpressuredMs)
	s.SinkAck(5, 2)
	grows("idle again", (*holdfastv1.TaskTimes).GetIdleMs)
}

func TestTaskTimes_AddUp(t *testing.T) {
	began := time.Now()
	times := taskTimes{since: began}
	for _, a := range []activity{idle, busy, backpressured, busy} {
		times.turn(a)
		time.Sleep(2 * time.Millisecond) // the time that is to be counted
	}
	times.report()
	if sum := times.spent[busy] + times.spent[idle] + times.spent[backpressured]; sum != times.since.Sub(began) || times.spent[busy] < 4*time.Millisecond {
		t.Errorf("%v of %v", times.spent, times.since.Sub(began))
	}
}
