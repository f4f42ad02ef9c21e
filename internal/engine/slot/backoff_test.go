package slot

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/grpccodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule 3.5: an acknowledgement ends a row of failures, so that nodes that are
// restarted one after the other, faster than the heartbeats, are no outage.
func TestRule3_5_FlushAckEndsARowOfFailures(t *testing.T) {
	s := newSession(Config{}, "slot", newInbox(), slog.New(slog.DiscardHandler))
	s.hold(5, 7, false)
	s.failures = 9
	r := &reader{session: s, welcomed: true}
	ack := func(token uint64) {
		m := &holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_FlushAck{FlushAck: &holdfastv1.FlushAck{FencingToken: token, ThroughSeq: 1}}}
		if _, err := r.handle(t.Context(), &grpccodec.Borrowed{HostMessage: m}); err != nil {
			t.Fatal(err)
		}
	}
	ack(6)
	if s.failures != 9 {
		t.Error("an acknowledgement of another token counts")
	}
	ack(7)
	if s.failures != 0 {
		t.Errorf("%d failures after an acknowledgement", s.failures)
	}
}

func TestSession_WarnsOfAFailureButNotOfAMove(t *testing.T) {
	var log strings.Builder
	s := newSession(Config{}, "slot", newInbox(), slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})))
	s.failures = 1
	s.logFailure("a:1", goAway{"b:1"})
	if log.Len() > 0 {
		t.Errorf("a second move logs %s", log.String())
	}
	s.logFailure("b:1", errors.New("connection refused"))
	if !strings.Contains(log.String(), "connection refused") {
		t.Errorf("a failure after the move logs %q", log.String())
	}
}
