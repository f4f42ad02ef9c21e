package jobfiles

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// uploadPatience is how long a write is retried while the storage does not answer, before the checkpoint is aborted.
const uploadPatience = 15 * time.Second

// upload is the data of one attempt for a checkpoint, while that data is being written to the storage and acked.
type upload struct {
	checkpoint uint64
	cancel     context.CancelFunc
	givenUp    time.Time // zero: it was not
	done       chan struct{}
	meter      *storage.Meter
}

// giveUp cancels the upload. The caller holds mu.
func (u *upload) giveUp() {
	u.cancel()
	if u.givenUp.IsZero() {
		u.givenUp = time.Now()
	}
}

// Uploads runs the uploads of one attempt's working state or output, one at a time.
type Uploads struct {
	mu      sync.Mutex
	current *upload // nil: none is under way
}

// Begin starts an upload. The previous one must have ended.
func (p *Uploads) Begin(ctx context.Context, checkpoint uint64, write func(ctx context.Context)) {
	meter := storage.NewMeter()
	ctx, cancel := context.WithCancel(storage.WithMeter(ctx, meter))
	u := &upload{checkpoint: checkpoint, cancel: cancel, done: make(chan struct{}), meter: meter}
	p.mu.Lock()
	p.current = u
	p.mu.Unlock()
	go func() {
		defer close(u.done)
		defer cancel()
		write(ctx)
	}()
}

// Running returns the checkpoint and the meter of the upload in progress. The meter is nil if there is no upload.
func (p *Uploads) Running() (checkpoint uint64, meter *storage.Meter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.current
	if u == nil || !u.givenUp.IsZero() {
		return 0, nil
	}
	select {
	case <-u.done:
		return 0, nil
	default:
		return u.checkpoint, u.meter
	}
}

// Decided cancels the upload if the upload's checkpoint is no longer waiting. `waits` is the checkpoint that is waiting, or 0.
func (p *Uploads) Decided(waits uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil && p.current.checkpoint != waits {
		p.current.giveUp()
	}
}

// End cancels the upload in progress, and waits for it to stop.
func (p *Uploads) End() {
	if u := p.giveUp(); u != nil {
		<-u.done
	}
}

// endPatience is the total time that records may wait for a cancelled upload to end. Storages return at once when cancelled, but a
// state backend's own work may take longer.
const endPatience = time.Second

// EndSoon cancels the current upload, but waits only briefly because records are waiting too. It returns false if the upload is still running;
// no other may start then.
func (p *Uploads) EndSoon() bool {
	u := p.giveUp()
	if u == nil {
		return true
	}
	select {
	case <-u.done:
	case <-time.After(time.Until(u.givenUp.Add(endPatience))):
	}
	select {
	case <-u.done:
		return true
	default:
		return false
	}
}

// giveUp cancels and returns the current upload, or returns nil if there is none.
func (p *Uploads) giveUp() *upload {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil {
		p.current.giveUp()
	}
	return p.current
}

// WriteAgain runs the steps in order. If the storage does not answer, WriteAgain retries the step for up to uploadPatience from the
// first such failure. Files that a step has written are not written again.
func WriteAgain(ctx context.Context, steps ...func() ([]*holdfastv1.StateHandle, error)) (all []*holdfastv1.StateHandle, err error) {
	for _, step := range steps {
		handles, err := writePatiently(ctx, step)
		if err != nil {
			return nil, err
		}
		all = append(all, handles...)
	}
	return all, nil
}

// writePatiently runs one step of WriteAgain.
func writePatiently(ctx context.Context, step func() ([]*holdfastv1.StateHandle, error)) ([]*holdfastv1.StateHandle, error) {
	var firstFailure time.Time
	pause := backoff.New(500*time.Millisecond, time.Minute)
	for {
		handles, err := step()
		if err == nil {
			return handles, nil
		}
		if firstFailure.IsZero() {
			firstFailure = time.Now()
		}
		if !Transient(err) || time.Since(firstFailure) > uploadPatience {
			return nil, err
		}
		if pause.Wait(ctx) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// HandleOf returns the result of a step that writes one part, or nil if the step wrote no part.
func HandleOf(h *holdfastv1.StateHandle, err error) ([]*holdfastv1.StateHandle, error) {
	if h == nil || err != nil {
		return nil, err
	}
	return []*holdfastv1.StateHandle{h}, nil
}

// `log` is the part of the replicated log that accepts commands.
type log interface {
	Do(ctx context.Context, c *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error)
	Now() time.Time
}

// AbortCheckpoint aborts a checkpoint that a subtask cannot take part in.
func AbortCheckpoint(ctx context.Context, l log, jobID string, checkpoint uint64, reason *holdfastv1.Error) {
	_, _, _ = l.Do(ctx, &internalv1.Command{Command: &internalv1.Command_AbortCheckpoint{AbortCheckpoint: &internalv1.AbortCheckpoint{
		JobId: jobID, CheckpointId: checkpoint, TimeMs: l.Now().UnixMilli(), Jitter: link.Jitter(), Reason: failure.Clip(reason),
	}}}) // refused: it is decided
}

// Transient reports whether err is a checkpoint storage error that may resolve itself.
func Transient(err error) bool {
	var s *storage.Error
	return errors.As(err, &s) && !storage.Permanent(err) && !errors.Is(err, backend.ErrDamaged)
}
