package exchange

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
)

// `lend` is like `emit`. Values that come back are counted and overwritten.
func (s *subtask) lend(returned *int, records ...string) {
	s.t.Helper()
	s.seq++
	giveBack := func(values []byte) {
		*returned++
		clear(values)
	}
	if e := s.EmitLent(s.seq, 1, batchOf(records...), giveBack); e != nil {
		s.t.Fatal(e)
	}
	synctest.Wait()
}

func TestLoans_EndWhenTheInputIsProcessed(t *testing.T) {
	testRegion(t, 1, 1, forward, false, func(r *region) {
		a, target, returned := r.senders[0], r.targets[0], 0
		a.lend(&returned, "a1", "a2")
		target.wants("values", target.values(), "a1 a2")
		target.wants("returned before", returned, 0)
		target.processed()
		target.wants("returned after", returned, 1)
	})
}

func TestLoans_EndWhenFramesAreMerged(t *testing.T) {
	testRegion(t, 1, 1, forward, false, func(r *region) {
		a, target, returned := r.senders[0], r.targets[0], 0
		for range defaultLimits.maxInHand {
			a.emit("a")
		}
		a.lend(&returned, "b")
		a.lend(&returned, "c")
		target.processed()
		target.wants("values", target.values(), "a a a a b c")
		target.wants("returned", returned, 2)
	})
}

func TestLoans_EndWhenTheBatchIsSplit(t *testing.T) {
	testRegion(t, 1, 2, rebalance, false, func(r *region) {
		returned := 0
		r.senders[0].lend(&returned, "a1", "a2")
		r.targets[0].wants("returned", returned, 1)
		r.targets[0].wants("values", r.targets[0].values()+" "+r.targets[1].values(), "a1 a2")
	})
}

func TestLoans_SeveralTargetsKeepTheValues(t *testing.T) {
	testRegion(t, 1, 2, broadcast, false, func(r *region) {
		returned := 0
		r.senders[0].lend(&returned, "a1")
		r.targets[0].processed()
		r.targets[1].wants("values", r.targets[1].values(), "a1")
	})
}

func TestLoans_AnEarlyCutKeepsTheValues(t *testing.T) {
	testRegion(t, 3, 1, hash, false, func(r *region) {
		a, b, target, returned := r.senders[0], r.senders[2], r.targets[0], 0 // all on one node
		a.lend(&returned, "k=a1", "k=a2")
		b.lend(&returned, "k=b1")
		target.Pending(1, coordinator.InFlightNoLimit)
		a.passed(1)
		r.senders[1].passed(1)
		time.Sleep(defaultLimits.cutAfter) // the queue takes an early cut after this time
		synctest.Wait()
		if e := target.Passed(1, 1, 1); e != nil {
			t.Fatal(e)
		}
		b.lend(&returned, "k=b2")
		b.passed(1)
		b.lend(&returned, "k=after")
		target.processed()
		target.processed()
		_, values := target.inFlight(1)
		target.wants("in flight", values, "a2 b1 b2")
		target.wants("returned", returned, 1)
	})
}

func TestLoans_ASlowTargetKeepsItsCopyWhileAnotherGivesItsBack(t *testing.T) {
	testRegion(t, 1, 3, rebalance, false, func(r *region) {
		slow, quick := r.targets[0], r.targets[2] // both on the sender's node
		first, second := strings.Repeat("a", spareStep), strings.Repeat("b", spareStep)
		r.senders[0].emit(first, first, first)
		quick.processed()
		r.senders[0].emit(second, second, second)
		slow.wants("the first value is intact", strings.HasPrefix(slow.values(), first), true)
		quick.wants("the second value is intact", strings.HasSuffix(quick.values(), second), true)
	})
}
