package scenario

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// AgentKills has a job whose program knows one agent and nobody else. Its state is on that agent. The agent is killed, and
// the job continues elsewhere from its newest checkpoint; so it does when the leader is killed. Every record counts exactly
// once, and at the end no agent is left.
func AgentKills(t *testing.T, c *harness.Cluster, h Hosted) {
	agent := c.MustAddAgent()
	feed := harness.NewFeed(t, 1, 200)
	stop := feed.Flow(20, traffic)
	cfg := feed.Operator("counter")
	cfg.CheckpointMs, cfg.StateBackend, cfg.Incremental = 100, h.Backend, h.Incremental
	cfg.Directory = c.CheckpointDir("counter")
	harness.StartOperator(t, cfg, []string{c.Node(agent).ClientAddress})
	c.WaitStatus("counter", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	before := c.MustDescribe("counter").Subtasks[0]
	if host := c.NodeIndex(before.NodeId); host != agent {
		t.Errorf("the state of a program beside %s is on %s", c.Node(agent).Name, c.Node(host).Name)
	}
	old := c.Leader()
	c.Kill(old.Index)
	c.WaitForNewLeader(old)
	c.Start(old.Index)
	c.WaitCaughtUp(old.Index)
	if st := c.MustDescribe("counter").Subtasks[0]; st.Attempt != before.Attempt {
		t.Errorf("attempt %d ended with the leader, which is another node than its host", before.Attempt)
	}
	c.WaitCheckpoint("counter", 0)
	c.Kill(agent)
	waitAttempt(c, "counter", before.Attempt)
	after := c.MustDescribe("counter").Subtasks[0]
	if after.RestoredCheckpoint == 0 || c.NodeIndex(after.NodeId) == agent {
		t.Errorf("after the agent was killed: %v", after)
	}
	stop()
	t.Logf("%d records counted exactly once", harness.Sum(feed.CheckFinal(c, "counter", nil)))
	c.Start(agent)
	c.WaitAgent(agent)
	c.VerifyReplicas()
	c.Stop(agent)
	c.WaitMembers(c.Size() - 1)
}
