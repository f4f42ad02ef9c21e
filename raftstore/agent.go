package raftstore

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// An agent is a non-voting member that may join and leave freely. It does not count towards majorities, and the cluster does not
// depend on an agent's data directory.

// agentList is what an agent sends in place of the list of initial members.
const agentList = "agent"

// agentPatience is how long an agent waits before it considers the leader gone, and agentBeat is the interval between two
// heartbeats to an agent. Both are measured in heartbeat timeouts. Both can be long because agents never stand for election. With
// hundreds of agents, frequent heartbeats would be the main cost of having agents.
const agentPatience, agentBeat = 10, 2

// checkRole refuses to start an agent on a voter's data directory, or a voter on an agent's.
func checkRole(path string, rec identityRecord, cfg Config) error {
	switch {
	case rec.ClusterID == "" || rec.Agent == cfg.Agent:
		return nil
	case rec.Agent:
		return fmt.Errorf("%w: %s is the data directory of an agent, which is never a voter: start it with --agent, or give this node "+
			"another directory", ErrRole, path)
	}
	return fmt.Errorf("%w: %s is the data directory of a node that may have a vote: start it without --agent, or give the agent a directory of its own", ErrRole, path)
}

// IsAgent reports whether this node is an agent, which never votes.
func (n *Node) IsAgent() bool { return n.cfg.Agent }

// isAgent reports whether a node was started as an agent.
func (h hello) isAgent() bool { return h.List == agentList }

// DialMember opens an rpc connection to the member that answers at a peer address. It is for an agent that is not a member yet.
//
// # Errors
//
// It returns ErrPeerUnreachable, ErrWrongCluster, or ErrNotMember if the node at the address belongs to no cluster.
func (n *Node) DialMember(ctx context.Context, address string) (net.Conn, error) {
	h, err := n.port.askHello(ctx, "", address)
	if err != nil {
		return nil, asUnreachable(err)
	}
	switch own := n.ClusterID(); {
	case h.NodeID == n.ID():
		return nil, fmt.Errorf("%w: the address to join is this agent's own address", ErrWrongNode)
	case h.ClusterID == "":
		return nil, fmt.Errorf("%w: the node at that address is %s, which belongs to no cluster yet", ErrNotMember, h.Name)
	case own != "" && own != h.ClusterID:
		return nil, fmt.Errorf("%w: %s answers there and belongs to cluster %s, but the data directory %s belongs to cluster %s: an agent needs an empty data directory to change its cluster",
			ErrWrongCluster, h.Name, h.ClusterID, n.dir.path, own)
	}
	conn, _, err := n.port.dialFor(ctx, h.ClusterID, kindRPC, h.NodeID, address)
	return conn, err
}

// AddAgent adds an agent to the cluster as a non-voter. If a member with the same name or address no longer answers, that member is
// removed first, because an agent may start with an empty data directory each time. The parameter `names` maps the ids of members
// to their registered names. AddAgent must be called on the leader.
//
// # Errors
//
// It returns the errors of AddMember, and ErrNameTaken if a running member or a voter has the name, the address or the id.
func (n *Node) AddAgent(ctx context.Context, id, name, address string, names func(id string) string) error {
	for _, m := range n.Members() {
		if known := names(m.ID); known != "" {
			m.Name = known
		}
		if m.ID == id && m.Address == address || m.ID != id && m.Name != name && m.Address != address {
			continue
		}
		switch {
		case m.Voter:
			return fmt.Errorf("%w: member %s at %s is a voter: give the agent %s a name, an address and a data directory of its own", ErrNameTaken, m.Name, m.Address, name)
		case n.lookFor(ctx, m.ID, m.Address) == nil:
			return fmt.Errorf("%w: an agent named %s already runs at %s: give each agent a name and a data directory of its own", ErrNameTaken, m.Name, m.Address)
		case m.ID == id:
			continue // it has moved
		}
		if err := n.RemoveMember(ctx, m.ID); err != nil && !errors.Is(err, ErrUnknownMember) {
			return err
		}
		n.logger.Info("an agent was replaced by one of its name or address", "name", m.Name, "node", m.ID, "by", id)
	}
	return n.AddMember(ctx, id, address, false)
}

// forgetStrangers drops this node's data about former members, which accumulates as agents join and leave.
func (n *Node) forgetStrangers() {
	if _, member := n.member(n.ID()); !member {
		return // this node does not know the members yet
	}
	listed := map[string]bool{}
	for _, s := range n.servers() {
		listed[string(s.ID)] = true
	}
	n.self.forgetNames(listed)
	n.port.book.forget(listed)
	n.transport.forget(listed)
}

// Strangers counts the non-members for which this node still holds resources. It is for tests.
func (n *Node) Strangers() int {
	strangers := map[string]bool{}
	note := func(id string) {
		if _, ok := n.member(id); !ok {
			strangers[id] = true
		}
	}
	for id := range n.self.allNames() {
		note(id)
	}
	n.port.book.each(note)
	n.transport.each(note)
	return len(strangers)
}
