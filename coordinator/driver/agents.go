package driver

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// Agents are non-voting members that join and leave freely. The leader keeps only soft state about them.

// agentWatch tracks how long each agent has been silent. It also tracks how long outdated agents have been the only obstacle to
// raising the cluster version.
type agentWatch struct {
	heard map[string]time.Time
	held  time.Time // zero: nothing is held up
	// `beside` holds the streams that were connected to agents, keyed by instance id.
	beside map[string]beside
	// `back` records when the leader first saw each agent process, keyed by node id and incarnation.
	back map[string]time.Time
}

// SilentAgents returns the agents that have been silent for the agent timeout. The leader calls it repeatedly, and each time passes
// all agents that are cluster members.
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

// RaiseVersion returns the command that raises the cluster version once every voter supports the new one. Running agents of an
// older build delay the command by at most the agent timeout, and exit once the version is raised.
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

// forgetNodes drops the reports of nodes that have left the cluster, and the entries of streams that no node has reported for a
// long time.
func (d *Driver) forgetNodes(now time.Time, view *coordinator.View) {
	maps.DeleteFunc(d.agents.back, func(process string, _ time.Time) bool {
		return !slices.ContainsFunc(view.NodeRecords(), func(n *internalv1.Node) bool { return n.NodeId+n.Incarnation == process })
	})
	maps.DeleteFunc(d.agents.beside, func(_ string, b beside) bool { return now.Sub(b.at) > stayTime })
	for id, r := range d.reports {
		if view.NodeRecord(id) == nil && now.Sub(r.at) >= d.cfg.SessionTimeout {
			delete(d.reports, id)
			delete(d.silence.ports, id)
			delete(d.spread.looked, id)
			delete(d.spread.excess, id)
		}
	}
}

// A program that runs next to an agent connects the program's streams to that agent. While the agent is down, the streams use other
// nodes, and they move back when the agent returns. Otherwise every upgrade of the agents would leave all streams on the voters. A
// node that hosts a stream temporarily learns which agent the stream belongs to, and reports that agent to the next leader.

// A beside value records the agent that last hosted a stream.
type beside struct {
	// `name` is the agent's name. Unlike the name, the agent's id may change when the agent restarts.
	name string
	// `at` is when any node last reported the stream. `left` is when the stream left its agent.
	at, left time.Time
}

// Returns lists the streams on a node that should move back to their agent because the agent is available again. A client that
// cannot reach the agent stays on its current node. If the move would end a stream's attempt, the stream returns at a checkpoint
// instead (see returnToAgents).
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
			if now.Sub(d.spread.asked[s.InstanceId].at) >= moveTime { // until moveTime has passed, the stream's old node may still report the stream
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

// Agents returns the streams on a node that belong to an agent. It omits streams for which the node already reports the agent.
func (d *Driver) Agents(node string) (out []*internalv1.StreamAgent) {
	for _, s := range d.reports[node].streams {
		if was := d.agents.beside[s.InstanceId]; !was.left.IsZero() && was.name != s.Agent {
			out = append(out, &internalv1.StreamAgent{SessionId: s.SessionId, Agent: was.name})
		}
	}
	return out
}

// allBack considers the agents that a job's streams had to leave. It reports whether all of these agents have been available again
// for at least the session timeout. Without this wait, a rolling restart of the agents would restart a region once for each agent.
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

// agentNamed returns the agent whose name is `was.name`, provided that the agent is available and has sent a report since the
// stream left. Otherwise the result is nil.
func (d *Driver) agentNamed(now time.Time, view *coordinator.View, was beside) *internalv1.Node {
	i := slices.IndexFunc(view.NodeRecords(), func(n *internalv1.Node) bool {
		r := d.reports[n.NodeId]
		return n.Agent && n.Name == was.name && n.ClientAddress != "" && d.fresh(now, n.NodeId) && r.at.After(was.left) && r.incarnation == n.Incarnation && !r.draining &&
			!d.isSick(n.NodeId)
	})
	if i < 0 {
		return nil
	}
	return view.NodeRecords()[i]
}
