package procs

import (
	"strconv"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestDieWithParent_KernelEndsTheChild(t *testing.T) {
	parent, line := child(t, "parent")
	pid, err := strconv.Atoi(line)
	if err != nil || !Is(pid, "grandchild") {
		t.Fatalf("no grandchild %q", line)
	}
	require.NoError(t, parent.Signal(syscall.SIGKILL))
	require.NoError(t, WaitGone(pid, "grandchild", waitLimit))
}
