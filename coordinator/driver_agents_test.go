package coordinator_test

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// startAgent starts a process of an agent.
func (c *crowd) startAgent(id, name, incarnation, before string) {
	c.T.Helper()
	r := coordinator.RegisterHost(id, incarnation, before, "filesystem", "rocksdb")
	r.GetRegisterNode().ClientAddress, r.GetRegisterNode().Name, r.GetRegisterNode().Agent = id, name, true
	c.Must(r)
	c.incarnations[id] = incarnation
	c.streams[id] = append([]*internalv1.OperatorStream{}, c.streams[id]...)
}

// The streams of an agent stay there, and no others come. Those that leave while it is away return to it, also if it
// has another id then.
func TestAgents_StreamsStayAndReturn(t *testing.T) {
	c := newCrowd(t, 6, asIs)
	c.Must(coordinator.SetVersion(6))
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
	c.Must(&internalv1.Command{Command: &internalv1.Command_ForgetNode{ForgetNode: &internalv1.ForgetNode{NodeId: "a1"}}})
	c.startAgent("a2", "pod", "2", "")
	c.passMoving(time.Minute)
	if n := len(c.streams["a2"]); n != 6 {
		t.Errorf("%d of 6 streams are back: %v", n, c.streams)
	}
	if got := c.M.ClientAddresses(); !slices.Equal(got, []string{"n1", "n2", "n3"}) {
		t.Errorf("programs are told of %v", got)
	}
}

// The leader changes while streams are away from their agent: the next one knows all the same where they belong.
func TestAgents_StreamsReturnAfterAChangeOfTheLeader(t *testing.T) {
	c := newCrowd(t, 6, asIs)
	c.Must(coordinator.SetVersion(6))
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
		c.d = driver.New(driver.DefaultConfig(), c.now)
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
	c.Must(coordinator.SetVersion(6))
	c.startAgent("a1", "pod", "1", "")
	report := &internalv1.ReportStreamsRequest{NodeId: "a1", Incarnation: "1"}
	for _, s := range c.streams["n1"] {
		report.LatelyInstanceIds = append(report.LatelyInstanceIds, s.InstanceId)
	}
	c.d.Observe(c.now, report)
	c.d.Returns(c.now, c.M.View, "a1")
	c.passMoving(time.Minute)
	if n := len(c.streams["a1"]); n != 3 {
		t.Errorf("%d of 3 streams are back: %v", n, c.streams)
	}
}

// Agents of an older build hold up the cluster version while they are there, and not for ever.
func TestAgents_OlderBuildsHoldNoVersionDown(t *testing.T) {
	l := coordinator.NewLog(t)
	l.Must(coordinator.Register("v", 1, coordinator.MaxVersion))
	l.Must(coordinator.Register("old", 1, coordinator.MaxVersion-1))
	cfg := driver.DefaultConfig()
	start := time.Unix(0, 0)
	d := driver.New(cfg, start)
	hear := func(now time.Time) { d.Observe(now, &internalv1.ReportStreamsRequest{NodeId: "old"}) }
	raised := func(now time.Time) bool {
		return d.RaiseVersion(now, l.M.View, []string{"v"}, []string{"old", "unknown"}) != nil
	}
	hear(start)
	if raised(start) {
		t.Error("an agent that is there did not count")
	}
	if now := start.Add(cfg.SessionTimeout); !raised(now) {
		t.Error("an agent that is away holds the version down")
	}
	for now := start; now.Before(start.Add(cfg.AgentTimeout)); now = now.Add(time.Second) {
		hear(now)
		if raised(now) {
			t.Fatalf("after %s an agent of an older build did not count any more", now.Sub(start))
		}
	}
	now := start.Add(cfg.AgentTimeout)
	hear(now)
	if !raised(now) {
		t.Errorf("after %s an agent of an older build still holds the version down", cfg.AgentTimeout)
	}
}
