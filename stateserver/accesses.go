package stateserver

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/logins"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/probe"
)

// This file has the rules for resources that are a [connector.Access]. docs/internals/failover.md has the reasons.

const (
	// accessResource, followed by the name of an access, names that access.
	accessResource = "access:"
	// maxAccessBytes limits that name, which is part of every report while the access fails.
	maxAccessBytes = 64 << 10
	// verdictWithin is how long a failure of an access is followed up, and how long a connector waits for the verdict.
	verdictWithin = 15 * time.Second
)

// resourceOf returns the resource of an access, or "" if no other node could take the job over.
func (s *Server) resourceOf(a *connector.Access) string {
	name := a.Name()
	if len(name) > maxAccessBytes || len(s.node.Members()) == 1 {
		return ""
	}
	return accessResource + name
}

// awaitVerdict implements [connector.Env.Verdict].
func (s *Server) awaitVerdict(ctx context.Context, a *connector.Access) {
	resource := s.resourceOf(a)
	if resource == "" || len(s.jobsUsing(resource, nil)) == 0 {
		return
	}
	select {
	case <-s.probes.Suspect(resource, ""):
	case <-time.After(verdictWithin):
	case <-ctx.Done():
	}
}

// jobsHeldUp returns the ids of the jobs that need a failing resource. A job's specification does not show whether the job still needs an
// access. So unless the node is at fault, an access counts only while a connector complains.
func (s *Server) jobsHeldUp(r probe.Result) []string {
	if kind, _ := kindOf(r.Resource); kind == accessKind && !r.AtFault && (time.Since(r.SuspectedAt) > verdictWithin || r.Cleared && isHarmless(r)) {
		return nil
	}
	return s.jobsUsing(r.Resource, r.Services)
}

// isHarmless reports whether a failure only says that a directory is empty, which may be right.
func isHarmless(r probe.Result) bool { return !r.AtFault && errors.Is(r.Err, connector.ErrAbsent) }

// needsAccess reports whether a job's publishers, or else its sources, need an access.
func needsAccess(j *internalv1.Job, a connector.Access, toPublish bool) bool {
	if j.Spec.GetName() != a.Job || a.Sink != toPublish {
		return false
	}
	return !toPublish || slices.ContainsFunc(j.Sinks, func(k *internalv1.Sink) bool { return coordinator.Publishes(j, k) })
}

// testAccess probes an access. Once no node is at fault, a probe does not repeat a refused login. The job's own connectors do that.
func (s *Server) testAccess(ctx context.Context, name string) error {
	if slices.ContainsFunc(s.probes.Results(), func(r probe.Result) bool { return r.Resource == accessResource+name && r.Outage }) {
		ctx = logins.With(ctx, logins.Never)
	}
	return s.cfg.Connectors.TestAccess(ctx, connector.ParseAccess(name))
}

// retryLogins ends the pauses of refused logins when a user has started or resumed a job. It takes and returns the jobs that run.
func (s *Server) retryLogins(before map[string]bool) map[string]bool {
	running, started := map[string]bool{}, false
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.JobRecords() {
			if coordinator.Assignable(j.Status) {
				running[j.JobId] = true
				started = started || !before[j.JobId]
			}
		}
	})
	if started && s.cfg.Connectors != nil {
		s.cfg.Connectors.Env.Logins.EndPauses()
	}
	return running
}
