package backoff

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestBackoff_DoublesUpToItsLimit(t *testing.T) {
	b := New(100*time.Millisecond, time.Second)
	for range 2 {
		nominal := 100 * time.Millisecond
		seen := map[time.Duration]bool{}
		for failures := range 200 {
			delay := b.Next()
			if delay < nominal/2 || delay > nominal {
				t.Fatalf("after %d failures the delay is %s, want between half and all of %s", failures, delay, nominal)
			}
			seen[delay] = true
			nominal = min(2*nominal, time.Second)
		}
		if len(seen) < 100 {
			t.Errorf("only %d of 200 delays differ", len(seen))
		}
		b.Reset()
	}
}

func TestDelay_FollowsTheFailures(t *testing.T) {
	for failures, nominal := range map[int]time.Duration{0: time.Second, 3: 8 * time.Second, 1 << 30: time.Minute} {
		if delay := Delay(time.Second, time.Minute, failures); delay < nominal/2 || delay > nominal {
			t.Errorf("after %d failures the delay is %s, want between half and all of %s", failures, delay, nominal)
		}
	}
}

func TestBackoff_WaitEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := New(time.Hour, time.Hour).Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
