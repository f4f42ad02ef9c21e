package snapshots

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

var allNumbers = map[string]uint32{"one": 1, "two": 2, "three": 3}

// byHash returns a subtask of a job with KeyBy, with the states of a world.
func byHash(w *world, index, parallelism uint32) *keyedstate.SpaceConfig {
	cfg := raftstore.SpaceConfig(w.snap.Vertices[0].Spaces[0])
	cfg.CoPartitioned, cfg.NumGroups = false, 128
	cfg.Start, cfg.End = (index*128+parallelism-1)/parallelism, ((index+1)*128+parallelism-1)/parallelism
	return &cfg
}

// rekeyedEntries reads a snapshot of a world for one subtask.
func rekeyedEntries(t *testing.T, w *world, bs Backends, dir string, space *keyedstate.SpaceConfig, take func(backend.Entries) error) error {
	t.Helper()
	ctx := context.Background()
	r, err := Open(ctx, w.reg, bs, "file://"+w.root+"/"+dir)
	require.NoError(t, err)
	defer r.Close()
	wanted := []Wanted{{"a b", "one", 1, nil, 0}, {"a b", "two", 2, nil, 0}, {"c", "three", 3, nil, 0}}
	es, err := r.EntriesFor(ctx, wanted, space, t.TempDir())
	if err != nil {
		return err
	}
	defer es.Close()
	return take(es)
}

// oneValueAKey leaves of each key what is in one partition.
func (w *world) oneValueAKey() {
	seen := map[string]bool{}
	w.all = slices.DeleteFunc(w.all, func(e entry) bool {
		id := e.state + "/" + e.key
		was := seen[id]
		seen[id] = true
		return was
	})
}

// State that was kept by partition is found by the hash of the key: by subtasks of any parallelism, from savepoints and
// from checkpoints of every backend, and in the order that backends load.
func TestEntriesFor_StateByPartitionIsFoundByTheHash(t *testing.T) {
	bs := newBackends(t)
	r := rand.New(rand.NewPCG(5, 6))
	for _, name := range []string{"memory", "filesystem", "rocksdb"} {
		w := newWorld(t, r, name, 3)
		w.oneValueAKey()
		dir := "sp"
		if name == "memory" {
			w.writeCanonical(t, dir, w.memory(t), 0)
		} else {
			w.writeNative(t, bs[name])
			dir = "ckpt/" + worldJob + "/chk-7"
		}
		for parallelism := range uint32(3) {
			found := 0
			for i := range parallelism + 1 {
				space := byHash(w, i, parallelism+1)
				st, err := bs["rocksdb"].Open(context.Background(), backend.Spec{Name: fmt.Sprint(name, parallelism, i), Space: *space})
				require.NoError(t, err)
				require.NoError(t, rekeyedEntries(t, w, bs, dir, space, func(es backend.Entries) error { return st.Load(context.Background(), es) }))
				found += w.findAll(t, st, space)
				require.NoError(t, st.Close())
			}
			if found != len(w.all) {
				t.Errorf("%s: subtasks of parallelism %d have %d of %d entries", name, parallelism+1, found, len(w.all))
			}
		}
	}
}

// findAll counts the entries that a state has, each of which must have its value.
func (w *world) findAll(t *testing.T, st backend.State, space *keyedstate.SpaceConfig) (found int) {
	t.Helper()
	for _, e := range w.all {
		if g := keyedstate.KeyGroup([]byte(e.key), space.NumGroups); g < space.Start || g >= space.End {
			continue
		}
		var v keyedstate.Values
		require.NoError(t, st.Get(allNumbers[e.state], keyedstate.ByHash, []uint32{uint32(len(e.key))}, []byte(e.key), &v, 0))
		if string(v.Values) != e.value {
			t.Fatalf("state %s has %q of the key %s, want %q", e.state, v.Values, e.key, e.value)
		}
		found++
	}
	return found
}

