package snapshots

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

// drafts writes and reads savepoints in a directory of the test.
type drafts struct {
	t   *testing.T
	cfg DraftConfig
}

func newDrafts(t *testing.T) *drafts {
	t.Helper()
	url := "file://" + t.TempDir()
	reg, err := schemes.New(schemes.Config{AllowedRoots: []string{url}, S3: config.S3{}, NoFsync: true})
	require.NoError(t, err)
	dir, err := reg.Open(t.Context(), url)
	require.NoError(t, err)
	t.Cleanup(func() { dir.Close() })
	return &drafts{t, DraftConfig{Registry: reg, Directory: dir, Cluster: "c", Scratch: t.TempDir(), NowMs: 5000, MaxKeyBytes: 100, MaxValueBytes: 2000}}
}

// write makes a savepoint and opens it.
func (x *drafts) write(d *Draft) *Reader {
	x.t.Helper()
	url, err := d.Write(x.t.Context())
	if err = errors.Join(err, d.Close()); err != nil {
		x.t.Fatal(err)
	}
	r, err := Open(x.t.Context(), x.cfg.Registry, nil, url)
	require.NoError(x.t, err)
	x.t.Cleanup(func() { r.Close() })
	if report, err := r.Verify(x.t.Context()); err != nil || len(report.Problems) > 0 {
		x.t.Fatalf("the savepoint is damaged: %v, %v", report, err)
	}
	return r
}

func (x *drafts) change(d *Draft, c *holdfastv1.OperatorChange) {
	x.t.Helper()
	if text := d.Change(c); text != "" {
		x.t.Fatal(text)
	}
}

// all reads the keyed states of an operator, checks the order, and gives "state/key" and the value.
func (x *drafts) all(r *Reader, uid string, groups uint32) map[string]string {
	x.t.Helper()
	out := map[string]string{}
	for _, s := range r.Operator(uid).GetOperator().GetStates() {
		es := r.Entries(x.t.Context(), []Wanted{{OperatorUID: uid, StateName: s.Name}}, 0, coordinator.MaxParallelism)
		for es.Next() {
			e := es.Entry()
			if want := keyedstate.KeyGroup(e.Key, groups); e.KeyGroup != want {
				x.t.Fatalf("key %q is in group %d, want %d", e.Key, e.KeyGroup, want)
			}
			out[s.Name+"/"+string(e.Key)] = string(e.Value)
		}
		require.NoError(x.t, errors.Join(es.Err(), es.Close()))
	}
	return out
}

func keyedStates(kinds ...holdfastv1.StateKind) (out []*holdfastv1.StateDescriptor) {
	for _, k := range kinds {
		out = append(out, &holdfastv1.StateDescriptor{Name: strings.ToLower(strings.TrimPrefix(k.String(), "STATE_KIND_")), Kind: k, Type: "string"})
	}
	return out
}

// Entries come in any order and more than once, and do not fit into memory. What lies there is what a map of each key would
// have, and so it stays when another savepoint is made of it with more key groups.
func TestDraft_Property(t *testing.T) {
	x := newDrafts(t)
	rng := rand.New(rand.NewPCG(3, 4))
	d := NewDraft(x.cfg)
	d.sorted.room = 20_000
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE, holdfastv1.StateKind_STATE_KIND_LIST, holdfastv1.StateKind_STATE_KIND_MAP)})
	values, lists, entries := map[string]string{}, map[string]string{}, map[string]map[string]string{}
	for i := range 5000 {
		key, value := fmt.Sprint(rng.IntN(300)), fmt.Sprint(i)
		e := &holdfastv1.StateEntry{Key: []byte(key), Value: []byte(value)}
		name := "value"
		switch rng.IntN(3) {
		case 0:
			values[key] = value
		case 1:
			name, e.Value = "list", statevalue.AppendElement(nil, e.Value)
			lists[key] += string(e.Value)
		case 2:
			mapKey := fmt.Sprint(rng.IntN(9))
			name, e.Value = "map", statevalue.AppendEntry(nil, []byte(mapKey), e.Value)
			if entries[key] == nil {
				entries[key] = map[string]string{}
			}
			entries[key][mapKey] = string(e.Value)
		}
		require.NoError(t, d.Add("op", name, []*holdfastv1.StateEntry{e}))
	}
	if len(d.sorted.opened) == 0 {
		t.Fatal("everything fit into memory")
	}
	want := map[string]string{}
	for k, v := range values {
		want["value/"+k] = v
	}
	for k, v := range lists {
		want["list/"+k] = v
	}
	for k, m := range entries {
		for _, mapKey := range slices.Sorted(maps.Keys(m)) {
			want["map/"+k] += m[mapKey]
		}
	}
	r := x.write(d)
	if got := x.all(r, "op", defaultGroups); !maps.Equal(got, want) {
		t.Fatalf("got %d entries, want %d", len(got), len(want))
	}
	x.cfg.Base = r
	d = NewDraft(x.cfg)
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", MaxParallelism: 300, RemovedStates: []string{"list"}})
	maps.DeleteFunc(want, func(k, _ string) bool { return strings.HasPrefix(k, "list/") })
	if got := x.all(x.write(d), "op", 300); !maps.Equal(got, want) {
		t.Fatalf("with more key groups: got %d entries, want %d", len(got), len(want))
	}
}

