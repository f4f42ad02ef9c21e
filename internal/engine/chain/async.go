package chain

import (
	"context"
	"runtime/debug"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// Async adds an operator that runs up to `capacity` calls at once, and emits the results in input order (rule K18). The operator
// starts a chain. It therefore receives whole runs of values, even if the upstream operator emits values one by one.
func Async[IN, OUT any](s Input[IN], uid string, capacity int, call func(context.Context, IN) (OUT, error)) *Stream[OUT] {
	g := s.DataStream().Graph
	n := g.Add(&Node{UID: uid, Name: "MapAsync: " + uid, StartsChain: true, Opaque: true})
	out := StreamOf[OUT](g, n)
	AddInput(s, n, func(b *Builder, direct bool) (func(IN) error, error) {
		here := b.Place(uid)
		emit, err := out.Out().Connect(b, true)
		a := &asyncStage[IN, OUT]{ctx: b.Runtime.Context(), fn: call, capacity: capacity}
		a.task, a.call = b.Task, func(c *asyncCall[IN, OUT]) error {
			here.Enter()
			result, err := a.await(c)
			if err != nil {
				return err
			}
			return emit(result)
		}
		take := a.call // a test of functions runs everything in one chain
		if !direct {
			b.Runtime.PrefersLongRuns()
			b.Task.stages, take = append(b.Task.stages, a), a.collect
		}
		return func(v IN) error { return take(&asyncCall[IN, OUT]{value: v}) }, err
	})
	return out
}

// asyncCall is the call for one value. The channel `done` is nil unless the call has been started and its result has not been taken.
type asyncCall[IN, OUT any] struct {
	value  IN
	result OUT
	err    error
	done   chan struct{}
}

// asyncStage runs the calls of an Async operator. While waiting for the current value's call, the stage starts the calls for later
// values. A checkpoint taken during the wait precedes those values, so no call is ever stored.
type asyncStage[IN, OUT any] struct {
	unkeyedStage[*asyncCall[IN, OUT]]
	ctx      context.Context
	fn       func(context.Context, IN) (OUT, error)
	capacity int
	// `started` counts the values in the run for which the first call has been started.
	started int
}

// await returns the result for the current value. If the value's record is retried, the function is called again.
func (a *asyncStage[IN, OUT]) await(c *asyncCall[IN, OUT]) (OUT, error) {
	if c.done == nil {
		a.start(c)
	}
	for a.started = max(a.started, a.next); a.started < min(a.next-1+a.capacity, len(a.values)); a.started++ {
		a.start(a.values[a.started])
	}
	<-c.done
	c.done = nil
	return c.result, c.err
}

func (a *asyncStage[IN, OUT]) start(c *asyncCall[IN, OUT]) {
	done := make(chan struct{})
	c.done = done
	go func() {
		defer close(done)
		c.result, c.err = a.fn(a.ctx, c.value)
	}()
}

func (a *asyncStage[IN, OUT]) reset() {
	a.unkeyedStage.reset()
	a.started = 0
}

// Recovered calls user code outside the goroutine of a task, and turns a panic in that code into an error.
func Recovered[T any](code func() (T, error)) (_ T, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = slot.Panic{Value: v, Stack: string(debug.Stack())}
		}
	}()
	return code()
}
