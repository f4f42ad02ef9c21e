//go:build linux && !race

package memlimit

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

const childVariable = "MEMLIMIT_TEST_CHILD"

// The race detector maps more memory than these limits allow, so the build tag leaves this test out.
func TestDecommit_FreeMemoryDoesNotCount(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		require.NoError(t, Decommit())
		fragmentHeap()
		fmt.Printf("survived with GODEBUG=%s\n", os.Getenv("GODEBUG"))
		return
	}
	program, err := os.Executable()
	require.NoError(t, err)
	for _, c := range []struct {
		mebibytes     int
		godebug, want string
	}{
		{512, "", "survived with GODEBUG=harddecommit=1\n"},
		{512, "madvdontneed=1", "survived with GODEBUG=madvdontneed=1,harddecommit=1\n"},
		{512, "harddecommit=0", "out of memory"},
		{2048, "", "survived with GODEBUG=\n"},
	} {
		script := fmt.Sprintf(`ulimit -d %d && exec "$@"`, c.mebibytes<<10)
		child := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", program, "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), childVariable+"=1", "GODEBUG="+c.godebug, "GOMAXPROCS=2")
		output, err := child.CombinedOutput()
		if !strings.Contains(string(output), c.want) {
			t.Errorf("%d MiB and GODEBUG=%s: %v, want %q in:\n%.500s", c.mebibytes, c.godebug, err, c.want, output)
		}
	}
}

// fragmentHeap maps 640 MiB, but holds less than 256 MiB at a time. Each round keeps one block in eight, and the gaps are too small for
// the blocks of the next round.
func fragmentHeap() {
	var kept [][]byte
	for _, size := range []int{64 << 10, 512 << 10, 4 << 20, 32 << 20} {
		blocks := make([][]byte, (160<<20)/size)
		for i := range blocks {
			blocks[i] = make([]byte, size)
		}
		for i := 0; i < len(blocks); i += 8 {
			kept = append(kept, blocks[i])
		}
		debug.FreeOSMemory()
	}
	runtime.KeepAlive(kept)
}
