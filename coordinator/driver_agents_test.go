package coordinator

import (
	"slices"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// startAgent starts a process of an agent.
func (c *crowd) startAgent(id, name, incarnation, before string) {
	c.t.Helper()
	r := registerHost(id, incarnation, before, "filesystem", "rocksdb")
	r.GetRegisterNode().ClientAddress, r.GetRegisterNode().Name, r.GetRegisterNode().Agent = id, name, true
	c.must(r)
	c.incarnations[id] = incarnation
	c.streams[id] = append([]*internalv1.OperatorStream{}, c.streams[id]...)
}

// The streams of an agent stay there, and no others come. Those that leave while it is away return to it, also if it
// has another id then.
func TestAgents_StreamsStayAndReturn(t *testing.T) {
	c := newCrowd(t, 6, asIs)
	c.must(setVersion(6))
	c.startAgent("a1", "pod", "1", "")
	c.streams["a1"], c.streams["n1"] = c.streams["n1"], nil
	c.passMoving(2 * time.Minute)
	if n := len(c.streams["a1"]); n != 6 || c.asked != 0 {
		t.Fatalf("%d of 6 streams are on the agent, %d were asked to go", n, c.asked)
	}
	// The agent ends, and its streams go to a voter.
	c.streams["n1"], c.streams["a1"] = c.streams["a1"], nil
	c.silent["a1"] = true
	for _, s := range c.streams["n1"] {
		s.SessionId += "'"
	}
	c.passMoving(time.Second)
	c.must(&internalv1.Command{Command: &internalv1.Command_ForgetNode{ForgetNode: &internalv1.ForgetNode{NodeId: "a1"}}})
	c.startAgent("a2", "pod", "2", "")
	c.passMoving(time.Minute)
	if n := len(c.streams["a2"]); n != 6 {
		t.Errorf("%d of 6 streams are back: %v", n, c.streams)
	}
	if got := c.m.ClientAddresses(); !slices.Equal(got, []string{"n1", "n2", "n3"}) {
		t.Errorf("programs are told of %v", got)
	}
}

// The leader changes while streams are away from their agent: the next one knows all the same where they belong.
func TestAgents_StreamsReturnAfterAChangeOfTheLeader(t *testing.T) {
	c := newCrowd(t, 6, asIs)
	c.must(setVersion(6))
	c.startAgent("a1", "pod", "1", "")
	c.streams["a1"], c.streams["n1"] = c.streams["n1"], nil
	c.passMoving(time.Minute)
	c.streams["n1"], c.streams["a1"] = c.streams["a1"], nil
	c.silent["a1"] = true
	for _, s := range c.streams["n1"] {
		s.SessionId += "'"
	}
	c.passMoving(time.Second)
	for range 2 {
		c.d = NewDriver(DefaultDriverConfig(), c.now)
		c.passMoving(time.Second)
	}
	c.startAgent("a1", "pod", "2", "1")
	c.silent["a1"] = false
	c.passMoving(time.Minute)
	if n := len(c.streams["a1"]); n != 6 {
		t.Errorf("%d of 6 streams are back: %v", n, c.streams)
	}
}

// Streams may leave their agent because there is no leader: the agent tells the next one that it had them.
func TestAgents_StreamsReturnThatLeftWithoutALeader(t *testing.T) {
	c := newCrowd(t, 3, asIs)
	c.must(setVersion(6))
	c.startAgent("a1", "pod", "1", "")
	report := &internalv1.ReportStreamsRequest{NodeId: "a1", Incarnation: "1"}
	for _, s := range c.streams["n1"] {
		report.LatelyInstanceIds = append(report.LatelyInstanceIds, s.InstanceId)
	}
	c.d.Observe(c.now, report)
	c.d.Returns(c.now, c.m, "a1")
	c.passMoving(time.Minute)
	if n := len(c.streams["a1"]); n != 3 {
		t.Errorf("%d of 3 streams are back: %v", n, c.streams)
	}
}

// An agent counts as silent from when the leader first sees it, and from its newest report.
func TestAgents_Silence(t *testing.T) {
	cfg := DefaultDriverConfig()
	start := time.Unix(0, 0)
	at := func(d time.Duration) time.Time { return start.Add(d) }
	d := NewDriver(cfg, start)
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

// Agents of an older build hold up the cluster version while they are there, and not for ever.
func TestAgents_OlderBuildsHoldNoVersionDown(t *testing.T) {
	l := newLog(t)
	l.must(register("v", 1, MaxVersion))
	l.must(register("old", 1, MaxVersion-1))
	cfg := DefaultDriverConfig()
	start := time.Unix(0, 0)
	d := NewDriver(cfg, start)
	hear := func(now time.Time) { d.Observe(now, &internalv1.ReportStreamsRequest{NodeId: "old"}) }
	raised := func(now time.Time) bool {
		return d.RaiseVersion(now, l.m, []string{"v"}, []string{"old", "unknown"}) != nil
	}
	hear(start)
	if raised(start) {
		t.Error("an agent that is there did not count")
	}
	if now := start.Add(cfg.SessionTimeout); !raised(now) {
		t.Error("an agent that is away holds the version down")
	}
	for now := start; now.Before(start.Add(cfg.AgentTimeout)); now = now.Add(time.Second) {
		if hear(now); raised(now) {
			t.Fatalf("after %s an agent of an older build did not count any more", now.Sub(start))
		}
	}
	now := start.Add(cfg.AgentTimeout)
	if hear(now); !raised(now) {
		t.Errorf("after %s an agent of an older build still holds the version down", cfg.AgentTimeout)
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