// Entries may have come before the number of key groups, and a state that is kept goes with it only if its keys have the type.
func TestDraft_KeyGroupsAreSetLast(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	d.sorted.room = 1000
	want := map[string]string{}
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE), KeyType: "string"})
	for i := range 100 {
		key := fmt.Sprint(i)
		want["value/"+key] = key
		require.NoError(t, d.Add("op", "value", []*holdfastv1.StateEntry{{Key: []byte(key), Value: []byte(key)}}))
	}
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", MaxParallelism: 300})
	x.cfg.Base = x.write(d)
	if got := x.all(x.cfg.Base, "op", 300); !maps.Equal(got, want) {
		t.Errorf("got %d entries, want %d", len(got), len(want))
	}
	d = NewDraft(x.cfg)
	defer d.Close()
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_LIST), KeyType: "int64", MaxParallelism: 128})
	if _, err := d.Write(t.Context()); !errors.Is(err, ErrEntry) || !strings.Contains(err.Error(), `those of its state "value" are still "string"`) {
		t.Errorf("got %v", err)
	}
}

// Timers stay with their keys when there are other key groups, also of keys that are as long as a key may be.
func TestDraft_Timers(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	timers := &holdfastv1.StateDescriptor{Name: "$event-time", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes"}
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: []*holdfastv1.StateDescriptor{timers}})
	want := map[string]string{}
	for i := range 200 {
		key := keyedstate.TimerKey(nil, keyedstate.Timer{TimeMs: int64(50 - i), Key: []byte(strings.Repeat("k", x.cfg.MaxKeyBytes-3) + fmt.Sprintf("%03d", i))})
		want["$event-time/"+string(key)] = ""
		require.NoError(t, d.Add("op", "$event-time", []*holdfastv1.StateEntry{{Key: key}}))
	}
	for _, e := range []*holdfastv1.StateEntry{{Key: []byte("key")}, {Key: keyedstate.TimerKey(nil, keyedstate.Timer{}), Value: []byte("v")}} {
		if err := d.Add("op", "$event-time", []*holdfastv1.StateEntry{e}); !errors.Is(err, ErrEntry) {
			t.Errorf("%v is a timer: %v", e, err)
		}
	}
	x.cfg.Base = x.write(d)
	d = NewDraft(x.cfg)
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", MaxParallelism: 300})
	if got := x.all(x.write(d), "op", 300); !maps.Equal(got, want) {
		t.Errorf("%d timers, want %d", len(got), len(want))
	}
}

// The partition of a key is known to its producers alone.
func TestDraft_PartitionsAreNoNumberToSet(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE), KeyType: "string"})
	d.find("op").Operator.Inputs[0].Partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	x.cfg.Base = x.write(d)
	d = NewDraft(x.cfg)
	defer d.Close()
	const want = `the key groups of operator "op" are the partitions of its source`
	if text := d.Change(&holdfastv1.OperatorChange{OperatorUid: "op", MaxParallelism: 7}); !strings.Contains(text, want) {
		t.Errorf("got %q, want %q", text, want)
	}
}

// What a program does not name stays: state of both kinds, positions, who wrote it. What it names is replaced or gone.
func TestDraft_ChangesOnlyWhatItNames(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	union := &holdfastv1.OperatorStateDescriptor{Name: "union", Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION, Type: "string"}
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: 9}}})
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE, holdfastv1.StateKind_STATE_KIND_REDUCING), OperatorStates: []*holdfastv1.OperatorStateDescriptor{union}})
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "gone", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE)})
	for _, s := range []string{"value", "reducing", "union"} {
		require.NoError(t, d.Add("op", s, []*holdfastv1.StateEntry{{Key: []byte("k"), Value: []byte("old")}}))
	}
	first := x.write(d)
	x.cfg.Base = first
	d = NewDraft(x.cfg)
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "gone", Removed: true})
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE)})
	require.NoError(t, d.Add("op", "value", []*holdfastv1.StateEntry{{Key: []byte("k"), Value: []byte("new")}}))
	r := x.write(d)
	if got, want := x.all(r, "op", defaultGroups), map[string]string{"value/k": "new", "reducing/k": "old"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	all, err := r.OperatorStates(t.Context(), "op")
	if err != nil || len(all) != 1 || string(all[0].States[0].Content) != "\x03\x00\x00\x00old" {
		t.Errorf("the operator state is %v, %v", all, err)
	}
	if p := r.Operator("source").GetPositions(); len(p) != 1 || p[0].NextOffset != 9 || r.Operator("gone") != nil || r.Metadata().JobId != first.Metadata().JobId {
		t.Errorf("the manifest is %v", r.Metadata())
	}
}

