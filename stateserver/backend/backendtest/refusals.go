package backendtest

import (
	"errors"
	"strings"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// `refusal` describes a test case: an invalid batch that the backend must refuse after applying a valid one.
type refusal struct {
	name  string
	space func() keyedstate.SpaceConfig
	bad   keyedstate.Section
	want  error
}

func one(state uint32, group int64, op keyedstate.Op, key, value string) keyedstate.Section {
	return (&batch{}).op(state, group, op, key, value).sections[0]
}

func refusals() []refusal {
	short := one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, "k", "v")
	short.KeyLengths = nil
	wrong := one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, "k", "v")
	wrong.ValueLengths = []uint32{2}
	half := func() keyedstate.SpaceConfig {
		s := space()
		s.End = 8
		return s
	}
	return []refusal{
		{"an unknown state", space, one(99, keyedstate.ByHash, keyedstate.OpPut, "k", "v"), keyedstate.ErrUnknownState},
		{"columns of different lengths", space, short, keyedstate.ErrMalformed},
		{"lengths that do not add up", space, wrong, keyedstate.ErrMalformed},
		{"an unknown op", space, one(stateBytes, keyedstate.ByHash, 250, "k", "v"), keyedstate.ErrMalformed},
		{"a DELETE with a value", space, one(stateBytes, keyedstate.ByHash, keyedstate.OpDelete, "k", "v"), keyedstate.ErrMalformed},
		{"a key group that is named", space, one(stateBytes, 3, keyedstate.OpPut, "k", "v"), keyedstate.ErrMalformed},
		{"no key group where one must be named", byPartition, one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, "k", "v"), keyedstate.ErrMalformed},
		{"a foreign key group", byPartition, one(stateBytes, 7, keyedstate.OpPut, "k", "v"), keyedstate.ErrMalformed},
		{"a key of a foreign key group", half, one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, keyIn(8, 16), "v"), keyedstate.ErrMalformed},
		{"ADD on bytes", space, one(stateBytes, keyedstate.ByHash, keyedstate.OpAdd, "k", number(1)), keyedstate.ErrTypeMismatch},
		{"a number of 7 bytes", space, one(stateInt64, keyedstate.ByHash, keyedstate.OpPut, "k", "1234567"), keyedstate.ErrTypeMismatch},
		{"a key above the limit", space, one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, strings.Repeat("k", keyedstate.DefaultMaxKeyBytes+1), "v"), keyedstate.ErrKeyTooLarge},
		{"a value above the limit", space, one(stateBytes, keyedstate.ByHash, keyedstate.OpPut, "k", strings.Repeat("v", keyedstate.DefaultMaxValueBytes+1)), keyedstate.ErrValueTooLarge},
	}
}

// keyIn finds a key in the key groups [from, to), out of 16 groups.
func keyIn(from, to uint32) string {
	for c := byte('a'); ; c++ {
		if g := keyedstate.KeyGroup([]byte{c}, 16); g >= from && g < to {
			return string(c)
		}
	}
}

// checkRefusals checks that an invalid batch is refused with the same error as in the memory backend, and that none of its
// operations takes effect.
func checkRefusals(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	for _, c := range refusals() {
		sp := c.space()
		group := groupFor(sp)
		o, st := newOracle(sp), open(t, n, sp)
		mine := keyIn(0, 8)
		apply(t, st, o, (&batch{}).op(stateInt64, group, keyedstate.OpPut, mine, number(1)))
		b := (&batch{}).op(stateInt64, group, keyedstate.OpAdd, mine, number(1))
		b.op(stateInt64, group, keyedstate.OpDelete, mine, "")
		if err := st.Apply(append(b.sections, c.bad), now); !errors.Is(err, c.want) {
			t.Errorf("%s: Apply says %v, want %v", c.name, err, c.want)
		}
		o.expect(t, st, c.name+" was refused")
		closeState(t, st)
	}
	st := open(t, n, space())
	var vals keyedstate.Values
	if err := st.Get(99, keyedstate.ByHash, nil, nil, &vals, now); !errors.Is(err, keyedstate.ErrUnknownState) {
		t.Errorf("Get of an unknown state: %v", err)
	}
	if err := st.Get(stateBytes, 1, []uint32{1}, []byte("k"), &vals, now); !errors.Is(err, keyedstate.ErrMalformed) {
		t.Errorf("Get with a key group that must not be named: %v", err)
	}
	if _, _, _, err := st.Scan(99, keyedstate.Cursor{}, 1, 1); !errors.Is(err, keyedstate.ErrUnknownState) {
		t.Errorf("Scan of an unknown state: %v", err)
	}
	if _, _, err := st.Bytes(99); !errors.Is(err, keyedstate.ErrUnknownState) {
		t.Errorf("Bytes of an unknown state: %v", err)
	}
	closeState(t, st)
}

// checkStateLimit checks that a batch which would leave a state above its limit is rolled back as a whole, and that one which
// exceeds the limit only temporarily is accepted.
func checkStateLimit(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	sp := space()
	sp.States = []keyedstate.StateConfig{{ID: stateBytes, MaxBytes: 100}, {ID: stateOther}}
	o, st := newOracle(sp), open(t, n, sp)
	apply(t, st, o, (&batch{}).put(stateBytes, "a", strings.Repeat("x", 59)).put(stateOther, "o", strings.Repeat("x", 500)))
	b := (&batch{}).put(stateOther, "a", "new").put(stateBytes, "a", "short").remove(stateBytes, "a").put(stateBytes, "b", strings.Repeat("y", 100))
	err := st.Apply(b.sections, now)
	var large *keyedstate.StateTooLargeError
	if !errors.As(err, &large) || large.StateID != stateBytes || large.Limit != 100 || large.Bytes != 101 {
		t.Errorf("a batch that ends with 101 of 100 bytes: %v", err)
	}
	o.expect(t, st, "a batch was too large")
	apply(t, st, o, (&batch{}).put(stateBytes, "b", strings.Repeat("y", 90)).remove(stateBytes, "a"))
	o.expect(t, st, "a batch passed the limit and ended below")
	closeState(t, st)
}
