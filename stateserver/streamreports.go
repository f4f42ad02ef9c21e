package stateserver

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/version"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// register keeps this node's client address and supported cluster versions up to date in the log, as long as the node is a member.
func (s *Server) register(ctx context.Context) {
	tick := time.NewTicker(registerEvery)
	defer tick.Stop()
	failed, served := false, s.served
	for s.node.WaitMember(ctx) == nil {
		if s.node.Membership() == raftstore.IsMember {
			// A node that has just started may not have applied its own last record yet.
			if e := s.registerOnce(ctx); e == nil {
				failed = false
			} else if failed {
				s.log.Warn("this node could not be registered", "err", e.Message)
			} else {
				failed = true
			}
		}
		select {
		case <-tick.C:
		case <-served:
			served = nil
		case <-ctx.Done():
			return
		}
	}
}

// registerEvery is how often a node checks its record.
const registerEvery = time.Second

func (s *Server) registerOnce(ctx context.Context) *holdfastv1.Error {
	want := &internalv1.RegisterNode{
		NodeId: s.node.ID(), Name: s.node.Name(), ClientAddress: s.cfg.ClientAddress, Version: version.Version,
		MinClusterVersion: s.node.Versions().Min, MaxClusterVersion: s.node.Versions().Max,
		Incarnation: s.incarnation, StateBackends: s.states.Names(), Agent: s.node.IsAgent(),
	}
	want.SourceConnectors, want.SinkConnectors = s.cfg.Connectors.Names()
	var have *internalv1.Node
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { have = view.NodeOf(want.NodeId) })
	hasConnectors := slices.Equal(have.GetSourceConnectors(), want.SourceConnectors) && slices.Equal(have.GetSinkConnectors(), want.SinkConnectors)
	if have.GetClientAddress() == want.ClientAddress && have.GetName() == want.Name && have.GetVersion() == want.Version &&
		have.GetMinClusterVersion() == want.MinClusterVersion && have.GetMaxClusterVersion() == want.MaxClusterVersion &&
		have.GetIncarnation() == want.Incarnation && slices.Equal(have.GetStateBackends(), want.StateBackends) &&
		(hasConnectors || !s.isServed()) { // the machine of an old version drops the connectors
		return nil
	}
	want.PreviousIncarnation, want.TimeMs = have.GetIncarnation(), s.node.Now().UnixMilli()
	if _, _, e := s.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_RegisterNode{RegisterNode: want}}); e != nil && ctx.Err() == nil {
		return e
	}
	return nil
}

// reportStreams reports this host's operator streams to the leader: at each change, after a leader change, and every status
// interval.
func (s *Server) reportStreams(ctx context.Context) {
	changes, stop := s.node.LeaderChanges()
	defer stop()
	tick := time.NewTicker(s.cfg.StatusInterval)
	defer tick.Stop()
	var changedAt time.Time
	for {
		answered := s.reportOnce(ctx)
		if s.contact.note(time.Now(), answered) {
			s.sessions.DismissUnfit()
		}
		var again <-chan time.Time
		if !answered && time.Since(changedAt) < s.cfg.StatusInterval { // a new leader takes a moment to start its driver
			again = time.After(s.cfg.StatusInterval / 10)
		}
		select {
		case <-tick.C:
		case <-again:
		case <-s.sessions.Changed:
		case <-changes:
			changedAt = time.Now()
		case <-ctx.Done():
			return
		}
	}
}

// reportOnce sends one report, and reports whether a leader has answered it.
func (s *Server) reportOnce(ctx context.Context) bool {
	r := s.sessions.Report(s.node.ID())
	timeout, _ := s.contact.state(time.Now())
	r.FailoverTimeoutMs, r.Probes, r.Problems = uint64(timeout.Milliseconds()), s.probeResults(), s.ownProblems()
	r.FullOutputJobIds, r.MemoryWarning = s.spools.FullJobs(), s.memory.warning.Load()
	if s.node.IsAgent() {
		r.LatelyInstanceIds = s.sessions.Lately()
	}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		// Until this process has registered, the log attributes an earlier process's state to this node.
		if view.NodeOf(s.node.ID()).GetIncarnation() == s.incarnation {
			r.Incarnation = s.incarnation
		}
		s.sessions.ForgetCounts(func(job string) bool {
			j := view.JobRecord(job)
			return j == nil || coordinator.Ended(j.Status)
		})
		for _, l := range s.sessions.Lags(s.node.ID(), view.Subtask) {
			r.Lags = append(r.Lags, &internalv1.SubtaskLag{SubtaskId: l.Subtask, FencingToken: l.Token, Records: l.Records})
		}
	})
	leader := s.node.LeaderID()
	if leader == "" || leader == s.node.ID() {
		// If leadership is not established yet, the next tick reports again.
		answer, leads := s.lead.Observe(r)
		s.sessions.Told(answer)
		s.judged(answer.Suspects)
		return leads
	}
	client, err := s.node.Peer(leader)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*s.cfg.StatusInterval)
	defer cancel()
	answer, err := client.ReportStreams(ctx, r)
	if err == nil {
		s.progress.told(leader, answer.AppliedIndex)
		s.sessions.Told(answer)
		s.judged(answer.Suspects)
	} else {
		level := slog.LevelWarn
		if status.Code(err) == codes.Unavailable {
			level = slog.LevelDebug // between two leaders
		}
		s.log.Log(ctx, level, "the leader did not accept the report of streams", "leader", leader, "err", err)
	}
	return err == nil
}
