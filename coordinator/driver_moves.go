package coordinator

import (
	"slices"
	"strings"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// movesEvery is the least time between two looks at the streams of a node, and maxMoves how many are asked to go at a
	// time, so that their new hosts are not asked for all states at once.
	movesEvery = 500 * time.Millisecond
	maxMoves   = 16
	// moveTime is how long a stream that was asked counts as gone. One that is not where it should go later could not reach
	// that node, and is left alone for stayTime, or until the nodes change.
	moveTime = 5 * time.Second
	stayTime = 10 * time.Minute
	// afterCheckpoint is when an attempt that ends with its stream may be moved: little is processed again.
	afterCheckpoint = time.Second
	// restartSlack is how many more streams a node may have than another one before an attempt is ended only to spread its output.
	restartSlack = 8
)

// asked is a stream, by its slot, that was asked to go to another node.
type asked struct {
	at time.Time
	to string
}

// spread is what the driver remembers of moves.
type spread struct {
	asked  map[string]asked     // by instance id
	looked map[string]time.Time // by node
	// hosts are the processes that streams may go to, unchanged since then.
	hosts string
	since time.Time
}

// Moves returns streams of a node that should be on other nodes, so that each has about as many that run a subtask, and
// about as many standbys. It waits until the same nodes have been there for the session timeout: in a rolling restart
// streams would move again and again.
func (d *Driver) Moves(now time.Time, m *Machine, node string) (out []*internalv1.StreamMove) {
	hosts := d.settledHosts(now, m)
	if !slices.ContainsFunc(hosts, func(n *internalv1.Node) bool { return n.NodeId == node }) || now.Sub(d.spread.looked[node]) < movesEvery {
		return nil
	}
	d.spread.looked[node] = now
	running, standby := d.loads(now, m, hosts)
	for _, s := range d.reports[node].streams {
		load := standby
		if _, holds := m.bySession[s.SessionId]; holds {
			load = running
		}
		to := leastLoaded(hosts, load)
		allowed := slack(load, len(hosts))
		if id, holds := m.bySession[s.SessionId]; holds && !resumable(m.bySubtask[id]) && !onHost(m.bySubtask[id].job) {
			allowed = max(allowed, restartSlack)
		}
		if load[node]-load[to.NodeId] <= allowed || !d.movable(now, m, node, s, false) {
			continue
		}
		load[node]--
		load[to.NodeId]++
		d.spread.asked[s.InstanceId] = asked{now, to.NodeId}
		out = append(out, &internalv1.StreamMove{SessionId: s.SessionId, Address: to.ClientAddress})
		if len(out) == maxMoves {
			break
		}
	}
	return out
}

// settledHosts lists the nodes that streams may go to; none while they have changed lately. The streams of agents stay: who
// connects to one wants its state there.
func (d *Driver) settledHosts(now time.Time, m *Machine) []*internalv1.Node {
	hosts := slices.DeleteFunc(d.publisherNodes(now, m), func(n *internalv1.Node) bool {
		return n.Agent || d.reports[n.NodeId].draining || n.ClientAddress == ""
	})
	var names strings.Builder
	for _, n := range hosts {
		names.WriteString(n.NodeId + " " + n.Incarnation + "\n")
	}
	if names.String() != d.spread.hosts {
		d.spread.hosts, d.spread.since = names.String(), now
		clear(d.spread.asked)
	}
	if now.Sub(d.spread.since) < d.cfg.SessionTimeout {
		return nil
	}
	return hosts
}

// loads counts the streams of each node that run a subtask, and those that do not, as if those that were just asked to
// go had gone.
func (d *Driver) loads(now time.Time, m *Machine, hosts []*internalv1.Node) (running, standby map[string]int) {
	for id, a := range d.spread.asked {
		if now.Sub(a.at) > stayTime {
			delete(d.spread.asked, id)
		}
	}
	running, standby = map[string]int{}, map[string]int{}
	for _, n := range hosts {
		for _, s := range d.reports[n.NodeId].streams {
			at := n.NodeId
			if a, ok := d.spread.asked[s.InstanceId]; ok && now.Sub(a.at) < moveTime {
				at = a.to
			}
			if _, holds := m.bySession[s.SessionId]; holds {
				running[at]++
			} else {
				standby[at]++
			}
		}
	}
	return running, standby
}

func leastLoaded(hosts []*internalv1.Node, load map[string]int) *internalv1.Node {
	return slices.MinFunc(hosts, func(a, b *internalv1.Node) int { return load[a.NodeId] - load[b.NodeId] })
}

// slack is how many more streams a node may have than another one: a quarter of what each has on average. Jobs come and
// go, and each move costs something.
func slack(load map[string]int, hosts int) int {
	all := 0
	for _, n := range load {
		all += n
	}
	return max(1, all/hosts/4)
}

// moving tells whether the stream that had a subtask is on its way to another node. The subtask waits for it: given to a
// standby at once, it would often be on the node that it was to leave, and be moved again after the next checkpoint.
func (d *Driver) moving(now time.Time, st subtaskState) bool {
	a, ok := d.spread.asked[st.InstanceId]
	return ok && now.Sub(a.at) < moveTime && !d.exited(st.ProcessId) &&
		!slices.ContainsFunc(d.reports[a.to].streams, func(s *internalv1.OperatorStream) bool { return s.InstanceId == st.InstanceId })
}

// moved reports whether a subtask's stream was asked to move to another node and has reconnected.
func (d *Driver) moved(now time.Time, j jobState, st subtaskState) bool {
	a, ok := d.spread.asked[st.InstanceId]
	return ok && a.to != st.NodeId && now.Sub(a.at) < moveTime+d.cfg.ReconnectGrace && d.isBack(now, j, st)
}

// movable tells whether a stream may be asked to go now. For one with a subtask of a region all others of that begin again: only
// together they may.
func (d *Driver) movable(now time.Time, m *Machine, node string, s *internalv1.OperatorStream, together bool) bool {
	j := m.byID[s.JobId]
	if a, before := d.spread.asked[s.InstanceId]; before && a.to != node || !s.AcceptsMoves || s.EndOfInputToken != 0 ||
		j == nil || j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || j.Stopping || hasHome(j) {
		return false
	}
	id, holds := m.bySession[s.SessionId]
	if !holds || resumable(m.bySubtask[id]) {
		return true
	}
	if m.bySubtask[id].vertex.Region != 0 && !together {
		return false
	}
	t := d.jobs[j.JobId]
	return t != nil && j.Pending == nil && j.LatestCompleted != 0 && t.completed == j.LatestCompleted && now.Sub(t.completedAt) < afterCheckpoint
}
