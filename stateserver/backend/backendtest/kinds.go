package backendtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// kindTTL is the TTL of the states of kindSpace that have one, in ms.
const kindTTL = 1000

// kindSpace returns a space that contains states of every kind, both with and without a TTL.
func kindSpace() keyedstate.SpaceConfig {
	return keyedstate.SpaceConfig{Start: 0, End: 16, NumGroups: 16, States: []keyedstate.StateConfig{
		{ID: 20, Kind: keyedstate.KindList}, {ID: 21, Kind: keyedstate.KindList, Type: keyedstate.TypeInt64, TTLMs: kindTTL},
		{ID: 22, Kind: keyedstate.KindMap}, {ID: 23, Kind: keyedstate.KindMap, TTLMs: kindTTL},
		{ID: 24, TTLMs: kindTTL}, {ID: 25, Type: keyedstate.TypeInt64, TTLMs: kindTTL},
		{ID: 26, Kind: keyedstate.KindMap, Type: keyedstate.TypeInt64, TTLMs: kindTTL, ReturnExpired: true},
		{ID: stateBytes}, {ID: stateInt64, Type: keyedstate.TypeInt64},
	}}
}

// `elements`, `entries` and mapKeys encode the operands of list and map operations.
func elements(values ...string) string {
	var b []byte
	for _, v := range values {
		b = statevalue.AppendElement(b, []byte(v))
	}
	return string(b)
}

func entries(value string, keys ...string) string {
	var b []byte
	for _, k := range keys {
		b = statevalue.AppendEntry(b, []byte(k), []byte(value))
	}
	return string(b)
}

func mapKeys(keys ...string) string {
	var b []byte
	for _, k := range keys {
		b = statevalue.AppendKey(b, []byte(k))
	}
	return string(b)
}

// randomKinds returns a batch of random ops for every kind of state. It uses few keys, so that the ops collide.
func randomKinds(r *rand.Rand, space keyedstate.SpaceConfig, keys, ops int) *batch {
	b := &batch{}
	for range ops {
		c := space.States[r.IntN(len(space.States))]
		value := randomValue(r)
		if c.Type == keyedstate.TypeInt64 {
			value = randomNumber(r, c.Type)
		}
		picked := []string{"", "a", "ab", "b", "c"}
		picked = slices.DeleteFunc(picked, func(string) bool { return r.IntN(2) == 0 })
		op, operand := keyedstate.OpPut, value
		switch n := r.IntN(10); {
		case n == 0:
			op, operand = keyedstate.OpDelete, ""
		case c.Kind == keyedstate.KindList && n < 3:
			operand = elements(value, value)
		case c.Kind == keyedstate.KindList:
			op, operand = keyedstate.OpAppend, elements(value)
		case c.Kind == keyedstate.KindMap && n < 2:
			operand = entries(value, picked...)
		case c.Kind == keyedstate.KindMap && n < 5:
			op, operand = keyedstate.OpMapDelete, mapKeys(picked...)
		case c.Kind == keyedstate.KindMap:
			op, operand = keyedstate.OpMapPut, entries(value, picked...)
		case c.Type == keyedstate.TypeInt64 && n < 8:
			op = keyedstate.OpAdd
		}
		b.op(c.ID, keyedstate.ByHash, op, randomKey(r, keys), operand)
	}
	return b
}

// checkKinds checks that lists, maps and values with a TTL hold the results of their operations, expire on time, and keep their
// timestamps through snapshots.
func checkKinds(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	for round := range uint64(2) {
		r, sp := newRand(70+round), kindSpace()
		o, st := newOracle(sp), open(t, n, sp)
		files := NewFiles()
		var base *backend.Base
		for i := range uint64(40) {
			o.now += int64(r.IntN(kindTTL / 4))
			b := randomKinds(r, sp, []int{10, 300}[round], 1+r.IntN(60))
			if err := st.Apply(b.sections, o.now); err != nil {
				t.Fatalf("Apply: %v", err)
			}
			o.apply(b.sections)
			if i%8 != 7 {
				continue
			}
			when := fmt.Sprintf("round %d, after %d batches", round, i+1)
			o.expectLive(t, st, when)
			handles := write(t, cut(t, st, i), files, base, i%16 == 15)
			again := restore(t, n, sp, files, handles)
			o.expectLive(t, again, when+", restored")
			closeState(t, again)
			base = &backend.Base{ID: i, Handles: handles}
		}
		o.now += 2 * kindTTL
		o.expectLive(t, st, "when all is over")
		closeState(t, st)
	}
}

