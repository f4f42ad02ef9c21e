package hosting

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// stateStub is a State of which only Close is called.
type stateStub struct {
	backend.State
	closed chan struct{}
}

func (s stateStub) Close() error {
	close(s.closed)
	return nil
}

func stubState(t *testing.T) (*State, stateStub) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	h := &State{tasks: make(chan task, queueSize), asks: make(chan func(backend.State)), ctx: ctx, stop: stop, ended: make(chan struct{}), log: slog.New(slog.DiscardHandler)}
	h.owner.Store(7)
	st := stateStub{closed: make(chan struct{})}
	go h.run(st)
	t.Cleanup(h.close)
	return h, st
}

// TestHosted_MovesBetweenFrames: the current frame is done before another attempt
// begins; those of the old one after it, and any that comes later, are not begun
// (rules H3 and H4 of integration/models).
func TestHosted_MovesBetweenFrames(t *testing.T) {
	h, _ := stubState(t)
	inHand, goOn := make(chan struct{}), make(chan struct{})
	var done []string // written by the state's goroutine alone
	h.Submit(7, func(backend.State) {
		close(inHand)
		<-goOn
		done = append(done, "in hand")
	})
	<-inHand
	h.Submit(7, func(backend.State) { done = append(done, "queued") })
	moved := make(chan error)
	go func() { moved <- h.move(t.Context(), 9) }()
	for h.owner.Load() != 0 { // the old attempt is closed at once
		runtime.Gosched()
	}
	close(goOn)
	require.NoError(t, <-moved)
	h.Submit(7, func(backend.State) { done = append(done, "late") })
	begun := make(chan struct{})
	h.Submit(9, func(backend.State) {
		done = append(done, "new")
		close(begun)
	})
	<-begun
	require.NoError(t, h.ask(t.Context(), func(backend.State) { done = append(done, "tool") }))
	if want := []string{"in hand", "new", "tool"}; len(done) != 3 || done[0] != want[0] || done[1] != want[1] || done[2] != want[2] {
		t.Errorf("done: %v, want %v", done, want)
	}
}

// TestHosted_CloseWaitsForTheFrameInHand and nothing is done after it.
func TestHosted_CloseWaitsForTheFrameInHand(t *testing.T) {
	h, st := stubState(t)
	inHand, goOn := make(chan struct{}), make(chan struct{})
	finished := false
	h.Submit(7, func(backend.State) {
		close(inHand)
		<-goOn
		finished = true
	})
	<-inHand
	closed := make(chan struct{})
	go func() {
		h.close()
		close(closed)
	}()
	select {
	case <-st.closed:
		t.Fatal("the state was closed under a frame")
	default:
	}
	close(goOn)
	<-closed
	if !finished {
		t.Error("close did not wait for the frame in hand")
	}
	h.Submit(7, func(backend.State) { t.Error("a frame was begun after close") })
	if err := h.ask(t.Context(), func(backend.State) {}); err == nil {
		t.Error("a closed state answers")
	}
}

// TestHosted_ToolsTakeNoRoom: however many tools wait for a state that stalls, the
// reader of a stream, which holds its lock, never waits; and who gave up is not served.
func TestHosted_ToolsTakeNoRoom(t *testing.T) {
	h, _ := stubState(t)
	inHand, goOn := make(chan struct{}), make(chan struct{})
	h.Submit(7, func(backend.State) {
		close(inHand)
		<-goOn
	})
	<-inHand
	ctx, giveUp := context.WithCancel(t.Context())
	answers := make(chan error)
	const tools = 2 * queueSize
	for range tools {
		go func() {
			answers <- h.ask(ctx, func(backend.State) { t.Error("a tool that gave up is served") })
		}()
	}
	done := make(chan struct{})
	for i := range queueSize {
		h.Submit(7, func(backend.State) {
			if i == queueSize-1 {
				close(done)
			}
		})
	}
	giveUp()
	for range tools {
		if err := <-answers; err == nil {
			t.Error("a state that stalls answers")
		}
	}
	close(goOn)
	<-done
}

// TestHosted_MoveMakesRoom: what waited for an attempt that is over does not stand in
// the way of the next one.
func TestHosted_MoveMakesRoom(t *testing.T) {
	h, _ := stubState(t)
	inHand, goOn := make(chan struct{}), make(chan struct{})
	h.Submit(7, func(backend.State) {
		close(inHand)
		<-goOn
	})
	<-inHand
	for range queueSize {
		h.Submit(7, func(backend.State) { t.Error("a task of an attempt that is over is begun") })
	}
	moved := make(chan error)
	go func() { moved <- h.move(t.Context(), 9) }()
	for h.owner.Load() != 0 {
		runtime.Gosched()
	}
	close(goOn)
	require.NoError(t, <-moved)
	done := make(chan struct{})
	h.Submit(9, func(backend.State) { close(done) })
	<-done
}

// TestLost_SaysWhoseFaultItIs: only what no other host and no other time can fix suspends
// a job at once.
func TestLost_SaysWhoseFaultItIs(t *testing.T) {
	of := func(kind error) error {
		return fmt.Errorf("restore: %w", &storage.Error{Op: "read", URL: "file:///x", Kind: kind})
	}
	for name, c := range map[string]struct {
		err                      error
		lost, transient, refuses bool
	}{
		"a damaged part":           {err: fmt.Errorf("x: %w", backend.ErrDamaged), lost: true},
		"a file of another size":   {err: of(storage.ErrCorrupt), lost: true},
		"a missing file":           {err: of(storage.ErrNotFound), refuses: true},
		"no right":                 {err: of(storage.ErrAccessDenied), refuses: true},
		"no allowed root":          {err: fmt.Errorf("%w: directory file:///x", storage.ErrRefused), refuses: true},
		"a storage that is away":   {err: of(storage.ErrUnavailable), transient: true},
		"a full disk of this host": {err: &os.PathError{Op: "write", Path: "/x", Err: syscall.ENOSPC}},
		"too many open files":      {err: &os.PathError{Op: "open", Path: "/x", Err: syscall.EMFILE}},
	} {
		if l, tr, r := lost(c.err), jobfiles.Transient(c.err), refusesNode(c.err); l != c.lost || tr != c.transient || r != c.refuses {
			t.Errorf("%s: lost %v, transient %v, refuses %v; want %v, %v, %v", name, l, tr, r, c.lost, c.transient, c.refuses)
		}
	}
}

// emptyNode has no jobs.
type emptyNode struct{ Node }

func (emptyNode) Read(fn func(*coordinator.View, *keyed.Store)) {
	fn(coordinator.NewMachine(nil).View, nil)
}

// TestHosted_RecordsWaitForNoUpload: what a state backend does with an upload that was
// given up holds no flush up.
func TestHosted_RecordsWaitForNoUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &State{m: &States{node: emptyNode{}, WriteFailed: func(string, error) {}}}
		back := make(chan struct{})
		h.uploads.Begin(t.Context(), 1, func(context.Context) { <-back })
		began := time.Now()
		for checkpoint := range uint64(3) {
			if e := h.Cut(nil, &Ready{Checkpoint: 2 + checkpoint}); e != nil {
				t.Errorf("the attempt cannot continue: %s", e.Message)
			}
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("three cuts waited %s for an upload that was given up", took)
		}
		close(back)
		synctest.Wait()
		if !h.uploads.EndSoon() {
			t.Error("an upload that has ended is waited for")
		}
	})
}
