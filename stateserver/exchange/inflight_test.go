package exchange

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// inFlight returns the values of what was on its way at a cut, once all barriers are there.
func (s *subtask) inFlight(n uint64) (f *holdfastv1.InFlight, values string) {
	s.t.Helper()
	f, err := s.Port.InFlight(n).Wait(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	c := &fakeClient{}
	for _, r := range f.Records {
		c.inputs = append(c.inputs, &holdfastv1.Input{Batch: r.Batch})
	}
	return f, c.values()
}

func TestX7_EarlyCut(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.emit("k=a1", "k=a2", "k=a3")
		b.emit("k=b1")
		target.Pending(1, coordinator.InFlightNoLimit)
		a.passed(1)
		a.emit("k=after")
		time.Sleep(defaultLimits.cutAfter / 2)
		synctest.Wait()
		target.wants("soon", target.isAligned(1), false)
		time.Sleep(defaultLimits.cutAfter / 2)
		synctest.Wait()
		target.wants("100 ms after the first barrier", target.isAligned(1), true)
		// The client has one record of the first input behind it.
		if e := target.Passed(1, 1, 1); e != nil {
			t.Fatal(e)
		}
		b.emit("k=b2")
		b.passed(1)
		b.emit("k=after")
		_, values := target.inFlight(1)
		target.wants("in flight", values, "a2 a3 b1 b2")
		target.processed()
		target.wants("processed", target.values(), "a1 a2 a3 b1 after b2 after")
	})
}

func TestX7_EarlyCutThatFits(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		for range 2 {
			a.emit("k=" + strings.Repeat("x", 1000))
		}
		target.Pending(1, 1500)
		a.passed(1)
		time.Sleep(time.Second)
		synctest.Wait()
		b.passed(1)
		target.wants("with too much", target.isAligned(1), false)
		if e := target.Processed(1); e != nil {
			t.Fatal(e)
		}
		synctest.Wait()
		target.wants("with less", target.isAligned(1), true)
	})
}

func TestX7_EarlyCutThatIsAborted(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.emit("k=a1")
		target.Pending(1, coordinator.InFlightNoLimit)
		a.passed(1)
		time.Sleep(time.Second)
		synctest.Wait()
		if e := target.Passed(1, 1, 0); e != nil {
			t.Fatal(e)
		}
		ctx, cancel := context.WithCancel(r.t.Context())
		f := target.Port.InFlight(1)
		target.Decided(1)
		cancel()
		if got, err := f.Wait(ctx); err == nil {
			t.Errorf("got %v", got)
		}
		b.emit("k=b1")
		b.passed(1)
		target.wants("records", target.values(), "a1 b1")
	})
}

func TestX10_SavepointIsAligned(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s, target := r.senders[0], r.targets[0]
		s.emit("k=1")
		target.Pending(1, 0)
		s.passed(1)
		time.Sleep(time.Minute)
		synctest.Wait()
		target.wants("before the record is processed", target.isAligned(1), false)
		target.processed()
		target.wants("after it", target.isAligned(1), true)
	})
}

// TestX12_InFlightComesFirst begins one subtask with what was on its way to two, and two with that again.
func TestX12_InFlightComesFirst(t *testing.T) {
	keys := []string{"a=1", "b=2", "c=3", "d=4", "e=5", "f=6", "g=7"}
	old := []*holdfastv1.InFlight{}
	for i, records := range [][]string{keys[:4], keys[4:]} {
		old = append(old, &holdfastv1.InFlight{SubtaskIndex: uint32(i), Parallelism: 2, Records: []*holdfastv1.InFlightRecords{
			{OperatorUid: "count", FromUid: "read", Batch: batchOf(records...)}, {OperatorUid: "gone", FromUid: "read", Batch: batchOf("k=gone")},
		}})
	}
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s := r.openSender(0, testEpoch+1)
		s.emit("k=new")
		s.passed(1)
		r.targets[0].Close()
		c := &fakeClient{}
		target := &subtask{fakeClient: c, t: r.t, Port: r.net.nodes["a"].Open(Assignment{
			Subtask: 20, Epoch: testEpoch + 1, Parallelism: 1, KeyGroupEnd: testGroups, Inputs: []coordinator.EdgeView{r.onTarget}}, c)}
		target.Restore(old)
		target.Pending(1, coordinator.InFlightNoLimit)
		target.Begin()
		time.Sleep(time.Second)
		synctest.Wait()
		target.wants("records", target.values(), "1 2 3 4 5 6 7 new")
		if e := target.Passed(1, 1, 2); e != nil {
			t.Fatal(e)
		}
		f, values := target.inFlight(1)
		target.wants("in the next snapshot", values, "3 4 5 6 7 new")
		var got []string
		for i := range uint32(2) {
			a := Assignment{Index: i, Parallelism: 2, KeyGroupStart: i * testGroups / 2, KeyGroupEnd: (i + 1) * testGroups / 2}
			for _, x := range f.Records {
				b := a.share(&r.onTarget, f, x.Batch)
				for at, k := 0, 0; k < len(b.GetKeys()); k++ {
					if g := keyedstate.KeyGroup(b.Keys[k:k+1], testGroups); g < a.KeyGroupStart || g >= a.KeyGroupEnd {
						t.Errorf("subtask %d gets key group %d", i, g)
					}
					got = append(got, string(b.Values[at:at+bytesOf(b.ValueLengths[k])]))
					at += bytesOf(b.ValueLengths[k])
				}
			}
		}
		slices.Sort(got)
		target.wants("of both", strings.Join(got, " "), "3 4 5 6 7 new")
		target.Close()
		s.Close()
	})
}
