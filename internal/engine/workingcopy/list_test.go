package workingcopy

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

func TestList_ClearedBeforeAFlushLeavesNothing(t *testing.T) {
	s := New(Options{MaxBytes: 1 << 30})
	s.Table(1).SetRules(kindRules[1])
	e := s.Table(1).Entry(0, []byte("key"))
	require.NoError(t, e.fill(nil, 0))
	empty := s.Bytes()
	for range 1000 {
		require.NoError(t, e.Apply(statevalue.OpAppend, statevalue.AppendElement(nil, make([]byte, 100))))
	}
	if n := e.CountElements(); n != 1000 {
		t.Errorf("the list has %d elements, want 1000", n)
	}
	require.NoError(t, e.Apply(statevalue.OpDelete, nil))
	if f := s.NextFrame(1, 1<<20); f != nil || s.Dirty() {
		t.Errorf("expected nothing to flush, got %+v", f)
	}
	if s.Bytes() != empty {
		t.Errorf("the cleared list takes %d bytes, an empty one %d", s.Bytes(), empty)
	}
}

// The working copy has nothing of a divided list, but the host has.
func TestList_ReplacingADividedListReachesTheHost(t *testing.T) {
	for op, operand := range map[statevalue.Op][]byte{statevalue.OpDelete: nil, statevalue.OpPut: statevalue.AppendElement(nil, []byte("new"))} {
		s := New(Options{MaxBytes: 1 << 30})
		s.Table(1).SetRules(kindRules[1])
		e := s.Table(1).Entry(0, []byte("key"))
		require.NoError(t, e.fill(nil, dividedAnswer))
		require.NoError(t, e.Apply(statevalue.OpAppend, statevalue.AppendElement(nil, []byte("old"))))
		require.NoError(t, e.Apply(op, operand))
		got := s.NextFrame(1, 1<<20).Sections[0]
		if len(got.GetOps()) != 1 || got.GetOps()[0] != op || string(got.GetValues()) != string(operand) {
			t.Errorf("expected operation %d with %q, got %v", op, operand, got)
		}
	}
}
