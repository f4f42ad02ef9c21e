package driver

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file compares the nodes' probes, to tell a sick node from a service that is down. docs/internals/failover.md has the rules.

const (
	// DiskResource names the state directory of whichever node probes it.
	DiskResource = "disk"
	// PeerResource, followed by a node id, names the peer port of that node.
	PeerResource = "node://"
	// mountResource begins the URL of a mounted directory. It matters without a job too, because the leader writes savepoints and backups.
	mountResource = "file://"
)

// confirmations is how many more probes must fail on one node, and succeed on another, after the leader has first seen them differ. The
// second of those began after that moment, so neither the start nor the end of an outage can pass for the fault of a node.
const confirmations = 2

// A new cut between two nodes needs only one confirmation, because the leader hears both nodes. It needs peerFailures in all, which take
// longer than the report of a stalled or dead node stays fresh.
const peerFailures = 3

// A `doubt` records when the leader first saw a probe fail on one node and succeed on another, the witness.
type doubt struct {
	witness             string
	failures, successes uint32
	// `upheld` is set once the node has been told that it is at fault.
	upheld bool
}

// isConfirmed reports whether the probes have differed for long enough.
func (x doubt) isConfirmed(own, other *internalv1.ProbeResult) bool {
	if strings.HasPrefix(own.Resource, PeerResource) && x.failures < peerFailures {
		return own.Count >= peerFailures && other.Count > x.successes
	}
	return own.Count >= x.failures+confirmations && other.Count >= x.successes+confirmations
}

type doubtKey struct{ node, resource string }

// Suspects returns the resources that a node should probe, with verdicts for those that the node cannot use.
func (d *Driver) Suspects(now time.Time, view *coordinator.View, node string) (out []*internalv1.Suspect) {
	for _, resource := range d.suspectResources(now, view) {
		own := d.probeOf(now, node, resource)
		switch {
		case own.GetFailing():
			out = append(out, &internalv1.Suspect{Resource: resource, Verdict: d.verdict(now, view, node, own)})
		case isWitness(view.NodeRecord(node), resource):
			out = append(out, &internalv1.Suspect{Resource: resource})
		}
	}
	return out
}

// suspectResources lists the resources that fail for some node and that matter to a job. It also lists the nodes that have just fallen
// silent, and both ends of a cut, so that the nodes that take their work do not wait for their files.
func (d *Driver) suspectResources(now time.Time, view *coordinator.View) (resources []string) {
	for _, n := range view.NodeRecords() {
		if d.unheard(now, n.NodeId) > d.cfg.NodeSilence/2 && !d.silent(now, n.NodeId) {
			resources = append(resources, PeerResource+n.NodeId)
		}
	}
	for node, r := range d.reports {
		for _, p := range r.probes {
			if d.fresh(now, node) && p.Failing && (len(p.JobIds) > 0 || p.Resource == DiskResource || strings.HasPrefix(p.Resource, mountResource)) {
				resources = append(resources, p.Resource)
				if peer, isPeer := strings.CutPrefix(p.Resource, PeerResource); isPeer && d.fresh(now, peer) {
					resources = append(resources, PeerResource+node)
				}
			}
		}
	}
	slices.Sort(resources)
	return slices.Compact(resources)
}

// isWitness reports whether a node is asked to probe a resource that fails elsewhere. Agents are not, since there may be hundreds.
func isWitness(n *internalv1.Node, resource string) bool {
	return n != nil && !n.Agent && resource != PeerResource+n.NodeId
}

// probeOf returns what a node has recently reported about a resource, or nil.
func (d *Driver) probeOf(now time.Time, node, resource string) *internalv1.ProbeResult {
	for _, p := range d.reports[node].probes {
		if p.Resource == resource && d.fresh(now, node) {
			return p
		}
	}
	return nil
}

// verdict decides whose fault it is that a node's probe fails.
func (d *Driver) verdict(now time.Time, view *coordinator.View, node string, own *internalv1.ProbeResult) internalv1.Verdict {
	key := doubtKey{node, own.Resource}
	if d.blamesPeer(now, node, own) {
		delete(d.doubts, key)
		return internalv1.Verdict_VERDICT_SERVICE
	}
	x, doubted := d.doubts[key]
	if other := d.probeOf(now, x.witness, own.Resource); doubted && other != nil && !other.Failing && own.Count >= x.failures && other.Count >= x.successes {
		if own.AtFault || x.isConfirmed(own, other) {
			x.upheld = true
			d.doubts[key] = x
			return internalv1.Verdict_VERDICT_NODE
		}
		return internalv1.Verdict_VERDICT_UNSPECIFIED
	}
	delete(d.doubts, key)
	allFail := now.Sub(d.since) > d.cfg.NodeSilence
	for _, n := range view.SortedNodes() {
		if !isWitness(n, own.Resource) || !d.fresh(now, n.NodeId) {
			continue
		}
		other := d.probeOf(now, n.NodeId, own.Resource)
		if other != nil && !other.Failing {
			d.doubts[key] = doubt{witness: n.NodeId, failures: own.Count, successes: other.Count}
			return internalv1.Verdict_VERDICT_UNSPECIFIED
		}
		allFail = allFail && other != nil
	}
	if allFail {
		return internalv1.Verdict_VERDICT_SERVICE
	}
	return internalv1.Verdict_VERDICT_UNSPECIFIED
}

