package backendtest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// near reports whether a reported size is within a quarter of the real one.
func near(got, want int64) bool { return 4*max(got-want, want-got) <= want }

// `size` returns the actual size in bytes and the number of entries of a state.
func (o *oracle) size(state uint32) (bytes, entries int64) {
	for p, v := range o.values {
		if p.state == state {
			bytes, entries = bytes+int64(len(p.key)+len(v)), entries+1
		}
	}
	return bytes, entries
}

// expectSizes compares each state's reported size with its actual size, and returns the actual total.
func (o *oracle) expectSizes(t T, st backend.State, when string) (all int64) {
	t.Helper()
	for _, s := range o.space.States {
		bytes, entries := o.size(s.ID)
		gotBytes, gotEntries, err := st.Bytes(s.ID)
		if err != nil {
			t.Fatalf("%s: Bytes of state %d: %v", when, s.ID, err)
		}
		if !near(gotBytes, bytes) || !near(gotEntries, entries) {
			t.Errorf("%s: Bytes of state %d: %d bytes in %d entries, want about %d in %d", when, s.ID, gotBytes, gotEntries, bytes, entries)
		}
		all += bytes
	}
	return all
}

// checkSizes compares reported sizes with real ones, for states that are too large to be counted at every checkpoint. It checks a
// state with long values next to a state with short ones, then again after entries are rewritten and deleted, and after a restore.
func checkSizes(t T, f backend.Factory) {
	const long, short, keys = 1, 2, 24_000
	sp := keyedstate.SpaceConfig{End: 64, NumGroups: 64, MaxKeyBytes: 64, MaxValueBytes: 4096, States: []keyedstate.StateConfig{{ID: long}, {ID: short}}}
	n := newNode(t, f)
	defer n.close()
	files, o, st := NewFiles(), newOracle(sp), open(t, n, sp)
	defer closeState(t, st)
	put := func(b *batch, state uint32, key string, length int) { b.put(state, key, strings.Repeat("v", length)) }
	steps := []struct {
		name   string
		change func(b *batch, state uint32, i int, key string)
	}{
		{"filled", func(b *batch, state uint32, i int, key string) {
			put(b, state, key, map[uint32]int{long: 200 + i%100, short: 4}[state])
		}},
		{"written again", func(b *batch, state uint32, _ int, key string) {
			put(b, state, key, map[uint32]int{long: 100, short: 8}[state])
		}},
		{"mostly deleted", func(b *batch, state uint32, i int, key string) {
			if i%4 != 0 {
				b.remove(state, key)
			}
		}},
		{"with deletions of keys that were never there", func(b *batch, state uint32, _ int, key string) { b.remove(state, "no-"+key) }},
	}
	for id, step := range steps {
		for from := 0; from < keys; from += 1000 {
			b := &batch{}
			for _, state := range []uint32{long, short} {
				for i := from; i < from+1000; i++ {
					step.change(b, state, i, fmt.Sprintf("key-%06d", i))
				}
			}
			apply(t, st, o, b)
		}
		sn := cut(t, st, uint64(id+1))
		handles := write(t, sn, files, nil, false)
		all := o.expectSizes(t, st, step.name)
		if m, ok := sn.(backend.MeasuredSnapshot); ok && !near(m.Bytes(), all) {
			t.Errorf("%s: the snapshot reports %d bytes, want about %d", step.name, m.Bytes(), all)
		}
		restored := restore(t, n, sp, files, handles)
		o.expectSizes(t, restored, step.name+", restored")
		closeState(t, restored)
	}
}

// checkLengthsAfterRestore checks that the size limit on values is still enforced after Restore or Load: a list that is close to
// the limit cannot grow past it.
func checkLengthsAfterRestore(t T, f backend.Factory) {
	const list = 1
	sp := keyedstate.SpaceConfig{End: 4, NumGroups: 4, MaxKeyBytes: 64, MaxValueBytes: 4096, States: []keyedstate.StateConfig{{ID: list, Kind: keyedstate.KindList}}}
	n := newNode(t, f)
	defer n.close()
	add := func(st backend.State, op keyedstate.Op, length int) error {
		return st.Apply((&batch{}).op(list, keyedstate.ByHash, op, "key", elements(strings.Repeat("v", length))).sections, now)
	}
	files, first := NewFiles(), open(t, n, sp)
	if err := add(first, keyedstate.OpPut, 4000); err != nil {
		t.Fatalf("Apply: %v", err)
	}
	handles := write(t, cut(t, first, 1), files, nil, false)
	closeState(t, first)
	for name, st := range map[string]backend.State{"restored": restore(t, n, sp, files, handles), "loaded": loaded(t, n, sp, files, handles)} {
		if err := add(st, keyedstate.OpAppend, 50); err != nil {
			t.Errorf("%s: an append that fits: %v", name, err)
		}
		var tooLarge *keyedstate.ValueTooLargeError
		if err := add(st, keyedstate.OpAppend, 50); !errors.As(err, &tooLarge) {
			t.Errorf("%s: an append beyond the limit: got %v, want a ValueTooLargeError", name, err)
		}
		closeState(t, st)
	}
}

// `loaded` returns a new state that is filled with the entries of a snapshot.
func loaded(t T, n *node, sp keyedstate.SpaceConfig, files backend.Files, handles []*holdfastv1.StateHandle) backend.State {
	t.Helper()
	es, err := n.b.ReadSnapshot(t.Context(), backend.Spec{Name: "read-1", Space: sp}, files, handles)
	if err != nil {
		t.Fatalf("ReadSnapshot: %v", err)
	}
	st := open(t, n, sp)
	if err := errors.Join(st.Load(t.Context(), es), es.Close()); err != nil {
		t.Fatalf("Load: %v", err)
	}
	return st
}
