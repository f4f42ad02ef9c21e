package workingcopy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// The keys share long prefixes, differ only in length, and come in rising, falling and random order.
func TestCells_AgreeWithAMap(t *testing.T) {
	orders := map[string]func(*rand.Rand, int) int{
		"rising":  func(r *rand.Rand, i int) int { return i/4 + r.IntN(3) },
		"falling": func(r *rand.Rand, i int) int { return 9000 - i/4 + r.IntN(3) },
		"random":  func(r *rand.Rand, _ int) int { return r.IntN(700) },
	}
	for name, next := range orders {
		r := rand.New(rand.NewPCG(1, 2))
		m, want := new(cells), map[string]string{}
		for i := range 20_000 {
			key := fmt.Sprintf([]string{"%04d", "%04d\x00", "long prefix %04d"}[r.IntN(3)], next(r, i))
			adds := i/2500%2 == 0
			if !adds && m.len() > 0 && r.IntN(2) == 0 {
				key = string(m.chunks[r.IntN(len(m.chunks))][0].key())
			}
			at, found := seek(m, key)
			if _, there := want[key]; found != there {
				t.Fatalf("%s, step %d: seek found %q: %v, want %v", name, i, key, found, there)
			}
			if adds {
				want[key] = fmt.Sprint(i)
				m.set(newCell(key, []byte(want[key]), 0))
			} else if found {
				delete(want, key)
				m.remove(at)
			}
			if i%250 == 0 {
				checkCells(t, m, want)
			}
		}
	}
}

func checkCells(t *testing.T, m *cells, want map[string]string) {
	t.Helper()
	var forward, backward []string
	for c := range m.all() {
		forward = append(forward, string(c.key()))
		if value := want[string(c.key())]; string(c.value()) != value {
			t.Fatalf("%q has the value %q, want %q", c.key(), c.value(), value)
		}
	}
	end, _ := seek(m, "\xff")
	for c := end.Previous(); c.Valid(); c = c.Previous() {
		backward = append(backward, string(c.Key()))
	}
	slices.Reverse(backward)
	if keys := slices.Sorted(maps.Keys(want)); !slices.Equal(forward, keys) || !slices.Equal(backward, keys) || m.len() != len(keys) {
		t.Fatalf("%d cells have the keys %q forward and %q backward, want %q", m.len(), forward, backward, keys)
	}
}
