package snapshots

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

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

func TestManifest_ListsManyFilesOfAChainOnce(t *testing.T) {
	for files, wantFormat := range map[int]byte{mostRepeatedFiles: 1, mostRepeatedFiles + 1: 5} {
		w := newWorld(t, rand.New(rand.NewPCG(1, 2)), "rocksdb", 2)
		for _, ack := range w.snap.Checkpoint.Acks {
			for i := range files {
				path := fmt.Sprintf("shared/%d-%d", ack.SubtaskId, i)
				ack.Handles = append(ack.Handles, &holdfastv1.StateHandle{Name: fmt.Sprint(i), File: path, Size: 1, Sha256: make([]byte, 32)})
			}
		}
		to := Target{Kind: holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT}
		want := nativeManifest(w.snap, to)
		to.FileLists = true
		encoded, err := metadata.Encode(nativeManifest(w.snap, to))
		require.NoError(t, err)
		got, err := metadata.Decode(encoded)
		require.NoError(t, err)
		if !proto.Equal(got, want) || encoded[8] != wantFormat {
			t.Errorf("%d files give format %d and the manifest %v, want format %d and %v", files, encoded[8], got, wantFormat, want)
		}
	}
}