// blamesPeer reports whether a failing resource is another node that is at fault itself. That holds if it is silent. Of two nodes that
// cannot reach each other, only the first to get its verdict has to give up its work.
func (d *Driver) blamesPeer(now time.Time, node string, own *internalv1.ProbeResult) bool {
	peer, isPeer := strings.CutPrefix(own.Resource, PeerResource)
	if !isPeer || !d.fresh(now, peer) {
		return isPeer
	}
	back := PeerResource + node
	if own.AtFault { // two leaders may each have blamed one of them
		return node < peer && d.probeOf(now, peer, back).GetAtFault()
	}
	return d.probeOf(now, peer, back).GetAtFault() || d.doubts[doubtKey{peer, back}].upheld
}

// noteProbes compares a node's probes with those of its previous report. It ends the back-off of the jobs whose resource works again, and
// of those that are about to leave the node.
func (d *Driver) noteProbes(now time.Time, r *internalv1.ReportStreamsRequest) {
	for _, was := range d.reports[r.NodeId].probes {
		if !was.Failing {
			continue
		}
		i := slices.IndexFunc(r.Probes, func(p *internalv1.ProbeResult) bool { return p.Resource == was.Resource && p.Failing })
		if i < 0 {
			delete(d.doubts, doubtKey{r.NodeId, was.Resource})
		}
		if i >= 0 && (was.AtFault || !r.Probes[i].AtFault) {
			continue
		}
		for _, id := range was.JobIds {
			if t := d.jobs[id]; t != nil {
				t.repairedAt = now
			}
		}
	}
}

// faultOf returns a failing probe of a node that concerns a job, or nil. With onlyOwn, it ignores the outages of services.
func (d *Driver) faultOf(now time.Time, node, job string, onlyOwn bool) *internalv1.ProbeResult {
	if !d.some.failing || !d.fresh(now, node) {
		return nil
	}
	for _, p := range d.reports[node].probes {
		counts := p.AtFault || !onlyOwn && p.Failing && !strings.HasPrefix(p.Resource, PeerResource)
		if counts && slices.Contains(p.JobIds, job) {
			return p
		}
	}
	return nil
}

// isDismissing reports whether a node has been found at fault for a resource of a job, and has not reported since. Its last report then
// lists streams that it may already have ended.
func (d *Driver) isDismissing(node, job string) bool {
	return d.some.failing && slices.ContainsFunc(d.reports[node].probes, func(p *internalv1.ProbeResult) bool {
		return !p.AtFault && d.doubts[doubtKey{node, p.Resource}].upheld && slices.Contains(p.JobIds, job)
	})
}

// isSick reports whether a node is at fault for any resource.
func (d *Driver) isSick(node string) bool {
	return slices.ContainsFunc(d.reports[node].probes, (*internalv1.ProbeResult).GetAtFault)
}

// Successor returns a voter to which a sick leader can hand over, or "".
func (d *Driver) Successor(now time.Time, voters []string) string {
	for _, node := range voters {
		if d.fresh(now, node) && !d.reports[node].draining && !d.isSick(node) {
			return node
		}
	}
	return ""
}

// Problems returns the problems that a node has reported, and those that the leader has noticed.
func (d *Driver) Problems(now time.Time, node string) (out []*holdfastv1.NodeProblem) {
	if d.fresh(now, node) {
		out = slices.Clone(d.reports[node].problems)
	}
	if x, has := d.sinkFailures[node]; has && now.Sub(x.at) < stayTime {
		out = append(out, x.problem)
	}
	return out
}

// problemOf says why the output of a job may be stuck, or returns "".
func (d *Driver) problemOf(now time.Time, j *internalv1.Job) string {
	var nodes []string
	for _, s := range j.Sinks {
		if coordinator.Publishes(j, s) {
			nodes = append(nodes, s.NodeId)
		}
	}
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		if st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			nodes = append(nodes, st.NodeId)
		}
	})
	for _, node := range nodes {
		if p := d.faultOf(now, node, j.JobId, false); p.GetCount() > 1 {
			return p.Message
		}
	}
	for _, s := range j.Sinks {
		if s.Problem != nil && coordinator.Publishes(j, s) {
			return fmt.Sprintf("the sink %q is not publishing; `holdfast sink list %s` says why", s.OperatorUid, j.Spec.Name)
		}
	}
	return ""
}
