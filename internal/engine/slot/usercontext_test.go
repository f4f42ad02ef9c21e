package slot

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A function that waits for its context returns when the attempt ends. What it then does is neither a result nor a failure.
func TestContext_EndsWithTheAttempt(t *testing.T) {
	ends := map[string]func(*rig, *faketest.Stream){
		"revoked": func(_ *rig, s *faketest.Stream) { s.Revoke(5) },
		"stopped": func(r *rig, _ *faketest.Stream) { r.cancel() },
	}
	for name, end := range ends {
		for outcome, err := range map[string]error{"fails": errTest, "carries on": nil} {
			t.Run(name+" and "+outcome, func(t *testing.T) {
				waiting := make(chan struct{})
				r, s := runningWith(t, testAssign(), func(r *rig) {
					r.hooks["a"] = func() error {
						ctx := r.rt.Context()
						close(waiting)
						<-ctx.Done()
						return err
					}
				})
				r.deliver(100, "a")
				s.Absent(s.Get())
				r.receive("the function", waiting)
				end(r, s)
				r.receive("Close of the task", r.closed)
				if name == "revoked" {
					s.Quiet(20 * time.Millisecond)
					r.cancel()
				}
				r.wait()
				if r.output() != "" || r.slot.lastFailed != nil {
					t.Errorf("output %q and failure %v, want neither", r.output(), r.slot.lastFailed)
				}
			})
		}
	}
}

func TestContext_OutlivesABrokenStream(t *testing.T) {
	r, s := runningWith(t, testAssign(), func(r *rig) {
		r.hooks["a"] = func() error { return r.rt.Context().Err() }
	})
	r.countFirst(s)
	s.Break()
	r.host.AcceptWelcome().Resume(&holdfastv1.Resume{Attempt: 5, FencingToken: 6})
	r.deliver(101, "a")
	r.awaitOutput("a=1\na=2\n")
}
