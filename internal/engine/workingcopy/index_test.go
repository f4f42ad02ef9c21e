package workingcopy

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// A table is compared with a map through additions and removals, with keys in the line and
// beside it.
func TestTable_FindsWhatAMapFinds(t *testing.T) {
	for _, keys := range []int{1, 20, 3000} {
		r := rand.New(rand.NewPCG(uint64(keys), 1))
		table, want := New(Options{}).Table(1), map[string]uint32{} // numbers of lines
		for range 20 * keys {
			key := fmt.Sprintf("key-%d", r.IntN(keys))
			if r.IntN(4) == 0 {
				key += strings.Repeat("x", r.IntN(2*inlineKey))
			}
			hash := hashOf([]byte(key))
			got, found := table.find(table.last, hash, []byte(key))
			n, there := want[key]
			if found != there || found && got.line != table.lines.at(n) {
				t.Fatalf("%q: found %v, want %v", key, found, there)
			}
			switch {
			case !found:
				table.add(table.last, 0, hash, []byte(key))
				want[key] = table.last.number(hash, table, key)
			case r.IntN(2) == 0:
				table.remove(n)
				delete(want, key)
			}
			if table.last.used != len(want) {
				t.Fatalf("%d entries, want %d", table.last.used, len(want))
			}
		}
		for key := range want {
			if e, ok := table.find(table.last, hashOf([]byte(key)), []byte(key)); !ok || e.Key() != key {
				t.Fatalf("%q is not there at the end", key)
			}
		}
	}
}

// number is that of the line of a key that is there.
func (x *index) number(hash uint32, t *Table, key string) uint32 {
	for i := x.begin(hash); ; i = x.next(i) {
		if s := x.slots[i]; (Entry{t.lines.at(s.line - 1), t}).Key() == key {
			return s.line - 1
		}
	}
}

// Removing from a run of slots that wraps around must leave every other one of the run to
// be found.
func TestIndex_RemovesFromARunOfCollisions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		x := newIndex()
		var all []slot
		for i := range minIndex * 3 / 4 {
			all = append(all, slot{r.Uint32(), uint32(i + 1)})
			x.add(all[i])
		}
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for i, s := range all {
			x.remove(s)
			for j, o := range all {
				if x.has(o) != (j > i) {
					t.Fatalf("after %d removals slot %d is found: %v", i+1, j, x.has(o))
				}
			}
		}
	}
}

func (x *index) has(s slot) bool {
	for i := x.begin(s.hash); x.slots[i].line != 0; i = x.next(i) {
		if x.slots[i] == s {
			return true
		}
	}
	return false
}

// Entries finds what Entry finds, and makes what is not there, in the same order.
func TestTable_EntriesAreThoseOfEntry(t *testing.T) {
	for _, coPartitioned := range []bool{false, true} {
		r := rand.New(rand.NewPCG(3, 4))
		one, many := New(Options{MaxBytes: 1 << 20, CoPartitioned: coPartitioned}), New(Options{MaxBytes: 1 << 20, CoPartitioned: coPartitioned})
		for range 20 {
			var keys []byte
			var ends []int
			var groups []uint32
			var want []string
			for range r.IntN(5 * warmKeys) {
				key := fmt.Appendf(nil, "%d", r.IntN(200))
				keys, ends = append(keys, key...), append(ends, len(keys)+len(key))
				group := uint32(0)
				if coPartitioned {
					group = uint32(r.IntN(3))
					groups = append(groups, group)
				}
				e := one.Table(1).Entry(group, key)
				want = append(want, fmt.Sprint(e.group, e.Key()))
			}
			found := make([]Entry, 2*len(want))
			many.Table(1).Entries(groups, keys, ends, found, 2)
			for i := range want {
				if got := fmt.Sprint(found[2*i].group, found[2*i].Key()); got != want[i] {
					t.Fatalf("entry %d is %q, want %q", i, got, want[i])
				}
			}
		}
		if one.Bytes() != many.Bytes() || len(one.wants) != len(many.wants) {
			t.Fatalf("%d bytes and %d keys that are missing, want %d and %d", many.Bytes(), len(many.wants), one.Bytes(), len(one.wants))
		}
		for i, e := range many.wants {
			if w := one.wants[i]; w.Key() != e.Key() || w.group != e.group {
				t.Fatalf("the %d-th key that is missing is %q, want %q", i, e.Key(), w.Key())
			}
		}
	}
}
