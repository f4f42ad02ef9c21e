// Package slot implements the client side of one stream of OperatorService.Run. A slot opens the stream, keeps it alive, runs at
// most one attempt of a subtask on that stream, and resumes that attempt when the stream breaks. docs/internals/protocol.md is the
// specification, and comments cite its rules by number.
//
// A slot has four goroutines. One owns the attempt and runs user code, one opens and reads streams, one sends heartbeats, and one
// polls the source. The goroutines communicate through an inbox, and through a session that knows which stream is current.
package slot

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/reading"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Config holds the settings and dependencies of a slot.
type Config struct {
	Dial         Dialer
	Addresses    *Addresses
	JobID        string
	OperatorUIDs []string
	ProcessID    string
	ClientName   string
	Version      string
	// InstanceID names the slot. If it is empty, the slot gets a random one.
	InstanceID string
	// TaskSlots is the number of slots in the process. If it is 0, the process has as many as the job needs.
	TaskSlots uint32
	// Release is set for a program that attaches to another program's job.
	Release string
	// Process describes the process for display, and LogLines buffers the process's log lines for the host. Either may be nil.
	Process  *holdfastv1.Process
	LogLines *probe.Log
	// Sources maps operator uids to sources.
	Sources map[string]source.Source
	Program Program
	Logger  *slog.Logger
	// Busy counts the slots of the process that have an attempt.
	Busy *atomic.Int32
	// Began is called when an attempt begins, and Failed when an attempt fails.
	Began, Failed func()
	// WorkingCopyBytes is the size of the working copy above which clean entries are evicted.
	WorkingCopyBytes int
	// Memory is the budget of the node in which the slot runs; nil outside a node.
	Memory *budget.Budget
	// Embedder is nil outside a node.
	Embedder Embedder
	// DirtyBytes is the size of unflushed changes that forces a flush. Processing pauses until some of the changes are sent.
	DirtyBytes int
	// FlushDelay is how old the oldest unflushed change may get.
	FlushDelay time.Duration
	// BatchRecords is the maximum number of records in one poll.
	BatchRecords int
	// Convoy is shared by the slots of a process. It may be nil.
	Convoy *reading.Convoy
}

