//go:build full

package protocol

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// receive takes a message up, and does what a host does with it.
func (r *rig) receive(m *holdfastv1.OperatorMessage) {
	r.t.Helper()
	if size := proto.Size(m); size > int(r.limits.GetMessageBytes()) {
		r.fail("10", "a message has %d bytes, and message_bytes is %d", size, r.limits.GetMessageBytes())
	}
	if r.loseFrames && r.lost(m) {
		return
	}
	switch m := m.GetMessage().(type) {
	case *holdfastv1.OperatorMessage_Hello:
		r.fail("3.1", "there is a second Hello on the stream")
	case *holdfastv1.OperatorMessage_SplitsFound:
		r.found = append(r.found, m.SplitsFound)
	case *holdfastv1.OperatorMessage_Get:
		if r.current(m.Get) {
			r.get(m.Get)
		}
	case *holdfastv1.OperatorMessage_Flush:
		if r.current(m.Flush) && !r.refused(m.Flush) && r.next(m.Flush) {
			r.flush(m.Flush)
			r.applied()
		}
	case *holdfastv1.OperatorMessage_CheckpointReady:
		if r.current(m.CheckpointReady) && r.next(m.CheckpointReady) {
			r.checkReady(m.CheckpointReady)
			r.applied()
		}
	case *holdfastv1.OperatorMessage_Finished:
		if r.current(m.Finished) && r.next(m.Finished) {
			r.checkFinished(m.Finished)
			r.applied()
		}
	case *holdfastv1.OperatorMessage_BarrierPassed:
		if r.current(m.BarrierPassed) {
			r.time.endedThrough = m.BarrierPassed.GetEndedThroughMs()
			r.cutInput(m.BarrierPassed)
			r.barrierPassed(m.BarrierPassed.GetCheckpointId())
		}
	case *holdfastv1.OperatorMessage_EndOfInput:
		if r.current(m.EndOfInput) {
			r.ends = append(r.ends, m.EndOfInput)
		}
	case *holdfastv1.OperatorMessage_SinkOutput:
		if r.current(m.SinkOutput) {
			r.sinkOutput(m.SinkOutput)
		}
	case *holdfastv1.OperatorMessage_InputProcessed:
		if r.current(m.InputProcessed) {
			r.inputProcessed(m.InputProcessed)
		}
	case *holdfastv1.OperatorMessage_SourceTimes:
		if r.current(m.SourceTimes) {
			r.sourceTimes(m.SourceTimes)
		}
	case *holdfastv1.OperatorMessage_WatermarkPassed:
		if r.current(m.WatermarkPassed) {
			r.watermarkPassed(m.WatermarkPassed)
		}
	case *holdfastv1.OperatorMessage_Failed:
		if r.current(m.Failed) {
			r.failed(m.Failed)
		}
	default:
		r.fail("3.7", "a message up that this protocol does not have: %v", m)
	}
}

// tokened is a message about a subtask.
type tokened interface{ GetFencingToken() uint64 }

// sequenced is one with a seq.
type sequenced interface {
	proto.Message
	tokened
	GetSeq() uint64
}

// current reports whether a message is of the attempt and its newest token: one under an
// older token of the stream is dropped, and another one is wrong.
func (r *rig) current(m tokened) bool {
	r.t.Helper()
	token := m.GetFencingToken()
	if !r.tokens[token] {
		r.fail("3.8", "the token %d of %T was never given out on this stream", token, m)
	}
	return token == r.token
}

// next reports whether a frame is to be applied: its seq must be the next one.
func (r *rig) next(m sequenced) bool {
	r.t.Helper()
	if m.GetSeq() != r.seq+1 {
		r.fail("5.4", "the seq of %T is %d, and %d was the last one applied", m, m.GetSeq(), r.seq)
	}
	r.sameAsBefore(m)
	r.seq++
	r.checkWindow()
	return true
}

