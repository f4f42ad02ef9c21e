package timers_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

const stateID = 3

// fixture is a store with timers, an index of them, and all of them in order.
type fixture struct {
	t     testing.TB
	cfg   keyedstate.SpaceConfig
	store *keyed.Store
	index *timers.Index
	all   []placed
}

type placed struct {
	key   string
	group uint32
}

func newFixture(t testing.TB, cfg keyedstate.SpaceConfig) *fixture {
	cfg.States = []keyedstate.StateConfig{{ID: 1}, {ID: stateID}}
	s := keyed.New()
	require.NoError(t, s.Create(1, cfg))
	return &fixture{t: t, cfg: cfg, store: s, index: timers.New(&cfg, stateID)}
}

// change sets or deletes timers, in the store, the index and the list.
func (f *fixture) change(op keyedstate.Op, group int64, keys ...string) {
	sec := keyedstate.Section{StateID: stateID, KeyGroup: group, ValueLengths: make([]uint32, len(keys))}
	for _, k := range keys {
		sec.Ops, sec.KeyLengths, sec.Keys = append(sec.Ops, op), append(sec.KeyLengths, uint32(len(k))), append(sec.Keys, k...)
		p := placed{k, uint32(group)}
		if group == keyedstate.ByHash {
			p.group = keyedstate.KeyGroup([]byte(k), f.cfg.NumGroups)
		}
		at, found := slices.BinarySearchFunc(f.all, p, comparePlaced)
		if op == keyedstate.OpDelete && found {
			f.all = slices.Delete(f.all, at, at+1)
		} else if op == keyedstate.OpPut && !found {
			f.all = slices.Insert(f.all, at, p)
		}
	}
	require.NoError(f.t, f.store.Apply(1, []keyedstate.Section{sec}, 0))
	f.index.Apply(&sec)
}

func comparePlaced(a, b placed) int {
	return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.group, b.group))
}

// expect compares an answer with the list.
func (f *fixture) expect(q timers.Query) *timers.Due {
	f.t.Helper()
	st, _, _ := f.store.Subtask(1, 0)
	got, err := f.index.Read(st, q)
	require.NoError(f.t, err)
	keys, n := got.Keys, 0
	for _, p := range f.all {
		timer, _ := keyedstate.SplitTimer([]byte(p.key))
		if p.key <= string(q.After) {
			continue
		}
		if n == len(got.Lengths) {
			if got.NextMs == nil || *got.NextMs != timer.TimeMs {
				f.t.Fatalf("%v: next %v, want %d", q, got.NextMs, timer.TimeMs)
			}
			if timer.TimeMs <= q.UntilMs && n < q.Limit && len(got.Keys)+len(p.key) <= q.MaxBytes {
				f.t.Fatalf("%v: %d timers, and %v is due", q, n, timer)
			}
			return got
		}
		if string(keys[:got.Lengths[n]]) != p.key || got.KeyGroups[n] != p.group || timer.TimeMs > q.UntilMs {
			f.t.Fatalf("%v: timer %d is %q of %d, want %v of %d", q, n, keys[:got.Lengths[n]], got.KeyGroups[n], timer, p.group)
		}
		keys = keys[got.Lengths[n]:]
		n++
	}
	if n != len(got.Lengths) || got.NextMs != nil {
		f.t.Fatalf("%v: %d timers, want %d, next %v", q, len(got.Lengths), n, got.NextMs)
	}
	return got
}

func randomTimer(r *rand.Rand, times int64) string {
	return string(keyedstate.TimerKey(nil, keyedstate.Timer{TimeMs: r.Int64N(times) - times/3, Key: fmt.Append(nil, r.IntN(500)), Name: bytes.Repeat([]byte("n"), r.IntN(2))}))
}

func TestIndex_LikeAList(t *testing.T) {
	for _, coPartitioned := range []bool{false, true} {
		t.Run(fmt.Sprintf("co-partitioned %t", coPartitioned), func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			f := newFixture(t, keyedstate.SpaceConfig{Start: 0, End: 8, NumGroups: 8, CoPartitioned: coPartitioned})
			for range 1000 {
				group := int64(keyedstate.ByHash)
				if coPartitioned {
					group = r.Int64N(8)
				}
				switch op := r.IntN(10); {
				case op < 4:
					var keys []string
					for range r.IntN(30) {
						keys = append(keys, randomTimer(r, 500))
					}
					f.change(keyedstate.OpPut, group, keys...)
				case op < 5 && len(f.all) > 0:
					f.change(keyedstate.OpDelete, group, f.all[r.IntN(len(f.all))].key, randomTimer(r, 500))
				default:
					f.expect(timers.Query{UntilMs: r.Int64N(600) - 200, After: after(r, f.all), Limit: 1 + r.IntN(40), MaxBytes: 1 + r.IntN(2000)})
				}
			}
		})
	}
}

func after(r *rand.Rand, all []placed) []byte {
	if len(all) == 0 || r.IntN(2) == 0 {
		return nil
	}
	return []byte(all[r.IntN(len(all))].key)
}

// TestIndex_MoreThanItKeeps fires timers in pages until none is left, beyond what an index has in memory, and sets some meanwhile.
func TestIndex_MoreThanItKeeps(t *testing.T) {
	f := newFixture(t, keyedstate.SpaceConfig{Start: 2, End: 5, NumGroups: 5})
	r := rand.New(rand.NewPCG(3, 4))
	const all = 280_000
	set := func(n int, from int64) {
		var keys []string
		for len(keys) < n {
			key := fmt.Append(nil, r.Int64())
			if keyedstate.KeyGroup(key, 5) >= 2 {
				keys = append(keys, string(keyedstate.TimerKey(nil, keyedstate.Timer{TimeMs: from + r.Int64N(1<<20), Key: key})))
			}
		}
		slices.Sort(keys)
		if len(f.all) > 0 {
			f.change(keyedstate.OpPut, keyedstate.ByHash, keys...)
			return
		}
		for _, k := range keys {
			f.all = append(f.all, placed{k, keyedstate.KeyGroup([]byte(k), 5)})
		}
		f.change(keyedstate.OpPut, keyedstate.ByHash, keys...)
	}
	f.expect(timers.Query{Limit: 1, MaxBytes: 1}) // the index is complete, and grows beyond what it keeps
	set(all, 0)
	for fired := 0; len(f.all) > 0; {
		due := f.expect(timers.Query{UntilMs: 1 << 62, Limit: 20_000, MaxBytes: 1 << 20})
		sec := keyedstate.Section{StateID: stateID, KeyGroup: keyedstate.ByHash, Ops: bytes.Repeat([]byte{keyedstate.OpDelete}, len(due.Lengths)),
			KeyLengths: due.Lengths, Keys: due.Keys, ValueLengths: make([]uint32, len(due.Lengths))}
		require.NoError(t, f.store.Apply(1, []keyedstate.Section{sec}, 0))
		f.index.Apply(&sec)
		f.all = f.all[len(due.Lengths):]
		fired += len(due.Lengths)
		if fired < all/2 {
			set(50, 1<<19)
		}
	}
}
