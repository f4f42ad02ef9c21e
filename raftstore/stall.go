package raftstore

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// This file silences a node while its disk stalls. See "A stalled disk" in DESIGN.md.

// watchdogTicks is the number of times that the watchdog ticks within one deadline. An operation that lasts for more ticks has stalled.
const watchdogTicks = 10

// `watchdog` notices operations that do not return. It counts its own ticks instead of reading a clock, so that a process that was
// paused (SIGSTOP, a suspended machine) is not mistaken for one with a stalled disk. The zero value is ready for use.
type watchdog struct {
	mu   sync.Mutex
	next uint64
	// `ages` has the ticks for which each operation has run.
	ages map[uint64]int
}

func (w *watchdog) begin() (token uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ages == nil {
		w.ages = map[uint64]int{}
	}
	w.next++
	w.ages[w.next] = 0
	return w.next
}

func (w *watchdog) end(token uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.ages, token)
}

// `tick` adds one tick to the age of each running operation, and reports whether any has exceeded the deadline.
func (w *watchdog) tick() (stalled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for token := range w.ages {
		w.ages[token]++
		stalled = stalled || w.ages[token] > watchdogTicks
	}
	return stalled
}

// watchedHandler shows Raft's messages to a watchdog. They may go to the stalled disk, and then block Raft before the log store does.
type watchedHandler struct {
	slog.Handler
	dog *watchdog
}

// Handle implements slog.Handler.
func (h watchedHandler) Handle(ctx context.Context, r slog.Record) error {
	defer h.dog.end(h.dog.begin())
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h watchedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return watchedHandler{h.Handler.WithAttrs(attrs), h.dog}
}

// `silence` holds back a leader's messages. The zero value holds back nothing.
type silence struct {
	// `ended` is closed at the end of the silence, and is nil if there is none.
	ended atomic.Pointer[chan struct{}]
}

func (s *silence) lasts() bool { return s.ended.Load() != nil }

// `wait` returns once the node may speak.
func (s *silence) wait() {
	if ended := s.ended.Load(); ended != nil {
		<-*ended
	}
}

func (s *silence) begin() { s.ended.Store(new(make(chan struct{}))) }

func (s *silence) end() {
	if ended := s.ended.Swap(nil); ended != nil {
		close(*ended)
	}
}

// Stalled reports whether an operation of the log store, or a message of Raft, has been under way for longer than Config.LogStoreDeadline.
func (n *Node) Stalled() bool { return n.stalled.Load() }

// watchDisk keeps the node silent for as long as its disk stalls. It logs from other goroutines, because the log may go to the same disk.
func (n *Node) watchDisk() {
	defer n.silence.end()
	tick := time.NewTicker(max(n.cfg.LogStoreDeadline/watchdogTicks, time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-n.stopped:
			return
		case <-tick.C:
		}
		stalled := n.store.dog.tick()
		if n.stalled.Swap(stalled) == stalled {
			continue
		}
		if stalled {
			n.stalls.Add(1)
			if n.IsAgent() || len(n.voters()) > 1 { // nobody could replace the only voter
				n.silence.begin()
			}
			go n.logger.Warn("a disk has stalled; this node waits for it", "deadline", n.cfg.LogStoreDeadline)
		} else {
			n.silence.end()
			go n.logger.Info("the disk answers again")
		}
		n.changes.notify()
	}
}
