package rocksdb

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// generation is the shape of a job: its named counters, in chains that have their own parallelism and numbers.
type generation []subtask

type subtask struct {
	space   keyedstate.SpaceConfig
	numbers map[string]uint32
	state   *State
	// written is its part of a completed checkpoint.
	written *backend.Base
}

// counter is a key of a named state.
type counter struct{ state, key string }

// lineage drives generations of a job beside a map.
type lineage struct {
	t     *testing.T
	r     *rand.Rand
	host  *host
	files *memoryFiles
	id    uint64

	running, completed generation
	// own is set if completed is a checkpoint of the running generation.
	own        bool
	want, then map[counter]int64
}

const lineageGroups, lineageKeys = 24, 150

func (l *lineage) draw(parallelism int) (g generation) {
	chains := make([]map[string]uint32, 1+l.r.IntN(2))
	for i := range chains {
		chains[i] = map[string]uint32{}
	}
	for i, number := range l.r.Perm(3) {
		if i == 0 || l.r.IntN(5) > 0 {
			chains[l.r.IntN(len(chains))][string(rune('a'+i))] = uint32(number + 1)
		}
	}
	for _, numbers := range chains {
		for i := range parallelism {
			space := keyedstate.SpaceConfig{Start: uint32(i * lineageGroups / parallelism), End: uint32((i + 1) * lineageGroups / parallelism), NumGroups: lineageGroups}
			for _, n := range numbers {
				space.States = append(space.States, keyedstate.StateConfig{ID: n, Type: keyedstate.TypeInt64})
			}
			g = append(g, subtask{space: space, numbers: numbers})
		}
	}
	return g
}

func (x subtask) has(c counter) bool {
	group := keyedstate.KeyGroup([]byte(c.key), lineageGroups)
	return x.numbers[c.state] != 0 && group >= x.space.Start && group < x.space.End
}

// start kills the running subtasks, and starts a generation from the completed checkpoint.
func (l *lineage) start(g generation) {
	for _, x := range l.running {
		require.NoError(l.t, x.state.Close())
	}
	l.running, l.want = slices.Clone(g), maps.Clone(l.then)
	maps.DeleteFunc(l.want, func(c counter, _ int64) bool {
		return !slices.ContainsFunc(g, func(x subtask) bool { return x.has(c) })
	})
	for i, x := range g {
		s := openState(l.t, l.host.Backend, "s", x.space)
		l.running[i].state = s
		if l.own {
			require.NoError(l.t, s.Restore(l.t.Context(), l.files, l.completed[i].written.Handles))
			continue
		}
		var donors []backend.Donor
		for _, old := range l.completed {
			d := backend.Donor{Handles: old.written.Handles, States: map[uint32]uint32{}}
			for name, was := range old.numbers {
				if is := x.numbers[name]; is != 0 {
					d.States[was] = is
				}
			}
			donors = append(donors, d)
		}
		require.NoError(l.t, s.Adopt(l.t.Context(), l.files, donors))
	}
}

func (l *lineage) change() {
	for range 200 {
		c, deletes := counter{string(rune('a' + l.r.IntN(3))), fmt.Sprint(l.r.IntN(lineageKeys))}, l.r.IntN(3) == 0
		for _, x := range l.running {
			switch {
			case !x.has(c):
			case deletes:
				delete(l.want, c)
				apply(l.t, x.state, section(x.numbers[c.state]).op(keyedstate.OpDelete, c.key, ""))
			default:
				l.want[c]++
				apply(l.t, x.state, section(x.numbers[c.state]).op(keyedstate.OpAdd, c.key, i64(1)))
			}
		}
	}
}

func (l *lineage) checkpoint() {
	all := &backend.Base{ID: l.id}
	for _, x := range l.completed {
		all.Handles = append(all.Handles, x.written.Handles...)
	}
	l.id++
	var written []*backend.Base
	for i, x := range l.running {
		base := all
		if l.own {
			base = l.completed[i].written
		}
		l.running[i].written = l.files.write(l.t, x.state, l.id, base, true)
		written = append(written, l.running[i].written)
		l.compare(x, readAll(l.t, l.host, l.files, written[i].Handles))
	}
	l.completed, l.own, l.then = slices.Clone(l.running), true, maps.Clone(l.want)
	l.files.keepOnly(written...)
	l.host.store.Evict(math.MaxInt64)
}

