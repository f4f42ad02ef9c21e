package driver

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// This file takes sinks away from nodes that are alive but cannot publish them.

const (
	// connectPatience is how long a publisher may report that it cannot connect before another node tries.
	connectPatience = 3 * time.Second
	// startPatience is how long a server may take to answer after an outage, since a probe only finds its port open.
	startPatience = 30 * time.Second
	// mostTries is the number of nodes after whose failure the target counts as the cause.
	mostTries = 3
)

// sinkTries records the nodes that could not connect to a sink's target since the sink last published. No probe sees such a failure: a
// node may lack a secret, or the server may refuse its address.
type sinkTries struct {
	job       string
	published uint64
	// The publisher with `token` has reported its failure since `since`.
	token uint64
	since time.Time
	// probeFailedAt is the last time at which a probe of the publisher's node failed too.
	probeFailedAt time.Time
	// `failed` has the message of each node that has failed.
	failed map[string]string
}

// sinkFailure is a node's failure to connect to a target to which another node could publish.
type sinkFailure struct {
	at      time.Time
	problem *holdfastv1.NodeProblem
}

// shouldLeave reports whether a sink should get another publisher, although its publisher is alive.
func (d *Driver) shouldLeave(now time.Time, view *coordinator.View, j *internalv1.Job, s *internalv1.Sink) bool {
	d.endTries(now, view, j, s)
	if d.faultOf(now, s.NodeId, j.JobId, true) == nil && !d.failsToConnect(now, j, s) {
		return false
	}
	return !traits.OfSink(coordinator.SpecOfSink(j, s)).GetInProgram() // such a sink follows its program
}

// failsToConnect reports whether a sink's publisher has been unable to connect for a while, and another node should try.
func (d *Driver) failsToConnect(now time.Time, j *internalv1.Job, s *internalv1.Sink) bool {
	t := d.tries[s.Id]
	if s.Problem.GetMetadata()[traits.ConnectionFailed] == "" {
		if t != nil {
			t.token = 0
		}
		return false
	}
	if t == nil {
		t = &sinkTries{job: j.JobId, published: s.Published, failed: map[string]string{}}
		d.tries[s.Id] = t
	}
	if t.token != s.Token {
		t.token = s.Token
		t.since = now
	}
	if d.faultOf(now, s.NodeId, j.JobId, false) != nil { // if a probe fails too, the probes decide
		t.probeFailedAt = now
	}
	if now.Sub(t.since) < connectPatience || now.Sub(t.probeFailedAt) < startPatience {
		return false
	}
	t.failed[s.NodeId] = s.Problem.Message
	return len(t.failed) < mostTries
}

// endTries forgets the failures of a sink that has published again. If another node has succeeded, the failures become notes in the status.
func (d *Driver) endTries(now time.Time, view *coordinator.View, j *internalv1.Job, s *internalv1.Sink) {
	t := d.tries[s.Id]
	if t == nil || s.Published == t.published {
		return
	}
	delete(d.tries, s.Id)
	if t.failed[s.NodeId] != "" {
		return
	}
	for node, why := range t.failed {
		d.sinkFailures[node] = sinkFailure{now, &holdfastv1.NodeProblem{
			Resource: "service", Warning: true,
			Message: fmt.Sprintf("%s could not publish the output of job %q, but %s can: %s", view.NodeName(node), j.Spec.Name, view.NodeName(s.NodeId), why),
			Remedy:  "compare the secrets, the network and the permissions of the two nodes",
		}}
	}
}

// ablePublishers returns the nodes that have not failed at a sink. An agent is left out unless it hosts the sink's subtask.
func (d *Driver) ablePublishers(now time.Time, nodes []*internalv1.Node, j *internalv1.Job, s *internalv1.Sink) []*internalv1.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *internalv1.Node) bool {
		t := d.tries[s.Id]
		tried := t != nil && t.failed[n.NodeId] != ""
		return tried || d.faultOf(now, n.NodeId, j.JobId, true) != nil || n.Agent && n.NodeId != hostOf(j, s)
	})
}

// forgetTries drops the failures of jobs that are gone, and the notes that have expired.
func (d *Driver) forgetTries(now time.Time, view *coordinator.View) {
	maps.DeleteFunc(d.tries, func(_ string, t *sinkTries) bool { return view.JobRecord(t.job) == nil })
	maps.DeleteFunc(d.sinkFailures, func(_ string, x sinkFailure) bool { return now.Sub(x.at) >= stayTime })
}
