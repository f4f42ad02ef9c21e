package slot

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// statefulSource has its position as its state.
type statefulSource struct{ source.Source }

func (statefulSource) HoldsTime() bool { return false }

func (s statefulSource) Open(ctx context.Context, o source.OpenOptions) (source.Reader, error) {
	r, err := s.Source.Open(ctx, o)
	return statefulReader{r}, err
}

type statefulReader struct{ source.Reader }

func (r statefulReader) State() [][]byte {
	return [][]byte{fmt.Append(nil, r.Positions(nil)[0].NextOffset)}
}

func withState(c *Config) { c.Sources[sourceUID] = statefulSource{c.Sources[sourceUID]} }

// nextCut plays a host that acknowledges no output. It returns how many keys the next checkpoint has, and its state of the source.
func nextCut(s *faketest.Stream) (keys int, state string) {
	for {
		switch m := s.Next(); {
		case m.GetGet() != nil:
			s.Absent(m.GetGet())
		case m.GetFlush() != nil:
			keys += len(puts(m.GetFlush()))
		case m.GetCheckpointReady() != nil:
			states := m.GetCheckpointReady().GetOperatorStates()
			return keys, string(states[len(states)-1].GetContent()[4:])
		}
	}
}

func TestK16_ABatchAndItsCursorAreInOneCut(t *testing.T) {
	r, s := running(t, testAssign(), withState)
	reached, release := r.blockOn("a")
	defer release()
	r.deliver(100, "a", "b", "c")
	s.Absent(s.Get())
	r.receive("record a", reached)
	r.deliver(103, "d") // the reader is ahead of the cut
	s.Barrier(5, 1)
	r.await("the attention", r.slot.inbox.attention.Load)
	release()
	if keys, state := nextCut(s); keys != 3 || state != "103" {
		t.Fatalf("rule K16: the checkpoint has %d records and the cursor %s, want 3 and 103", keys, state)
	}
}

func TestK16_AFullWindowDoesNotHoldUpTheCut(t *testing.T) {
	r := newRigWith(t, withState, func(x *rig) { x.put = putLarge })
	s := r.host.Accept()
	s.Welcome(&holdfastv1.Welcome{Limits: &holdfastv1.Limits{OutputsInFlight: 1}})
	s.Assign(sinkAssign())
	r.deliver(100, "a", "b", "c")
	s.Absent(s.Get())
	wantOutput(t, s, 5, 1, "a")
	s.Barrier(5, 1)
	if keys, state := nextCut(s); keys != 3 || state != "103" {
		t.Fatalf("the checkpoint has %d records and the cursor %s, want 3 and 103", keys, state)
	}
}
