package keyed

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// filled returns a store with a little of everything, and a limit.
func filled(t testing.TB) *Store {
	cfg := testConfig()
	cfg.States[0].MaxBytes = 1000
	s := newStore(t, cfg)
	apply(t, s, section(stBytes).put("a", "1").put("b", ""), section(stInt).op(keyedstate.OpAdd, "n", i64(5)))
	require.NoError(t, s.Freeze(1, 1))
	apply(t, s, section(stBytes).put("a", "2").put("c", "3"), section(stFloat).put("x", f64(1.5)))
	return s
}

func TestApply_ErrorChangesNothing(t *testing.T) {
	good := func() *changes {
		return section(stBytes).put("a", "new").op(keyedstate.OpDelete, "b", "").put("z", "z")
	}
	edit := func(f func(*changes)) *changes { sec := good(); f(sec); return sec }
	for name, c := range map[string]struct {
		want error
		bad  *changes
	}{
		"unknown state":       {keyedstate.ErrUnknownState, section(99).put("a", "b")},
		"unknown op":          {keyedstate.ErrMalformed, section(stBytes).op(9, "a", "b")},
		"append to bytes":     {keyedstate.ErrTypeMismatch, section(stBytes).op(keyedstate.OpAppend, "a", "b")},
		"cut list":            {keyedstate.ErrMalformed, section(stList).op(keyedstate.OpAppend, "a", "b")},
		"map twice a key":     {keyedstate.ErrMalformed, section(stMap).op(keyedstate.OpMapPut, "a", entriesOf("k", "1")+entriesOf("k", "2"))},
		"large list":          {keyedstate.ErrValueTooLarge, section(stList).op(keyedstate.OpAppend, "a", elementsOf(strings.Repeat("v", 150))).op(keyedstate.OpAppend, "a", elementsOf(strings.Repeat("v", 150)))},
		"large map":           {keyedstate.ErrValueTooLarge, section(stMap).op(keyedstate.OpMapPut, "a", entriesOf("k", strings.Repeat("v", 150))).op(keyedstate.OpMapPut, "a", entriesOf("l", strings.Repeat("v", 150)))},
		"large with its time": {keyedstate.ErrValueTooLarge, section(stValueTTL).put("k", strings.Repeat("v", 249))},
		"op zero":             {keyedstate.ErrMalformed, section(stBytes).op(0, "a", "b")},
		"op 255":              {keyedstate.ErrMalformed, section(stInt).op(255, "a", i64(1))},
		"few key lengths":     {keyedstate.ErrMalformed, edit(func(s *changes) { s.KeyLengths = s.KeyLengths[1:] })},
		"many value lengths":  {keyedstate.ErrMalformed, edit(func(s *changes) { s.ValueLengths = append(s.ValueLengths, 0) })},
		"ops without lengths": {keyedstate.ErrMalformed, &changes{keyedstate.Section{StateID: stBytes, KeyGroup: keyedstate.ByHash, Ops: []byte{1}}}},
		"keys too short":      {keyedstate.ErrMalformed, edit(func(s *changes) { s.Keys = s.Keys[1:] })},
		"keys too long":       {keyedstate.ErrMalformed, edit(func(s *changes) { s.Keys = append(s.Keys, 0) })},
		"values too short":    {keyedstate.ErrMalformed, edit(func(s *changes) { s.Values = s.Values[1:] })},
		"values too long":     {keyedstate.ErrMalformed, edit(func(s *changes) { s.Values = append(s.Values, 0) })},
		"lengths overflow":    {keyedstate.ErrKeyTooLarge, edit(func(s *changes) { s.KeyLengths[0] = math.MaxUint32 })},
		"delete with value":   {keyedstate.ErrMalformed, section(stBytes).op(keyedstate.OpDelete, "a", "b")},
		"key group named":     {keyedstate.ErrMalformed, edit(func(s *changes) { s.KeyGroup = 3 })},
		"key group -2":        {keyedstate.ErrMalformed, edit(func(s *changes) { s.KeyGroup = -2 })},
		"add on bytes":        {keyedstate.ErrTypeMismatch, section(stBytes).op(keyedstate.OpAdd, "a", i64(1))},
		"max on bytes":        {keyedstate.ErrTypeMismatch, section(stBytes).op(keyedstate.OpMax, "a", i64(1))},
		"short number":        {keyedstate.ErrTypeMismatch, section(stInt).op(keyedstate.OpAdd, "n", "1234567")},
		"put short number":    {keyedstate.ErrTypeMismatch, section(stFloat).put("n", "")},
		"large key":           {keyedstate.ErrKeyTooLarge, section(stBytes).put(strings.Repeat("k", 65), "")},
		"large value":         {keyedstate.ErrValueTooLarge, section(stBytes).put("k", strings.Repeat("v", 257))},
		"large state":         {keyedstate.ErrStateTooLarge, manyPuts(10)},
	} {
		t.Run(name, func(t *testing.T) {
			s := filled(t)
			before := s.Hash()
			if err := tryApply(s, good(), section(stInt).op(keyedstate.OpAdd, "n", i64(1)), c.bad); !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			}
			if s.Hash() != before {
				t.Fatal("a refused flush changed something")
			}
			apply(t, s, good(), section(stInt).op(keyedstate.OpAdd, "n", i64(1)))
			if v, _ := get(t, s, 0, stInt, "n"); v != i64(6) {
				t.Fatalf("n = %x", v)
			}
			if v, _ := get(t, s, 1, stBytes, "a"); v != "1" {
				t.Fatalf("version 1: a = %q", v)
			}
		})
	}
}

