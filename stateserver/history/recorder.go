package history

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// copyWait limits the time spent copying from one voter in one step. The next step continues the copy.
const copyWait = 2 * time.Second

// Leader provides the throughput of jobs while this node is the leader.
type Leader interface {
	Leads() bool
	DescribeFlow(*coordinator.View, *holdfastv1.JobDescription)
}

// Record adds a frame once per Step while this node is the leader. It returns when ctx ends.
func (s *Store) Record(ctx context.Context, node *link.Node, leader Leader) {
	var readings map[string]reading // by job name
	eachStep(ctx, func() {
		earlier := readings
		readings = map[string]reading{}
		now := node.Now()
		f := &internalv1.HistoryFrame{TimeMs: now.UnixMilli(), Jobs: map[string]*holdfastv1.JobSample{}}
		var jobs []*holdfastv1.JobSummary
		if leader.Leads() {
			node.Read(func(view *coordinator.View, _ *keyed.Store) { jobs = view.Summaries() })
		}
		for _, job := range slices.DeleteFunc(jobs, func(j *holdfastv1.JobSummary) bool { return coordinator.Ended(j.Status) }) {
			node.Read(func(view *coordinator.View, _ *keyed.Store) { // one job at a time, so that the log is not held up
				if d := view.Describe(job.JobId); d != nil {
					leader.DescribeFlow(view, d)
					sample, r := sampleOf(d, now), earlier[job.Name]
					r.measure(sample, s.newest(job.Name), d, view.JobRecord(job.JobId))
					f.Jobs[job.Name], readings[job.Name] = sample, r
				}
			})
		}
		s.add(f, now)
	})
}

// Follow copies the frames of the other voters once per Step. It returns when ctx ends.
func (s *Store) Follow(ctx context.Context, node *link.Node) {
	copied := map[string]int64{}
	eachStep(ctx, func() {
		for _, member := range node.Members() {
			if !member.Voter || member.ID == node.ID() {
				continue
			}
			if peer, err := node.Peer(member.ID); err == nil {
				copied[member.ID] = s.copyFrom(ctx, peer, copied[member.ID], node.Now())
			}
		}
	})
}

// copyFrom copies a voter's frames that are newer than afterMs, and returns the time of the last one.
func (s *Store) copyFrom(ctx context.Context, peer internalv1.PeerServiceClient, afterMs int64, now time.Time) int64 {
	ctx, cancel := context.WithTimeout(ctx, copyWait)
	defer cancel()
	for more := true; more; {
		answer, err := peer.CopyHistory(ctx, &internalv1.CopyHistoryRequest{AfterMs: afterMs})
		if err != nil {
			break // the voter is down, or runs an earlier release
		}
		for _, f := range answer.Frames {
			s.add(f, now)
			afterMs = f.TimeMs
		}
		more = answer.More
	}
	return afterMs
}

func eachStep(ctx context.Context, do func()) {
	tick := time.NewTicker(Step)
	defer tick.Stop()
	for {
		do()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
