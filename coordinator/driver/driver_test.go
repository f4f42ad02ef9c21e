package driver

import (
	"slices"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// A periodic checkpoint gives way to who was refused, for a second behind the one that
// was pending, and never for longer.
func TestYields(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(1000, 0).Add(time.Duration(ms) * time.Millisecond) }
	x := &jobTimers{yieldAfter: 7}
	for _, c := range []struct {
		ms   int
		next uint64
		want bool
	}{{0, 7, false}, {10, 8, true}, {1009, 8, true}, {1010, 8, false}, {1500, 8, false}, {20, 9, false}} {
		if got := x.yields(at(c.ms), &internalv1.Job{NextCheckpointId: c.next}); got != c.want {
			t.Errorf("at %d ms with %d next: %v", c.ms, c.next, got)
		}
	}
	if (&jobTimers{}).yields(at(0), &internalv1.Job{NextCheckpointId: 1}) {
		t.Error("gives way to nobody")
	}
}

// An agent counts as silent from when the leader first sees it, and from its newest report.
func TestAgents_Silence(t *testing.T) {
	cfg := DefaultConfig()
	start := time.Unix(0, 0)
	at := func(d time.Duration) time.Time { return start.Add(d) }
	d := New(cfg, start)
	if got := d.SilentAgents(at(time.Hour), []string{"a", "b"}); got != nil {
		t.Errorf("at once: %v", got)
	}
	d.Observe(at(time.Hour+cfg.AgentTimeout/2), &internalv1.ReportStreamsRequest{NodeId: "a"})
	if got := d.SilentAgents(at(time.Hour+cfg.AgentTimeout), []string{"a", "b"}); !slices.Equal(got, []string{"b"}) {
		t.Errorf("%v are silent, want b", got)
	}
	if got := d.Silence(at(time.Hour+cfg.AgentTimeout), "a"); got != cfg.AgentTimeout/2 {
		t.Errorf("a was silent for %s", got)
	}
	if got := d.SilentAgents(at(2*time.Hour), []string{"a"}); !slices.Equal(got, []string{"a"}) || len(d.agents.heard) != 1 {
		t.Errorf("%v are silent, and %d are remembered", got, len(d.agents.heard))
	}
}

// Output is published by the agent that has the subtask, and else by nodes with a vote.
func TestAgents_PublishWhatTheyHost(t *testing.T) {
	nodes := []*internalv1.Node{{NodeId: "a1", Agent: true}, {NodeId: "n1"}, {NodeId: "n2"}, {NodeId: "a2", Agent: true}}
	load := map[string]int{"n1": 5, "n2": 4}
	for host, want := range map[string]string{"a2": "a2", "": "n2", "gone": "n2"} {
		if got := choosePublisher(nodes, load, host).NodeId; got != want {
			t.Errorf("of a subtask on %q publishes %s, want %s", host, got, want)
		}
	}
	if got := choosePublisher([]*internalv1.Node{nodes[0]}, load, ""); got != nodes[0] {
		t.Errorf("with agents alone publishes %v", got)
	}
}
