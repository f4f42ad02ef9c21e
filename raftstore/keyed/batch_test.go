package keyed

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// TestMerge_IsWhatApplyDoes compares Merge with a Store, op by op.
func TestMerge_IsWhatApplyDoes(t *testing.T) {
	number := func(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }
	for _, typ := range []keyedstate.Type{keyedstate.TypeInt64, keyedstate.TypeFloat64} {
		s := New()
		cfg := keyedstate.SpaceConfig{End: 4, NumGroups: 4, States: []keyedstate.StateConfig{{ID: 1, Type: typ}}}
		require.NoError(t, s.Create(1, cfg))
		var value []byte
		exists := false
		for i, op := range []keyedstate.Op{keyedstate.OpAdd, keyedstate.OpAdd, keyedstate.OpMin, keyedstate.OpMax, keyedstate.OpPut, keyedstate.OpDelete, keyedstate.OpDelete, keyedstate.OpMax, keyedstate.OpAdd} {
			operand := number(uint64(i) << 52)
			if op == keyedstate.OpDelete {
				operand = nil
			}
			value, exists = keyedstate.Merge(typ, op, nil, value, exists, operand)
			sec := keyedstate.Section{StateID: 1, KeyGroup: keyedstate.ByHash, Ops: []byte{op}, KeyLengths: []uint32{1}, Keys: []byte("k"), ValueLengths: []uint32{uint32(len(operand))}, Values: operand}
			require.NoError(t, s.Apply(1, []keyedstate.Section{sec}, 0))
			var got keyedstate.Values
			require.NoError(t, s.Get(1, 0, 1, keyedstate.ByHash, []uint32{1}, []byte("k"), &got))
			if (got.Found[0] == 1) != exists || string(got.Values) != string(value) {
				t.Fatalf("type %d, step %d, op %d: Merge %x %v, Store %x %d", typ, i, op, value, exists, got.Values, got.Found[0])
			}
		}
	}
}

// TestBatch_TellsPlaces: hashes, states and key groups come in the order of the
// sections, and what Store.Apply refuses, Check refuses.
func TestBatch_TellsPlaces(t *testing.T) {
	cfg, err := keyedstate.SpaceConfig{Start: 2, End: 6, NumGroups: 8, CoPartitioned: true, States: []keyedstate.StateConfig{{ID: 9}, {ID: 3}}}.Normalize()
	require.NoError(t, err)
	var b keyedstate.Batch
	sections := []keyedstate.Section{
		{StateID: 9, KeyGroup: 5, Ops: []byte{keyedstate.OpPut}, KeyLengths: []uint32{1}, Keys: []byte("a"), ValueLengths: []uint32{1}, Values: []byte("v")},
		{StateID: 3, KeyGroup: 2, Ops: []byte{keyedstate.OpDelete}, KeyLengths: []uint32{1}, Keys: []byte("b"), ValueLengths: []uint32{0}},
	}
	require.NoError(t, b.Check(&cfg, sections))
	if b.StateOf(0) != 1 || b.StateOf(1) != 0 || b.GroupOf(0) != 3 || b.GroupOf(1) != 0 {
		t.Errorf("states %d %d, groups %d %d", b.StateOf(0), b.StateOf(1), b.GroupOf(0), b.GroupOf(1))
	}
	if h := b.Hashes(); len(h) != 2 || h[0] != keyedstate.HashKey([]byte("a")) || h[1] != keyedstate.HashKey([]byte("b")) {
		t.Errorf("hashes %x", h)
	}
	if b.Bound(1) < 2 {
		t.Errorf("the batch adds 2 bytes, the bound is %d", b.Bound(1))
	}
	sections[1].KeyGroup = 6
	if err := b.Check(&cfg, sections); !errors.Is(err, keyedstate.ErrMalformed) {
		t.Errorf("a foreign key group: %v", err)
	}
}
