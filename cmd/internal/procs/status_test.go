package procs

import (
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

func startChild(t *testing.T, mode string, env ...string) *Process {
	t.Helper()
	p, err := Start(Spec{Path: os.Args[0], Env: append(env, childEnv+"="+mode), DieWithParent: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = p.Signal(syscall.SIGKILL) })
	return p
}

func awaitStopped(t *testing.T, p *Process, want bool) {
	t.Helper()
	await.Until(t, waitLimit, "the process to be stopped: "+strconv.FormatBool(want), func() bool {
		status, err := StatusOf(p.Pid())
		return err == nil && status.Stopped == want
	})
}

func TestFreeze_EndsWithThawOrWithTheProgram(t *testing.T) {
	p := startChild(t, "wait")
	thaw, err := Freeze(p.Pid())
	require.NoError(t, err)
	awaitStopped(t, p, true)
	require.NoError(t, thaw())
	awaitStopped(t, p, false)

	freezer := startChild(t, "freezer", "PID="+strconv.Itoa(p.Pid()))
	awaitStopped(t, p, true)
	require.NoError(t, freezer.Signal(syscall.SIGKILL))
	awaitStopped(t, p, false)
}

func TestStop_AStoppedProcessGetsSIGTERM(t *testing.T) {
	p := startChild(t, "wait")
	require.NoError(t, p.Signal(syscall.SIGSTOP))
	awaitStopped(t, p, true)
	require.NoError(t, p.Stop(waitLimit))
	if p.Exit().Signal != syscall.SIGTERM {
		t.Errorf("the process ended with %s, want SIGTERM", p.Exit())
	}
}

func TestLineage_OnlyOfLiveDescendants(t *testing.T) {
	p, self := startChild(t, "wait"), os.Getpid()
	if got := Lineage(p.Pid(), self); !slices.Equal(got, []int{p.Pid(), self}) {
		t.Errorf("the lineage of a child is %v", got)
	}
	if got := slices.Concat(Lineage(self, p.Pid()), Lineage(0, self), Lineage(self, 0)); len(got) > 0 {
		t.Errorf("processes that are no descendants have the lineage %v", got)
	}
	require.NoError(t, KillLineage([]int{p.Pid()}))
	<-p.Done()
	if got := Lineage(p.Pid(), self); got != nil {
		t.Errorf("a dead child has the lineage %v", got)
	}
}