// expectLive compares the unexpired entries with the oracle, by Scan and by Get. Expired entries may or may not be present.
func (o *oracle) expectLive(t T, st backend.State, when string) {
	t.Helper()
	for i := range o.space.States {
		c := &o.space.States[i]
		live := func(all []backend.Entry) (out []backend.Entry) {
			for _, e := range all {
				if value, found := c.Live(nil, e.Value, o.now); found {
					e.Value = value
					out = append(out, e)
				}
			}
			return out
		}
		want := live(slices.DeleteFunc(o.entries(), func(e backend.Entry) bool { return e.StateID != c.ID }))
		if d := difference(live(scanAll(t, st, c.ID, 97, 1<<16)), want); d != "" {
			t.Fatalf("%s: Scan at %d: %s", when, o.now, d)
		}
		for p, v := range o.values {
			if p.state != c.ID {
				continue
			}
			var vals keyedstate.Values
			if err := st.Get(c.ID, keyedstate.ByHash, []uint32{uint32(len(p.key))}, []byte(p.key), &vals, o.now); err != nil {
				t.Fatalf("%s: Get: %v", when, err)
			}
			want, found := c.Live(nil, []byte(v), o.now)
			got, ok := vals.Values, vals.Found[0] == 1
			if c.ReturnExpired { // expired entries may then be returned too
				got, ok = c.Live(nil, got, o.now)
				ok = ok && vals.Found[0] == 1
			}
			if ok != found || found && string(got) != string(want) {
				t.Fatalf("%s: Get of state %d, key %q at %d: %v %x, want %v %x", when, c.ID, p.key, o.now, ok, got, found, want)
			}
		}
	}
}

// checkKindRefusals checks that an invalid operand of a list or map is refused together with its whole batch, and that lists and
// maps obey the limit on values.
func checkKindRefusals(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	sp := kindSpace()
	o, st := newOracle(sp), open(t, n, sp)
	// This is less than half of the maximum size of a batch.
	large := strings.Repeat("v", keyedstate.DefaultMaxValueBytes*2/3)
	apply(t, st, o, (&batch{}).op(20, keyedstate.ByHash, keyedstate.OpAppend, "k", elements(large)).
		op(22, keyedstate.ByHash, keyedstate.OpMapPut, "k", entries(large, "a")).op(25, keyedstate.ByHash, keyedstate.OpAdd, "n", number(1)))
	for _, c := range []struct {
		name string
		bad  keyedstate.Section
		want error
	}{
		{"APPEND on a map", one(22, keyedstate.ByHash, keyedstate.OpAppend, "k", elements("a")), keyedstate.ErrTypeMismatch},
		{"APPEND on a value", one(stateBytes, keyedstate.ByHash, keyedstate.OpAppend, "k", elements("a")), keyedstate.ErrTypeMismatch},
		{"MAP_PUT on a list", one(20, keyedstate.ByHash, keyedstate.OpMapPut, "k", entries("v", "a")), keyedstate.ErrTypeMismatch},
		{"ADD on a list of numbers", one(21, keyedstate.ByHash, keyedstate.OpAdd, "k", number(1)), keyedstate.ErrTypeMismatch},
		{"a list of numbers with an element of 3 bytes", one(21, keyedstate.ByHash, keyedstate.OpAppend, "k", elements("abc")), keyedstate.ErrTypeMismatch},
		{"a list that is cut off", one(20, keyedstate.ByHash, keyedstate.OpPut, "k", elements("abc")[:5]), keyedstate.ErrMalformed},
		{"a map with keys out of order", one(22, keyedstate.ByHash, keyedstate.OpMapPut, "k", entries("v", "b", "a")), keyedstate.ErrMalformed},
		{"a map with a key twice", one(22, keyedstate.ByHash, keyedstate.OpPut, "k", entries("v", "a", "a")), keyedstate.ErrMalformed},
		{"a list that grows too large", one(20, keyedstate.ByHash, keyedstate.OpAppend, "k", elements(large)), keyedstate.ErrValueTooLarge},
		{"a map that grows too large", one(22, keyedstate.ByHash, keyedstate.OpMapPut, "k", entries(large, "b")), keyedstate.ErrValueTooLarge},
	} {
		good := (&batch{}).put(stateBytes, "good", "x").op(25, keyedstate.ByHash, keyedstate.OpAdd, "n", number(1))
		err := st.Apply(append(good.sections, c.bad), now)
		if !errors.Is(err, c.want) {
			t.Errorf("%s: Apply says %v, want %v", c.name, err, c.want)
			return
		}
		o.expectLive(t, st, "after "+c.name)
		var vals keyedstate.Values
		if err := st.Get(stateBytes, keyedstate.ByHash, []uint32{4}, []byte("good"), &vals, now); err != nil || vals.Found[0] != 0 {
			t.Errorf("%s: what stood before it was applied, %v", c.name, err)
		}
	}
	closeState(t, st)
}
