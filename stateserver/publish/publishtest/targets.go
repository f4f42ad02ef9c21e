package publishtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Place is an empty table, directory or topic for rows that have an integer column named `id`.
type Place struct {
	Connected
	// IDs reads the IDs of the visible rows, without using any connector code.
	IDs func() []string
	// DeadLetters counts the rejected rows that were kept. It is nil if the target accepts arbitrary bytes.
	DeadLetters func() int
	// Backup saves the rows and the marker, and returns a function that restores both. Backup is nil for a target that fences
	// publishers by epoch.
	Backup func() (restore func())
}

// RunTarget runs the scenarios that every target must pass. `points` lists the target's own crash points.
func RunTarget(t *testing.T, newPlace func(*testing.T) Place, points ...crashpoint.Point) {
	scenarios := map[string]func(Place, *testing.T){
		"Race": Place.race, "Closed": Place.closed, "MarkerInPack": Place.markerInPack, "Damaged": Place.damaged,
	}
	if p := newPlace(t); p.Backup != nil {
		maps.Copy(scenarios, map[string]func(Place, *testing.T){
			"MarkerMovesMeanwhile": Place.markerMoves, "WentBack": Place.wentBack,
			"RejectedStops": Place.rejectedStops, "DeadLetters": Place.deadLetters, "TooManyRejected": Place.tooManyRejected, "UnknownField": Place.unknownField,
		})
	}
	for _, point := range append(points, crashpoint.MarkerRead, crashpoint.BeginningWritten, crashpoint.OpenedRecorded, crashpoint.CommitAnswered) {
		scenarios["Kill/"+string(point)] = func(p Place, t *testing.T) { p.crash(t, Order{Point: point}) }
		scenarios["Zombie/"+string(point)] = func(p Place, t *testing.T) { p.crash(t, Order{Point: point, Pauses: true}) }
	}
	for name, run := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(newPlace(t), t)
		})
	}
}

// `complete` adds a unit with a row for each id.
func (p Place) complete(t *testing.T, ids ...any) uint64 {
	var values []string
	for _, id := range ids {
		values = append(values, fmt.Sprintf(`{"id":%#v}`, id))
	}
	return p.Complete(t, Rows(values...)).ID
}

// expect checks that the target contains exactly the IDs from 1 to `last`.
func (p Place) expect(t *testing.T, last int) {
	t.Helper()
	var want []string
	for id := range last {
		want = append(want, fmt.Sprint(id+1))
	}
	if got := p.IDs(); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("the target has the ids %v, want 1 to %d once each", got, last)
	}
}

// crash makes a publisher die or pause. Another one takes over, and then the first continues if it can (K2, K10, K12).
func (p Place) crash(t *testing.T, o Order) {
	if o.Point == crashpoint.CommitSent {
		o.Nth = 2 // the first hit belongs to the initial marker
	}
	p.complete(t, 1, 2)
	p.complete(t, 3)
	first := p.Start(t, p.Assign(), o)
	first.Reached()
	p.Publish(t)
	p.AwaitPublished(t, p.complete(t, 4))
	first.Release()
	if err := first.Wait(); o.Pauses && err != nil {
		t.Errorf("the zombie ended with %v", err)
	}
	p.AwaitPublished(t, p.complete(t, 5))
	p.expect(t, 5)
}

// `race` makes two publishers read the same marker, and then commit the same unit (K2).
func (p Place) race(t *testing.T) {
	p.Start(t, p.Assign(), Order{Point: crashpoint.OpenedRecorded}).Reached()
	p.complete(t, 1)
	zombie := p.Start(t, p.Assign(), Order{Point: crashpoint.MarkerRead, Pauses: true})
	zombie.Reached()
	p.Publish(t)
	p.AwaitPublished(t, 1)
	zombie.Release()
	require.NoError(t, zombie.Wait())
	p.expect(t, 1)
}

// markerMoves lets another publisher commit after the marker is read and before the leader answers (K3).
func (p Place) markerMoves(t *testing.T) {
	slow, asking, answer := p.Assign(), make(chan struct{}), make(chan struct{})
	slow.Trust()
	slow.BeforeConfirmed = sync.OnceFunc(func() {
		close(asking)
		select {
		case <-answer:
		case <-t.Context().Done():
		}
	})
	p.Start(t, slow, Order{})
	select {
	case <-asking:
	case <-time.After(Patience):
		t.Fatal("the publisher never asked the leader")
	}
	other := p.Publish(t)
	p.AwaitPublished(t, p.complete(t, 1))
	other.Stop()
	close(answer)
	p.AwaitQuietly(t, p.complete(t, 2))
	p.expect(t, 2)
}

