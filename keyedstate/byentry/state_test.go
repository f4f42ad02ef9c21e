package byentry_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

const (
	values uint32 = iota + 1
	lists
	maps
	timedLists
	timedMaps
	numbers // a map of int64
)

const ttlMs = 1000

func space(byPartition bool, limit uint32) keyedstate.SpaceConfig {
	return keyedstate.SpaceConfig{NumGroups: 16, Start: 0, End: 16, CoPartitioned: byPartition, MaxValueBytes: limit, States: []keyedstate.StateConfig{
		{ID: values}, {ID: lists, Kind: keyedstate.KindList}, {ID: maps, Kind: keyedstate.KindMap},
		{ID: timedLists, Kind: keyedstate.KindList, TTLMs: ttlMs}, {ID: timedMaps, Kind: keyedstate.KindMap, TTLMs: ttlMs},
		{ID: numbers, Kind: keyedstate.KindMap, Type: keyedstate.TypeInt64},
	}}
}

// rig has a state whose values are divided from limit bytes on, and what it should have.
type rig struct {
	t      *testing.T
	state  *byentry.State
	cfg    *keyedstate.SpaceConfig
	named  int64
	now    int64
	oracle map[string][]byte // by state and key
}

func newRig(t *testing.T, byPartition bool, limit uint32) *rig {
	t.Helper()
	store := keyed.New()
	require.NoError(t, store.Create(1, space(byPartition, limit)))
	st, cfg, err := store.Subtask(1, 0)
	require.NoError(t, err)
	r := &rig{t: t, state: byentry.New(st, cfg), cfg: cfg, named: keyedstate.ByHash, now: 1, oracle: map[string][]byte{}}
	if byPartition {
		r.named = 3
	}
	return r
}

func id(state uint32, key string) string { return fmt.Sprint(state, "/", key) }

// apply applies one operation to both.
func (r *rig) apply(state uint32, key string, op byte, operand []byte) {
	r.t.Helper()
	i, err := r.cfg.StateIndex(state)
	require.NoError(r.t, err)
	sec := keyedstate.Section{
		StateID: state, KeyGroup: r.named, Ops: []byte{op}, KeyLengths: []uint32{uint32(len(key))}, Keys: []byte(key),
		ValueLengths: []uint32{uint32(len(operand))}, Values: operand,
	}
	if err := r.state.Apply([]keyedstate.Section{sec}, r.now, true); err != nil {
		r.t.Fatalf("op %d of state %d on %q: %v", op, state, key, err)
	}
	old, found := r.oracle[id(state, key)]
	value, kept, err := r.cfg.States[i].Combine(nil, op, old, found, operand, r.now)
	require.NoError(r.t, err)
	delete(r.oracle, id(state, key))
	if kept {
		r.oracle[id(state, key)] = value
	}
}

// read returns a whole value, however it is kept.
func (r *rig) read(state uint32, key string) (value []byte, divided bool) {
	r.t.Helper()
	vals := keyedstate.Values{NowMs: r.now}
	require.NoError(r.t, r.state.Get(state, r.named, []uint32{uint32(len(key))}, []byte(key), &vals, r.now))
	if vals.Found[0] != byentry.Divided {
		return vals.Values, false
	}
	value, err := r.state.Whole(state, r.named, []byte(key), 1<<20, r.now)
	require.NoError(r.t, err)
	return value, true
}

// check compares what the state has of a key with what it should have.
func (r *rig) check(state uint32, key string) (divided bool) {
	r.t.Helper()
	i, _ := r.cfg.StateIndex(state)
	var want []byte
	if stored, ok := r.oracle[id(state, key)]; ok {
		want, _ = r.cfg.States[i].Live(nil, stored, r.now)
	}
	got, divided := r.read(state, key)
	if !bytes.Equal(got, want) {
		r.t.Fatalf("state %d, key %q, divided %v:\n got %.200q\nwant %.200q", state, key, divided, got, want)
	}
	return divided
}

func elements(all ...string) (out []byte) {
	for _, e := range all {
		out = statevalue.AppendElement(out, []byte(e))
	}
	return out
}

func entries(kv ...string) (out []byte) {
	for i := 0; i < len(kv); i += 2 {
		out = statevalue.AppendEntry(out, []byte(kv[i]), []byte(kv[i+1]))
	}
	return out
}

