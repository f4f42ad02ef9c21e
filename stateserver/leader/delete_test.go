package leader

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/file"
)

// records is a node with what its log has made, which takes every command.
type records struct {
	Node
	m *coordinator.View
}

func (r records) Read(fn func(*coordinator.View, *keyed.Store)) { fn(r.m, nil) }

func (records) ClusterID() string { return "cluster" }

func (records) Now() time.Time { return time.Now().Add(time.Hour) }

func (records) Do(context.Context, *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error) {
	return &internalv1.CommandResult{}, 1, nil
}

// A host whose mount is missing writes a checkpoint onto its own disk. The one before is the
// only one that others can read, and stays until a newer one is to be seen.
func TestDelete_NothingBeforeTheNewestIsSeen(t *testing.T) {
	root := t.TempDir()
	put := func(name string) {
		name = filepath.Join(root, "job", name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte("x"), 0o600))
	}
	written := coordinator.CheckpointDir(2) + coordinator.FilePrefix(7, 2, 1) + "state"
	inherited := coordinator.SharedDir + coordinator.FilePrefix(7, 1, 1) + "table"
	m, err := coordinator.RestoreMachine(nil, []*internalv1.Record{{Record: &internalv1.Record_Job{Job: &internalv1.Job{
		JobId: "job", Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, NextCheckpointId: 3, LatestCompleted: 2,
		Spec:   &holdfastv1.JobSpec{Name: "job", Checkpoint: &holdfastv1.CheckpointConfig{Directory: "file://" + root}},
		Counts: &holdfastv1.CheckpointCounts{}, Restart: &internalv1.RestartState{}, Deletions: []string{coordinator.CheckpointDir(1)},
		History: []*holdfastv1.Checkpoint{{
			Id: 2, Status: holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED, Retained: true,
			Acks: []*holdfastv1.SubtaskAck{{SubtaskId: 1, FencingToken: 7, Handles: []*holdfastv1.StateHandle{{Name: "state", File: written}, {Name: "table", File: inherited, Shared: true}}}},
		}},
	}}}})
	require.NoError(t, err)
	d := jobfiles.NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}))
	defer d.Close()
	x := NewExporter(records{m: m.View}, nil, d, nil, nil, slog.New(slog.DiscardHandler))
	there := func() bool {
		_, err := os.Stat(filepath.Join(root, "job", coordinator.CheckpointDir(1), "5-1-1-state"))
		return err == nil
	}
	put(coordinator.CheckpointDir(1) + "5-1-1-state")
	if err := x.delete(t.Context(), &exportTask{}, m.Deletions()[0]); err == nil || !there() {
		t.Errorf("the newest checkpoint is not to be seen, and the one before is deleted: %v", err)
	}
	if err := x.collect(t.Context(), &exportTask{}, m.JobDirectories()[0]); err == nil || !there() {
		t.Errorf("it is taken for an orphan: %v", err)
	}
	put(written)
	if err := x.delete(t.Context(), &exportTask{}, m.Deletions()[0]); err == nil || !there() {
		t.Errorf("a file that the newest checkpoint shares is missing, and the one before is deleted: %v", err)
	}
	snap, _ := m.SnapshotOf("job", 2)
	snap.Spec.StateBackend = &holdfastv1.StateBackend{Name: "rocksdb"}
	if _, err := x.writeCheckpoint(t.Context(), snap); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a checkpoint that lacks a file gets a manifest: %v", err)
	}
	put(inherited)
	if err := x.delete(t.Context(), &exportTask{}, m.Deletions()[0]); err != nil || there() {
		t.Errorf("the newest checkpoint is to be seen, and the one before is left: %v", err)
	}
}

