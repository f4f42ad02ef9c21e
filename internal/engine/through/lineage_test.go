package through

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// asJob begins a subtask of a job with the state that another one had.
func asJob(t *testing.T, id string, state []byte) *lineage {
	t.Helper()
	l := &lineage{job: originJob(id)}
	require.NoError(t, l.Open(&chain.Operator{Restored: func(string, string) []byte { return state }}))
	return l
}

func (l *lineage) reads(t *testing.T, job string, after uint64) bool {
	t.Helper()
	value, ok, err := l.take(append(newOrigin(job, after), "v"...))
	if err != nil || ok && string(value) != "v" {
		t.Fatalf("got %q, %v", value, err)
	}
	return ok
}

// A job reads what the jobs before it put out up to the snapshots from which it went on, and all that it emits itself.
func TestLineage(t *testing.T) {
	cut := func(l *lineage, n uint64) []byte {
		require.NoError(t, l.SnapshotState(n))
		return content(t, l)
	}
	first := asJob(t, "first", nil)
	if !first.reads(t, "first", 0) || !first.reads(t, "first", 99) || first.reads(t, "other", 0) {
		t.Error("the first job reads something else than its own records")
	}
	cut(first, 3)
	saved := cut(first, 7)
	if again := asJob(t, "first", saved); !again.reads(t, "first", 8) {
		t.Error("a job that restarts does not read what it puts out")
	}
	second := asJob(t, "second", saved)
	if !second.reads(t, "first", 6) || second.reads(t, "first", 7) || !second.reads(t, "second", 0) {
		t.Error("the cut of the snapshot does not count")
	}
	third := asJob(t, "third", cut(second, 2))
	if !third.reads(t, "first", 6) || third.reads(t, "first", 7) || !third.reads(t, "second", 1) || third.reads(t, "second", 2) {
		t.Error("the jobs before the last one are forgotten")
	}
	if err := third.SnapshotState(0); err != nil || cuts(t, third)[third.own] != 0 {
		t.Errorf("the end of the source counts as a checkpoint: %v", err)
	}
	var many []byte
	for i := range maxOrigins + 5 {
		many = statevalue.AppendEntry(many, []byte(originKey(i+1, originJob(strings.Repeat("x", i%7)+"job"))), make([]byte, 8))
	}
	if l := asJob(t, "last", many); len(cuts(t, l)) != maxOrigins || l.own != originKey(maxOrigins+6, l.job) {
		t.Errorf("%d jobs are kept, and this one is %q", len(cuts(t, l)), l.own)
	}
}

func TestLineage_RecordsOfOthers(t *testing.T) {
	l := asJob(t, "a", nil)
	for _, b := range [][]byte{nil, {}, []byte(`{"customer":"anna","amount":3,"n":1}`), newOrigin("a", 1)[:10]} {
		if _, _, err := l.take(b); err == nil || !strings.Contains(err.Error(), "topic of its own") {
			t.Errorf("%q: got %v", b, err)
		}
	}
	null := newOrigin("a", 1)
	null[0] = nullValue
	if v, ok, err := l.take(null); v != nil || !ok || err != nil {
		t.Errorf("a null is %v, %t, %v", v, ok, err)
	}
	if v, ok, err := l.take(newOrigin("a", 1)); v == nil || !ok || err != nil {
		t.Errorf("an empty value is %v, %t, %v", v, ok, err)
	}
}

func cuts(t *testing.T, l *lineage) map[string]int64 {
	t.Helper()
	all, err := l.state.Entries()
	require.NoError(t, err)
	return maps.Collect(all)
}

// content returns the state of a lineage as a checkpoint has it.
func content(t *testing.T, l *lineage) (state []byte) {
	t.Helper()
	all := cuts(t, l)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		state = statevalue.AppendEntry(state, []byte(key), statecodec.KeyEncoder[int64]()(nil, all[key]))
	}
	return state
}