// checkWindow is what rule 5.4 says of frames without an acknowledgement. One that is alone
// may have any size.
func (r *rig) checkWindow() {
	r.t.Helper()
	open, bytes := r.seq-r.acked, 0
	for seq := r.acked + 1; seq <= r.seq; seq++ {
		if f, ok := r.frames[seq].(*holdfastv1.Flush); ok {
			bytes += flushBytes(f)
		}
	}
	if open > uint64(r.limits.GetFlushesInFlight()) {
		r.fail("5.4", "%d frames are not acknowledged, and flushes_in_flight is %d", open, r.limits.GetFlushesInFlight())
	}
	if open > 1 && bytes > int(r.limits.GetFlushBytesInFlight()) {
		r.fail("5.4", "%d bytes are not acknowledged, and flush_bytes_in_flight is %d", bytes, r.limits.GetFlushBytesInFlight())
	}
}

// flushBytes returns the size of a flush as the limits count it.
func flushBytes(f *holdfastv1.Flush) (size int) {
	for _, sec := range f.GetSections() {
		size += len(sec.GetKeys()) + len(sec.GetValues()) + 6*len(sec.GetOps())
	}
	return size
}

// sameAsBefore compares a frame with what came under its seq before the stream broke.
func (r *rig) sameAsBefore(m sequenced) {
	r.t.Helper()
	plain := proto.Clone(m)
	fields := plain.ProtoReflect()
	fields.Clear(fields.Descriptor().Fields().ByName("fencing_token"))
	if old := r.frames[m.GetSeq()]; old != nil && !proto.Equal(old, plain) {
		r.fail("7.2", "the frame with seq %d is another one than before the resume: %.300v, and was %.300v", m.GetSeq(), plain, old)
	}
	r.frames[m.GetSeq()] = plain
}

// lost reports whether a message is a frame that never arrives. The rig remembers it, since
// it must come again.
func (r *rig) lost(m *holdfastv1.OperatorMessage) bool {
	r.t.Helper()
	for _, f := range []sequenced{m.GetFlush(), m.GetCheckpointReady(), m.GetFinished()} {
		if f.GetSeq() != 0 {
			r.sameAsBefore(f)
			return true
		}
	}
	return false
}

// refused reports whether a flush is refused, and does it: because the scenario wants it, or
// because a value would be too large (rule 5.6).
func (r *rig) refused(f *holdfastv1.Flush) bool {
	if !r.refuse && !r.tooLarge(f) {
		return false
	}
	r.refuse = false
	r.stream.Refused(r.token, f.GetSeq())
	r.over()
	return true
}

func (r *rig) applied() {
	if !r.holdAcks {
		r.acked = r.seq
		r.stream.Ack(r.token, r.seq)
	}
}

func (r *rig) barrierPassed(n uint64) {
	r.t.Helper()
	if !r.barriers[n] || r.passed[n] {
		r.fail("6.1", "BarrierPassed{%d} answers no Barrier", n)
	}
	r.passed[n] = true
	r.time.cut = r.time.newest
	r.cutOutput(n)
}

func (r *rig) failed(m *holdfastv1.Failed) {
	r.t.Helper()
	if !r.failing {
		r.fail("8.1", "the attempt failed: %v", m)
	}
	r.failure = m
	r.over()
}

// get answers a Get.
func (r *rig) get(m *holdfastv1.Get) {
	r.t.Helper()
	if r.asked[m.GetRequestId()] {
		r.fail("5.2", "the request_id %d was used before", m.GetRequestId())
	}
	r.asked[m.GetRequestId()] = true
	keys := 0
	for _, sec := range m.GetSections() {
		r.checkSection(sec.GetStateId(), sec.KeyGroup, sec.GetKeyLengths(), sec.GetKeys(), "keys")
		keys += len(sec.GetKeyLengths())
	}
	if keys > int(r.limits.GetGetKeys()) {
		r.fail("5.2", "a Get has %d keys, and get_keys is %d", keys, r.limits.GetGetKeys())
	}
	r.gets = append(r.gets, m)
	if len(r.gets) > 64 {
		r.fail("5.2", "%d Gets are open", len(r.gets))
	}
	if !r.holdGets {
		r.answer()
	}
}

