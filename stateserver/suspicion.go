package stateserver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/probe"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file decides which resources to probe, and passes the results on. docs/internals/failover.md has the rules.

const (
	suspectEvery = 500 * time.Millisecond
	// slowAfter is how long a checkpoint or a restore may take before the resources of its job are probed.
	slowAfter = 1500 * time.Millisecond
	// shownAfter is the number of failed probes in a row from which a resource appears in the status without a verdict.
	shownAfter = 2
	// maxProblemBytes limits the message of a problem, which quotes an error.
	maxProblemBytes = 1 << 10
)

// A `wait` is something that a job waits for: a checkpoint, or with checkpoint 0 the restore of the attempt with the token.
type wait struct {
	job               string
	checkpoint, token uint64
}

func (s *Server) newProber() *probe.Prober {
	if s.cfg.Connectors != nil {
		s.cfg.Connectors.Env.Verdict = s.awaitVerdict
	}
	return probe.New(s.ctx, probe.Config{
		Timing: probe.UsualTiming, Test: s.testResource, Changed: s.probeChanged, Counted: s.sessions.Notify,
		Quick: func(resource string) bool {
			return s.contact.usual > 0 && strings.HasPrefix(resource, driver.PeerResource)
		},
		Refused: func(err error) bool {
			return errors.Is(err, storage.ErrAccessDenied) && !errors.As(err, new(syscall.Errno))
		},
		Needed: func(r probe.Result) bool {
			_, isMount := s.mounts()[r.Resource]
			return isMount || len(s.jobsHeldUp(r)) > 0
		},
	})
}

// watchResources puts resources under suspicion, until ctx ends.
func (s *Server) watchResources(ctx context.Context) {
	tick := time.NewTicker(suspectEvery)
	defer tick.Stop()
	var waits map[wait]time.Time
	var running map[string]bool
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if s.cfg.StateDir != "" {
			s.probes.Suspect(driver.DiskResource, "")
		}
		s.suspectStalls()
		waits = s.suspectSlowJobs(waits)
		running = s.retryLogins(running)
		s.handOverIfSick(ctx)
	}
}

func (s *Server) suspectPeer(node string) { s.probes.Suspect(driver.PeerResource+node, "") }

// suspectStalls suspects the servers and accesses with which connectors have trouble.
func (s *Server) suspectStalls() {
	if s.cfg.Connectors == nil {
		return
	}
	for stall := range s.cfg.Connectors.Env.Stalls() {
		resource := serverResource + stall.Address
		if stall.Access != nil {
			resource = s.resourceOf(stall.Access)
		}
		if resource != "" && len(s.jobsUsing(resource, []string{stall.Service})) > 0 {
			s.probes.Suspect(resource, stall.Service)
		}
	}
}

// suspectSlowJobs suspects the resources of the jobs whose checkpoints or restores fail or take long on this node. It takes and returns the
// time since which each wait has lasted.
func (s *Server) suspectSlowJobs(before map[wait]time.Time) map[wait]time.Time {
	waits, now := map[wait]time.Time{}, time.Now()
	var slow []string
	here := s.sessions.Jobs()
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for id := range here {
			j := view.JobRecord(id)
			if j == nil || !coordinator.Assignable(j.Status) {
				continue
			}
			if checkpointsFail(j) {
				slow = append(slow, id)
			}
			for _, w := range waitsOf(j, s.node.ID()) {
				since, known := before[w]
				if !known {
					since = now
				}
				waits[w] = since
				if now.Sub(since) >= slowAfter {
					slow = append(slow, id)
				}
			}
		}
	})
	for _, id := range slices.Compact(slow) {
		s.suspectJob(id)
	}
	return waits
}

func checkpointsFail(j *internalv1.Job) bool {
	reason := j.Reason.GetReason()
	ofStorage := reason == holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED || reason == holdfastv1.ErrorReason_ERROR_REASON_STORAGE_UNAVAILABLE
	return j.FailedInARow > 0 || ofStorage && j.Status == holdfastv1.JobStatus_JOB_STATUS_RESTARTING
}

// waitsOf lists what a job's subtasks on a node are waiting for.
func waitsOf(j *internalv1.Job, node string) (waits []wait) {
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		switch {
		case st.NodeId != node || st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING:
		case coordinator.Restoring(st):
			waits = append(waits, wait{job: j.JobId, token: st.FencingToken})
		case j.Pending != nil:
			waits = append(waits, wait{job: j.JobId, checkpoint: j.Pending.Id})
		}
	})
	return slices.Compact(waits)
}

// suspectJob suspects a job's checkpoint directory.
func (s *Server) suspectJob(id string) {
	resources := map[string]bool{}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		j := view.JobRecord(id)
		if j == nil {
			return
		}
		if url := j.Spec.GetCheckpoint().GetDirectory(); url != "" {
			resources[url] = true
		}
	})
	for resource := range resources {
		s.probes.Suspect(resource, "")
	}
}

