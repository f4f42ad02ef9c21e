package slot

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// seal is the cut of a checkpoint that is not yet flushed as a whole.
type seal struct {
	checkpoint uint64
	positions  []source.Position
	// ends are where the splits ended then, as far as the source knew.
	ends     []int64
	operator operatorSnapshot
	totals   []*holdfastv1.OperatorTotals
	// output are the marks of the sinks at the cut.
	output []mark
}

// commit is what may be published once its checkpoint is decided.
type commit struct {
	checkpoint uint64
	positions  []source.Position
}

// barrier makes the cut, or notes that it has to wait: until there are positions, and without
// checkpoints until everything before it is out (rule 6.11).
func (a *attempt) barrier(b *holdfastv1.Barrier) error {
	switch {
	case b.GetCheckpointId() <= a.lastBarrier || a.phase >= phaseFinished:
		return nil
	case !a.unresolved && a.drains(b):
		return nil
	case a.unresolved || !a.checkpoints():
		a.early = b
		a.slot.inbox.poke() // settle is called before the next record
		return nil
	}
	return a.cut(b)
}

// settle makes a cut that waited for the output before it. It is called between two records, and none is processed
// meanwhile.
func (a *attempt) settle(ctx context.Context) error {
	for a.waits() {
		if a.drains(a.early) {
			a.early = nil
			return nil
		}
		if err := a.endBatch(ctx); err != nil {
			return err
		}
		if b := a.early; b != nil && len(a.inFlight.frames) == 0 && len(a.outputs) == 0 {
			a.early = nil
			return a.cut(b)
		}
		if !a.waits() {
			break
		}
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// waits tells that a cut waits for the output before it.
func (a *attempt) waits() bool { return a.early != nil && !a.unresolved }

// cut is between two records (rules 6.1, 6.4 and 6.5). Output of the records before it leaves
// now: once the checkpoint is complete they are not read again (rule 6.2).
func (a *attempt) cut(b *holdfastv1.Barrier) error {
	n := b.GetCheckpointId()
	crashpoint.Hit(crashpoint.BarrierReceived)
	operator := a.operatorSnapshot(n)
	if err := a.writeOutputs(); err != nil {
		return err
	}
	a.lastBarrier = n
	a.store.Seal()
	a.flushing = false // what was being flushed is in the seal now
	a.dirtySince = time.Time{}
	a.seal = &seal{checkpoint: n, positions: slices.Clone(a.positions), ends: a.poller.highWatermarks(), operator: operator, totals: a.totals.now(), output: a.markSinks(b.GetThen() > holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE)}
	a.halted = 0 // a newer barrier says what counts now
	if b.GetThen() > holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE {
		a.halted = n
	}
	crashpoint.Hit(crashpoint.Sealed)
	passed := &holdfastv1.BarrierPassed{FencingToken: a.token, CheckpointId: n}
	if len(a.edges) > 0 {
		passed.InputSeq, passed.InputRecord = a.at.seq, a.at.record // rule 14.5
	}
	a.tellTimes(true)
	a.passBarrier(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_BarrierPassed{
		BarrierPassed: passed,
	}})
	a.pump()
	return nil
}

// ready follows the last flush of the seal, once the output before it is safe (rule
// 6.2). It takes its place in the window; false means that it may not go yet.
func (a *attempt) ready() bool {
	s := a.seal
	if !safe(s.output) {
		return false
	}
	seq := a.lastSeq + 1
	operator := s.operator
	m := &holdfastv1.OperatorMessage{
		Message: &holdfastv1.OperatorMessage_CheckpointReady{CheckpointReady: &holdfastv1.CheckpointReady{
			FencingToken: a.token, Seq: seq, CheckpointId: s.checkpoint, Positions: a.positionsProto(s.positions, s.ends),
			OperatorStates: operator.states, Declined: operator.declined, Totals: s.totals,
		}},
	}
	size := proto.Size(m)
	if !a.windowOpen(size) {
		return false
	}
	crashpoint.Hit(crashpoint.OutputSafe)
	a.seal = nil
	a.store.EndSeal()
	a.push(frame{seq: seq, bytes: size, message: m})
	a.commits = append(a.commits, commit{s.checkpoint, s.positions}) // until it is decided (rule 6.7)
	crashpoint.Hit(crashpoint.ReadySent)
	return true
}

// aborted dissolves the seal of a checkpoint that will not be (rule 6.6).
func (a *attempt) aborted(n uint64) {
	if n >= a.halted {
		a.halted = 0 // outcomes come in order, and the newest may stand for those before
	}
	if n >= a.early.GetCheckpointId() {
		a.early = nil
	}
	if n >= a.time.drain.GetCheckpointId() {
		a.time.drain = nil
	}
	a.commits = slices.DeleteFunc(a.commits, func(c commit) bool { return c.checkpoint == n })
	if a.seal == nil || a.seal.checkpoint != n {
		return
	}
	a.seal = nil
	a.store.Dissolve()
}

// decided publishes the newest positions that checkpoint n covers (rule 6.7).
func (a *attempt) decided(n uint64) {
	a.completed = max(a.completed, n)
	i := 0
	for i < len(a.commits) && a.commits[i].checkpoint <= n {
		i++
	}
	if i == 0 {
		return
	}
	// An older checkpoint that was aborted is no harm: only the newest counts,
	// and of that one the id must be n, or it was not the one completed.
	last := a.commits[i-1]
	a.commits = a.commits[i:]
	if last.checkpoint == n {
		a.covered = true
		a.poller.commitForDisplay(last.positions)
	}
}

// finish follows the last flush of a bounded source (rule 8.2). Everything before
// it is acknowledged, so there is room in the window.
func (a *attempt) finish() error {
	operator := a.operatorSnapshot(0)
	if e := operator.declined; e != nil {
		return &failure{class: holdfastv1.FailureClass_FAILURE_CLASS_USER, reason: e.GetReason(), err: errors.New(e.GetMessage())}
	}
	a.phase = phaseFinished
	seq := a.lastSeq + 1
	a.push(frame{seq: seq, message: &holdfastv1.OperatorMessage{
		Message: &holdfastv1.OperatorMessage_Finished{Finished: &holdfastv1.Finished{
			Seq: seq, Positions: a.positionsProto(a.positions, a.poller.highWatermarks()), OperatorStates: operator.states, Totals: a.totals.now(),
		}},
	}})
	return nil
}

func (a *attempt) positionsProto(positions []source.Position, ends []int64) []*holdfastv1.Position {
	out := make([]*holdfastv1.Position, len(positions))
	var last namer
	for i, p := range positions {
		out[i] = &holdfastv1.Position{
			Topic: a.splits[i].Topic, Partition: a.splits[i].Partition,
			NextOffset: p.NextOffset, LeaderEpoch: p.LeaderEpoch,
		}
		out[i].TopicId, out[i].ClusterId = last.name(a.splits[i].Topic, p.Origin)
		if i < len(ends) && ends[i] >= 0 {
			out[i].HighWatermark = new(ends[i])
		}
	}
	return out
}

// passBarrier says that the cut is made. The order of the stream is the cut of the output
// too: what was put out before it goes first (rule 12.2).
func (a *attempt) passBarrier(m *holdfastv1.OperatorMessage) {
	a.sendOutput()
	a.send(m)
}

// safe tells whether what was put out before the marks cannot be lost (rule 6.2).
func safe(marks []mark) bool {
	return !slices.ContainsFunc(marks, func(m mark) bool {
		g, err := m.sink.Safe()
		return err != nil || g < m.generation
	})
}