// Each deletion in the directory of a job leaves the files that somebody else has put there, and follows no symbolic link.
func TestDelete_LeavesFilesOfOthers(t *testing.T) {
	theirs := []string{"job/notes.txt", "job/chk-1/my notes", "job/chk-1/report.csv", "job/chk-1/.git/config", "job/shared/table.sst", "job/shared/.tmp-mine",
		"job/savepoint-abcdef-0123456789ab/_metadata", "other/chk-2/_metadata", "other/chk-2/5-2-1-state", "probes/results.csv"}
	own := []string{"job/chk-1/_metadata", "job/chk-1/5-1-1-state", "job/chk-1/0-0-counter", "job/chk-1/0.in-flight", "job/chk-1/output/0123456789ab-1"}
	for name, run := range map[string]func(*Exporter, coordinator.Deletion) error{
		"old checkpoints": func(x *Exporter, d coordinator.Deletion) error {
			d.Files = []string{"chk-1/", "chk-2/"}
			return x.delete(t.Context(), &exportTask{}, d)
		},
		"orphans": func(x *Exporter, d coordinator.Deletion) error {
			return x.collect(t.Context(), &exportTask{}, coordinator.JobDirectory{JobID: d.JobID, DirectoryID: d.DirectoryID, Directory: d.Directory})
		},
		"the job has ended": func(x *Exporter, d coordinator.Deletion) error {
			d.All = true
			if err := x.delete(t.Context(), &exportTask{}, d); err != nil {
				return err
			}
			d.JobID = "linked"
			return x.delete(t.Context(), &exportTask{}, d)
		},
	} {
		root := t.TempDir()
		for _, f := range slices.Concat(theirs, own) {
			f, old := filepath.Join(root, f), time.Now().Add(-24*time.Hour)
			require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(f), 0o700), os.WriteFile(f, nil, 0o600), os.Chtimes(f, old, old)))
		}
		require.NoError(t, errors.Join(os.Symlink("../other/chk-2", filepath.Join(root, "job/chk-2")), os.Symlink("other", filepath.Join(root, "linked"))))
		m, err := coordinator.RestoreMachine(nil, []*internalv1.Record{{Record: &internalv1.Record_Job{Job: &internalv1.Job{
			JobId: "job", Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, NextCheckpointId: 3,
			Spec:   &holdfastv1.JobSpec{Name: "job", Checkpoint: &holdfastv1.CheckpointConfig{Directory: "file://" + root}},
			Counts: &holdfastv1.CheckpointCounts{}, Restart: &internalv1.RestartState{},
		}}}})
		require.NoError(t, err)
		d := jobfiles.NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}))
		x := NewExporter(records{m: m.View}, nil, d, nil, nil, slog.New(slog.DiscardHandler))
		if err := run(x, coordinator.Deletion{JobID: "job", DirectoryID: "job", Directory: "file://" + root}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		d.Close()
		for _, f := range slices.Concat(theirs, own, []string{"job/chk-2", "linked"}) {
			if _, err := os.Lstat(filepath.Join(root, f)); (err != nil) != slices.Contains(own, f) {
				t.Errorf("%s: %s is deleted: %t", name, f, err != nil)
			}
		}
	}
}

// If leaders change more often than once in a checkpoint timeout, the records of ended jobs must not pile up.
func TestDelete_ANewLeaderDoesNotWatchAnEmptyDirectoryAgain(t *testing.T) {
	const timeout = 10 * time.Minute
	for name, c := range map[string]struct {
		endedAgo time.Duration
		hasFile  bool
		want     int
	}{
		"long ago":              {2 * timeout, false, 1},
		"long ago, with a file": {2 * timeout, true, 0},
		"just now":              {timeout / 2, false, 0},
	} {
		root := t.TempDir()
		if late := filepath.Join(root, "job/chk-1/_metadata"); c.hasFile {
			require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(late), 0o700), os.WriteFile(late, nil, 0o600)))
		}
		config := &holdfastv1.CheckpointConfig{Directory: "file://" + root, TimeoutMs: uint64(timeout.Milliseconds())}
		m, err := coordinator.RestoreMachine(nil, []*internalv1.Record{{Record: &internalv1.Record_Job{Job: &internalv1.Job{
			JobId: "job", Status: holdfastv1.JobStatus_JOB_STATUS_CANCELED, EndedMs: records{}.Now().Add(-c.endedAgo).UnixMilli(), DeleteDirectory: true,
			Spec: &holdfastv1.JobSpec{Name: "job", Checkpoint: config}, Counts: &holdfastv1.CheckpointCounts{}, Restart: &internalv1.RestartState{},
		}}}})
		require.NoError(t, err)
		d := jobfiles.NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}))
		node := &told{Node: records{m: m.View}}
		x := NewExporter(node, nil, d, nil, nil, slog.New(slog.DiscardHandler))
		require.NoError(t, x.delete(t.Context(), &exportTask{}, m.Deletions()[0]))
		d.Close()
		if node.directories != c.want {
			t.Errorf("%s: the deletion is reported %d times, want %d", name, node.directories, c.want)
		}
	}
}

// A leader that was paused may write the manifest of a checkpoint that the next leader has already deleted.
func TestCollect_LeavesNoEmptyDirectoryOfACheckpoint(t *testing.T) {
	root := t.TempDir()
	late, old := filepath.Join(root, "job/chk-1/_metadata"), time.Now().Add(-24*time.Hour)
	require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(late), 0o700), os.WriteFile(late, nil, 0o600), os.Chtimes(late, old, old)))
	m, err := coordinator.RestoreMachine(nil, []*internalv1.Record{{Record: &internalv1.Record_Job{Job: &internalv1.Job{
		JobId: "job", Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, NextCheckpointId: 3,
		Spec:   &holdfastv1.JobSpec{Name: "job", Checkpoint: &holdfastv1.CheckpointConfig{Directory: "file://" + root}},
		Counts: &holdfastv1.CheckpointCounts{}, Restart: &internalv1.RestartState{},
	}}}})
	require.NoError(t, err)
	d := jobfiles.NewDirectories(storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}))
	defer d.Close()
	x := NewExporter(records{m: m.View}, nil, d, nil, nil, slog.New(slog.DiscardHandler))
	require.NoError(t, x.collect(t.Context(), &exportTask{}, m.JobDirectories()[0]))
	if left, err := os.ReadDir(filepath.Join(root, "job")); err != nil || len(left) > 0 {
		t.Errorf("the job's directory has %v (%v), want it empty", left, err)
	}
}
