package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestMembership_AddNodes(t *testing.T) {
	scenario.AddNodes(t, harness.InProcess(t, harness.Options{}))
}

func TestMembership_RemoveFollower(t *testing.T) {
	scenario.RemoveFollower(t, harness.InProcess(t, harness.Options{}))
}

func TestMembership_RemoveLeader(t *testing.T) {
	scenario.RemoveLeader(t, harness.InProcess(t, harness.Options{}))
}

func TestMembership_ReplaceNode(t *testing.T) {
	scenario.ReplaceNode(t, harness.InProcess(t, harness.Options{}))
}

func TestMembership_TransferLeadership(t *testing.T) {
	scenario.TransferLeadership(t, harness.InProcess(t, harness.Options{}), 5)
}

// A minority that stays away after everything was killed keeps nobody from
// coming back: the others know their cluster from their own disks.
func TestAllNodesKilled_MajorityComesBackAlone(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	f := harness.StartFlusher(c, harness.FlusherConfig{CheckpointMs: 50})
	f.WaitAcked(20)
	c.KillAll()
	c.Start(0)
	c.Start(1)
	c.Leader()
	f.WaitAcked(20)
	f.Check()
}
