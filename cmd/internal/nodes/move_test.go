package nodes

import (
	"net"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func take(t *testing.T, address string) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
}

func TestLeaveTakenPorts_MovesOnlyWhatIsTaken(t *testing.T) {
	c := cluster(t, 3, "serve")
	start(t, c, "n1")
	before := c.Nodes()
	take(t, before[1].PeerAddress)
	take(t, before[2].PeerAddress)
	moves, err := c.LeaveTakenPorts(t.Context(), "n1", "n2")
	require.NoError(t, err)
	again, err := Open(c.Dir())
	require.NoError(t, err)
	now := again.Nodes()
	want := Move{Node: "n2", From: before[1].PeerAddress, To: now[1].PeerAddress}
	if len(moves) != 1 || moves[0] != want || want.From == want.To {
		t.Errorf("the moves are %+v, want only the peer port of n2", moves)
	}
	if now[0] != before[0] || now[2] != before[2] || now[1].ClientAddress != before[1].ClientAddress {
		t.Errorf("the nodes have changed from %+v to %+v", before, now)
	}
}

func TestLeaveTakenPorts_KeepsThePortsThatTheUserChose(t *testing.T) {
	c := cluster(t, 1, "serve")
	require.NoError(t, c.locked(func() error {
		c.nodes[0].FixedPorts = true
		return nil
	}))
	take(t, c.Addresses()[0])
	if moves, err := c.LeaveTakenPorts(t.Context()); len(moves) > 0 || err != nil {
		t.Errorf("a chosen port was moved: %v, %v", moves, err)
	}
	if chosenAtRandom("127.0.0.1:7070") {
		t.Error("the port 7070 of an older cluster counts as chosen at random")
	}
}

func TestLeading_IgnoresADeposedLeader(t *testing.T) {
	views := []*holdfastv1.ClusterServiceDescribeResponse{{NodeId: "a", LeaderId: "a", Term: 1}, nil, {NodeId: "c", Term: 2}}
	if got := leading(views); got != -1 {
		t.Errorf("node %d leads during an election", got)
	}
	views[2].LeaderId = "c"
	if got := leading(views); got != 2 {
		t.Errorf("node %d leads, want the one with the newest term", got)
	}
}
