// Package backoff spaces out the tries of a call that keeps failing. Each delay is about twice as long as the one before, up to a limit.
// Delays are random, so that callers who have failed together do not try again together.
package backoff

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// mostDoublings is how often the shortest time.Duration can double.
const mostDoublings = 63

// Delay returns how long to wait after a failure, given the number of consecutive failures before that one. The result lies between
// half and all of the nominal delay, which starts at `first` and doubles up to `most`.
func Delay(first, most time.Duration, earlierFailures int) time.Duration {
	b := New(first, most)
	for range min(earlierFailures, mostDoublings) {
		b.Next()
	}
	return b.Next()
}

// Sleep waits for the given delay. If ctx ends first, Sleep returns ctx.Err().
func Sleep(ctx context.Context, delay time.Duration) error {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

// Backoff counts the consecutive failures of one call. It is not safe for concurrent use.
type Backoff struct{ delays backoff.ExponentialBackOff }

// New returns a Backoff whose nominal delay starts at `first` and doubles up to `most`.
func New(first, most time.Duration) *Backoff {
	// The library varies a delay in both directions. Three quarters, plus or minus a third of that, is between half and all.
	return &Backoff{backoff.ExponentialBackOff{
		InitialInterval: min(first, most) / 4 * 3, MaxInterval: most / 4 * 3, RandomizationFactor: 1.0 / 3, Multiplier: 2,
	}}
}

// Next counts a failure, and returns the delay before the next try.
func (b *Backoff) Next() time.Duration { return b.delays.NextBackOff() }

// Wait counts a failure, and sleeps until the next try. If ctx ends first, Wait returns ctx.Err().
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset forgets the failures.
func (b *Backoff) Reset() { b.delays.Reset() }
