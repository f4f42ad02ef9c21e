package snapshots

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// Whoever reads a snapshot gets what was on its way to each subtask, however it is written.
func TestInFlight_WrittenAndRead(t *testing.T) {
	w := newWorld(t, rand.New(rand.NewPCG(1, 1)), coordinator.MemoryBackend, 3)
	src := w.memory(t)
	var want []*holdfastv1.InFlight
	for _, i := range []uint32{0, 2} { // nothing was on its way to the second subtask
		f := &holdfastv1.InFlight{SubtaskIndex: i, Parallelism: 3, Records: []*holdfastv1.InFlightRecords{{
			OperatorUid: "c", FromUid: "a b", Batch: &holdfastv1.OutputBatch{KeyLengths: []uint32{2}, Keys: []byte("k"), ValueLengths: []uint32{0}, TimestampsMs: []int64{int64(i)}},
		}}}
		packed, err := proto.Marshal(f)
		require.NoError(t, err)
		a := w.snap.Checkpoint.Acks[i]
		a.Handles = append(a.Handles, coordinator.InlineInFlight(packed))
		want = append(want, f)
	}
	check := func(t *testing.T, r *Reader) {
		t.Helper()
		got, err := r.InFlight(t.Context())
		if err != nil || !slices.EqualFunc(got, want, func(a, b *holdfastv1.InFlight) bool { return proto.Equal(a, b) }) {
			t.Errorf("got %v, %v", got, err)
		}
	}
	for inline, files := range map[int64]int{1: 2, 1 << 20: 0} {
		t.Run(fmt.Sprint(inline), func(t *testing.T) {
			dir := fmt.Sprint("sp-", inline)
			w.writeCanonical(t, dir, src, inline)
			r, err := Open(t.Context(), w.reg, nil, "file://"+w.root+"/"+dir)
			require.NoError(t, err)
			defer r.Close()
			check(t, r)
			n := 0
			for _, f := range metadata.Files(r.Metadata()) {
				if f.InFlight {
					n++
				}
			}
			if n != files {
				t.Errorf("%d files, want %d", n, files)
			}
		})
	}
	check(t, OfJob(w.snap, src))
	if m := nativeManifest(w.snap, Target{}); len(m.InFlight) != len(want) {
		t.Errorf("the manifest of a checkpoint in the format of its backend has %d parts", len(m.InFlight))
	}
}