// probeChanged acts on a resource that has begun or ceased to fail, or to be this node's fault.
func (s *Server) probeChanged(r probe.Result) {
	switch {
	case isHarmless(r):
	case r.Err == nil:
		s.log.Info("this node can use a resource again", "resource", shownName(r.Resource))
		s.publishers.Retry(s.jobsUsing(r.Resource, r.Services))
	case r.AtFault:
		s.log.Warn("this node cannot use a resource that another node can, and gives up the work that needs it", "resource", shownName(r.Resource), "err", r.Err)
		s.sessions.DismissUnfit()
	default:
		s.log.Info("this node cannot use a resource", "resource", shownName(r.Resource), "err", r.Err)
	}
	s.sessions.Notify()
}

// faultOfHost returns the problem that keeps this node from hosting a job that other nodes can host, or nil.
func (s *Server) faultOfHost(job string, onNode bool) *holdfastv1.NodeProblem {
	for _, r := range s.probes.Results() {
		if !r.AtFault {
			continue
		}
		leaves := false
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
			j := view.JobRecord(job)
			leaves = j != nil && coordinator.CheckpointsEnabled(j) && hostUses(view, j, r.Resource, r.Services, onNode)
		})
		if leaves {
			return s.problemOf(r)
		}
	}
	return nil
}

// probeResults returns the results for a report to the leader.
func (s *Server) probeResults() (out []*internalv1.ProbeResult) {
	for _, r := range s.probes.Results() {
		p := &internalv1.ProbeResult{Resource: r.Resource, Failing: r.Err != nil, Count: r.Count, AtFault: r.AtFault}
		if p.Failing {
			p.JobIds = s.jobsHeldUp(r)
		}
		if p.Failing && !isHarmless(r) {
			p.Message = failure.Cut(s.problemOf(r).Message, maxProblemBytes)
		}
		out = append(out, p)
	}
	return out
}

// judged takes the leader's answer to those results.
func (s *Server) judged(suspects []*internalv1.Suspect) {
	for _, x := range suspects {
		s.probes.Ask(x.Resource)
		if x.Verdict != internalv1.Verdict_VERDICT_UNSPECIFIED {
			s.probes.Judge(x.Resource, x.Verdict == internalv1.Verdict_VERDICT_NODE)
		}
	}
}

// ownProblems lists the problems of this node. Another node that is down is not one of them.
func (s *Server) ownProblems() (out []*holdfastv1.NodeProblem) {
	if s.node.Stalled() {
		out = append(out, &holdfastv1.NodeProblem{
			Resource: string(diskKind), Message: "the disk of " + s.node.Name() + " has stalled, under its data directory or its log",
			Remedy: "check that disk and its load; the node continues when the disk answers",
		})
	}
	for _, r := range s.probes.Results() {
		kind, _ := kindOf(r.Resource)
		if r.AtFault || r.Err != nil && r.Count >= shownAfter && kind != peerKind && !isHarmless(r) {
			p := s.problemOf(r)
			p.Message = failure.Cut(p.Message, maxProblemBytes)
			if !slices.ContainsFunc(out, func(o *holdfastv1.NodeProblem) bool { return o.Message == p.Message }) {
				out = append(out, p)
			}
		}
	}
	out = append(out, s.fullDirectories()...)
	for _, p := range s.certificateProblems() {
		p.Message = s.node.Name() + ": " + p.Message
		out = append(out, p)
	}
	return out
}

// problemsOf returns the problems of a member, as far as this node knows them.
func (s *Server) problemsOf(node string) []*holdfastv1.NodeProblem {
	if node == s.node.ID() && !s.lead.Leads() {
		return s.ownProblems()
	}
	problems := s.lead.Problems(node)
	if address := s.node.CopyOf(node); address != "" && s.lead.Leads() {
		var name string
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) { name = view.NodeName(node) })
		problems = append(problems, &holdfastv1.NodeProblem{
			Resource: "identity", Message: "a second process runs as " + name + " at " + address + ", on a copy of its data directory",
			Remedy: "stop that process, and empty its data directory",
		})
	}
	return problems
}

var problemDesc = prometheus.NewDesc("holdfast_stateserver_node_problems",
	"Resources of a kind (disk, storage, service, peer, or limit for open files) that this node cannot use, by whose fault: node, or service if no node can.", []string{"resource", "fault"}, nil)

// problemsCollector reads the problems at each scrape.
type problemsCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (problemsCollector) Describe(ch chan<- *prometheus.Desc) { ch <- problemDesc }

// Collect implements prometheus.Collector.
func (c problemsCollector) Collect(ch chan<- prometheus.Metric) {
	problems := c.s.ownProblems()
	for _, kind := range []resourceKind{diskKind, storageKind, serviceKind, peerKind, limitKind} {
		counts := map[bool]float64{}
		for _, p := range problems {
			if p.Resource == string(kind) {
				counts[p.Warning]++
			}
		}
		ch <- prometheus.MustNewConstMetric(problemDesc, prometheus.GaugeValue, counts[false], string(kind), "node")
		ch <- prometheus.MustNewConstMetric(problemDesc, prometheus.GaugeValue, counts[true], string(kind), "service")
	}
}
