package harness

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
)

// longestWait bounds a wait whose tries keep finding something new, as a multiple of the patience.
const longestWait = 3

// Until polls until f returns nil. A slow machine is no failure: the patience starts again whenever f gives a reason that it has not
// given before, such as a higher count. When the patience is over the test ends, with what was awaited and the last reason.
func Until(t testing.TB, what string, f func() error) {
	t.Helper()
	begin := time.Now()
	if err := poll(Patience(), longestWait*Patience(), f); err != nil {
		t.Fatalf("waited %s for %s: %v", time.Since(begin).Round(time.Second), what, err)
	}
}

// Soon is Until for what may also not happen: it gives up after a limit, with
// why the last try was not enough.
func Soon(limit time.Duration, f func() error) error { return poll(limit, limit, f) }

// errStop wraps an error that more waiting cannot heal.
type errStop struct{ error }

// Unwrap returns the error itself.
func (e errStop) Unwrap() error { return e.error }

// Stop makes Until give up at once.
func Stop(format string, args ...any) error { return errStop{fmt.Errorf(format, args...)} }

// poll tries f until it succeeds, has given no new error for the time of patience, or the limit is reached.
func poll(patience, limit time.Duration, f func() error) error {
	begin := time.Now()
	lastNews := begin
	seen := map[string]bool{}
	for {
		polled := time.Now()
		err := f()
		if err == nil {
			return nil
		}
		if stop := (errStop{}); errors.As(err, &stop) {
			return stop.error
		}
		if !seen[err.Error()] {
			seen[err.Error()] = true
			lastNews = time.Now()
		}
		waited := time.Since(begin)
		if waited > limit || time.Since(lastNews) > patience {
			return err
		}
		await.Rest(begin, polled)
	}
}
