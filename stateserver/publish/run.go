package publish

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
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

// Run publishes the output of a sink as it arrives, until the context ends, the assignment ends or the sink is finished. topics are the sink's
// topics; the marker is on partition 0 of the first. Run returns the context's error, or nil if the assignment has ended.
//
// Any number of calls with the same id may run at once, anywhere: they do no harm to each
// other, but cost time.
func Run(ctx context.Context, id string, topics []string, client *Client, s Sink, log *slog.Logger) error {
	if id == "" || len(topics) == 0 {
		return fmt.Errorf("publish %q: a sink needs an id and topics", id)
	}
	p := &publisher{
		coordinators: coordinators{c: client, id: id}, topics: topics, sink: s, log: log.With("sink", id),
		wait: newPause(firstWait, longestWait), limit: client.settings.maxRequest - requestRoom, together: mostTogether,
		timeout: timeout{now: client.settings.transactionTimeout},
	}
	err := p.run(ctx)
	var killed *killedError
	switch {
	case errors.Is(err, errOver), errors.Is(err, ErrNotCurrent):
		return nil
	case errors.As(err, &killed):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return err
}

// requestRoom is what a request has beside its batches, roughly.
const requestRoom = 512

// errOver: the assignment is over.
var errOver = errors.New("the assignment is over")

// publisher is one call of Run.
type publisher struct {
	coordinators
	topics  []string
	sink    Sink
	log     *slog.Logger
	timeout timeout
	limit   int // bytes of a batch
	// together is how many units may be in a transaction now.
	together int
	wait     *pause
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
	// tried: the topics are there, and the principal has the rights.
	tried bool
	ahead *ahead // nil: nothing is prepared
	// refused is why the last transaction that had records ended, if its topics do not take one of
	// them.
	refused *refusedError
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

// run returns the loop around rounds.
func (p *publisher) run(ctx context.Context) error {
	for {
		changed := p.sink.Changed()
		again, err := p.round(ctx)
		var asked *askError
		switch {
		case err == nil && again:
			p.wait.reset()
			p.failures = 0
		case err == nil:
			p.wait.reset()
			p.failures = 0
			atMost := time.Duration(0)
			if p.untold {
				atMost = patient
			}
			if err := p.rest(ctx, changed, atMost, nil); err != nil {
				return err
			}
		case stops(ctx, err):
			return err
		case errors.Is(err, errUnstable), errors.Is(err, errSmaller), errors.Is(err, errTaken):
			if err := p.wait.wait(ctx); err != nil {
				return err
			}
		case errors.As(err, &asked):
			p.tell(ctx, asked.problem)
			if err := p.rest(ctx, changed, lookAgain, &asked.sequence); err != nil {
				return err
			}
		default:
			if err := p.failed(ctx, err); err != nil {
				return err
			}
		}
	}
}

// stops reports whether an error ends Run.
func stops(ctx context.Context, err error) bool {
	var killed *killedError
	return errors.Is(err, errOver) || errors.Is(err, ErrNotCurrent) || errors.As(err, &killed) || ctx.Err() != nil
}

// failed is E11: what is known is thrown away, a while passes, and the leader is asked
// whether the assignment is current.
func (p *publisher) failed(ctx context.Context, err error) error {
	if p.failures++; p.failures == 1 {
		p.failing = time.Now()
	}
	level := slog.LevelInfo
	if problem, named := p.c.explain(p.id, err); named || time.Since(p.failing) >= patient {
		p.tell(ctx, problem)
		level = slog.LevelWarn
	}
	p.log.Log(ctx, level, "output is not published yet", "err", err, "attempt", p.failures)
	p.c.topics.forget(p.topics)
	for {
		if err := p.wait.wait(ctx); err != nil {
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

// askError ends a round with a question.
type askError struct {
	problem  *holdfastv1.Error
	sequence Sequence
}

func (e *askError) Error() string { return e.problem.GetMessage() }

// round is E8 to E13 under one epoch, which may have been taken ahead. again: there may be more to do at once.
func (p *publisher) round(ctx context.Context) (again bool, err error) {
	s, ok := p.sequence()
	if !ok {
		return false, errOver
	}
	if len(s.Units) > 0 {
		if err := p.c.at(ctx, crashpoint.UnitCompleted); err != nil {
			return false, err
		}
	}
	if a := p.takeAhead(s); a != nil {
		return p.act(ctx, a.producer, s, a.found)
	}
	producer, f, err := p.begin(ctx)
	if err != nil {
		return false, err
	}
	if !p.tried { // before there is output
		if err := p.c.tryTopics(ctx, p.topics); err != nil {
			return false, err
		}
		p.tried = true
	}
	if err := p.c.at(ctx, crashpoint.MarkerRead); err != nil {
		return false, err
	}
	return p.act(ctx, producer, s, f)
}

// newProducer takes a new epoch with a time-out that the brokers allow.
func (p *publisher) newProducer(ctx context.Context) (*producer, error) {
	for {
		producer, err := p.initProducer(ctx, p.timeout.now)
		if errors.Is(err, kerr.InvalidTransactionTimeout) && p.timeout.now > time.Millisecond {
			p.timeout.invalid()
			continue
		}
		if err != nil {
			return nil, err
		}
		p.timeout.accepted()
		return producer, p.c.at(ctx, crashpoint.ProducerInitialized)
	}
}

// act does what follows from the marker, until a transaction has used the epoch up.
func (p *publisher) act(ctx context.Context, producer *producer, s Sequence, f found) (again bool, err error) {
	for confirmed := false; ; {
		d := decide(p.id, s, f, confirmed)
		if d.deed != confirm && d.deed != ask && asks(p.recorded(s)) {
			p.tell(ctx, nil)
		}
		switch d.deed {
		case rest:
			p.tell(ctx, nil)
			p.ahead = &ahead{producer, f}
			return false, nil
		case confirm:
			var ok bool
			if s, ok, err = p.sink.Confirmed(ctx); err != nil {
				return false, fmt.Errorf("ask the leader what is to be published: %w", err)
			} else if !ok {
				return false, errOver
			}
			s, confirmed = p.known(s), true
		case ask:
			return false, &askError{d.problem, s}
		case recordOpened:
			if err := p.recordOpened(ctx); err != nil {
				return false, err
			}
			s.Opened = true
		case recordPublished:
			if err := p.recordPublished(ctx, d.marker.n); err != nil {
				return false, err
			}
			if s.Border > 0 && d.marker.n >= s.Border {
				return false, errOver
			}
			s = s.published(d.marker.n)
			s.Resolved = nil
		case recordClosed:
			if err := p.sink.Closed(ctx); err == nil || errors.Is(err, ErrNotCurrent) {
				return false, errOver
			} else if s.Border > 0 {
				return false, fmt.Errorf("record that the sink is closed: %w", err)
			}
			return false, &askError{d.problem, s}
		case mark:
			return true, p.mark(ctx, producer, d.marker)
		case publishUnits:
			return true, p.publish(ctx, producer, d.units)
		}
	}
}

// recorded returns the problem that the log has, as far as is known here.
func (p *publisher) recorded(s Sequence) *holdfastv1.Error {
	if p.answered {
		return p.problem
	}
	return s.Problem
}

func (p *publisher) recordOpened(ctx context.Context) error {
	if err := p.sink.Opened(ctx); err != nil {
		return fmt.Errorf("record that the sink is opened: %w", err)
	}
	p.opened = true
	p.untold = p.untold || p.problem != nil
	return p.c.at(ctx, crashpoint.OpenedRecorded)
}

func (p *publisher) recordPublished(ctx context.Context, n uint64) error {
	if err := p.sink.Published(ctx, n); err != nil {
		return fmt.Errorf("record that checkpoint %d is published: %w", n, err)
	}
	p.done = max(p.done, n)
	p.untold = p.untold || p.problem != nil
	return p.c.at(ctx, crashpoint.PublishedRecorded)
}
