package output

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector/program"
)

const reclaimEvery = 10 * time.Second

// Claim makes this node the publisher of an operator's sinks that a program implements. The node can publish those sinks because it
// has a stream to the program. Claim runs until ctx ends (rule K17). When Claim first sees a sink, it takes the sink over if no
// output is waiting. Otherwise it takes over only from a publisher that has no stream to the program.
func (p *Publishers) Claim(ctx context.Context, jobName, operatorUID string) {
	changes, stop := p.node.Watch("")
	defer stop()
	tick := time.NewTicker(publishTick)
	defer tick.Stop()
	forgotAt := time.Now()
	for seen := map[string]bool{}; ctx.Err() == nil; {
		var sinks []coordinator.Publication
		p.node.Read(func(view *coordinator.View, _ *keyed.Store) {
			sinks = view.ProgramSinks(jobName, operatorUID)
			// A bare SELECT has one reader, and is cancelled if its sink stays on another node.
			if time.Since(forgotAt) > reclaimEvery && len(sinks) > 0 && traits.IsSQL(view.JobRecord(sinks[0].JobID).GetSpec()) {
				forgotAt = time.Now()
				clear(seen)
			}
		})
		for _, d := range sinks {
			if d.Token == 0 {
				continue // the leader must first assign the sink and set the sink's limit
			}
			if d.Problem.GetMetadata()[program.NoProgram] != "" || !seen[d.SinkID] && len(d.Units) == 0 && d.NodeID != p.node.ID() {
				p.assignHere(ctx, d)
			}
			seen[d.SinkID] = true
		}
		select {
		case <-changes:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func (p *Publishers) assignHere(ctx context.Context, d coordinator.Publication) {
	target := &internalv1.PublisherTarget{SinkId: d.SinkID, ExpectedToken: d.Token, NodeId: p.node.ID(), Incarnation: p.incarnation}
	c := &internalv1.AssignPublishers{JobId: d.JobID, Targets: []*internalv1.PublisherTarget{target}, TimeMs: p.node.Now().UnixMilli()}
	if _, _, e := p.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: c}}); e != nil {
		p.log.Debug("a program's sink was not moved to this node", "sink", d.SinkID, "err", e.Message)
	}
}