// manyPuts puts n values of 200 bytes.
func manyPuts(n int) *changes {
	sec := section(stBytes)
	for i := range n {
		sec.put(string(rune('A'+i)), strings.Repeat("v", 200))
	}
	return sec
}

func TestApply_UnknownSpace(t *testing.T) {
	if err := New().Apply(1, nil, 0); !errors.Is(err, ErrUnknownSpace) {
		t.Fatal(err)
	}
}

func TestApply_Empty(t *testing.T) {
	s := filled(t)
	before := s.Hash()
	apply(t, s)
	apply(t, s, section(stBytes), section(stInt))
	if s.Hash() != before {
		t.Fatal("an empty flush changed something")
	}
}

// TestApply_LimitIsExact: the last byte fits, one more does not, and only the
// end of the flush counts.
func TestApply_LimitIsExact(t *testing.T) {
	cfg := testConfig()
	cfg.States[0].MaxBytes = 100
	v := func(n int) string { return strings.Repeat("v", n) }
	s := newStore(t, cfg)
	if err := tryApply(s, section(stBytes).put("a", v(100))); !errors.Is(err, keyedstate.ErrStateTooLarge) {
		t.Fatal(err)
	}
	apply(t, s, section(stBytes).put("a", v(99)))
	apply(t, s, section(stBytes).put("a", v(99)).put("a", v(1)).put("a", v(99)))
	var tooLarge *keyedstate.StateTooLargeError
	err := tryApply(s, section(stBytes).put("a", v(1)), section(stBytes).put("a", v(100)))
	if !errors.As(err, &tooLarge) || *tooLarge != (keyedstate.StateTooLargeError{StateID: stBytes, Bytes: 101, Limit: 100}) {
		t.Fatal(err)
	}
	apply(t, s, section(stBytes).put("b", v(200)).op(keyedstate.OpDelete, "b", ""))
	apply(t, s, section(stBytes).op(keyedstate.OpDelete, "a", "").put("c", v(99)))
	if err := tryApply(s, section(stBytes).put("", v(1))); !errors.Is(err, keyedstate.ErrStateTooLarge) {
		t.Fatal(err)
	}
	apply(t, s, section(stBytes).put("", ""), section(stInt).put("other", i64(1)))
	if bytes, entries, err := s.Bytes(1, stBytes); bytes != 100 || entries != 2 || err != nil {
		t.Fatal(bytes, entries, err)
	}
}

func TestApply_Numbers(t *testing.T) {
	negZero := math.Copysign(0, -1)
	for name, c := range map[string]struct {
		state         uint32
		op            keyedstate.Op
		old, operand  string
		want, onEmpty string
	}{
		"add":          {stInt, keyedstate.OpAdd, i64(2), i64(-5), i64(-3), i64(-5)},
		"add wraps":    {stInt, keyedstate.OpAdd, i64(math.MaxInt64), i64(1), i64(math.MinInt64), i64(1)},
		"min":          {stInt, keyedstate.OpMin, i64(2), i64(-5), i64(-5), i64(-5)},
		"max":          {stInt, keyedstate.OpMax, i64(2), i64(-5), i64(2), i64(-5)},
		"add float":    {stFloat, keyedstate.OpAdd, f64(0.1), f64(0.2), f64(0.30000000000000004), f64(0.2)},
		"min zeros":    {stFloat, keyedstate.OpMin, f64(0), f64(negZero), f64(negZero), f64(negZero)},
		"max zeros":    {stFloat, keyedstate.OpMax, f64(negZero), f64(0), f64(0), f64(0)},
		"inf - inf":    {stFloat, keyedstate.OpAdd, f64(math.Inf(1)), f64(math.Inf(-1)), "\x00\x00\x00\x00\x00\x00\xf8\x7f", f64(math.Inf(-1))},
		"max with NaN": {stFloat, keyedstate.OpMax, f64(1), "\x01\x00\x00\x00\x00\x00\xf8\xff", "\x00\x00\x00\x00\x00\x00\xf8\x7f", "\x01\x00\x00\x00\x00\x00\xf8\xff"},
	} {
		s := newStore(t, testConfig())
		apply(t, s, section(c.state).put("k", c.old).op(c.op, "k", c.operand).op(c.op, "absent", c.operand))
		if got, _ := get(t, s, 0, c.state, "k"); got != c.want {
			t.Errorf("%s: %x, want %x", name, got, c.want)
		}
		if got, _ := get(t, s, 0, c.state, "absent"); got != c.onEmpty {
			t.Errorf("%s on an absent key: %x, want %x", name, got, c.onEmpty)
		}
	}
}

