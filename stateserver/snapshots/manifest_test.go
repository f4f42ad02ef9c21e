package snapshots

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// A manifest is read by itself, and by people: each position in it says what it is of, whatever the log leaves out.
func TestManifest_PositionsSayWhatTheyAreOf(t *testing.T) {
	id := func(b byte) []byte { return append(make([]byte, 15), b) }
	snap := &coordinator.Snapshot{Checkpoint: &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{
		{OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", Partition: 3, TopicId: id(1), ClusterId: "one"}, {Topic: "in", Partition: 0}}},
		{OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", Partition: 1, TopicId: id(2), ClusterId: "one"}, {Topic: "in", Partition: 2}}},
	}}}
	var got []string
	for _, p := range positionsOf(snap, "source") {
		got = append(got, fmt.Sprintf("%d %d %s", p.Partition, p.TopicId[15], p.ClusterId))
	}
	if want := "[0 1 one 1 2 one 2 2 one 3 1 one]"; fmt.Sprint(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestManifest_ListsTheFilesOfAChainOnce(t *testing.T) {
	w := newWorld(t, rand.New(rand.NewPCG(1, 2)), "rocksdb", 2)
	pathOf := func(subtask uint64) string { return fmt.Sprintf("shared/of-%d", subtask) }
	for _, ack := range w.snap.Checkpoint.Acks {
		ack.Handles = append(ack.Handles, &holdfastv1.StateHandle{Name: "file", File: pathOf(ack.SubtaskId), Size: 1, Sha256: make([]byte, 32)})
	}
	encoded, err := metadata.Encode(nativeManifest(w.snap, Target{Kind: holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT}))
	require.NoError(t, err)
	for _, ack := range w.snap.Checkpoint.Acks {
		if n := bytes.Count(encoded, []byte(pathOf(ack.SubtaskId))); n > 1 {
			t.Errorf("the file of subtask %d is listed %d times", ack.SubtaskId, n)
		}
	}
	decoded, err := metadata.Decode(encoded)
	require.NoError(t, err)
	for _, o := range decoded.Operators {
		for _, s := range o.Subtasks {
			if slices.ContainsFunc(s.Snapshots, func(x *holdfastv1.StateSnapshot) bool { return len(x.Files) == 0 }) {
				t.Errorf("subtask %d of %s has lost its files", s.Index, o.Operator.Uid)
			}
		}
	}
}
