package backendtest

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// checkTimers checks that timers are found in time order across all key groups (package timers). It checks this while timers are
// being set and deleted, after a restore, and after the key groups change.
func checkTimers(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	for _, sp := range []keyedstate.SpaceConfig{space(), byPartition()} {
		files, r := NewFiles(), newRand(91)
		o, st := newOracle(sp), open(t, n, sp)
		var base *backend.Base
		for id := uint64(1); id <= 4; id++ {
			index := timers.New(&sp, stateBytes)
			for range rounds(40) {
				b := randomTimers(r, o, 30)
				apply(t, st, o, b)
				for i := range b.sections {
					index.Apply(&b.sections[i])
				}
				o.expectTimers(t, st, index, r)
			}
			handles := write(t, cut(t, st, id), files, base, true)
			base = &backend.Base{ID: id, Handles: handles}
			closeState(t, st)
			st = restore(t, n, sp, files, handles)
		}
		closeState(t, st)
		middle := (sp.Start + sp.End) / 2
		for _, groups := range [][2]uint32{{sp.Start, middle}, {middle, sp.End}} {
			part := newOracle(sp)
			part.space.Start, part.space.End = groups[0], groups[1]
			for p, v := range o.values {
				if p.group >= groups[0] && p.group < groups[1] {
					part.values[p] = v
				}
			}
			st := open(t, n, part.space)
			if err := st.Load(t.Context(), &slice{list: o.entries()}); err != nil {
				t.Fatalf("Load: %v", err)
			}
			index := timers.New(&part.space, stateBytes)
			for range 10 {
				part.expectTimers(t, st, index, r)
			}
			closeState(t, st)
		}
	}
}

// randomTimers sets timers before and after 1970 and deletes some existing ones.
func randomTimers(r *rand.Rand, o *oracle, ops int) *batch {
	b, there := &batch{}, o.entries()
	for range ops {
		group := groupFor(o.space)
		if o.space.CoPartitioned {
			group = int64(o.space.Start) + r.Int64N(int64(o.space.End-o.space.Start))
		}
		if len(there) > 0 && r.IntN(2) == 0 {
			e := there[r.IntN(len(there))]
			if o.space.CoPartitioned {
				group = int64(e.KeyGroup)
			}
			b.op(stateBytes, group, keyedstate.OpDelete, string(e.Key), "")
			continue
		}
		timer := keyedstate.Timer{TimeMs: r.Int64N(300) - 100, Key: []byte(randomKey(r, 100))}
		if r.IntN(3) == 0 {
			timer.Name = []byte(randomKey(r, 5))
		}
		b.op(stateBytes, group, keyedstate.OpPut, string(keyedstate.TimerKey(nil, timer)), "")
	}
	return b
}

// expectTimers queries the due timers page by page, and compares them with the oracle.
func (o *oracle) expectTimers(t T, st backend.State, index *timers.Index, r *rand.Rand) {
	t.Helper()
	q := timers.Query{UntilMs: r.Int64N(400) - 150, Limit: 1 + r.IntN(50), MaxBytes: 1 << 20}
	var got, want []string
	var next *int64
	for {
		due, err := index.Read(st, q)
		if err != nil {
			t.Fatalf("timers until %d: %v", q.UntilMs, err)
		}
		keys := due.Keys
		for i, n := range due.Lengths {
			q.After = keys[:n]
			got = append(got, describe(backend.Entry{StateID: stateBytes, KeyGroup: due.KeyGroups[i], Key: q.After}))
			keys = keys[n:]
		}
		if next = due.NextMs; next == nil || *next > q.UntilMs {
			break
		}
	}
	all := o.entries()
	slices.SortFunc(all, func(a, b backend.Entry) int {
		return cmp.Or(slices.Compare(a.Key, b.Key), cmp.Compare(a.KeyGroup, b.KeyGroup))
	})
	later := int64(-1)
	for _, e := range all {
		if timer, _ := keyedstate.SplitTimer(e.Key); timer.TimeMs > q.UntilMs {
			later = timer.TimeMs
			break
		}
		want = append(want, describe(e))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("timers until %d: %d, want %d: %q, want %q", q.UntilMs, len(got), len(want), got, want)
	}
	if len(want) == len(all) && next != nil || len(want) < len(all) && (next == nil || *next != later) {
		t.Fatalf("timers until %d: the next one is at %v, want %d", q.UntilMs, next, later)
	}
}
