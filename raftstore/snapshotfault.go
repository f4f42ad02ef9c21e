package raftstore

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// These are the file and directory names that the Raft library's snapshot store uses.
const (
	snapshotsDir      = "snapshots"
	snapshotMetaFile  = "meta.json"
	snapshotStateFile = "state.bin"
)

// snapshotFault describes a snapshot file that cannot be loaded, and the reason.
type snapshotFault struct {
	path string
	err  error
}

// Error implements error. It leaves out the sentinel, which the caller adds.
func (f *snapshotFault) Error() string {
	return f.path + ": " + strings.TrimPrefix(f.err.Error(), ErrBadSnapshot.Error()+": ")
}

// Unwrap returns the cause, so that errors.Is can match the cause.
func (f *snapshotFault) Unwrap() error { return f.err }

// explainStart adds the name of the damaged file and the position of the damage to err, the Raft library's startup error. That
// error only says that the snapshots could not be loaded. explainStart rereads all snapshots, which is acceptable for a node that
// fails to start anyway. `refused` says why the state machine refused a snapshot.
func explainStart(dataDir, clusterID string, refused, err error) error {
	fault := findFault(filepath.Join(dataDir, snapshotsDir), clusterID)
	switch {
	case fault != nil:
		return fmt.Errorf("%w (%w)", fault, err)
	case refused != nil:
		return fmt.Errorf("%w (%w)", refused, err)
	}
	return err
}

// findFault returns an error that describes the newest snapshot that cannot be loaded, or nil if all can be loaded.
func findFault(dir, clusterID string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil // the library has already reported this if it needed a snapshot
	}
	// The library names snapshots by term and index, so this puts the newest first.
	slices.Reverse(entries)
	for _, e := range entries {
		if !e.IsDir() || strings.HasSuffix(e.Name(), tmpSuffix) {
			continue
		}
		meta, state := filepath.Join(dir, e.Name(), snapshotMetaFile), filepath.Join(dir, e.Name(), snapshotStateFile)
		crc, err := readSnapshotMeta(meta)
		if err != nil {
			return &snapshotFault{meta, err}
		}
		if err := checkSnapshotFile(state, crc, clusterID); err != nil {
			return &snapshotFault{state, err}
		}
	}
	return nil
}

// readSnapshotMeta returns the checksum that the Raft library stored for a state file.
func readSnapshotMeta(path string) (crc []byte, err error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadSnapshot, reasonOf(err))
	}
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	if err := json.Unmarshal(raw, &meta); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadSnapshot, err)
	}
	if meta.Version < raft.SnapshotVersionMin || meta.Version > raft.SnapshotVersionMax {
		return nil, fmt.Errorf("%w: the file has version %d, but this build reads up to %d", ErrBadSnapshot, meta.Version, raft.SnapshotVersionMax)
	}
	return meta.CRC, nil
}

// checkSnapshotFile verifies a snapshot's state file by reading the file to the end.
func checkSnapshotFile(path string, crc []byte, clusterID string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadSnapshot, reasonOf(err))
	}
	defer f.Close()
	whole := crc64.New(crc64.MakeTable(crc64.ECMA))
	r, err := newSnapshotReader(io.TeeReader(f, whole))
	if err != nil {
		return err
	}
	if r.header.ClusterID != clusterID {
		return wrongSnapshot(r.header.ClusterID, clusterID)
	}
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	if !bytes.Equal(whole.Sum(nil), crc) {
		return fmt.Errorf("%w: it is intact, but does not match its description in %s", ErrBadSnapshot, snapshotMetaFile)
	}
	return nil
}

// wrongSnapshot returns the error for an intact snapshot from another cluster.
func wrongSnapshot(of, own string) error {
	return fmt.Errorf("%w: the snapshot belongs to cluster %q, but this node belongs to %q", ErrWrongCluster, of, own)
}

// reasonOf strips the path from a file system error.
func reasonOf(err error) error {
	var p *os.PathError
	if errors.As(err, &p) {
		return p.Err
	}
	return err
}
