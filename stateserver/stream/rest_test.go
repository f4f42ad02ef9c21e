package stream

import (
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestRest_LastsWhileCheckpointsRepeatThemselves(t *testing.T) {
	x, now := &session{s: &Service{sessions: NewSessions()}}, time.Now()
	restsAfter := func(offset int64) bool {
		now = now.Add(restAfter)
		x.noteSnapshot([]*holdfastv1.Position{{NextOffset: offset}}, nil)
		x.hold.rest.noteCompleted(now)
		return x.hold.rest.report(now)
	}
	for i := 1; i <= restCheckpoints; i++ {
		if got := restsAfter(7); got != (i == restCheckpoints) {
			t.Fatalf("after %d checkpoints the attempt rests: %v", i, got)
		}
	}
	if restsAfter(8) || len(x.s.sessions.Changed) == 0 {
		t.Error("the source has moved, and the leader is not told at once")
	}
}