// WithDefaults returns the configuration with defaults in place of zero fields.
func (c Config) WithDefaults() Config {
	if c.WorkingCopyBytes == 0 {
		c.WorkingCopyBytes = 128 << 20
	}
	if c.DirtyBytes == 0 {
		c.DirtyBytes = 16 << 20
	}
	if c.FlushDelay == 0 {
		c.FlushDelay = time.Second
	}
	if c.BatchRecords == 0 {
		c.BatchRecords = 4096
	}
	if c.Busy == nil {
		c.Busy = new(atomic.Int32)
	}
	if c.Began == nil {
		c.Began = func() {}
	}
	if c.Failed == nil {
		c.Failed = func() {}
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c
}

// ErrStuck means that user code has not returned although the attempt has ended. The slot's goroutine keeps running until that code
// returns.
var ErrStuck = errors.New("user code has not returned although its attempt has ended")

// errGoexit means that user code has terminated the slot's goroutine, which also ends the job.
var errGoexit = errors.New("a function has ended its goroutine, for example by runtime.Goexit or a test's FailNow: return an error instead")

// Slot runs one stream and at most one attempt at a time. Call Run only once.
type Slot struct {
	cfg     Config
	log     *slog.Logger
	inbox   *inbox
	session *session
	// drainWithin is how long the slot waits for its pending flushes and output when the process shuts down.
	drainWithin time.Duration
	// reportsFor is the minimum time for which an attempt reports each record before processing it.
	reportsFor time.Duration

	// The following fields belong to the goroutine of Run.
	limits limits
	// `queue` holds the events that were taken from the inbox, but are not handled yet.
	queue []event
	// `next` is an assignment that waits until the previous attempt has ended.
	next *assignment
	// lastFailed and lastFinished are the last attempts that failed and finished. These fields are used to answer a resume for an
	// attempt that has already ended.
	lastFailed   *failedAttempt
	lastFinished uint64
	ended        *holdfastv1.JobEnded
	fatal        error
	// `readers` counts pollers that are still closing their readers.
	readers sync.WaitGroup
}

type assignment struct {
	gen      uint64
	assign   *holdfastv1.Assign
	restored []*holdfastv1.OperatorState
	inputs   *inputs
	ctx      context.Context
}

type failedAttempt struct {
	attempt uint64
	message *holdfastv1.Failed
}

// New makes a slot.
func New(cfg Config) *Slot {
	cfg = cfg.WithDefaults()
	s := &Slot{cfg: cfg, inbox: newInbox(), limits: defaultLimits(), drainWithin: 3 * time.Second, reportsFor: reportsFor}
	id := cmp.Or(cfg.InstanceID, RandomID())
	s.log = cfg.Logger.With("slot", id[:8])
	s.session = newSession(cfg, id, s.inbox, s.log)
	return s
}

// RandomID returns 32 random hexadecimal digits.
func RandomID() string {
	var b [16]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// Run runs the slot until the job ends, a *FatalError occurs that retrying cannot fix, or ctx ends. In the last case the current record is
// finished first (rule 8.3).
//
// # Errors
//
// If Run returns ErrStuck, the caller must replace this slot with a new one.
func (s *Slot) Run(ctx context.Context) (*holdfastv1.JobEnded, error) {
	stop := context.AfterFunc(ctx, s.inbox.poke)
	defer stop()
	// The session outlives ctx, so that pending changes can still be flushed.
	sessionCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.session.run(sessionCtx)
	}()
	done := make(chan struct{})
	stuck, returned := false, false
	go func() {
		defer close(done)
		s.process(ctx)
		returned = true
	}()
	select {
	case <-done:
	case <-s.inbox.stuck:
		stuck = true
		s.cfg.Busy.Add(-1)
	}
	s.session.halfClose()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
	cancel()
	<-closed
	if stuck {
		return nil, ErrStuck // the other goroutine still owns everything else
	}
	s.waitForReaders()
	switch {
	case s.ended != nil:
		return s.ended, nil
	case s.fatal != nil:
		return nil, s.fatal
	case !returned:
		return nil, errGoexit
	}
	return nil, ctx.Err()
}

// waitForReaders gives the readers of dropped attempts a moment to close before the process ends.
func (s *Slot) waitForReaders() {
	done := make(chan struct{})
	go func() {
		s.readers.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(5 * time.Second):
		s.log.Warn("a source did not close in time")
	}
}

// `process` runs the goroutine that executes user code. It stands by, and runs each attempt that is assigned to the slot.
func (s *Slot) process(ctx context.Context) {
	for ctx.Err() == nil && s.ended == nil && s.fatal == nil && !s.inbox.isStuck() {
		if s.next != nil {
			a := newAttempt(s, s.next)
			s.next = nil
			s.cfg.Busy.Add(1)
			s.cfg.Began()
			a.run(ctx)
			if !s.inbox.isStuck() {
				s.cfg.Busy.Add(-1)
			}
			continue
		}
		e, ok := s.nextEvent()
		if !ok {
			select {
			case <-s.inbox.wake:
			case <-ctx.Done():
			}
			continue
		}
		s.handleStandby(e)
	}
}

// nextEvent takes one event without waiting.
func (s *Slot) nextEvent() (event, bool) {
	if len(s.queue) == 0 {
		s.queue = s.inbox.take()
		if len(s.queue) == 0 {
			return event{}, false
		}
	}
	e := s.queue[0]
	s.queue = s.queue[1:]
	return e, true
}

func (s *Slot) handleStandby(e event) {
	switch {
	case e.fatal != nil:
		s.fatal = e.fatal
	case e.welcome != nil:
		s.limits = limitsFrom(e.welcome)
	case e.msg != nil:
		switch m := e.msg.GetMessage().(type) {
		case *holdfastv1.HostMessage_Assign:
			s.next = &assignment{e.gen, m.Assign, e.restored, e.inputs, e.assigned}
		case *holdfastv1.HostMessage_JobEnded:
			s.ended = m.JobEnded
		case *holdfastv1.HostMessage_Resume:
			s.refuseResume(e.gen, m.Resume)
		}
	}
}

// refuseResume answers a resume for an attempt that has already ended. Without an answer, the host would wait for an attempt that
// nobody runs.
func (s *Slot) refuseResume(gen uint64, r *holdfastv1.Resume) {
	if r.GetAttempt() == s.lastFinished {
		return
	}
	s.session.release(r.GetAttempt())
	f := &holdfastv1.Failed{
		FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_INTERNAL,
		Error:        newError(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "the attempt had already ended when the host resumed it", nil),
	}
	if s.lastFailed != nil && s.lastFailed.attempt == r.GetAttempt() {
		f = s.lastFailed.message
	}
	f.FencingToken = r.GetFencingToken()
	s.session.send(gen, &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Failed{Failed: f}})
}
