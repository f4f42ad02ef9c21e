package raftstore

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Two builds may word an error differently and still be equal replicas, from version 2 on: nodes of version 1 compare
// the texts.
func TestHash_TextsCountAtVersion1Alone(t *testing.T) {
	for version := coordinator.FirstVersion; version <= 4; version++ {
		hashes := map[string]string{}
		for _, text := range []string{"it took too long", "it expired"} {
			l, f := &fsmLog{tb: t}, newFSM()
			l.counterJob(f)
			l.apply(f, &internalv1.Command{Command: &internalv1.Command_SetClusterVersion{SetClusterVersion: &internalv1.SetClusterVersion{Version: version}}},
				&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{JobId: "job"}}},
				&internalv1.Command{Command: &internalv1.Command_AbortCheckpoint{AbortCheckpoint: &internalv1.AbortCheckpoint{
					JobId: "job", CheckpointId: 1, Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PROPOSAL_TIMEOUT, text)}}})
			v := f.capture()
			h, err := v.hash()
			if err != nil {
				t.Fatal(err)
			}
			hashes[h] = text
			if got := v.records[1].GetJob().History[0].Reason.GetMessage(); got != text {
				t.Errorf("version %d: after its hash the view says %q, want %q", version, got, text)
			}
			v.Release()
		}
		if same := len(hashes) == 1; same != (version >= 2) {
			t.Errorf("version %d: with two texts the hashes are equal: %v", version, same)
		}
	}
}
