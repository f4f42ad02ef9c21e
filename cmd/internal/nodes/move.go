package nodes

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// Move records that a node got another address.
type Move struct{ Node, From, To string }

// String returns a sentence for the user.
func (m Move) String() string {
	return fmt.Sprintf("another program is using %s, so %s listens on %s from now on", m.From, m.Node, m.To)
}

// LeaveTakenPorts gives the named nodes, or all nodes if none is named, a free port for each of their ports that another program
// has taken. It skips running nodes, and ports that the user chose. The nodes keep their data, and find each other again.
func (c *Cluster) LeaveTakenPorts(ctx context.Context, names ...string) ([]Move, error) {
	var moves []Move
	err := c.locked(func() error {
		var taken []*string
		var owners []string
		for i := range c.nodes {
			n := &c.nodes[i]
			if n.Running() || n.FixedPorts || len(names) > 0 && !n.Named(names) {
				continue
			}
			if err := procs.WaitGone(n.Pid, n.DataDir(), stopGrace); err != nil { // a node that has just died may still hold its ports
				return err
			}
			for _, address := range []*string{&n.ClientAddress, &n.PeerAddress} {
				if chosenAtRandom(*address) && !isFree(*address) {
					taken = append(taken, address)
					owners = append(owners, n.Name)
				}
			}
		}
		if len(taken) == 0 {
			return nil
		}
		if err := c.refuseCopy(ctx); err != nil {
			return err
		}
		for i, address := range taken {
			to, err := c.unusedAddress()
			if err != nil {
				return exit.Errorf(exit.Refused, "%w", err)
			}
			moves = append(moves, Move{Node: owners[i], From: *address, To: to})
			*address = to
		}
		return nil
	})
	return moves, err
}

// chosenAtRandom reports whether an address can be one of freeAddresses. Releases up to 0.5.0 did not record Node.FixedPorts.
func chosenAtRandom(address string) bool {
	a, err := netip.ParseAddrPort(address)
	return err == nil && a.Port() >= portFrom && a.Port() < portUntil
}

func isFree(address string) bool {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	_ = l.Close() // only tried
	return true
}

// unusedAddress returns a free address that no node of the cluster has, whether or not that node is running.
func (c *Cluster) unusedAddress() (string, error) {
	for {
		address, err := FreeAddress()
		if err != nil || !slices.ContainsFunc(c.nodes, func(n Node) bool { return n.ClientAddress == address || n.PeerAddress == address }) {
			return address, err
		}
	}
}

// refuseCopy returns an error if a node of this cluster is running from another copy of the directory. On other ports, the nodes
// of this copy would still contact those nodes, and Raft would see each member twice. A single node contacts nobody.
func (c *Cluster) refuseCopy(ctx context.Context) error {
	if len(c.nodes) == 1 {
		return nil
	}
	stopped := slices.DeleteFunc(slices.Clone(c.nodes), func(n Node) bool { return n.Running() || isFree(n.ClientAddress) })
	views, err := c.views(ctx, stopped)
	if err != nil {
		return err
	}
	for i, n := range stopped {
		if id := views[i].GetNodeId(); id != "" && id == n.daemonFile().NodeID {
			return exit.Errorf(exit.Refused, "node %s is already running at %s, from another copy of %s; stop that cluster first, because two copies must never run together",
				n.Name, n.ClientAddress, c.dir)
		}
	}
	return nil
}
