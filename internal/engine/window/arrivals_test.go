package window

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

func TestDuePlaces_AreThoseOfCoveredCheckpointsInTheirOrder(t *testing.T) {
	const jump = 1 << 32 // of ids, in the restore of a cluster
	for _, first := range []uint64{5, checkpointMask, jump + 5} {
		var a arrivals
		early, late := place{at: 9, n: flagged | a.next(first)}, place{at: 3, n: a.next(first)}
		second, third := place{at: 2, n: a.next(first + 1)}, place{at: 1, n: a.next(first + 2)}
		for covered, want := range map[uint64][]place{
			first:           {early, late},
			first + 1:       {early, late, second},
			first + jump:    {early, late},
			slot.AllCovered: {early, late, second, third},
		} {
			if got := duePlaces([]place{third, second, late, early}, first, covered); !slices.Equal(got, want) {
				t.Errorf("from checkpoint %d to %d: %v, want %v", first, covered, got, want)
			}
		}
	}
}
