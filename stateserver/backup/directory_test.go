package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/file"
)

func TestRemove_LeavesFilesOfOthers(t *testing.T) {
	const old, foreign, linked = "backup-20260101T000000.000Z", "backup-20260102T000000.000Z", "backup-20260103T000000.000Z"
	own := []string{old + "/" + snapshotFile, old + "/" + manifestFile, old + "/savepoint-abcdef-0123456789ab/_metadata", old + "/savepoint-abcdef-0123456789ab/1-0-count"}
	theirs := []string{old + "/notes.txt", old + "/savepoint-abcdef-0123456789ab/notes.txt", foreign + "/database.sql", "kept/" + snapshotFile}
	root := t.TempDir()
	for _, f := range slices.Concat(own, theirs) {
		f = filepath.Join(root, f)
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(f), 0o700), os.WriteFile(f, []byte("{}"), 0o600)))
	}
	require.NoError(t, os.Symlink("kept", filepath.Join(root, linked)))
	s, err := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"file": file.Scheme{NoFsync: true}}).Open(t.Context(), "file://"+root)
	require.NoError(t, err)
	defer s.Close()
	found, err := directory{s}.list(t.Context())
	if err != nil || len(found) != 1 {
		t.Fatalf("found %d backups (%v), want 1", len(found), err)
	}
	require.NoError(t, (directory{s}).remove(t.Context(), found[0]))
	for _, f := range slices.Concat(own, theirs, []string{linked}) {
		if _, err := os.Lstat(filepath.Join(root, f)); (err != nil) != slices.Contains(own, f) {
			t.Errorf("%s is deleted: %t", f, err != nil)
		}
	}
}
