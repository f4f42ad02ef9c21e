package raftstore

import (
	"fmt"
	"io"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SnapshotInfo summarizes the contents of a snapshot file.
type SnapshotInfo struct {
	// ClusterID is the cluster that the snapshot was taken from. It is empty in a snapshot that [Refound] made.
	ClusterID string
	// Index and Term identify the last entry in the snapshot.
	Index, Term uint64
	// Sum is the last checksum, which covers every byte before it.
	Sum uint32
	// Bytes holds the size of the state for each kind: job, node, request, meta and keyed.
	Bytes map[string]uint64
	Jobs  []SnapshotJob
}

// SnapshotJob is a job in a snapshot.
type SnapshotJob struct {
	Summary *holdfastv1.JobSummary
	// Checkpoints lists the pending and the decided checkpoints, newest first.
	Checkpoints []*holdfastv1.Checkpoint
	// KeyedBytes is the size of the keys and values in the job's live state.
	KeyedBytes uint64
	// Sinks lists the EXACTLY_ONCE sinks, with their unpublished output.
	Sinks []*holdfastv1.SinkDescription
}

// InspectSnapshot reads a whole snapshot, checks every checksum and decodes all content, just as a node does when loading a
// snapshot.
//
// # Errors
//
// It returns ErrBadSnapshot, with the position, if the input is damaged, truncated, not a snapshot, or of another version.
func InspectSnapshot(in io.Reader) (SnapshotInfo, error) {
	info, _, err := decodeSnapshot(in)
	return info, err
}

// decodeSnapshot reads a snapshot and builds a state machine from it.
func decodeSnapshot(in io.Reader) (SnapshotInfo, *fsm, error) {
	r, err := newSnapshotReader(in)
	if err != nil {
		return SnapshotInfo{}, nil, err
	}
	f := newFSM()
	f.sizes = map[string]uint64{}
	err = f.Restore(r)
	if bad := r.verified(); err == nil || bad != nil {
		// If there is a checksum error, report that error, because the corruption is what caused the state machine's error.
		err = bad
	}
	if err != nil {
		return SnapshotInfo{}, nil, fmt.Errorf("snapshot of cluster %s at index %d: %w", r.header.ClusterID, r.header.Index, err)
	}
	info := SnapshotInfo{ClusterID: r.header.ClusterID, Index: r.header.Index, Term: r.header.Term, Sum: r.last, Bytes: f.sizes}
	records := uint64(0)
	for _, n := range f.sizes {
		records += n
	}
	info.Bytes["keyed"] = r.total - records
	for _, s := range f.machine.Summaries() {
		j := SnapshotJob{Summary: s}
		j.Checkpoints, _ = f.machine.Checkpoints(s.JobId)
		j.Sinks = f.machine.Describe(s.JobId).GetSinks()
		for _, id := range f.machine.SubtasksOf(s.JobId) {
			j.KeyedBytes += f.keyed.Bytes(id)
		}
		info.Jobs = append(info.Jobs, j)
	}
	return info, f, nil
}
