package file

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

func TestCreate_ForgetsDirectoriesThatAnotherNodeDeletes(t *testing.T) {
	root := storage.Location{Scheme: "file", Path: t.TempDir()}
	f, err := Scheme{NoFsync: true}.open(root, root)
	require.NoError(t, err)
	defer f.Close()
	for checkpoint := range maxDurable + 10 {
		dir := fmt.Sprint("chk-", checkpoint)
		w, err := f.Create(t.Context(), dir+"/state")
		require.NoError(t, err)
		require.NoError(t, w.Abort())
		require.NoError(t, os.RemoveAll(filepath.Join(root.Path, dir)))
	}
	if len(f.durable) > maxDurable {
		t.Errorf("%d directories are remembered, want at most %d", len(f.durable), maxDurable)
	}
}
