package stateserver

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func TestContact_AStallIsNoLossButEarnsPatience(t *testing.T) {
	c, now := &contact{usual: 3 * time.Second, longest: 15 * time.Second, round: 1500 * time.Millisecond}, time.Unix(1e9, 0)
	for i, step := range []struct {
		after    time.Duration
		answered bool
		timeout  time.Duration
		lost     bool
	}{
		{0, true, 3 * time.Second, false},
		{5 * time.Second, false, 3 * time.Second, false}, // the node itself was stalled
		{time.Second, true, 6 * time.Second, false},
		{7 * time.Second, true, 12 * time.Second, false},
		{13 * time.Second, true, 15 * time.Second, false},
		{raisedFor, true, 3 * time.Second, false}, // an outage of this length says nothing about stalls
		{time.Second, false, 3 * time.Second, false},
		{time.Second, false, 3 * time.Second, false},
		{time.Second, false, 3 * time.Second, true},
	} {
		now = now.Add(step.after)
		began := c.note(now, step.answered)
		if timeout, lost := c.state(now); timeout != step.timeout || lost != step.lost || began != step.lost {
			t.Errorf("step %d: the timeout is %s and the contact is lost: %t (newly: %t), want %s and %t", i, timeout, lost, began, step.timeout, step.lost)
		}
	}
}

func TestServerProbe_NeedsAProcessThatRuns(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	try := func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		return testServer(ctx, &connector.Env{}, l.Addr().String())
	}
	if try(50*time.Millisecond) == nil {
		t.Error("the probe succeeds although only the kernel has accepted the connection")
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Read(make([]byte, 1))
			conn.Close()
		}
	}()
	if err := try(time.Minute); err != nil {
		t.Errorf("the probe of a server that runs fails: %v", err)
	}
}
