package slot

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func sendAddSplits(s *faketest.Stream, token uint64, splits ...*holdfastv1.Split) {
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_AddSplits{
		AddSplits: &holdfastv1.AddSplits{FencingToken: token, Splits: splits},
	}})
}

func added(partition uint32, start int64) *holdfastv1.Split {
	return &holdfastv1.Split{Topic: topic, Partition: partition, StartOffset: new(start)}
}

// A cut that is made before knows nothing of them; every later one has their positions.
func TestRule4_7_AddedSplitsAreInEveryLaterCut(t *testing.T) {
	r, s := running(t, testAssign(), nil)
	r.countFirst(s)
	s.Barrier(5, 1)
	s.BarrierPassed()
	s.Flush()
	wantPositions(t, s.Ready().GetPositions(), 101)
	sendAddSplits(s, 4, added(9, 9)) // of an older token
	sendAddSplits(s, 5, added(0, 77), added(1, 20))
	s.Barrier(5, 2)
	s.BarrierPassed()
	wantPositions(t, s.Ready().GetPositions(), 101, 20)
	got := <-r.src.added
	if fmt.Sprint(got) != fmt.Sprint([]source.Split{{Topic: topic, Partition: 1, StartOffset: 20, Resolved: true, LeaderEpoch: -1}}) {
		t.Fatalf("the source was given %v", got)
	}
	r.step(step{recs: []rec{{1, 20, "b"}, {0, 101, "b"}}})
	s.Absent(s.Get())
	r.awaitOutput("a=1\nb=1\nb=2\n")
	s.Barrier(5, 3)
	s.BarrierPassed()
	s.Flush()
	wantPositions(t, s.Ready().GetPositions(), 102, 21)
}

// A reader gets positions of the splits that it has: a checkpoint may complete before it is given
// those that were added.
func TestRule6_7_CommitsAreOfTheSplitsThatTheReaderHas(t *testing.T) {
	r := newRigWith(t, nil, func(r *rig) { r.src.added = make(chan []source.Split) })
	s := r.host.AcceptWelcome()
	s.Assign(testAssign())
	r.countFirst(s)
	sendAddSplits(s, 5, added(1, 20))
	s.Barrier(5, 1)
	s.BarrierPassed()
	s.Flush()
	wantPositions(t, s.Ready().GetPositions(), 101, 20)
	s.Complete(5, 1)
	if p := <-r.src.committed; len(p) != 1 {
		t.Fatalf("a reader of one split is given the positions %v", p)
	}
	<-r.src.added
	r.step(step{recs: []rec{{1, 20, "b"}}})
	s.Absent(s.Get())
	r.awaitOutput("a=1\nb=1\n")
	s.Barrier(5, 2)
	s.BarrierPassed()
	s.Flush()
	s.Ready()
	s.Complete(5, 2)
	if p := <-r.src.committed; len(p) != 2 || p[1].NextOffset != 21 {
		t.Fatalf("a reader of two splits is given the positions %v", p)
	}
}

// Behind a resume the host tells of all of them again.
func TestRule4_7_SplitsThatAreThereAreIgnored(t *testing.T) {
	r, s := running(t, testAssign(), nil)
	sendAddSplits(s, 5, added(1, 20))
	<-r.src.added
	s.Break()
	s = r.host.AcceptWelcome()
	s.Resume(&holdfastv1.Resume{FencingToken: 9, Attempt: 5})
	sendAddSplits(s, 9, added(1, 20), added(2, 30))
	if got := <-r.src.added; len(got) != 1 || got[0].Partition != 2 {
		t.Fatalf("the source was given %v", got)
	}
	s.Barrier(9, 1)
	s.BarrierPassed()
	wantPositions(t, s.Ready().GetPositions(), 100, 20, 30)
}

// A source that takes none while it reads gets them with the next attempt.
func TestRule4_7_ASourceThatTakesNoneBeginsAnew(t *testing.T) {
	r := newRigWith(t, nil, func(r *rig) { r.src.added = nil })
	s := r.host.AcceptWelcome()
	s.Assign(testAssign())
	sendAddSplits(s, 5, added(1, 20))
	if f := s.Failed(); f.GetFailureClass() != holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL {
		t.Fatalf("Failed is %v", f)
	}
}

// A search for more is a question of its own, and its answer names it.
func TestRule4_1_ASearchForMoreIsAskedBesideTheFirst(t *testing.T) {
	r := newRig(t, nil)
	hold := make(chan struct{})
	r.src.discover = func(ctx context.Context, o source.DiscoverOptions) ([]source.Split, error) {
		if len(o.Known) == 0 {
			<-hold
		}
		return []source.Split{{Topic: topic, Partition: uint32(len(o.Known)), StartOffset: 3, Resolved: true}}, nil
	}
	s := r.host.AcceptWelcome()
	s.Discover(sourceUID, true)
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_DiscoverSplits{DiscoverSplits: &holdfastv1.DiscoverSplits{
		OperatorUid: sourceUID, ResolveOffsets: true, RequestId: 8, Known: []*holdfastv1.Split{{Topic: topic}},
	}}})
	if f := s.SplitsFound(); f.GetRequestId() != 8 || f.GetSplits()[0].GetPartition() != 1 {
		t.Fatalf("SplitsFound is %v", f)
	}
	close(hold)
	if f := s.SplitsFound(); f.GetRequestId() != 0 || f.GetSplits()[0].GetPartition() != 0 {
		t.Fatalf("SplitsFound is %v", f)
	}
}

// What the source knows of the ends of its splits goes with the positions of a cut.
func TestPositions_HaveHighWatermarks(t *testing.T) {
	r, s := running(t, testAssign(), nil)
	r.countFirst(s)
	r.src.watermark.Store(140)
	s.Barrier(5, 1)
	s.BarrierPassed()
	s.Flush()
	if p := s.Ready().GetPositions()[0]; p.GetHighWatermark() != 140 {
		t.Fatalf("position %v", p)
	}
	r.src.watermark.Store(-1)
	s.Barrier(5, 2)
	s.BarrierPassed()
	if p := s.Ready().GetPositions()[0]; p.HighWatermark != nil {
		t.Fatalf("position %v", p)
	}
}