// wentBack restores the target from a backup, first with a marker and then without one (K4).
func (p Place) wentBack(t *testing.T) {
	restoreEmpty := p.Backup()
	p.Publish(t)
	p.AwaitPublished(t, p.complete(t, 1))
	restore := p.Backup()
	p.complete(t, 98)
	p.AwaitPublished(t, p.complete(t, 99))
	restore()
	waiting := p.complete(t, 2)
	p.AwaitProblem(t, "missing the output of checkpoints 2 to 3")
	p.expect(t, 1)
	p.Resolve(false)
	resumed := p.Publish(t)
	p.AwaitPublished(t, waiting)
	p.expect(t, 2)
	resumed.Stop()
	restoreEmpty()
	p.Publish(t)
	p.AwaitProblem(t, "up to checkpoint 4 may be missing")
}

// `closed` makes a zombie of an old job try to commit output that a restore has abandoned (K5).
func (p Place) closed(t *testing.T) {
	p.complete(t, 1)
	p.Start(t, p.Assign(), Order{Point: crashpoint.PublishedRecorded}).Reached()
	heir := p.Heir(true)
	p.complete(t, 99)
	zombie := p.Start(t, p.Assign(), Order{Point: crashpoint.MarkerRead, Pauses: true})
	zombie.Reached()
	require.NoError(t, p.Start(t, heir.Assign(), Order{}).Wait())
	zombie.Release()
	p.AwaitProblem(t, "closed")
	p.expect(t, 1)
}

// markerInPack tests the case in which a publisher commits a unit and dies before recording the commit in the log, and the unit is
// then packed (K6).
func (p Place) markerInPack(t *testing.T) {
	p.complete(t, 1)
	p.Start(t, p.Assign(), Order{Point: crashpoint.CommitAnswered}).Reached()
	p.complete(t, 2)
	p.Complete(t)
	last := p.complete(t, 3)
	p.Pack()
	p.Publish(t)
	p.AwaitQuietly(t, last)
	p.expect(t, 3)
}

// `damaged` checks that publishing stops before a unit whose bytes are corrupt, and resumes once the bytes are repaired.
func (p Place) damaged(t *testing.T) {
	p.complete(t, 1)
	unit := p.complete(t, 2)
	flip := func(raw []byte) []byte { raw[len(raw)/2] ^= 1; return raw }
	p.Damage(unit, flip)
	p.Publish(t)
	p.AwaitPublished(t, 1)
	p.AwaitProblem(t, "checkpoint 2")
	p.expect(t, 1)
	p.Damage(unit, flip)
	p.AwaitPublished(t, unit)
	p.expect(t, 2)
}

// rejectedStops checks that the units before a bad row are published, even within a pack. The rest must follow once the row is
// discarded (K8).
func (p Place) rejectedStops(t *testing.T) {
	p.complete(t, 1)
	p.complete(t, 2, "private", 3)
	last := p.complete(t, 4)
	p.Pack()
	p.Publish(t)
	p.AwaitPublished(t, 1)
	p.AwaitProblem(t, "record 2 of the output of checkpoint 2")
	if all := fmt.Sprint(p.Problems()); strings.Contains(all, "private") || !strings.Contains(all, "column") {
		t.Errorf("the problem must name the column and not the value: %s", all)
	}
	p.expect(t, 1)
	p.Discard(2, 2)
	p.Publish(t)
	p.AwaitPublished(t, last)
	p.expect(t, 4)
}

// deadLetters checks that each bad row is kept exactly once, even though the publisher dies during the first commit (K8).
func (p Place) deadLetters(t *testing.T) {
	p.Policy = publish.Policy{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, Share: 1}
	p.Complete(t, Rows(`{"id":1}`, `{"id":"x"}`, `{"id":`, `{"id":7,"id":8}`, "\xff", ``, `{"id":2}`))
	p.Start(t, p.Assign(), Order{Point: crashpoint.OffsetsSent}).Reached()
	p.Publish(t)
	p.AwaitQuietly(t, 1)
	p.expect(t, 2)
	if kept, counted := p.DeadLetters(), p.Rejected.Load(); kept != 5 || counted != 5 {
		t.Errorf("%d rows were kept and %d counted, want 5", kept, counted)
	}
}

// tooManyRejected checks that consecutive bad rows are counted across commits (K8).
func (p Place) tooManyRejected(t *testing.T) {
	p.Policy = publish.Policy{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP, InARow: 3, Share: 1}
	p.Publish(t)
	p.AwaitQuietly(t, p.complete(t, "a", "b", "c", 1, "d", "e"))
	p.complete(t, "f", "g", 2)
	p.AwaitProblem(t, "tolerable-in-a-row")
	p.expect(t, 1)
}

// unknownField checks that an unknown field stops the sink even if the job skips bad rows (K9).
func (p Place) unknownField(t *testing.T) {
	p.Policy = publish.Policy{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP, Share: 1}
	p.Complete(t, Rows(`{"id":1,"colour":"red"}`))
	p.Publish(t)
	p.AwaitProblem(t, "colour")
	p.Spec.Properties["unknown-fields"] = "ignore"
	p.Publish(t)
	p.AwaitPublished(t, 1)
	p.expect(t, 1)
	if p.Dropped.Load() != 1 {
		t.Errorf("%d dropped fields were counted, want 1", p.Dropped.Load())
	}
}
