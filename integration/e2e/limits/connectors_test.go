//go:build full

package limits

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

type wide struct {
	A string `json:"a"`
	B string `json:"b"`
	C string `json:"c"`
	D string `json:"d"`
}

// countRows reads a directory with 8 subtasks on the node, skips what fails, and returns the number of rows and the job's error.
func countRows(t *testing.T, c *harness.Cluster, dir string, f format.Format) (int64, error) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...))
	env.SetCheckpointStorage(c.CheckpointDir("checkpoints"))
	env.SetParallelism(8)
	env.OnRecordError(holdfast.Skip())
	var count atomic.Int64
	rows := holdfast.FromSource(env, "files", filesystem.NewSource(dir, f), holdfast.FromRow[wide])
	holdfast.Filter(rows, "count", holdfast.FilterFunc[wide](func(wide) (bool, error) { return count.Add(1) < 0, nil })).Print()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // the program would wait for a dead node
	defer cancel()
	err := env.Execute(ctx, filepath.Base(dir))
	return count.Load(), err
}

func TestFiles_AreReadOnASmallNode(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	const limit = 256 << 20
	c := harness.Processes(t, harness.Options{Size: 1, Files: true, DataLimit: limit})
	peak := harness.WatchMemory(t, c.Pid(0))
	directory := func(t *testing.T, name string) string {
		dir := filepath.Join(c.FilesDir(), name)
		require.NoError(t, os.Mkdir(dir, 0o700))
		t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) }) // the directory of a failed test is kept
		return dir
	}
	t.Run("PagesOfDuckDB", func(t *testing.T) {
		dir := directory(t, "pages")
		rowstest.DuckDB(t, "copy (select repeat(md5(i::text), 32) a, a || 'b' b, a || 'c' c, a || 'd' d from range(100000) t(i)) to '"+dir+"/f.parquet'")
		if n, err := countRows(t, c, dir, format.Parquet()); n != 100_000 || err != nil {
			t.Errorf("got %d rows and %v", n, err)
		}
	})
	t.Run("LongLines", func(t *testing.T) {
		dir := directory(t, "lines")
		text := "a,b,c,d\n1,2,3," + strings.Repeat("x", 20<<20) + "\n1,2,3," + strings.Repeat("x", 2<<20) + "\n1,2,3,x\n"
		for i := range 16 {
			require.NoError(t, os.WriteFile(fmt.Sprint(dir, "/", i), []byte(text), 0o600))
		}
		if n, err := countRows(t, c, dir, format.CSV()); n != 2*16 || err != nil {
			t.Errorf("got %d rows and %v, want two of each file", n, err)
		}
	})
	if status, ended := c.Ended(0); ended {
		t.Fatalf("the node ended with status %d", status)
	}
	// Linux lets Go's heap grow past the limit, and only refuses the next small mapping. So a node above the limit may survive by luck.
	if mapped := peak().Data; mapped > limit {
		t.Errorf("the node has mapped %d MiB", mapped>>20)
	}
}
