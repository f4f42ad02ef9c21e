package backendtest

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// checkDivided checks that very large lists and maps are stored entry by entry (package byentry) in the key group of their key, and
// survive snapshots and removals. A backend passes if it finds key groups with keyedstate.Batch and keyedstate.HashKey.
func checkDivided(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	sp, err := kindSpace().Normalize()
	if err != nil {
		t.Fatalf("%v", err)
	}
	files, st := NewFiles(), open(t, n, sp)
	s := surveyed(t, st, &sp)
	value := strings.Repeat("v", 1000)
	const all = 300
	for i := range all {
		for _, key := range []string{"a", "another"} {
			b := (&batch{}).op(dividedList, keyedstate.ByHash, keyedstate.OpAppend, key, elements(fmt.Sprint(i, value))).
				op(dividedMap, keyedstate.ByHash, keyedstate.OpMapPut, key, entries(value, fmt.Sprintf("%05d", i)))
			if err := s.Apply(b.sections, now, true); err != nil {
				t.Fatalf("entry %d: %v", i, err)
			}
		}
	}
	handles := write(t, cut(t, st, 1), files, nil, true)
	closeState(t, st)
	st = restore(t, n, sp, files, handles)
	s = surveyed(t, st, &sp)
	for _, key := range []string{"a", "another"} {
		expectDivided(t, s, key, all, value)
	}
	gone := (&batch{}).op(dividedList, keyedstate.ByHash, keyedstate.OpDelete, "a", "").op(dividedMap, keyedstate.ByHash, keyedstate.OpPut, "a", entries("v", "k"))
	if err := s.Apply(gone.sections, now, true); err != nil {
		t.Fatalf("remove what is divided: %v", err)
	}
	if got := get(t, st, dividedMap, keyedstate.ByHash, []string{"a"}); got[0].value != entries("v", "k") {
		t.Errorf("a map that was set anew is %q", got[0].value)
	}
	expectDivided(t, s, "another", all, value)
	if rows := scanAll(t, st, dividedList, 100, 1<<20); len(rows) == 0 || len(rows) > all+1 {
		t.Errorf("%d rows are left of one list", len(rows))
	}
	closeState(t, st)
}

// These are the states of kindSpace that are stored entry by entry.
const dividedList, dividedMap = 20, 22

func surveyed(t T, st backend.State, sp *keyedstate.SpaceConfig) *byentry.State {
	t.Helper()
	s := byentry.New(st, sp)
	if err := s.Survey(); err != nil {
		t.Fatalf("look for divided lists and maps: %v", err)
	}
	return s
}

func expectDivided(t T, s *byentry.State, key string, all int, value string) {
	t.Helper()
	var vals keyedstate.Values
	if err := s.Get(dividedMap, keyedstate.ByHash, []uint32{uint32(len(key))}, []byte(key), &vals, now); err != nil || vals.Found[0] != byentry.Divided {
		t.Fatalf("the map of %q is not divided: %v, %v", key, vals.Found, err)
	}
	which := fmt.Sprintf("%05d", all/2)
	if got, _, err := s.Entry(dividedMap, keyedstate.ByHash, []byte(key), []byte(which), now); err != nil || string(got) != entries(value, which) {
		t.Errorf("entry %s of %q is %.40q, %v", which, key, got, err)
	}
	var list, names strings.Builder
	for i := range all {
		list.WriteString(elements(fmt.Sprint(i, value)))
		names.WriteString(entries(value, fmt.Sprintf("%05d", i)))
	}
	for state, want := range map[uint32]string{dividedList: list.String(), dividedMap: names.String()} {
		if got, err := s.Whole(state, keyedstate.ByHash, []byte(key), 1<<24, now); err != nil || string(got) != want {
			t.Errorf("state %d has %d bytes for %q, want %d: %v", state, len(got), key, len(want), err)
		}
	}
}
