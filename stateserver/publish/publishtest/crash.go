package publishtest

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
)

// ofPublishers returns the crash points that a publisher reaches by itself.
func ofPublishers() []crashpoint.Point {
	return []crashpoint.Point{
		crashpoint.UnitCompleted, crashpoint.ProducerInitialized, crashpoint.MarkerRead, crashpoint.Producing,
		crashpoint.OffsetsSent, crashpoint.CommitSent, crashpoint.CommitAnswered, crashpoint.PublishedRecorded,
		crashpoint.BeginningWritten, crashpoint.OpenedRecorded, crashpoint.ClosedWritten,
	}
}

// crash kills or pauses a publisher at the given crash point. Another publisher takes over and makes progress. Then the first
// publisher continues if it can, and more units are completed.
func (r Rig) crash(t *testing.T, point crashpoint.Point, o Order, deaf bool) {
	l := r.Log(t, 2)
	first := l.Assign()
	switch point {
	case crashpoint.BeginningWritten, crashpoint.OpenedRecorded:
	case crashpoint.ClosedWritten:
		r.crashClosing(t, o, deaf)
		return
	case crashpoint.ProducerInitialized, crashpoint.MarkerRead, crashpoint.CommitSent:
		o.Nth = 2 // skip the hits for the initial marker
	default:
	}
	l.Complete(t, Batch("a", 50, 20))
	l.Complete(t, Batch("b", 50, 20))
	a := Start(t, r.Servers, l, first, o)
	a.Reached()
	switch point {
	case crashpoint.CommitAnswered, crashpoint.PublishedRecorded:
	default:
		if n := l.State().Published; n > 0 {
			t.Fatalf("E12: %d is recorded as published at %s", n, point)
		}
	}
	first.Deafen(deaf)
	second := l.Assign()
	Start(t, r.Servers, l, second, Order{})
	l.AwaitPublished(t, 2)
	if o.Pauses {
		a.Release()
	}
	l.Complete(t, Batch("c", 50, 20))
	l.AwaitPublished(t, 3)
	first.Deafen(false)
	if o.Pauses {
		if err := a.Wait(); err != nil {
			t.Errorf("the zombie ended with %v", err)
		}
		if inside := point == crashpoint.Producing || point == crashpoint.OffsetsSent; inside && a.Fenced() == 0 {
			t.Errorf("E8: the zombie went on in its transaction at %s, and no broker refused it", point)
		}
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 3), l.Topics...)
	if n := len(l.Problems()); n > 0 {
		t.Errorf("%d problems were recorded: %v", n, l.Problems())
	}
}

// crashClosing is like crash, but the publisher belongs to a job that has taken the sink over and is closing the sink. Meanwhile a
// publisher of the original job still holds an abandoned unit.
func (r Rig) crashClosing(t *testing.T, o Order, deaf bool) {
	l := r.Log(t, 2)
	old := l.Assign()
	l.Complete(t, Batch("a", 50, 20))
	opener := Start(t, r.Servers, l, old, Order{Point: crashpoint.OpenedRecorded})
	opener.Reached()
	heir := l.Heir(true)
	abandoned := l.Complete(t, Batch("abandoned", 50, 20))
	first := heir.Assign()
	a := Start(t, r.Servers, heir, first, o)
	a.Reached()
	first.Deafen(deaf)
	second := Start(t, r.Servers, heir, heir.Assign(), Order{})
	if err := second.Wait(); err != nil || !heir.Finished() {
		t.Errorf("the heir ended with %v, finished: %v", err, heir.Finished())
	}
	if o.Pauses {
		a.Release()
	}
	Start(t, r.Servers, l, l.Assign(), Order{})
	await.Until(t, Patience, "a problem of a closed sink", func() bool {
		s := l.State()
		return strings.Contains(s.Problem.GetMessage(), "closed") || s.Published >= abandoned.ID
	})
	if s := l.State(); s.Published >= abandoned.ID {
		t.Errorf("E15: unit %d of a closed sink is published", abandoned.ID)
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}
