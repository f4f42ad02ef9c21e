//go:build crashpoints && unix

package crashpoint

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMain(m *testing.M) {
	if directory() == "" {
		os.Exit(m.Run())
	}
	// A process whose goroutines are at points all the time.
	for range 8 {
		go func() {
			for {
				Hit(ReadySent)
			}
		}()
	}
	for {
		Hit(Sealed)
	}
}

// Who is stopped does not hold up anybody else, whatever its other goroutines were doing.
func TestHit_StoppedProcessLetsOthersMeet(t *testing.T) {
	c := newControl(t)
	p := exec.CommandContext(t.Context(), os.Args[0])
	p.Env = append(os.Environ(), c.Env())
	require.NoError(t, p.Start())
	defer func() {
		_ = p.Process.Kill()
		_ = p.Wait() // killed, as asked
	}()
	for round := range 50 {
		require.NoError(t, c.Arm(Order{Point: Sealed, Action: Stop}))
		held := Meeting{Point: Sealed, Pid: p.Process.Pid}
		await.Until(t, time.Minute, "the process to be stopped", func() bool {
			var status syscall.WaitStatus
			n, err := syscall.Wait4(held.Pid, &status, syscall.WUNTRACED|syscall.WNOHANG, nil)
			return err == nil && n == held.Pid && status.Stopped()
		})
		met := make(chan error, 1)
		go func() {
			_, err := c.meet(ReadySent, 1)
			met <- err
		}()
		select {
		case err := <-met:
			require.NoError(t, err)
		case <-time.After(await.Patience()):
			t.Fatalf("round %d: the stopped process has the lock of the directory", round)
		}
		require.NoError(t, c.Release(held))
		require.NoError(t, p.Process.Signal(syscall.SIGCONT))
	}
}
