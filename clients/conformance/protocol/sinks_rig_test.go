//go:build full

package protocol

import (
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// output is what an attempt has put out for the host to publish.
type output struct {
	outputSeq, outputAcked uint64
	records                []sink.Record
	// origins are those of the records, if these go to other subtasks.
	origins []*holdfastv1.RecordPlace
	// cutAt are the numbers of records before each BarrierPassed.
	cutAt map[uint64]int
}

// sinkOutput takes a batch (rules 12.1 and 12.3).
func (r *rig) sinkOutput(m *holdfastv1.SinkOutput) {
	r.t.Helper()
	if m.GetOutputSeq() != r.outputSeq+1 {
		r.fail("12.1", "output_seq is %d, and follows %d", m.GetOutputSeq(), r.outputSeq)
	}
	r.outputSeq++
	known := m.GetEdgeId() == 0 && m.GetSinkId() == firstSinkID
	for _, e := range r.assigned.GetOutputs() {
		known = known || m.GetSinkId() == 0 && m.GetEdgeId() == e.GetId()
	}
	if !known {
		r.fail("12.1", "sink_id is %d and edge_id %d, and Assign has the sinks %v and the outputs %v", m.GetSinkId(), m.GetEdgeId(), r.assigned.GetSinks(), r.assigned.GetOutputs())
	}
	// A record of the test operator emits one: nothing may exceed the window.
	if open := r.outputSeq - r.outputAcked; open > uint64(r.limits.GetOutputsInFlight()) {
		r.fail("12.3", "%d messages have no answer, and outputs_in_flight is %d", open, r.limits.GetOutputsInFlight())
	}
	records := faketest.OutputRecords(m.GetBatch(), []string{outputTopic})
	if records == nil {
		r.fail("12.1", "the columns of a batch do not fit together: %v", m)
	}
	r.records, r.origins = append(r.records, records...), append(r.origins, faketest.Origins(m.GetBatch())...)
	if !r.holdOutput {
		r.keep()
	}
}

// keep answers the output so far, and ends holdOutput.
func (r *rig) keep() {
	r.holdOutput, r.outputAcked = false, r.outputSeq
	r.stream.SinkAck(r.token, r.outputSeq)
}

// cutOutput notes that everything so far is before the cut (rule 12.2).
func (r *rig) cutOutput(n uint64) {
	if r.cutAt == nil {
		r.cutAt = map[uint64]int{}
	}
	r.cutAt[n] = len(r.records)
}

// values of records that were put out, in their order.
func outputValues(records []sink.Record) (out []string) {
	for _, rec := range records {
		out = append(out, string(rec.Value))
	}
	return slices.Clip(out)
}