func keysOf(all ...string) (out []byte) {
	for _, k := range all {
		out = statevalue.AppendKey(out, []byte(k))
	}
	return out
}

// TestState_Model compares divided lists and maps with whole ones, through random operations.
func TestState_Model(t *testing.T) {
	for _, byPartition := range []bool{false, true} {
		for seed := range uint64(20) {
			t.Run(fmt.Sprintf("by partition %v, seed %d", byPartition, seed), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 1))
				r := newRig(t, byPartition, 200)
				divided := 0
				for range 600 {
					r.now += rng.Int64N(30)
					state, key := lists+rng.Uint32N(4), fmt.Sprint("key", rng.IntN(3))
					isMap := state == maps || state == timedMaps
					a, b := fmt.Sprintf("%03d", rng.IntN(40)), strings.Repeat("x", rng.IntN(30))
					switch n := rng.IntN(40); {
					case n == 0:
						r.apply(state, key, keyedstate.OpDelete, nil)
					case n == 1 && isMap:
						r.apply(state, key, keyedstate.OpPut, entries(a, b))
					case n == 1:
						r.apply(state, key, keyedstate.OpPut, elements(a, b))
					case n < 8 && isMap:
						r.apply(state, key, keyedstate.OpMapDelete, keysOf(a, a+"x"))
					case isMap:
						r.apply(state, key, keyedstate.OpMapPut, entries(a, b, a+"x", b))
					default:
						r.apply(state, key, keyedstate.OpAppend, elements(a, b))
					}
					if r.check(state, key) {
						divided++
					}
				}
				if divided < 100 {
					t.Fatalf("only %d of 600 operations met a divided value", divided)
				}
			})
		}
	}
}

func TestState_Entry(t *testing.T) {
	r := newRig(t, false, 200)
	read := func(which string) string {
		t.Helper()
		value, found, err := r.state.Entry(numbers, r.named, []byte("key"), []byte(which), r.now)
		require.NoError(t, err)
		if !found {
			return ""
		}
		e, _, err := statevalue.NextEntry(value, false)
		if err != nil || string(e.Key) != which {
			t.Fatalf("entry %q: %q, %v", which, e.Key, err)
		}
		return string(e.Value)
	}
	for i := range 50 {
		r.apply(numbers, "key", keyedstate.OpMapPut, entries(fmt.Sprint("k", i), string(binary.LittleEndian.AppendUint64(nil, uint64(i)))))
		if got := read("k0"); got != strings.Repeat("\x00", 8) {
			t.Fatalf("after %d entries the first one is %q", i, got)
		}
	}
	if !r.check(numbers, "key") {
		t.Fatal("the map is not divided")
	}
	if read("k49")[0] != 49 || read("k50") != "" || read("") != "" {
		t.Fatal("an entry is wrong")
	}
}

// TestState_LongKeys has keys of entries that do not fit into the key of a row, two of which share one up to its hash.
func TestState_LongKeys(t *testing.T) {
	r := newRig(t, false, 8<<10)
	long := strings.Repeat("k", 2000)
	for i := range 10 {
		r.apply(maps, "key", keyedstate.OpMapPut, entries(fmt.Sprint(long, i), "v"))
	}
	if !r.check(maps, "key") {
		t.Fatal("the map is not divided")
	}
	r.apply(maps, "key", keyedstate.OpMapDelete, keysOf(long+"3", long+"5"))
	r.check(maps, "key")
}

func TestState_SmallStayWhole(t *testing.T) {
	r := newRig(t, false, 0)
	r.apply(maps, "key", keyedstate.OpMapPut, entries("a", strings.Repeat("x", byentry.WholeBytes-100)))
	one := []uint32{3}
	require.NoError(t, r.state.DivideRead(maps, r.named, one, []byte("key"), r.now))
	if r.check(maps, "key") {
		t.Fatal("a small map is divided")
	}
	r.apply(maps, "key", keyedstate.OpMapPut, entries("b", strings.Repeat("x", 200)))
	require.NoError(t, r.state.DivideRead(maps, r.named, one, []byte("key"), r.now))
	if !r.check(maps, "key") {
		t.Fatal("a long map is not divided where it is read")
	}
	r.apply(maps, "key", keyedstate.OpPut, entries("c", "small again"))
	if r.check(maps, "key") {
		t.Fatal("a map that was set anew is still divided")
	}
}