func TestApply_ForeignKeyGroup(t *testing.T) {
	cfg := testConfig()
	cfg.NumGroups, cfg.Start, cfg.End = 128, 60, 61
	s := newStore(t, cfg)
	apply(t, s, section(stBytes).put("b", "group 60"))
	if err := tryApply(s, section(stBytes).put("a", "group 105")); !errors.Is(err, keyedstate.ErrMalformed) {
		t.Fatal(err)
	}
	v := keyedstate.Values{Found: []byte{9}}
	for n := range 3 * warmBatch { // the foreign key after n good ones
		keys := append([]byte(strings.Repeat("b", n)), 'a')
		if err := s.Get(1, 0, stBytes, keyedstate.ByHash, slices.Repeat([]uint32{1}, n+1), keys, &v); !errors.Is(err, keyedstate.ErrMalformed) {
			t.Fatal(err)
		}
		if len(v.Found) != 1 || len(v.Values) != 0 || len(v.ValueLengths) != 0 {
			t.Fatalf("a refused Get left rows: %v", v)
		}
	}
}

func TestApply_CoPartitioned(t *testing.T) {
	cfg := testConfig()
	cfg.CoPartitioned, cfg.Start, cfg.End = true, 4, 8
	s := newStore(t, cfg)
	for group, want := range map[int64]error{keyedstate.ByHash: keyedstate.ErrMalformed, 3: keyedstate.ErrMalformed, 4: nil, 7: nil, 8: keyedstate.ErrMalformed, 1 << 40: keyedstate.ErrMalformed} {
		sec := section(stBytes).put("same key", string(rune('0'+group%10)))
		sec.KeyGroup = group
		if err := tryApply(s, sec); !errors.Is(err, want) {
			t.Errorf("group %d: %v", group, err)
		}
	}
	s = reread(t, s)
	for group, want := range map[int64]string{4: "4", 7: "7", 5: ""} {
		var v keyedstate.Values
		require.NoError(t, s.Get(1, 0, stBytes, group, []uint32{8}, []byte("same key"), &v))
		if string(v.Values) != want {
			t.Errorf("group %d: %q", group, v.Values)
		}
	}
}

// TestApply_TableFull sets the account of a table up instead of filling it.
func TestApply_TableFull(t *testing.T) {
	cfg := testConfig()
	cfg.Start, cfg.End, cfg.NumGroups = 0, 1, 1
	s := newStore(t, cfg)
	apply(t, s, section(stBytes).put("a", "1"))
	i, err := s.spaces[1].cfg.StateIndex(stBytes)
	require.NoError(t, err)
	d := &s.spaces[1].live[i]
	room := maxTableBytes - d.groups[0].logicalBytes() - 2*entryHeader - 4
	d.bytes += room
	d.groups[0].bytes += room
	before := s.Hash()
	if err := tryApply(s, section(stBytes).put("a", "2").put("b", "1").put("c", "12")); !errors.Is(err, keyedstate.ErrTableFull) {
		t.Fatal(err)
	}
	if s.Hash() != before {
		t.Fatal("a refused flush changed something")
	}
	apply(t, s, section(stBytes).put("a", "2").put("b", "1").put("c", "1"))
}

func TestApply_SteadyStateAllocatesNothing(t *testing.T) {
	s := newStore(t, testConfig())
	values, numbers := section(stBytes), section(stInt)
	for i := range 200 {
		key := string(rune('A' + i))
		values.put(key, strings.Repeat("v", i%40))
		values.put(key, strings.Repeat("v", (i+7)%40))
		numbers.op(keyedstate.OpAdd, key, i64(1))
	}
	sections := []keyedstate.Section{values.Section, numbers.Section}
	for range 10 {
		require.NoError(t, s.Apply(1, sections, 0))
	}
	if n := testing.AllocsPerRun(100, func() { _ = s.Apply(1, sections, 0) }); n != 0 {
		t.Errorf("%v allocations a flush", n)
	}
}
