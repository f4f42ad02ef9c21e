package driver

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// movesEvery is the minimum time between two checks of a node's streams. maxMoves limits how many streams are asked to move at
	// once, so that the new hosts do not load all states at the same time.
	movesEvery = 500 * time.Millisecond
	maxMoves   = 16
	// moveTime is how long a stream may take to reach the node that it was asked to move to. During this time, the driver counts
	// the stream as already moved. Clients try the new node for five seconds, so a stream that has not arrived by then could not
	// reach the node. Such a stream is not asked again for stayTime, or until the set of nodes changes.
	moveTime = 7 * time.Second
	stayTime = 10 * time.Minute
)

// `asked` records a request that the stream of a slot move to another node.
type asked struct {
	at time.Time
	to string
}

// `spread` holds the driver's state for moving streams between nodes.
type spread struct {
	asked  map[string]asked     // by instance id
	looked map[string]time.Time // by node
	// `excess` holds, for each overloaded node, how many more busy streams that node had than the emptiest node.
	excess map[string]int
	// `hosts` identifies the set of node processes that streams may move to. `since` is when that set last changed.
	hosts string
	since time.Time
}

// Moves returns the streams of a node that should move, so that all nodes have about the same number of working streams and
// standbys. Moves returns nothing until the set of nodes has been stable for the session timeout, because otherwise streams would
// move repeatedly during a rolling restart.
func (d *Driver) Moves(now time.Time, view *coordinator.View, node string) (out []*internalv1.StreamMove) {
	out = d.plannedMoves(now, view, node)
	hosts := d.settledHosts(now, view)
	if !hasNode(hosts, node) || now.Sub(d.spread.looked[node]) < movesEvery {
		return out
	}
	d.spread.looked[node] = now
	running, standby := d.loads(now, view, hosts)
	displaced := displacedSubtasks{}
	for _, s := range d.reports[node].streams {
		load := standby
		if _, holds := view.HeldBy(s.SessionId); holds {
			load = running
		} else if to := nearestHost(view, displaced.of(view, s, node), hosts); to != nil {
			if to.NodeId != node && d.movable(view, node, s) {
				out = append(out, d.AskToMove(now, s, to))
			}
			continue
		}
		to := leastLoaded(hosts, load)
		if len(out) >= maxMoves || load[node]-load[to.NodeId] <= slack(load, len(hosts)) || !d.movable(view, node, s) {
			continue
		}
		load[node]--
		load[to.NodeId]++
		out = append(out, d.AskToMove(now, s, to))
	}
	delete(d.spread.excess, node)
	if n := running[node] - running[leastLoaded(hosts, running).NodeId]; n > slack(running, len(hosts)) {
		d.spread.excess[node] = n
	}
	return out
}

// AskToMove notes that a stream is asked to go to a node, and returns the request.
func (d *Driver) AskToMove(now time.Time, s *internalv1.OperatorStream, to *internalv1.Node) *internalv1.StreamMove {
	d.spread.asked[s.InstanceId] = asked{now, to.NodeId}
	return &internalv1.StreamMove{SessionId: s.SessionId, Address: to.ClientAddress}
}

func hasNode(nodes []*internalv1.Node, id string) bool {
	return slices.ContainsFunc(nodes, func(n *internalv1.Node) bool { return n.NodeId == id })
}

// settledHosts lists the nodes that streams may move to, or nothing if the set of nodes changed recently. Streams on agents never
// move, because a program connects to an agent to keep the program's state on that agent.
func (d *Driver) settledHosts(now time.Time, view *coordinator.View) []*internalv1.Node {
	hosts := slices.DeleteFunc(d.publisherNodes(now, view), func(n *internalv1.Node) bool {
		return n.Agent || d.reports[n.NodeId].draining || n.ClientAddress == "" || d.isSick(n.NodeId)
	})
	var names strings.Builder
	for _, n := range hosts {
		names.WriteString(n.NodeId + " " + n.Incarnation + "\n")
	}
	if names.String() != d.spread.hosts {
		d.spread.hosts, d.spread.since = names.String(), now
		maps.DeleteFunc(d.spread.asked, func(_ string, a asked) bool { return now.Sub(a.at) >= moveTime })
	}
	if now.Sub(d.spread.since) < d.cfg.SessionTimeout {
		return nil
	}
	return hosts
}

// `loads` counts the busy and the free streams of each node, as if all requested and planned moves had happened.
func (d *Driver) loads(now time.Time, view *coordinator.View, hosts []*internalv1.Node) (running, standby map[string]int) {
	for id, a := range d.spread.asked {
		if now.Sub(a.at) > stayTime {
			delete(d.spread.asked, id)
		}
	}
	running, standby = map[string]int{}, map[string]int{}
	for _, n := range hosts {
		for _, s := range d.reports[n.NodeId].streams {
			at := n.NodeId
			_, holds := view.HeldBy(s.SessionId)
			if a, ok := d.spread.asked[s.InstanceId]; ok && now.Sub(a.at) < moveTime {
				at = a.to
			}
			if p := d.planOf(s.JobId); p != nil {
				if to := p.to[s.InstanceId]; to != nil {
					at = to.NodeId
				}
				if busy, planned := p.busy[s.InstanceId]; planned {
					holds = busy
				}
			}
			if holds {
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

// `slack` returns how many more streams a node may have than another: a quarter of the average per node. Exact balance is not
// worthwhile, because jobs come and go and each move has a cost.
func slack(load map[string]int, hosts int) int {
	all := 0
	for _, n := range load {
		all += n
	}
	return max(1, all/hosts/4)
}

// onItsWay reports whether a stream on the given node was asked to move to another node, and may still do so.
func (d *Driver) onItsWay(now time.Time, s *internalv1.OperatorStream, node string) bool {
	a, ok := d.spread.asked[s.InstanceId]
	return ok && a.to != node && now.Sub(a.at) < moveTime && d.fresh(now, a.to)
}

// `staying` filters out the streams that are about to end because they are moving. An attempt that began on such a stream could be
// lost when the stream ends.
func (d *Driver) staying(now time.Time, free []standby) []standby {
	return slices.DeleteFunc(free, func(s standby) bool { return d.onItsWay(now, s.OperatorStream, s.node) })
}

// graceOf returns how long the stream of a subtask may be missing. A stream that was asked to move gets more time than a stream
// that broke.
func (d *Driver) graceOf(now time.Time, ref coordinator.SubtaskRef) time.Duration {
	if a, ok := d.spread.asked[ref.Subtask.InstanceId]; ok && now.Sub(a.at) < moveTime && coordinator.Resumable(ref) {
		return max(moveTime, d.cfg.ReconnectGrace)
	}
	return d.cfg.ReconnectGrace
}

// movable reports whether a stream may be asked to move at any time. That holds if the stream has no attempt, or if a new stream
// can resume the attempt.
func (d *Driver) movable(view *coordinator.View, node string, s *internalv1.OperatorStream) bool {
	j := view.JobRecord(s.JobId)
	if a, before := d.spread.asked[s.InstanceId]; before && a.to != node || !s.AcceptsMoves || s.EndOfInputToken != 0 ||
		j == nil || j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || j.Stopping || coordinator.HasHome(j) || d.planOf(j.JobId) != nil {
		return false
	}
	id, holds := view.HeldBy(s.SessionId)
	return !holds || coordinator.Resumable(view.SubtaskRecord(id))
}