// checkSection checks a column and what stands before it.
func (r *rig) checkSection(state uint32, keyGroup *uint32, lengths []uint32, column []byte, what string) {
	r.t.Helper()
	if !slices.ContainsFunc(r.assigned.GetStateIds(), func(s *holdfastv1.StateId) bool { return s.GetId() == state }) {
		r.fail("4.2", "a section is of the state %d, and Assign.state_ids has %v", state, r.assigned.GetStateIds())
	}
	if (keyGroup != nil) != r.assigned.GetCoPartitioned() {
		r.fail("4.5", "key_group is there: %v, and co_partitioned is %v", keyGroup != nil, r.assigned.GetCoPartitioned())
	}
	sum := 0
	for _, n := range lengths {
		sum += int(n)
	}
	if sum != len(column) {
		r.fail("5.1", "the lengths of the %s add up to %d, and there are %d bytes", what, sum, len(column))
	}
}

// flush applies the operations of a flush.
func (r *rig) flush(f *holdfastv1.Flush) {
	r.t.Helper()
	n := 0
	for _, sec := range f.GetSections() {
		r.checkSection(sec.GetStateId(), sec.KeyGroup, sec.GetKeyLengths(), sec.GetKeys(), "keys")
		r.checkSection(sec.GetStateId(), sec.KeyGroup, sec.GetValueLengths(), sec.GetValues(), "values")
		if len(sec.GetOps()) != len(sec.GetKeyLengths()) || len(sec.GetOps()) != len(sec.GetValueLengths()) {
			r.fail("5.1", "a section has %d ops, %d keys and %d values", len(sec.GetOps()), len(sec.GetKeyLengths()), len(sec.GetValueLengths()))
		}
		n += len(sec.GetOps())
	}
	if n == 0 {
		r.fail("5.4", "a flush without operations")
	}
	if size := flushBytes(f); size > int(r.limits.GetFlushBytes()) {
		r.fail("5.4", "a flush has %d bytes, and flush_bytes is %d", size, r.limits.GetFlushBytes())
	}
	for _, op := range faketest.Ops(f) {
		r.apply(op)
	}
}

func (r *rig) apply(op faketest.Op) {
	r.t.Helper()
	if r.ofTimers(op.State) {
		r.setTimer(op)
		return
	}
	if r.descriptor() == nil {
		return // the states of a window are judged by its results
	}
	rules, at := faketest.Rules(r.descriptor()), cell(op.Group, op.Key)
	if _, err := rules.CheckOperand(statevalue.Op(op.Op), []byte(op.Value)); err != nil {
		r.fail("5.6", "%v of %q: %v", op.Op, op.Key, err)
	}
	old, found := r.state[at]
	value, kept, err := rules.Combine(nil, statevalue.Op(op.Op), []byte(old), found, []byte(op.Value), r.nowMs())
	if err != nil {
		r.fail("5.6", "%v of %q: %v", op.Op, op.Key, err)
	}
	delete(r.state, at)
	if kept {
		r.state[at] = string(value)
	}
}

// tooLarge reports whether a flush adds to a list or map what has no room in it.
func (r *rig) tooLarge(f *holdfastv1.Flush) bool {
	size := map[string]int{}
	for _, sec := range f.GetSections() {
		if len(sec.GetOps()) != len(sec.GetKeyLengths()) || len(sec.GetOps()) != len(sec.GetValueLengths()) {
			return false // that is another mistake
		}
	}
	for _, op := range faketest.Ops(f) {
		at := cell(op.Group, op.Key)
		if op.Op == holdfastv1.FlushOp_FLUSH_OP_APPEND {
			size[at] += len(r.state[at])
		}
		size[at] += len(op.Value)
		if size[at] > int(r.limits.GetValueBytes()) {
			return true
		}
	}
	return false
}

// checkFinished is rule 8.2.
func (r *rig) checkFinished(m *holdfastv1.Finished) {
	r.t.Helper()
	r.finished = m
	r.checkPositions("8.2", m.GetPositions())
	r.in.cut = len(r.in.records)
	r.checkState(fmt.Sprintf("the end with seq %d", m.GetSeq()), m.GetPositions())
	r.checkOperatorStates("8.2", m.GetPositions(), m.GetOperatorStates())
}
