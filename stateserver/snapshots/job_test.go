package snapshots

import (
	"context"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// What a job of this cluster has is read where it is, by jobs of any parallelism whose states have other numbers.
func TestOfJob(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for i := range 6 {
		w := newWorld(t, r, "memory", 1+r.IntN(5))
		for i, a := range w.snap.Checkpoint.Acks {
			a.Handles = []*holdfastv1.StateHandle{coordinator.InlineOperatorState(w.packed(t, w.snap.Vertices[0].Subtasks[i].ID))}
		}
		x := OfJob(w.snap, w.memory(t))
		w.readBy(t, x, map[string]uint32{"one": 1, "two": 2, "three": 3}, 1+i)
		w.readBy(t, x, map[string]uint32{"three": 1, "two": 4, "one": 9, "new": 5}, 4)
		for _, uid := range []string{"source", "c"} {
			all, err := x.OperatorStates(context.Background(), uid)
			if err != nil || len(all) != len(w.snap.Checkpoint.Acks) {
				t.Fatalf("%d subtasks have operator state: %v", len(all), err)
			}
			for i, got := range all {
				if want := w.operator[w.snap.Vertices[0].Subtasks[i].ID]; !proto.Equal(got, want) {
					t.Fatalf("subtask %d: got %v, want %v", i, got, want)
				}
			}
		}
		if err := x.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Before a job has a checkpoint, its specification tells what another one has to keep.
func TestOfJob_WithoutACheckpoint(t *testing.T) {
	w := newWorld(t, rand.New(rand.NewPCG(9, 10)), "memory", 2)
	w.snap.Checkpoint = &holdfastv1.Checkpoint{}
	x := OfJob(w.snap, nil)
	if e := x.CheckFits(w.snap.Spec, false); e != nil {
		t.Fatalf("the same specification does not fit: %s", e.Message)
	}
	for name, change := range map[string]func(o []*holdfastv1.Operator){
		"a keyed state":     func(o []*holdfastv1.Operator) { o[1].States = o[1].States[:1] },
		"an operator state": func(o []*holdfastv1.Operator) { o[2].OperatorStates = nil },
	} {
		spec := proto.CloneOf(w.snap.Spec)
		change(spec.Operators)
		if e := x.CheckFits(spec, false); e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE {
			t.Errorf("%s is left behind without a word: %v", name, e)
		}
	}
}
