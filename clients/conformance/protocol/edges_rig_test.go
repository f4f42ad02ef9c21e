//go:build full

package protocol

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Numbers of edges: none that a client could guess.
const (
	counterEdgeID = 11
	sinkEdgeID    = 9
)

// crossed is what the source has put out on the edge into the counter. Values are written as the client likes, so that the
// inputs of a scenario are made of what it put out before.
type crossed struct {
	columns []sink.Record
	origins []*holdfastv1.RecordPlace
	records []string // as the topic has them
}

// input is what an attempt has got from other subtasks.
type input struct {
	records []string
	// through are the numbers of records before the end of each message.
	through   []int
	processed uint64
	// cut is the number of records before the newest cut.
	cut int
}

func counterEdge() []*holdfastv1.EdgeId {
	return []*holdfastv1.EdgeId{{Id: counterEdgeID, FromUid: "source", OperatorUid: "counter", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH, Parallelism: 1}}
}

// toCounter ends the chain of the source behind it.
func toCounter(a *holdfastv1.Assign) { a.Outputs, a.StateIds, a.Sinks = counterEdge(), nil, nil }

// fromSource begins the chain with the counter.
func fromSource(a *holdfastv1.Assign) {
	a.OperatorUid, a.Splits, a.Inputs = "counter", nil, counterEdge()
}

// toSink ends the chain behind the counter.
func toSink(a *holdfastv1.Assign) {
	a.Sinks = nil
	a.Outputs = []*holdfastv1.EdgeId{{Id: sinkEdgeID, FromUid: "counter", OperatorUid: "sink", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD, Parallelism: 1}}
}

// crosses lets the source put out records, and assigns the counter, which can be sent them.
func (r *rig) crosses(records []string, change ...func(*holdfastv1.Assign)) {
	r.t.Helper()
	r.assign(toCounter)
	r.produce(records...)
	r.awaitCrossed(records...)
	r.crossed = crossed{columns: r.records, origins: r.origins, records: records}
	r.revoke()
	r.assign(slices.Concat([]func(*holdfastv1.Assign){fromSource}, change)...)
}

// awaitCrossed waits for everything that the attempt of the source has put out so far.
func (r *rig) awaitCrossed(want ...string) {
	r.t.Helper()
	r.await(fmt.Sprintf("%q on the edge into the counter", want), func() bool { return len(r.records) >= len(want) })
	var keys []string
	for _, rec := range r.records {
		keys = append(keys, string(rec.Key))
	}
	if !slices.Equal(keys, want) {
		r.fail("14.3", "the keys on the edge into the counter are %q, want %q", keys, want)
	}
}

// input sends the next n records that crossed the edge, in one message.
func (r *rig) input(n int, last ...bool) {
	r.t.Helper()
	from := len(r.in.records)
	r.in.records = r.crossed.records[:from+n]
	r.in.through = append(r.in.through, from+n)
	m := &holdfastv1.Input{FencingToken: r.token, InputSeq: uint64(len(r.in.through)), Batch: &holdfastv1.OutputBatch{}, Last: len(last) > 0}
	if n > 0 {
		m.EdgeId, m.Batch = counterEdgeID, faketest.Columns(r.crossed.columns[from:from+n]...)
		faketest.SetOrigins(m.Batch, r.crossed.origins[from:from+n])
	}
	r.stream.Input(m)
}

// processes waits until the client has processed an input.
func (r *rig) processes(seq uint64) {
	r.t.Helper()
	r.await(fmt.Sprintf("InputProcessed{%d}", seq), func() bool { return r.in.processed >= seq })
}

// inputProcessed takes the answer to inputs (rule 14.4).
func (r *rig) inputProcessed(m *holdfastv1.InputProcessed) {
	r.t.Helper()
	through := m.GetThroughInputSeq()
	if through <= r.in.processed || through > uint64(len(r.in.through)) {
		r.fail("14.4", "InputProcessed{%d} follows %d, and there are %d inputs", through, r.in.processed, len(r.in.through))
	}
	r.in.processed = through
}

// cutInput finds the records before a cut: BarrierPassed names the one behind it (rule 14.5).
func (r *rig) cutInput(m *holdfastv1.BarrierPassed) {
	r.t.Helper()
	seq, record := int(m.GetInputSeq()), int(m.GetInputRecord())
	if len(r.assigned.GetInputs()) == 0 {
		if seq+record > 0 {
			r.fail("14.5", "BarrierPassed names record %d of input %d, and the chain begins with a source", record, seq)
		}
		return
	}
	// Records before that input, and before the one after it.
	begin, end := 0, len(r.in.records)
	if seq > 1 && seq <= len(r.in.through)+1 {
		begin = r.in.through[seq-2]
	}
	if seq > 0 && seq <= len(r.in.through) {
		end = r.in.through[seq-1]
	}
	if seq == 0 || seq > len(r.in.through)+1 || record > 0 && begin+record >= end {
		r.fail("14.5", "BarrierPassed names record %d of input %d, and the inputs end behind the records %d", record, seq, r.in.through)
	}
	r.in.cut = begin + record
}

// onlySends reports whether the chain is that of a source which other subtasks follow.
func (r *rig) onlySends() bool {
	return len(r.assigned.GetInputs()) == 0 && len(r.assigned.GetOutputs()) > 0
}

// checkCrossed is rule 12.2 for an edge: what the records of a source before the cut put out came before BarrierPassed, and nothing else.
func (r *rig) checkCrossed(m *holdfastv1.CheckpointReady) {
	r.t.Helper()
	if !r.onlySends() {
		return
	}
	read := 0
	for _, p := range m.GetPositions() {
		read += int(p.GetNextOffset() - r.startOf(p.GetPartition()))
	}
	if got := r.cutAt[m.GetCheckpointId()]; got != read {
		r.fail("14.3", "checkpoint %d is cut behind %d records, and %d were put out before BarrierPassed", m.GetCheckpointId(), read, got)
	}
}
