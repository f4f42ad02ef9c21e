package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// AsyncOptions limits the calls that [MapAsync] makes. A zero field selects its default.
type AsyncOptions struct {
	// Capacity is how many calls of a subtask may be in flight at once. The default is 100.
	Capacity int
	// Timeout limits the total time that the calls for one value may take, including retries. The default is one minute.
	Timeout time.Duration
	// Retries is the maximum number of times that a failed call is retried. By default, calls are not retried.
	Retries int
	// Backoff is the pause before the first retry. The pause doubles with each further retry. The default is 100 ms.
	Backoff time.Duration
	// RetryIf, if set, limits retries to the errors for which it returns true.
	RetryIf func(error) bool
}

// MapAsync is like [Map] for a function that waits for another system. It calls fn for many values concurrently, and emits the
// results in the order of the values. After an error or a timeout, the record counts as failed: see [RecordErrorAction]. After a
// restart, fn is called again for the values since the last checkpoint.
//
// fn cannot use state, and should return when the context passed to fn ends. On a keyed stream, all values of a key go to the same
// subtask, which helps [Cached]. The operator starts a new chain, so IN must be a type that can be sent between subtasks: see
// [DataStream.Returns].
func MapAsync[IN, OUT any](s Stream[IN], uid string, fn func(context.Context, IN) (OUT, error), o AsyncOptions) *DataStream[OUT] {
	if fn == nil || o.Capacity < 0 || o.Timeout < 0 || o.Retries < 0 || o.Backoff < 0 {
		s.input().DataStream().Graph.Problem(fmt.Errorf("operator %q needs a function, and the values in its AsyncOptions must not be negative", uid))
	}
	timeout := cmp.Or(o.Timeout, time.Minute)
	return &DataStream[OUT]{chain.Async(heldInput(s.input(), uid), uid, cmp.Or(o.Capacity, 100), func(ctx context.Context, v IN) (OUT, error) {
		return within(ctx, timeout, func(ctx context.Context) (OUT, error) {
			return retrying(ctx, o, func() (OUT, error) { return fn(ctx, v) })
		})
	})}
}

// `within` runs `call` and returns its result. After the timeout, `within` returns an error, even if `call` ignores its context.
func within[T any](ctx context.Context, timeout time.Duration, call func(context.Context) (T, error)) (none T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = chain.Recovered(func() (T, error) { return call(ctx) })
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, fmt.Errorf("the call did not return within its timeout of %s: %w", timeout, ctx.Err())
	}
}

// `retrying` runs `call` and retries failures as o specifies. It returns the last error if the next try would start after the
// deadline of ctx.
func retrying[T any](ctx context.Context, o AsyncOptions, call func() (T, error)) (T, error) {
	deadline, _ := ctx.Deadline()
	for pause, left := cmp.Or(o.Backoff, 100*time.Millisecond), o.Retries; ; pause, left = 2*pause, left-1 {
		result, err := call()
		if err == nil || left == 0 || pause >= time.Until(deadline) || o.RetryIf != nil && !o.RetryIf(err) {
			return result, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return result, err
		}
	}
}
