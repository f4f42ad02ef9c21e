package diskspace

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestTest_AnEmptiedDirectoryFails(t *testing.T) {
	n := newNode(t)
	require.NoError(t, n.Prepare())
	require.NoError(t, n.Test())
	require.NoError(t, os.RemoveAll(n.cfg.Dir))
	if n.Test() == nil {
		t.Error("a missing directory passes")
	}
	n.path("rocksdb/1-1/table")
	if n.Test() == nil {
		t.Error("a directory that a writer has created again passes")
	}
}

func TestTest_FreeingTheFailedFilesIsNoRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 5 << 20
		n, free := newNode(t), int64(files)
		n.cfg.Space = func() (int64, int64, error) { return 40 << 20, free, nil }
		require.NoError(t, n.Prepare())
		require.NoError(t, n.Take(t.Context(), "job-1", files))
		n.RanOut()
		<-time.After(time.Minute)
		if n.Test() == nil {
			t.Error("the disk passes, although it has only the space that was too little")
		}
		free = 30 << 20
		if err := n.Test(); err != nil {
			t.Errorf("the disk fails after other files were removed: %v", err)
		}
	})
}