func (l *lineage) compare(x subtask, got map[uint32]map[string]string) {
	l.t.Helper()
	for name, number := range x.numbers {
		want := map[string]string{}
		for c, n := range l.want {
			if c.state == name && x.has(c) {
				want[c.key] = i64(n)
				if value, _ := getAt(l.t, x.state, number, c.key, 0); value != i64(n) {
					l.t.Fatalf("%v is %q, want %d", c, value, n)
				}
			}
		}
		if _, entries, err := x.state.Bytes(number); err != nil || int(entries) != len(want) || !maps.Equal(got[number], want) {
			l.t.Fatalf("state %s from key group %d has %d entries, %v:\n%q, want\n%q", name, x.space.Start, entries, err, got[number], want)
		}
	}
}

func (l *lineage) check() {
	l.t.Helper()
	for _, x := range l.running {
		got := map[uint32]map[string]string{}
		for _, number := range x.numbers {
			got[number] = contents(l.t, x.state, number)
		}
		l.compare(x, got)
	}
}

// Generations rescale, renumber, drop and add states, and split and join chains. Cuts and kills fall between the slices of folds.
func TestAdopt_Generations(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := &lineage{t: t, r: rand.New(rand.NewPCG(seed, 1)), host: newHost(t, t.TempDir()), files: newStorage(), then: map[counter]int64{}}
			l.host.sliceBytes, l.host.smallTreeBytes, l.files.inline = 100, int64(seed%2)<<20, int(seed%3)*600
			for _, parallelism := range []int{4, 6, 3, 7, 1} {
				l.own = false
				l.start(l.draw(parallelism))
				for range l.r.IntN(8) {
					l.check()
					l.change()
					for _, x := range l.running {
						x.state.Maintain(0)
						if l.r.IntN(6) == 0 {
							require.NoError(t, compactAll(x.state))
						}
					}
					if l.r.IntN(3) > 0 {
						l.checkpoint()
					}
					if l.r.IntN(3) == 0 {
						l.start(l.running)
					}
				}
			}
			for _, x := range l.running {
				for x.state.Maintain(0) {
					l.change()
				}
				if n := len(x.state.trees); n > maxTrees || n > 1 && l.host.smallTreeBytes > 0 {
					t.Errorf("%d trees are left", n)
				}
			}
			l.check()
			l.checkpoint()
		})
	}
}

func TestAdopt_CopiesNothing(t *testing.T) {
	c := newCheckpointed(t)
	whole, got := c.files.written, map[string]string{}
	for start := uint32(0); start < 16; start += 8 {
		space := testSpace()
		space.Start, space.End = start, start+8
		s := openState(t, c.writer.Backend, "half", space)
		require.NoError(t, s.Adopt(t.Context(), c.files, []backend.Donor{{Handles: c.base.Handles, States: map[uint32]uint32{stBytes: stBytes}}}))
		half := readAll(t, c.writer, c.files, c.files.write(t, s, 2, c.base, true).Handles)[stBytes]
		maps.Copy(got, half)
		if _, entries, err := s.Bytes(stBytes); err != nil || math.Abs(float64(entries)/float64(len(half))-1) > 0.1 {
			t.Errorf("%d entries are estimated as %d, %v", len(half), entries, err)
		}
	}
	if !maps.Equal(got, c.want) {
		t.Error("the halves together are not the whole")
	}
	if more := c.files.written - whole; more > whole/20 {
		t.Errorf("the first checkpoint wrote %d bytes of a state of %d", more, whole)
	}
}

func FuzzMeta(f *testing.F) {
	f.Add([]byte(`{"version":1,"space":{"End":2,"NumGroups":2,"States":[{"ID":1}]},"files":{"CURRENT":""}}`))
	f.Add([]byte(`{"version":2,"space":{"End":2,"NumGroups":2,"States":[{"ID":1}]},"trees":[{"id":1,"numbers":[4],"files":{"CURRENT":""}}],` +
		`"spans":[[{"from":"AAA=","to":"AAI=","tree":1}]]}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		m, err := parseMeta(content)
		if err != nil && !errors.Is(err, backend.ErrDamaged) || err == nil && len(m.Spans) != len(m.Space.States) {
			t.Errorf("got %+v, %v", m, err)
		}
	})
}