// A job could find the states of one type of keys only.
func TestDraft_KeysOfOneType(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	states := keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE, holdfastv1.StateKind_STATE_KIND_LIST)
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: states, KeyType: "string"})
	x.cfg.Base = x.write(d)
	for i, want := range []string{`those of its state "list" are still "string": rewrite or remove that state too`, ""} {
		d = NewDraft(x.cfg)
		x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: states[:1+i], KeyType: "int64"})
		if _, err := d.Write(t.Context()); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Lists and maps that outgrow a value are written by entry.
func TestDraft_LargeLists(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	kinds := []holdfastv1.StateKind{holdfastv1.StateKind_STATE_KIND_LIST, holdfastv1.StateKind_STATE_KIND_MAP}
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(kinds...)})
	want := map[string]string{}
	for i := range 2000 {
		key := fmt.Sprint("key ", i%3)
		if i > 1900 {
			key = fmt.Sprintf("\xff\xff%d", i) // in order they come behind the rows
		}
		element, entry := statevalue.AppendElement(nil, fmt.Append(nil, i)), statevalue.AppendEntry(nil, fmt.Appendf(nil, "%04d", i), fmt.Append(nil, i))
		for state, part := range map[string][]byte{"list": element, "map": entry} {
			require.NoError(t, d.Add("op", state, []*holdfastv1.StateEntry{{Key: []byte(key), Value: part}}))
			want[state+"/"+key] += string(part)
		}
	}
	r, got := x.write(d), map[string]string{}
	for _, state := range []string{"list", "map"} {
		es := r.Entries(t.Context(), []Wanted{{OperatorUID: "op", StateName: state}}, 0, coordinator.MaxParallelism)
		for es.Next() {
			if key, shown := byentry.Shown(es.Entry().Key); shown {
				got[state+"/"+string(key)] += string(es.Entry().Value)
			}
		}
		require.NoError(t, errors.Join(es.Err(), es.Close()))
	}
	if !maps.Equal(got, want) || !r.Operator("op").Subtasks[0].Snapshots[0].Divided {
		t.Errorf("the savepoint has %d lists and maps, want %d, or others", len(got), len(want))
	}
}

func TestDraft_Refuses(t *testing.T) {
	x := newDrafts(t)
	d := NewDraft(x.cfg)
	defer d.Close()
	x.change(d, &holdfastv1.OperatorChange{OperatorUid: "op", States: keyedStates(holdfastv1.StateKind_STATE_KIND_VALUE, holdfastv1.StateKind_STATE_KIND_LIST)})
	long := strings.Repeat("x", 101)
	for want, e := range map[string]struct{ state, key, value string }{
		`none of the requested changes names the state "other" of operator "op"`: {"other", "k", "v"},
		"malformed": {"list", "k", "v"},
		"a key has 101 bytes, but at most 100 are allowed": {"value", long, "v"},
	} {
		if err := d.Add("op", e.state, []*holdfastv1.StateEntry{{Key: []byte(e.key), Value: []byte(e.value)}}); !errors.Is(err, ErrEntry) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if text := d.Change(&holdfastv1.OperatorChange{OperatorUid: "op", RemovedStates: []string{"x"}}); text != `operator "op" has no state "x" to remove` {
		t.Error(text)
	}
	// A list that is too large together leaves nothing behind. That of most keys may be: TestDraft_LargeLists.
	for range 30 {
		require.NoError(t, d.Add("op", "list", []*holdfastv1.StateEntry{{Key: []byte("\xff\xff"), Value: statevalue.AppendElement(nil, []byte(long))}}))
	}
	if _, err := d.Write(t.Context()); !errors.Is(err, ErrEntry) || !strings.Contains(err.Error(), `state "list", key "\xff\xff": the entry cannot be stored in the savepoint: the value of a key has 2100 bytes, but at most 2000 are allowed`) {
		t.Errorf("got %v", err)
	}
	for f, err := range x.cfg.Directory.List(t.Context(), "") {
		t.Errorf("there is %v, %v", f, err)
	}
}
