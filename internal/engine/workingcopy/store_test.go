package workingcopy

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

func TestEvict_SparesALargeMapWhileItIsInUse(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		s := New(Options{MaxBytes: 1 << 10})
		if keeps {
			s.KeepHotMaps()
		}
		table, key := s.Table(1), []byte("hot")
		table.SetRules(Rules{State: statevalue.State{Kind: statevalue.Map}, Op: statevalue.OpMapPut, Blind: true})
		e := table.Entry(0, key)
		e.MapWhole([]statevalue.Entry{{Key: []byte("k"), Value: make([]byte, operandBytes)}})
		for range 2 * sparedEvictions {
			s.Evict()
			if e.Is(0, key) != keeps {
				t.Fatalf("with KeepHotMaps %t, the map is kept: %t", keeps, !keeps)
			}
			if keeps {
				table.Entry(0, key)
			}
		}
		for range sparedEvictions + 1 {
			s.Evict()
		}
		if e.Is(0, key) {
			t.Error("a map that is no longer in use is kept")
		}
	}
}
