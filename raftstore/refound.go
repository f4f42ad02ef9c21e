package raftstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/hashicorp/raft"
)

// seedFile holds the initial state of a data directory that was created from a snapshot. The file is kept until Raft has a snapshot
// of its own.
const seedFile = "seed.snap"

// refoundStep is added to the index of a snapshot from which a new cluster is created. The old cluster kept running after the
// snapshot, and issued tokens that are log indexes. The step ensures that the new cluster never issues the same tokens again
// (invariant 1). The step covers three years at 10,000 entries per second.
const refoundStep = 1 << 40

// seedRecord describes seedFile. All initial members of a cluster must have the same seed.
type seedRecord struct {
	// ClusterID, SnapshotIndex and Sum identify the snapshot that the seed was made from.
	ClusterID     string `json:"cluster_id"`
	SnapshotIndex uint64 `json:"snapshot_index"`
	Sum           uint32 `json:"sum"`
	// Index and Term are where the log of the new cluster begins.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

// `mark` appends the seed's identity to `list`, the list of initial members. The initial members compare their lists, so a node
// with another snapshot, or with none, is detected before the cluster forms.
func (s *seedRecord) mark(list string) string {
	if s == nil {
		return list
	}
	return fmt.Sprintf("%s restored from index %d of cluster %s, sum %08x", list, s.SnapshotIndex, s.ClusterID, s.Sum)
}

// Refound creates a data directory for a member of a new cluster that starts with the state of a snapshot. The node's first start
// forms the cluster as usual, alone or with the list of initial members. Each initial member needs a directory made from the same
// snapshot.
//
// # Errors
//
// ErrBadSnapshot, ErrDirNotEmpty.
func Refound(in io.Reader, dataDir string) (info SnapshotInfo, err error) {
	if err := mustBeEmpty(dataDir); err != nil {
		return SnapshotInfo{}, err
	}
	info, f, err := decodeSnapshot(in)
	if err != nil {
		return info, err
	}
	dir, err := openDataDir(dataDir)
	if err != nil {
		return info, err
	}
	defer func() { err = errors.Join(err, dir.close()) }()
	seed := &seedRecord{
		ClusterID: info.ClusterID, SnapshotIndex: info.Index, Sum: info.Sum,
		Index: info.Index + refoundStep, Term: info.Term + 1,
	}
	if err := f.writeSeed(dir, seed, nil); err != nil {
		return info, fmt.Errorf("raftstore: write the state of the new cluster: %w", err)
	}
	// Write the identity last. Without an identity, an incomplete directory cannot be mistaken for a member's.
	rec, err := dir.newIdentity()
	if err != nil {
		return info, err
	}
	rec.Seed = seed
	return info, dir.saveIdentity(rec)
}

// mustBeEmpty refuses a directory that holds anything.
func mustBeEmpty(path string) error {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("raftstore: read data directory: %w", err)
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == lostFound })
	if len(entries) > 0 {
		return fmt.Errorf("%w: %s holds %s: give a new directory; a restore never overwrites existing data", ErrDirNotEmpty, path, entries[0].Name())
	}
	return nil
}

// writeSeed converts the state into the state of a new cluster, and writes the result to the seed file.
func (f *fsm) writeSeed(dir *dataDir, seed *seedRecord, upToDate []string) error {
	f.mu.Lock()
	f.machine.Refound(seed.Index)
	f.machine.DoubtProgramSinks(upToDate)
	f.lastIndex = seed.Index
	view := f.capture()
	broken := f.keyed.broken
	f.mu.Unlock()
	defer view.Release()
	if broken != nil {
		return broken
	}
	return dir.streamFile(seedFile, func(out io.Writer) error {
		w, err := newSnapshotWriter(out, snapshotHeader{Index: seed.Index, Term: seed.Term})
		if err == nil {
			err = view.Write(w)
		}
		if err == nil {
			err = w.finish()
		}
		return err
	})
}

// `plant` makes the seed the first snapshot of a cluster, with the initial members as the snapshot's configuration. All members do
// the same, so the cluster starts as if each member had received that snapshot. If the node crashes partway, `plant` simply runs
// again.
func (n *Node) plant(seed *seedRecord, c raft.Configuration, snaps raft.SnapshotStore) error {
	list, err := snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	last, err := n.store.LastIndex()
	if err != nil {
		return err
	}
	if len(list) > 0 || last > 0 {
		if err := os.Remove(n.dir.file(seedFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			n.logger.Warn("the snapshot that this cluster started from could not be deleted", "err", err)
		}
		return nil
	}
	in, err := os.Open(n.dir.file(seedFile))
	if err != nil {
		return badSeed(n.dir.file(seedFile), reasonOf(err))
	}
	defer in.Close()
	r, err := newSnapshotReader(in)
	if err == nil && (r.header.Index != seed.Index || r.header.Term != seed.Term) {
		err = fmt.Errorf("the snapshot has index %d, but %s says %d", r.header.Index, identityFile, seed.Index)
	}
	if err != nil {
		return badSeed(n.dir.file(seedFile), err)
	}
	// The Raft library reads its current term from this key. New entries must not have an older term than the snapshot.
	if err := n.store.SetUint64([]byte("CurrentTerm"), seed.Term); err != nil {
		return fmt.Errorf("set the term: %w", err)
	}
	sink, err := snaps.Create(raft.SnapshotVersionMax, seed.Index, seed.Term, c, 1, n.transport)
	if err != nil {
		return fmt.Errorf("make the first snapshot: %w", err)
	}
	if err := n.copySeed(sink, r, seed); err != nil {
		if errors.Is(err, ErrBadSnapshot) {
			err = badSeed(n.dir.file(seedFile), err)
		} else {
			err = fmt.Errorf("write the first snapshot: %w", err)
		}
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// copySeed copies the seed's state to `out`, under a snapshot header for this cluster.
func (n *Node) copySeed(out io.Writer, r *snapshotReader, seed *seedRecord) error {
	w, err := newSnapshotWriter(out, snapshotHeader{ClusterID: n.ClusterID(), Index: seed.Index, Term: seed.Term})
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, r); err != nil {
		return err
	}
	if err := r.verified(); err != nil {
		return err
	}
	return w.finish()
}

// badSeed returns the error for an unreadable seedFile, with the remedy. Nothing is lost, because the seed was made from a file
// that still exists.
func badSeed(path string, found error) error {
	return fmt.Errorf("%w: %w: empty the directory and make it again with `holdfast snapshot restore`", ErrDataDirCorrupt, &snapshotFault{path, found})
}
