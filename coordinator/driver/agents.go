package driver

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// Agents are members without a vote that come and go. What the leader has about them is soft state.

// agentWatch is since when agents were silent, and since when nothing but agents of older builds stands in the way of
// a higher cluster version.
type agentWatch struct {
	heard map[string]time.Time
	held  time.Time // zero: nothing is held up
	// beside has the streams that were on agents, by instance id.
	beside map[string]beside
	// back is since when the leader knows a process of an agent, by node id and incarnation.
	back map[string]time.Time
}

// SilentAgents returns the agents that have been silent for the agent timeout. The leader calls it repeatedly, each time
// with all agents that are members.
func (d *Driver) SilentAgents(now time.Time, members []string) (silent []string) {
	heard := make(map[string]time.Time, len(members))
	for _, id := range members {
		at, known := d.agents.heard[id]
		if !known {
			at = now
		}
		if r := d.reports[id]; r.at.After(at) {
			at = r.at
		}
		heard[id] = at
		if now.Sub(at) >= d.cfg.AgentTimeout {
			silent = append(silent, id)
		}
	}
	d.agents.heard = heard
	return silent
}

// Silence returns how long an agent has been silent.
func (d *Driver) Silence(now time.Time, id string) time.Duration {
	at := d.agents.heard[id]
	if r := d.reports[id]; r.at.After(at) {
		at = r.at
	}
	if at.IsZero() {
		return 0
	}
	return now.Sub(at)
}

// RaiseVersion returns the command that raises the cluster version once every voter supports the new one. Running agents of
// an older build delay it by the agent timeout at most; after the raise they exit.
func (d *Driver) RaiseVersion(now time.Time, view *coordinator.View, voters, agents []string) *internalv1.Command {
	c := view.ClusterVersionDue(voters)
	if c == nil {
		d.agents.held = time.Time{}
		return nil
	}
	if d.agents.held.IsZero() {
		d.agents.held = now
	}
	older := func(id string) bool {
		n := view.NodeRecord(id)
		return n != nil && n.MaxClusterVersion < c.GetSetClusterVersion().Version && !d.silent(now, id)
	}
	if now.Sub(d.agents.held) < d.cfg.AgentTimeout && slices.ContainsFunc(agents, older) {
		return nil
	}
	return c
}

// forgetNodes drops the reports of nodes that are members no more, and what no node has had for long.
func (d *Driver) forgetNodes(now time.Time, view *coordinator.View) {
	maps.DeleteFunc(d.agents.back, func(process string, _ time.Time) bool {
		return !slices.ContainsFunc(view.NodeRecords(), func(n *internalv1.Node) bool { return n.NodeId+n.Incarnation == process })
	})
	maps.DeleteFunc(d.agents.beside, func(_ string, b beside) bool { return now.Sub(b.at) > stayTime })
	for id, r := range d.reports {
		if view.NodeRecord(id) == nil && now.Sub(r.at) >= d.cfg.SessionTimeout {
			delete(d.reports, id)
			delete(d.spread.looked, id)
			delete(d.spread.excess, id)
		}
	}
}

// A program beside an agent has its streams there. While the agent is away they are on other nodes, and they go back
// when it is there again: else every upgrade of the agents would leave all of them with the voters. The nodes that have them
// meanwhile are told whose they are, and tell the next leader.

// beside is the agent that a stream was on last.
type beside struct {
	// name is the agent's: its id may be another one after a restart.
	name string
	// at is when a node had it last, left since when it is elsewhere.
	at, left time.Time
}

// Returns lists the streams of a node that should move back to their agent, which is available again. A client that cannot reach the agent
// stays. Streams whose attempts would end with the move return at a checkpoint instead: see returnToAgents.
func (d *Driver) Returns(now time.Time, view *coordinator.View, node string) (out []*internalv1.StreamMove) {
	n := view.NodeRecord(node)
	if n == nil {
		return nil
	}
	if process := n.NodeId + n.Incarnation; n.Agent && d.agents.back[process].IsZero() {
		d.agents.back[process] = now
	}
	for _, id := range d.reports[node].lately {
		if _, known := d.agents.beside[id]; !known && n.Agent {
			d.agents.beside[id] = beside{name: n.Name, at: now}
		}
	}
	for _, s := range d.reports[node].streams {
		if n.Agent {
			d.agents.beside[s.InstanceId] = beside{name: n.Name, at: now}
			if now.Sub(d.spread.asked[s.InstanceId].at) >= moveTime { // until then its old node may still report it
				delete(d.spread.asked, s.InstanceId)
			}
			continue
		}
		was, known := d.agents.beside[s.InstanceId]
		if !known && s.Agent == "" {
			continue
		}
		if !known {
			was.name = s.Agent
		}
		was.at = now
		if was.left.IsZero() {
			was.left = now
		}
		d.agents.beside[s.InstanceId] = was
		to := d.agentNamed(now, view, was)
		if to != nil && len(out) < maxMoves && d.movable(view, node, s) {
			out = append(out, d.AskToMove(now, s, to))
		}
	}
	return out
}

// Agents returns the streams of a node that belong to an agent, unless the node already reports that itself.
func (d *Driver) Agents(node string) (out []*internalv1.StreamAgent) {
	for _, s := range d.reports[node].streams {
		if was := d.agents.beside[s.InstanceId]; !was.left.IsZero() && was.name != s.Agent {
			out = append(out, &internalv1.StreamAgent{SessionId: s.SessionId, Agent: was.name})
		}
	}
	return out
}

// allBack reports whether the agents of all streams of a job that are elsewhere have been back for the session timeout: in a
// rolling restart of the agents, a region would begin again for each of them.
func (d *Driver) allBack(now time.Time, view *coordinator.View, job string) bool {
	since := time.Time{}
	for _, r := range d.reports {
		for _, s := range r.byJob[job] {
			was, known := d.agents.beside[s.InstanceId]
			if !known || was.left.IsZero() {
				continue
			}
			to := d.agentNamed(now, view, was)
			if to == nil {
				return false
			}
			if at := d.agents.back[to.NodeId+to.Incarnation]; at.After(since) {
				since = at
			}
		}
	}
	return now.Sub(since) >= d.cfg.SessionTimeout
}

// agentNamed finds the agent of a stream, if it was heard of since the stream left it.
func (d *Driver) agentNamed(now time.Time, view *coordinator.View, was beside) *internalv1.Node {
	i := slices.IndexFunc(view.NodeRecords(), func(n *internalv1.Node) bool {
		r := d.reports[n.NodeId]
		return n.Agent && n.Name == was.name && n.ClientAddress != "" && d.fresh(now, n.NodeId) && r.at.After(was.left) && r.incarnation == n.Incarnation && !r.draining
	})
	if i < 0 {
		return nil
	}
	return view.NodeRecords()[i]
}
