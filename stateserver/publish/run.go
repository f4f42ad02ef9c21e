package publish

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/backoff"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// How long a publisher waits after failures, and until it looks again by itself where it
// has told a person what to mend.
const (
	firstWait   = 20 * time.Millisecond
	longestWait = 10 * time.Second
	lookAgain   = time.Minute
	// patient is how long rounds may fail before what may heal by itself is a problem.
	patient = 3 * time.Second
)

// Run publishes the output of a sink as it arrives, until the context ends, the assignment ends or the sink is finished. It returns the
// context's error, or nil if the assignment has ended.
//
// Any number of calls with the same id may run at once, anywhere. They slow each other down, but do no harm.
func Run(ctx context.Context, id string, target Target, s Sink, policy Policy, log *slog.Logger) error {
	p := &publisher{id: id, target: target, sink: s, tolerance: tolerance{Policy: policy}, log: log.With("sink", id), wait: backoff.New(firstWait, longestWait)}
	switch err := p.run(ctx); {
	case errors.Is(err, errOver), errors.Is(err, ErrNotCurrent):
		return nil
	case ctx.Err() != nil && !errors.Is(err, ErrKilled):
		return ctx.Err()
	default:
		return err
	}
}

// errOver: the assignment is over.
var errOver = errors.New("the assignment is over")

// publisher is one call of Run.
type publisher struct {
	id        string
	target    Target
	sink      Sink
	tolerance tolerance
	log       *slog.Logger
	wait      *backoff.Backoff
	// failures in a row, and when the first of them was.
	failures int
	failing  time.Time
	// answered: this assignment has recorded a problem, or that there is none.
	answered bool
	problem  *holdfastv1.Error
	// untold: the log may have another problem than this one, since recording one failed, or
	// since what was published may have ended it.
	untold bool
	// done and opened are what this assignment has recorded, which this node may not have
	// applied yet.
	done   uint64
	opened bool
	// ahead is a marker that was read while nothing was due, so that the next commit need not wait for a read. If the marker has moved
	// since, that commit fails and the next round reads it again.
	ahead *Found
	// culprit is the unit that the last commit failed on, or 0. It is committed alone, so that it holds up no earlier unit.
	culprit uint64
}

// sequence returns what is known here.
func (p *publisher) sequence() (Sequence, bool) {
	s, ok := p.sink.Sequence()
	return p.known(s), ok
}

func (p *publisher) known(s Sequence) Sequence {
	s.Opened = s.Opened || p.opened
	return s.published(p.done)
}

// run repeats rounds until the assignment ends.
func (p *publisher) run(ctx context.Context) error {
	for {
		changed := p.sink.Changed()
		next, err := p.round(ctx)
		var asked *askError
		switch {
		case err == nil:
			p.wait.Reset()
			p.failures = 0
			if p.untold {
				next.atMost = min(cmp.Or(next.atMost, patient), patient)
			}
			if !next.now {
				err = p.rest(ctx, changed, next.atMost, next.since)
			}
		case stops(ctx, err):
		case errors.Is(err, ErrRetry):
			err = p.wait.Wait(ctx)
		case errors.As(err, &asked):
			p.tell(ctx, asked.problem)
			err = p.rest(ctx, changed, lookAgain, &asked.sequence)
		default:
			err = p.failed(ctx, err)
		}
		if err != nil {
			return err
		}
	}
}

// stops reports whether an error ends Run.
func stops(ctx context.Context, err error) bool {
	return errors.Is(err, errOver) || errors.Is(err, ErrNotCurrent) || errors.Is(err, ErrKilled) || ctx.Err() != nil
}

// failed is E11: what is known is thrown away, a while passes, and the leader is asked
// whether the assignment is current.
func (p *publisher) failed(ctx context.Context, err error) error {
	p.failures++
	if p.failures == 1 {
		p.failing = time.Now()
	}
	level := slog.LevelInfo
	explained, _ := errors.AsType[*Problem](err)
	if problem, lasting := explain(p.id, err); lasting || explained != nil && explained.Prompt || time.Since(p.failing) >= patient {
		p.tell(ctx, problem)
		level = slog.LevelWarn
	}
	p.log.Log(ctx, level, "output is not published yet", "err", err, "attempt", p.failures)
	for {
		if err := p.wait.Wait(ctx); err != nil {
			return err
		}
		_, ok, err := p.sink.Confirmed(ctx)
		switch {
		case err == nil && !ok:
			return errOver
		case err == nil:
			return nil
		}
		p.log.Info("the leader cannot be asked whether output is to be published here", "err", err)
	}
}

// rest waits until there may be something to do: the sequence has changed, or, if atMost
// is not 0, that much time has passed. since is what was looked at, where another cause
// of a change is no reason to look again.
func (p *publisher) rest(ctx context.Context, changed <-chan struct{}, atMost time.Duration, since *Sequence) error {
	var over <-chan time.Time
	if atMost > 0 {
		t := time.NewTimer(atMost)
		defer t.Stop()
		over = t.C
	}
	for {
		next := p.sink.Changed()
		s, ok := p.sequence()
		switch {
		case !ok:
			return errOver
		case since == nil && (len(s.Units) > 0 || s.Border > 0 || s.Resolved != nil && s.Problem != nil):
			return nil
		case since != nil && !s.same(*since):
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-over:
			return nil
		case <-changed:
		}
		changed = next
	}
}

// tell records a problem, or nil for none, if it is another one than is recorded.
func (p *publisher) tell(ctx context.Context, problem *holdfastv1.Error) {
	if !p.answered {
		s, ok := p.sink.Sequence()
		if !ok {
			return
		}
		p.problem = s.Problem
	}
	if sameProblem(p.problem, problem) && !p.untold {
		p.answered = true
		return
	}
	if problem != nil {
		p.log.Warn("the sink stands still", "problem", problem.GetMessage())
	}
	if err := p.sink.Problem(ctx, problem); err != nil {
		p.log.Info("a problem of the sink could not be recorded", "err", err)
		p.untold = true
		return // the next round tells it, and learns of another assignment
	}
	p.answered, p.problem, p.untold = true, proto.CloneOf(problem), false
}
