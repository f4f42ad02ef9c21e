package core

import (
	"syscall"
	"testing"
	"time"
)

// timeout(1) and others signal a process and then its group: that is one signal. A person who
// presses Ctrl-C again means it.
func TestSignals_CopiesOfTheFirst(t *testing.T) {
	var a App
	killed := make(chan struct{}, 8)
	hook := func() { killed <- struct{}{} }
	a.OnSecondSignal.Store(&hook)
	ctx, stop := a.signals()
	defer stop()
	send := func() {
		if err := syscall.Kill(syscall.Getpid(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	send()
	<-ctx.Done()
	send()
	select {
	case <-killed:
		t.Error("the copy of the first signal counts as a second one")
	case <-time.After(sameSignal):
	}
	send()
	select {
	case <-killed:
	case <-time.After(10 * time.Second):
		t.Error("the second signal is not heard")
	}
}
