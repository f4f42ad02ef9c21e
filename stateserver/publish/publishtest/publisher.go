package publishtest

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// errKilled ends a publisher at a crash point.
var errKilled = errors.New("killed by the test")

// Publisher represents one running call of publish.Run, with its own connections.
type Publisher struct {
	t      testing.TB
	Sink   *Assignment
	cancel context.CancelFunc
	done   chan struct{}
	err    error
	fenced atomic.Int64

	memory *budget.Budget

	mu     sync.Mutex
	point  crashpoint.Point
	nth    int
	pauses bool
	met    map[crashpoint.Point]int
	there  chan struct{} // closed when the publisher has reached the crash point
	goOn   chan struct{} // closed to end a pause
}

// Order says what a publisher does at a crash point: continue, die or pause.
type Order struct {
	Point  crashpoint.Point
	Nth    int // from 1; 0 is 1
	Pauses bool
	// Memory is the budget of the publisher's node, if it has one.
	Memory *budget.Budget
}

// Start starts a publisher that writes to Kafka.
func Start(t testing.TB, servers string, l *Log, a *Assignment, o Order, properties ...string) *Publisher {
	t.Helper()
	given := map[string]string{"bootstrap.servers": servers}
	for i := 0; i+1 < len(properties); i += 2 {
		given[properties[i]] = properties[i+1]
	}
	_, err := kafka.CheckProperties(given)
	require.NoError(t, err)
	p := newPublisher(t, a, o)
	client, err := kafka.NewClient(given, kafka.WithHook(p.hook), kafka.OnFenced(func() { p.fenced.Add(1) }))
	require.NoError(t, err)
	return p.start(client.Target(l.ID, l.Topics, logger(t), client.Close))
}

// StartOn starts a publisher that writes to any target, and closes the target when the publisher ends.
func StartOn(t testing.TB, target publish.Target, a *Assignment, o Order) *Publisher {
	return newPublisher(t, a, o).start(target)
}

func logger(t testing.TB) *slog.Logger { return slog.New(slog.NewTextHandler(t.Output(), nil)) }

func newPublisher(t testing.TB, a *Assignment, o Order) *Publisher {
	return &Publisher{
		t: t, Sink: a, done: make(chan struct{}), point: o.Point, nth: max(o.Nth, 1), pauses: o.Pauses, memory: o.Memory,
		met: map[crashpoint.Point]int{}, there: make(chan struct{}), goOn: make(chan struct{}),
	}
}

func (p *Publisher) start(target publish.Target) *Publisher {
	ctx, cancel := context.WithCancel(publish.WithHook(context.Background(), p.hook))
	p.cancel = cancel
	ctx, memory := p.memory.Hold(ctx, "job", budget.Publishers)
	go func() {
		defer close(p.done)
		defer memory.Close()
		defer target.Close()
		p.err = publish.Run(ctx, p.Sink.log.ID, target, p.Sink, p.Sink.log.Policy, logger(p.t))
	}()
	p.t.Cleanup(p.Stop)
	return p
}

func (p *Publisher) hook(ctx context.Context, at crashpoint.Point) error {
	p.mu.Lock()
	p.met[at]++
	mine := at == p.point && p.met[at] == p.nth
	p.mu.Unlock()
	if !mine {
		return nil
	}
	if !p.pauses {
		p.cancel() // needed for the one crash point that is reached outside the publisher's goroutine
		close(p.there)
		return errKilled
	}
	close(p.there)
	select {
	case <-p.goOn:
	case <-ctx.Done():
	}
	return nil
}

// Reached waits until the publisher reaches the crash point in its Order.
func (p *Publisher) Reached() {
	p.t.Helper()
	await.Until(p.t, Patience, "a publisher at "+string(p.point), func() bool {
		select {
		case <-p.there:
			return true
		default:
			return false
		}
	})
}

// Release resumes a paused publisher.
func (p *Publisher) Release() { close(p.goOn) }

// Met returns how often the publisher reached the given crash point.
func (p *Publisher) Met(at crashpoint.Point) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.met[at]
}

// Fenced returns how often a broker has refused the publisher because of a stale epoch.
func (p *Publisher) Fenced() int { return int(p.fenced.Load()) }

// Ended reports whether Run has returned and, if so, returns Run's error.
func (p *Publisher) Ended() (bool, error) {
	select {
	case <-p.done:
		return true, p.err
	default:
		return false, nil
	}
}

// Wait waits until Run returns.
func (p *Publisher) Wait() error {
	p.t.Helper()
	await.Until(p.t, Patience, "the end of a publisher", func() bool { ok, _ := p.Ended(); return ok })
	return p.err
}

// Stop ends the publisher, even if it is paused.
func (p *Publisher) Stop() {
	p.cancel()
	p.mu.Lock()
	select {
	case <-p.goOn:
	default:
		close(p.goOn)
	}
	p.mu.Unlock()
	<-p.done
}