func TestState_NotDivided(t *testing.T) {
	r := newRig(t, false, 200)
	sec := keyedstate.Section{StateID: lists, KeyGroup: r.named, Ops: []byte{keyedstate.OpAppend}, KeyLengths: []uint32{1}, Keys: []byte("k")}
	sec.Values = elements(strings.Repeat("x", 150))
	sec.ValueLengths = []uint32{uint32(len(sec.Values))}
	var err error
	for range 2 {
		err = r.state.Apply([]keyedstate.Section{sec}, r.now, false)
	}
	if !errors.Is(err, keyedstate.ErrValueTooLarge) {
		t.Fatalf("a client that knows whole values only made a large one: %v", err)
	}
}

// plainStore hides that a store knows where there are no rows, as one of a backend of one's own does not.
type plainStore struct{ byentry.Store }

func TestState_Survey(t *testing.T) {
	store := keyed.New()
	require.NoError(t, store.Create(1, space(false, 200)))
	st, cfg, err := store.Subtask(1, 0)
	require.NoError(t, err)
	for i := range 50 {
		// Keys before and behind the rows, in all key groups.
		put := func(key string) {
			sec := keyedstate.Section{StateID: maps, KeyGroup: keyedstate.ByHash, Ops: []byte{keyedstate.OpMapPut}, KeyLengths: []uint32{uint32(len(key))}, Keys: []byte(key)}
			sec.Values = entries("a", "b")
			sec.ValueLengths = []uint32{uint32(len(sec.Values))}
			require.NoError(t, st.Apply([]keyedstate.Section{sec}, 1))
		}
		put(fmt.Sprint("a", i))
		put(fmt.Sprint("\xff\xff", i))
	}
	surveyed := func() *byentry.State {
		s := byentry.New(plainStore{st}, cfg)
		require.NoError(t, s.Survey())
		return s
	}
	if surveyed().Any() {
		t.Error("something is divided in a state without rows")
	}
	for i := range 20 {
		sec := keyedstate.Section{StateID: maps, KeyGroup: keyedstate.ByHash, Ops: []byte{keyedstate.OpMapPut}, KeyLengths: []uint32{4}, Keys: []byte("busy")}
		sec.Values = entries(fmt.Sprintf("%02d", i), strings.Repeat("x", 20))
		sec.ValueLengths = []uint32{uint32(len(sec.Values))}
		require.NoError(t, byentry.New(st, cfg).Apply([]keyedstate.Section{sec}, 1, true))
	}
	if !surveyed().Any() {
		t.Error("a divided map is not found")
	}
}

// TestState_LargeBatches changes a key several times in a batch that is larger than a value may be.
func TestState_LargeBatches(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 2))
		r := newRig(t, false, 300)
		for range 40 {
			state := lists + rng.Uint32N(4)
			isMap := state == maps || state == timedMaps
			sec := keyedstate.Section{StateID: state, KeyGroup: r.named}
			i, _ := r.cfg.StateIndex(state)
			for range 1 + rng.IntN(6) {
				a, b := fmt.Sprintf("%03d", rng.IntN(40)), strings.Repeat("x", 60+rng.IntN(30))
				op, operand := keyedstate.OpAppend, elements(a, b)
				if isMap {
					op, operand = keyedstate.OpMapPut, entries(a, b)
				}
				switch rng.IntN(12) {
				case 0:
					op, operand = keyedstate.OpDelete, nil
				case 1:
					op = keyedstate.OpPut
				}
				sec.Ops = append(sec.Ops, op)
				sec.KeyLengths, sec.Keys = append(sec.KeyLengths, 1), append(sec.Keys, 'k')
				sec.ValueLengths, sec.Values = append(sec.ValueLengths, uint32(len(operand))), append(sec.Values, operand...)
				old, found := r.oracle[id(state, "k")]
				value, kept, err := r.cfg.States[i].Combine(nil, op, old, found, operand, r.now)
				require.NoError(t, err)
				delete(r.oracle, id(state, "k"))
				if kept {
					r.oracle[id(state, "k")] = value
				}
			}
			if err := r.state.Apply([]keyedstate.Section{sec}, r.now, true); err != nil {
				t.Fatalf("seed %d, ops %v of state %d: %v", seed, sec.Ops, state, err)
			}
			r.check(state, "k")
		}
	}
}
