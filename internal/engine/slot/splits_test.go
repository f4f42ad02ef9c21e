package slot

import (
	"context"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// What an offset is of goes with it to the source, and comes back with the positions of each cut.
func TestRule4_8_PositionsSayWhatTheyAreOf(t *testing.T) {
	assign := testAssign()
	id := append(make([]byte, 15), 7)
	assign.Splits = []*holdfastv1.Split{
		{Topic: topic, StartOffset: new(int64(100)), TopicId: id, ClusterId: "one", LeaderEpoch: new(int32(3))},
		{Topic: topic, Partition: 1, StartOffset: new(int64(5)), TopicId: id, ClusterId: "one"},
	}
	opened := make(chan []source.Split, 1)
	r, s := runningWith(t, assign, func(r *rig) {
		r.src.open = func(o source.OpenOptions) (ps []source.Position, _ error) {
			opened <- o.Splits
			for _, sp := range o.Splits {
				ps = append(ps, sp.Start())
			}
			return ps, nil
		}
	})
	if got := <-opened; got[0].Origin.TopicID[15] != 7 || got[0].Origin.ClusterID != "one" || got[0].LeaderEpoch != 3 || got[1].LeaderEpoch != -1 {
		t.Fatalf("the source was given %v", got)
	}
	r.countFirst(s)
	s.Barrier(5, 1)
	s.BarrierPassed()
	s.Flush()
	p := s.Ready().GetPositions()
	wantPositions(t, p, 101, 5)
	if string(p[0].TopicId) != string(id) || p[0].ClusterId != "one" || p[1].TopicId != nil || p[1].ClusterId != "" {
		t.Fatalf("positions %v: each topic is to be named once", p)
	}
}

// After an accepted gap the source says where it continues, and a cut waits for that.
func TestRule4_8_AcceptedGap(t *testing.T) {
	assign := testAssign()
	assign.AcceptGap = true
	asked, answer := make(chan bool, 1), make(chan struct{})
	_, s := runningWith(t, assign, func(r *rig) {
		r.src.open = func(o source.OpenOptions) ([]source.Position, error) {
			asked <- o.AcceptGap
			<-answer
			return []source.Position{{NextOffset: 7, LeaderEpoch: -1, Origin: source.Origin{ClusterID: "two"}}}, nil
		}
	})
	if !<-asked {
		t.Fatal("the source does not know that a gap is accepted")
	}
	s.Barrier(5, 1)
	close(answer)
	s.BarrierPassed()
	if p := s.Ready().GetPositions(); p[0].NextOffset != 7 || p[0].ClusterId != "two" {
		t.Fatalf("positions %v", p)
	}
}

// A cut that waits is not made for a checkpoint that was aborted meanwhile.
func TestRule4_8_AbortedWhileACutWaits(t *testing.T) {
	var bs barriers
	bs.enter(&barrier{Barrier: &holdfastv1.Barrier{CheckpointId: 3}}, awaitsCut)
	bs.abort(2)
	if bs.at(awaitsCut) == nil {
		t.Error("checkpoint 3 is not aborted")
	}
	bs.abort(3)
	if bs.at(awaitsCut) != nil {
		t.Error("checkpoint 3 is aborted")
	}
}

func TestDiscover_SplitsSayWhatTheyAreOf(t *testing.T) {
	r := newRig(t, nil)
	of := source.Origin{TopicID: [16]byte{1}, ClusterID: "one"}
	r.src.discover = func(context.Context, source.DiscoverOptions) ([]source.Split, error) {
		return []source.Split{{Topic: topic, StartOffset: 3, Resolved: true, Origin: of, LeaderEpoch: 2}, {Topic: topic, Partition: 1, Resolved: true, Origin: of, LeaderEpoch: -1}}, nil
	}
	s := r.host.AcceptWelcome()
	s.Discover(sourceUID, true)
	if got := s.SplitsFound().GetSplits(); got[0].GetLeaderEpoch() != 2 || len(got[0].TopicId) != 16 || got[0].ClusterId != "one" || got[1].LeaderEpoch != nil || got[1].TopicId != nil {
		t.Fatalf("splits %v", got)
	}
}
