package core

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSignals_TheFirstEndsTheContext(t *testing.T) {
	var a App
	ctx, stop := a.signals()
	defer stop()
	require.NoError(t, syscall.Kill(syscall.Getpid(), syscall.SIGTERM))
	await.Until(t, await.Patience(), "the end of the context", func() bool { return ctx.Err() != nil })
}

// timeout(1) and others signal a process and then its group: that is one signal. A person who
// presses Ctrl-C again means it.
func TestSignals_CopiesOfTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a App
		var first, second int
		hook := func() { second++ }
		a.OnSecondSignal.Store(&hook)
		signals, done := make(chan os.Signal), make(chan struct{})
		defer close(done)
		go a.watchSignals(signals, done, func() { first++ })
		for i, step := range []struct {
			after  time.Duration
			second int
		}{{0, 0}, {sameSignal - time.Millisecond, 0}, {time.Millisecond, 1}} {
			time.Sleep(step.after) // the clock of synctest: it takes no real time
			signals <- syscall.SIGTERM
			synctest.Wait()
			if first != 1 || second != step.second {
				t.Errorf("after signal %d, %d count as the first and %d as a second, want 1 and %d", i+1, first, second, step.second)
			}
		}
	})
}
