package driver

import (
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// assignPublishers proposes a publishing node for each sink that has none or a sick one, including the sinks of ended jobs. It prefers the
// subtask's host, which has the files locally, and otherwise the node with the fewest sinks.
func (d *Driver) assignPublishers(now time.Time, view *coordinator.View) (out []*internalv1.Command) {
	var nodes []*internalv1.Node
	load := map[string]int{}
	for _, j := range view.JobRecords() {
		var targets []*internalv1.PublisherTarget
		for _, s := range j.Sinks {
			if !coordinator.Publishes(j, s) {
				continue
			}
			alive := d.hasPublisher(now, view, s)
			if alive && !d.shouldLeave(now, view, j, s) {
				continue
			}
			if nodes == nil {
				if nodes = d.publisherNodes(now, view); len(nodes) == 0 {
					return nil
				}
				load = publisherLoad(view)
			}
			able := d.ablePublishers(now, nodes, j, s)
			if len(able) == 0 && alive {
				continue
			}
			if len(able) == 0 {
				able = nodes
			}
			n := choosePublisher(able, load, hostOf(j, s))
			load[n.NodeId]++
			targets = append(targets, &internalv1.PublisherTarget{SinkId: s.Id, ExpectedToken: s.Token, NodeId: n.NodeId, Incarnation: n.Incarnation})
		}
		for chunk := range slices.Chunk(targets, maxTargets) {
			out = append(out, &internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: &internalv1.AssignPublishers{
				JobId: j.JobId, Targets: chunk, TimeMs: now.UnixMilli(), MaxBacklogBytes: d.cfg.MaxBacklogBytes,
			}}})
		}
	}
	return out
}

// publisherSilence is how long a node may be silent before its sinks get another publisher.
const publisherSilence = 2 * time.Second

// hasPublisher reports whether the node process that publishes a sink is believed to be alive. A mistake costs only a new
// connection, since the next publisher fences this one.
func (d *Driver) hasPublisher(now time.Time, view *coordinator.View, s *internalv1.Sink) bool {
	n := view.NodeRecord(s.NodeId)
	return n != nil && n.Incarnation == s.Incarnation && !d.isDown(now, s.NodeId) && !d.seemsDown(now, s.NodeId, min(publisherSilence, d.cfg.SessionTimeout))
}

// publisherNodes lists the registered nodes that have reported recently, sorted by id.
func (d *Driver) publisherNodes(now time.Time, view *coordinator.View) (out []*internalv1.Node) {
	for _, n := range view.SortedNodes() {
		if r, known := d.reports[n.NodeId]; known && now.Sub(r.at) <= d.cfg.NodeSilence && r.incarnation == n.Incarnation {
			out = append(out, n)
		}
	}
	return out
}

// publisherLoad counts the sinks that each node publishes.
func publisherLoad(view *coordinator.View) map[string]int {
	load := map[string]int{}
	for _, j := range view.JobRecords() {
		for _, s := range j.Sinks {
			if coordinator.Publishes(j, s) {
				load[s.NodeId]++
			}
		}
	}
	return load
}

// choosePublisher returns the node that should publish a sink. It chooses an agent only if the agent hosts the subtask or no voter
// is available. Any other agent is a poor choice: it may be unable to reach Kafka, and it stops together with an unrelated program.
func choosePublisher(nodes []*internalv1.Node, load map[string]int, host string) *internalv1.Node {
	best := nodes[0]
	for _, n := range nodes {
		if n.NodeId == host {
			return n
		}
		if n.Agent == best.Agent && load[n.NodeId] < load[best.NodeId] || !n.Agent && best.Agent {
			best = n
		}
	}
	return best
}

// hostOf returns the node that hosts the subtask of a sink, or "" if there is none.
func hostOf(j *internalv1.Job, s *internalv1.Sink) string {
	if coordinator.IsTakenOver(s) {
		return ""
	}
	for _, v := range j.Vertices {
		if slices.Contains(v.Chain, s.OperatorUid) && int(s.SubtaskIndex) < len(v.Subtasks) {
			return v.Subtasks[s.SubtaskIndex].NodeId
		}
	}
	return ""
}

// outputAsks reports whether a host requests an early checkpoint. A host does so when a subtask's output since the last checkpoint
// fills half of the output buffer.
func (d *Driver) outputAsks(now time.Time, j *internalv1.Job) bool {
	if !d.some.full {
		return false
	}
	for _, r := range d.reports {
		if now.Sub(r.at) <= d.cfg.NodeSilence && slices.Contains(r.full, j.JobId) {
			return true
		}
	}
	return false
}
