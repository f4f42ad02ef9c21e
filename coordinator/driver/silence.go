package driver

import (
	"fmt"
	"maps"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// This file decides when work leaves a silent node before the session timeout. docs/internals/failover.md has the rules.

const (
	// usualFailover is the failover timeout of a node that has not stalled lately.
	usualFailover = 3 * time.Second
	// stalledAfter is the time between two steps from which the leader assumes that it was stalled itself.
	stalledAfter = usualFailover / 2
)

// FailoverTimeout returns how long a node may be silent before work that can continue elsewhere leaves it. It returns 0 if the session
// timeout is above its default, because the user then expects long stalls.
func (c Config) FailoverTimeout() time.Duration {
	if c.SessionTimeout > DefaultConfig().SessionTimeout {
		return 0
	}
	return min(usualFailover, c.SessionTimeout)
}

// A `port` is the outcome of dialing a node whose report is overdue.
type port int

const (
	notDialed port = iota
	dialing
	// `closed` means that the node's process has ended. A node that accepts the connection, or does not answer, is only `suspected`.
	closed
	suspected
)

// silenceWatch holds what the driver knows about silent nodes and abandoned streams.
type silenceWatch struct {
	// `enabled` is set if the cluster and its session timeout allow a failover.
	enabled bool
	// awakeSince is when the leader's last own stall ended.
	steppedAt, awakeSince time.Time
	ports                 map[string]port // by node
	// `successors` has the newer stream of each slot that two nodes report, by the session of the older one.
	successors map[string]successor
}

// A `successor` is a stream that a slot has opened while another node still reported its earlier one.
type successor struct {
	node, session string
	at            time.Time
}

// noteStep notices a stall of the leader, which may not have read the reports that were sent meanwhile.
func (d *Driver) noteStep(now time.Time, view *coordinator.View) {
	w := &d.silence
	w.enabled = d.mayFailOver(view)
	if now.Sub(w.steppedAt) > stalledAfter {
		w.awakeSince = now
	}
	w.steppedAt = now
}

func (d *Driver) mayFailOver(view *coordinator.View) bool {
	return view.MayFailOver() && d.cfg.FailoverTimeout() > 0
}

// Overdue returns the nodes whose reports are late, and how long the next call can wait. It returns a node once for each silence. The
// caller dials these nodes, and passes each outcome to Dialed.
func (d *Driver) Overdue(now time.Time, view *coordinator.View) (nodes []string, next time.Duration) {
	if !d.mayFailOver(view) {
		return nil, d.cfg.NodeSilence
	}
	late := d.cfg.NodeSilence * 3 / 8
	next = late
	for _, n := range view.NodeRecords() {
		r, heard := d.reports[n.NodeId]
		left := late - now.Sub(r.at)
		switch {
		case d.silence.ports[n.NodeId] != notDialed:
		case heard && left > 0:
			next = min(next, left)
		default:
			d.silence.ports[n.NodeId] = dialing
			nodes = append(nodes, n.NodeId)
		}
	}
	return nodes, next
}

// Dialed records whether an overdue node has refused a connection. It does nothing if the node has reported since.
func (d *Driver) Dialed(node string, refused bool) {
	switch {
	case d.silence.ports[node] != dialing:
	case refused:
		d.silence.ports[node] = closed
	default:
		d.silence.ports[node] = suspected
	}
	d.lookAt = time.Time{}
}

// isDown reports whether the process of a node has ended, and its last report has expired.
func (d *Driver) isDown(now time.Time, node string) bool {
	return d.silence.ports[node] == closed && !d.fresh(now, node)
}

// hostLost returns why a subtask should leave its silent host, or "".
func (d *Driver) hostLost(now time.Time, ref coordinator.SubtaskRef) string {
	node := ref.Subtask.NodeId
	if d.silent(now, node) {
		return fmt.Sprintf("nothing was heard from its host %s for the session timeout of %s", node, d.cfg.SessionTimeout)
	}
	if !d.silence.enabled || !coordinator.CheckpointsEnabled(ref.Job) || d.fresh(now, node) {
		return ""
	}
	limit := max(d.cfg.FailoverTimeout(), d.reports[node].failoverTimeout)
	switch {
	case coordinator.Resumable(ref):
		limit *= 2 // its worker needs the first half to notice, and can then resume the attempt elsewhere
	case d.isDown(now, node):
		return fmt.Sprintf("its host %s no longer accepts connections", node)
	}
	if min(d.unheard(now, node), now.Sub(d.silence.awakeSince)) < limit {
		return ""
	}
	return fmt.Sprintf("nothing was heard from its host %s for %s", node, limit)
}

// hostDied reports whether the loss of a subtask counts as the death of its host, which a job may have caused. A mere suspicion does not.
func (d *Driver) hostDied(now time.Time, node string) bool {
	return !d.fresh(now, node) && (d.silence.ports[node] != suspected || d.silent(now, node))
}

// noteSuccessors looks for the slots of a node's new streams in the reports of the other nodes. The streams of a node's first report
// may be of any age, so they succeed no others.
func (d *Driver) noteSuccessors(now time.Time, r *internalv1.ReportStreamsRequest) {
	before, heard := d.reports[r.NodeId]
	if !heard || !d.silence.enabled {
		return
	}
	for _, s := range r.Streams {
		if before.bySession[s.SessionId] != nil {
			continue
		}
		for node, other := range d.reports {
			for _, older := range other.byJob[s.JobId] {
				if node != r.NodeId && older.InstanceId == s.InstanceId && older.ProcessId == s.ProcessId {
					d.silence.successors[older.SessionId] = successor{r.NodeId, s.SessionId, now}
				}
			}
		}
	}
}

// isAbandoned reports whether the client has left a stream that a working node still reports, as after a partition between the two.
func (d *Driver) isAbandoned(now time.Time, node, session string) bool {
	next, has := d.silence.successors[session]
	return has && d.lives(now, next) && d.reports[node].at.Sub(next.at) >= d.cfg.NodeSilence/8
}

func (d *Driver) lives(now time.Time, s successor) bool {
	return d.fresh(now, s.node) && d.reports[s.node].bySession[s.session] != nil
}

// forgetSuccessors drops the successors that have ended, or that no longer have a predecessor.
func (d *Driver) forgetSuccessors(now time.Time) {
	maps.DeleteFunc(d.silence.successors, func(_ string, s successor) bool {
		return !d.lives(now, s) || now.Sub(s.at) > 2*d.cfg.SessionTimeout
	})
}