// Of a key that was in two partitions nobody knows which value counts, unless one had expired.
func TestEntriesFor_AKeyInTwoPartitions(t *testing.T) {
	w := newWorld(t, rand.New(rand.NewPCG(7, 8)), "memory", 2)
	w.all = []entry{{"one", 1, "k3", "12345678"}, {"one", 8, "k3", "87654321"}}
	w.writeCanonical(t, "sp", w.memory(t), 0)
	err := rekeyedEntries(t, w, nil, "sp", byHash(w, 0, 1), func(es backend.Entries) error {
		for es.Next() {
		}
		return es.Err()
	})
	if !errors.Is(err, ErrKeySpread) || !strings.Contains(err.Error(), `state "one" of operator "a b" has the key "k3" in the partitions 1 and 8`) {
		t.Fatalf("read with %v", err)
	}

	cfg := keyedstate.StateConfig{ID: 1, Type: keyedstate.TypeInt64, TTLMs: 100}
	put := func(n byte, atMs int64) []byte {
		v, _, err := cfg.Combine(nil, keyedstate.OpPut, nil, false, []byte{n, 0, 0, 0, 0, 0, 0, 0}, atMs)
		require.NoError(t, err)
		return v
	}
	for _, alive := range []uint32{1, 8} {
		k := &rekeyed{space: &keyedstate.SpaceConfig{NumGroups: 128, End: 128, States: []keyedstate.StateConfig{cfg}}, takenMs: 1000, sorted: sorter{room: sortBytes}}
		for _, group := range []uint32{1, 8} {
			at := int64(10)
			if group == alive {
				at = 950
			}
			require.NoError(t, k.sorted.add(record{state: 1, from: group, key: []byte("k3"), value: put(byte(group), at)}))
		}
		require.NoError(t, k.sorted.end())
		if !k.Next() || k.entry.from != alive || k.Next() || k.Err() != nil {
			t.Errorf("the value of partition %d is alive, and %+v is read, %v", alive, k.entry, k.Err())
		}
	}
}

// What does not fit into memory is sorted all the same, and leaves no file.
func TestSorter_SortsMoreThanMemory(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	s := sorter{dir: t.TempDir(), room: 10_000}
	var want []record
	for i := range 5000 {
		x := record{state: uint32(r.IntN(2)), group: uint32(r.IntN(9)), from: uint32(i), key: fmt.Append(nil, r.IntN(900)), value: fmt.Append(nil, i)}
		want = append(want, x)
		require.NoError(t, s.add(x))
	}
	if len(s.opened) < 10 {
		t.Fatalf("%d files", len(s.opened))
	}
	require.NoError(t, s.end())
	slices.SortFunc(want, func(a, b record) int { return compareRecords(&a, &b) })
	for i := range want {
		got, more, err := s.next()
		if !more || err != nil || compareRecords(&got, &want[i]) != 0 || string(got.value) != string(want[i].value) {
			t.Fatalf("record %d is %v, want %v (%v)", i, got, want[i], err)
		}
	}
	if _, more, err := s.next(); more || err != nil {
		t.Fatalf("there is more, or %v", err)
	}
	require.NoError(t, s.close())
}

// A snapshot of a co-partitioned job begins one with KeyBy, but not the other way round.
func TestCheckFits_KeyGroups(t *testing.T) {
	w := newWorld(t, rand.New(rand.NewPCG(11, 12)), "memory", 2)
	w.writeCanonical(t, "sp", w.memory(t), 0)
	r, err := Open(context.Background(), w.reg, nil, "file://"+w.root+"/sp")
	require.NoError(t, err)
	defer r.Close()
	if e := r.CheckFits(w.snap.Spec, false); e != nil {
		t.Errorf("the same job: %v", e)
	}
	another := &holdfastv1.Operator{Uid: "another", Inputs: w.snap.Spec.Operators[1].Inputs} // which the snapshot does not have
	w.snap.Spec.Operators = append(w.snap.Spec.Operators, another)
	if n := r.Partitions(w.snap.Spec, "source"); n != worldGroups {
		t.Errorf("the source had %d partitions", n)
	}
	for _, o := range w.snap.Spec.Operators[1:] {
		o.Inputs[0].Partitioning = holdfastv1.Partitioning_PARTITIONING_HASH
	}
	if e := r.CheckFits(w.snap.Spec, false); e != nil {
		t.Errorf("with KeyBy: %v", e)
	}
	if n := r.Partitions(w.snap.Spec, "source"); n != 0 {
		t.Errorf("a job with KeyBy needs %d partitions", n)
	}
}
