package workingcopy

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// probed returns a store that started empty, and whose host has answered enough keys in the same way.
func probed(t *testing.T, answer byte) *Store {
	s := New(Options{MaxBytes: 1 << 30, StartsEmpty: true})
	for i := range probedKeys {
		require.NoError(t, s.Table(1).Entry(0, fmt.Append(nil, "probe", i)).load(nil, answer))
	}
	s.wants = nil
	return s
}

func TestStore_StartedEmptyAsksForNoNewKey(t *testing.T) {
	if probed(t, 0).Table(1).Entry(0, []byte("new")).Loading() {
		t.Error("a new key waits for a Get, although the host has only keys that the store has")
	}
	if !probed(t, 1).Table(1).Entry(0, []byte("new")).Loading() {
		t.Error("a new key counts as absent, although the host has shown that it had state")
	}
}

func TestStore_StartedEmptyEvictsVacantEntriesFirst(t *testing.T) {
	s := probed(t, 0)
	s.Table(1).Entry(0, []byte("kept")).Put([]byte("value"))
	s.NextFrame(1, 1<<20)
	s.Ack(1)
	s.SetMaxBytes(s.Bytes() / 2)
	s.Evict()
	if _, found := s.Table(1).Entry(0, []byte("kept")).Value(); !found || s.Table(1).Entry(0, []byte("new")).Loading() {
		t.Fatal("a value was evicted, although evicting the entries without a value was enough")
	}
	s.SetMaxBytes(0)
	s.Evict()
	if !s.Table(1).Entry(0, []byte("kept")).Loading() {
		t.Error("an evicted value counts as absent")
	}
}

func TestMap_HostHearsOnlyOfLastingChanges(t *testing.T) {
	s := probed(t, 0)
	s.Table(2).SetRules(Rules{State: statevalue.State{Kind: statevalue.Map}, Op: statevalue.OpMapPut})
	e := s.Table(2).Entry(0, []byte("key"))
	flush := func(what string, want ...statevalue.Op) {
		t.Helper()
		var got []byte
		if frame := s.NextFrame(1, 1<<20); frame != nil {
			got = frame.Sections[0].Ops
		}
		if string(got) != string(want) {
			t.Errorf("%s gives the operations %v, want %v", what, got, want)
		}
	}
	e.MapPut("a", nil)
	e.MapRemove("a")
	flush("an entry that comes and goes")
	e.MapPut("a", nil)
	flush("the first entry", statevalue.OpPut)
	e.MapPut("b", nil)
	flush("a second entry", statevalue.OpMapPut)
	e.MapRemove("a")
	e.MapPut("a", nil)
	e.MapRemove("a")
	flush("removing a stored entry twice", statevalue.OpMapDelete)
	e.MapRemove("b")
	flush("removing the last entry", statevalue.OpDelete)
}
