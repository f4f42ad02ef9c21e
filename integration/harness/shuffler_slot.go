package harness

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// shufflerSlot is one slot of a shuffler. One goroutine does everything but what mu guards.
type shufflerSlot struct {
	slot
	f *Shuffler
	a *shufflerAttempt // guarded by mu; nil: standby
}

// shufflerAttempt is one life of a subtask.
type shufflerAttempt struct {
	*holdfastv1.Assign
	seq, acked        uint64 // frames with a seq
	put, putAcked     uint64 // output
	at, stop          map[uint32]int64
	inputs            []*holdfastv1.Input // to be processed
	newest            uint64              // input_seq
	lastProcessed     bool                // of Input.last
	barrier           uint64
	completed         uint64
	atEnd, saidFinish bool
	endAfter          uint64
	stands            bool // behind a cut after which nothing is processed (rule 6.8)
	shufflerTime
}

func (s *shufflerSlot) violation(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(fmt.Errorf(format, args...))
}

func (s *shufflerSlot) where() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.a == nil {
		return fmt.Sprintf("slot %d on %q stands by, ended %v, last error %v", s.number, s.address, s.ended, s.lastError)
	}
	a := s.a
	return fmt.Sprintf("slot %d on %q has %s/%d of token %d at %v, input %d with %d to do, output %d of %d answered, barrier %d, completed %d, at end %v",
		s.number, s.address, a.OperatorUid, a.SubtaskIndex, a.FencingToken, a.at, a.newest, len(a.inputs), a.putAcked, a.put, a.barrier, a.completed, a.atEnd)
}

// runs returns the address of the node if the slot has a subtask of an operator.
func (s *shufflerSlot) runs(operator string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.a == nil || s.a.OperatorUid != operator {
		return ""
	}
	return s.address
}

func (s *shufflerSlot) breakIf(operator string) (address string, ok bool) {
	if address = s.runs(operator); address == "" {
		return "", false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stream.Break()
	return address, true
}

func (s *shufflerSlot) run() {
	for i := s.number; ; i++ {
		select {
		case <-s.done:
			return
		default:
		}
		list := s.f.c.Addresses()
		// An attempt with edges ends with its stream, so there is nothing to resume.
		_, err := s.connect(list[i%len(list)], &holdfastv1.Hello{
			ClientName: "shuffler", JobId: s.f.JobID, OperatorUids: []string{shufflerSource, ShufflerCounter, shufflerSink}, AcceptsEdges: true, AcceptsTime: true,
		}, s.serve)
		s.mu.Lock()
		s.address, s.stream, s.a, s.lastError = "", nil, nil, err
		over := s.ended != nil || s.bad != nil
		s.mu.Unlock()
		if over {
			return
		}
		select {
		case <-s.done:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *shufflerSlot) end(e *holdfastv1.JobEnded) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = e
}

// serve works on one stream until it breaks.
func (s *shufflerSlot) serve(st *Stream, w *holdfastv1.Welcome) error {
	beat := time.NewTicker(time.Duration(w.HeartbeatIntervalMs) * time.Millisecond)
	defer beat.Stop()
	work := time.NewTicker(s.f.Config.Pause)
	defer work.Stop()
	for n := uint64(1); ; {
		m, err := st.TryNext()
		switch {
		case err == nil:
			if !s.handle(st, m) {
				return fmt.Errorf("left the stream after %T", m.Message)
			}
			continue
		case !errors.Is(err, errNothing):
			return err
		}
		s.count(st)
		s.goOn(st)
		select {
		case <-st.Wake():
		case <-work.C:
			s.putOut(st, w.Limits)
		case <-beat.C:
			n++
			if err := heartbeat(st, n); err != nil {
				return err
			}
		case <-s.done:
			return errors.New("closed")
		}
	}
}

// handle takes a message; false: leave this stream.
func (s *shufflerSlot) handle(st *Stream, m *holdfastv1.HostMessage) bool {
	s.mu.Lock()
	a := s.a
	s.mu.Unlock()
	switch x := m.Message.(type) {
	case *holdfastv1.HostMessage_DiscoverSplits:
		found := &holdfastv1.SplitsFound{OperatorUid: x.DiscoverSplits.OperatorUid}
		for p := range s.f.Config.Partitions {
			found.Splits = append(found.Splits, &holdfastv1.Split{Topic: "numbers", Partition: uint32(p), StartOffset: new(int64), StopOffset: &s.f.Config.Records})
		}
		_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SplitsFound{SplitsFound: found}})
		return true
	case *holdfastv1.HostMessage_Assign:
		s.begin(x.Assign)
		return true
	case *holdfastv1.HostMessage_JobEnded:
		s.end(x.JobEnded)
		return false
	case *holdfastv1.HostMessage_GoAway:
		return false
	case *holdfastv1.HostMessage_Refused:
		s.violation("frame %d was refused: %v", x.Refused.Seq, x.Refused.Error)
		return false
	case *holdfastv1.HostMessage_Revoke:
		if a != nil && x.Revoke.FencingToken == a.FencingToken {
			s.set(nil)
		}
		return true
	case *holdfastv1.HostMessage_Fenced:
		s.set(nil)
		return true
	}
	if a != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ofAttempt(st, a, m)
	}
	return true
}

// ofAttempt takes a message of the attempt. The caller holds mu.
func (s *shufflerSlot) ofAttempt(st *Stream, a *shufflerAttempt, m *holdfastv1.HostMessage) {
	switch x := m.Message.(type) {
	case *holdfastv1.HostMessage_Input:
		if x.Input.FencingToken != a.FencingToken {
			return
		}
		if x.Input.InputSeq != a.newest+1 && s.bad == nil {
			s.bad = fmt.Errorf("input %d came after %d", x.Input.InputSeq, a.newest)
		}
		a.newest = x.Input.InputSeq
		a.inputs = append(a.inputs, x.Input)
	case *holdfastv1.HostMessage_Watermark:
		if x.Watermark.FencingToken == a.FencingToken {
			s.note(a.told(st, x.Watermark))
		}
	case *holdfastv1.HostMessage_FlushAck:
		if x.FlushAck.FencingToken == a.FencingToken {
			a.acked = x.FlushAck.ThroughSeq
			if a.saidFinish && a.acked == a.seq {
				s.a = nil
			}
		}
	case *holdfastv1.HostMessage_SinkAck:
		if x.SinkAck.FencingToken == a.FencingToken {
			a.putAcked = x.SinkAck.ThroughOutputSeq
		}
	case *holdfastv1.HostMessage_CheckpointComplete:
		if x.CheckpointComplete.FencingToken == a.FencingToken {
			a.completed = x.CheckpointComplete.CheckpointId
		}
	case *holdfastv1.HostMessage_CheckpointAborted:
		if x.CheckpointAborted.FencingToken == a.FencingToken {
			a.stands = false
		}
	case *holdfastv1.HostMessage_Barrier:
		if x.Barrier.FencingToken == a.FencingToken && x.Barrier.CheckpointId > a.barrier && !a.saidFinish {
			a.stands = x.Barrier.Then > holdfastv1.BarrierThen_BARRIER_THEN_CONTINUE
			if x.Barrier.Then == holdfastv1.BarrierThen_BARRIER_THEN_DRAIN && a.EventTime {
				s.note(a.drain(st, x.Barrier.CheckpointId))
				return
			}
			a.cut(st, x.Barrier.CheckpointId)
		}
	}
}

func (s *shufflerSlot) set(a *shufflerAttempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.a = a
}

func (s *shufflerSlot) begin(assign *holdfastv1.Assign) {
	a := &shufflerAttempt{Assign: assign, at: map[uint32]int64{}, stop: map[uint32]int64{}, completed: assign.LatestCompletedId}
	for _, split := range assign.Splits {
		a.at[split.Partition], a.stop[split.Partition] = split.GetStartOffset(), split.GetStopOffset()
	}
	if isSource := assign.OperatorUid == shufflerSource; isSource != (len(assign.Inputs) == 0) || (isSource && s.f.Config.Sources+s.f.Config.Counters > 2) != (len(assign.Outputs) == 1) {
		s.violation("%s is assigned with the inputs %v and the outputs %v", assign.OperatorUid, assign.Inputs, assign.Outputs)
	}
	s.set(a)
}

// cut answers a barrier: everything that was processed is flushed.
func (a *shufflerAttempt) cut(st *Stream, checkpoint uint64) {
	a.barrier = checkpoint
	a.tellTimes(st, false)
	passed := &holdfastv1.BarrierPassed{FencingToken: a.FencingToken, CheckpointId: checkpoint}
	if len(a.Inputs) > 0 {
		passed.InputSeq = a.newest + 1 - uint64(len(a.inputs))
	}
	_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_BarrierPassed{BarrierPassed: passed}})
	a.seq++
	_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_CheckpointReady{CheckpointReady: &holdfastv1.CheckpointReady{
		FencingToken: a.FencingToken, Seq: a.seq, CheckpointId: checkpoint, Positions: a.positions(),
	}}})
}

func (a *shufflerAttempt) positions() (out []*holdfastv1.Position) {
	for _, split := range a.Splits {
		out = append(out, &holdfastv1.Position{Topic: split.Topic, Partition: split.Partition, NextOffset: a.at[split.Partition], LeaderEpoch: -1})
	}
	return out
}

// count processes inputs as long as flushes may be sent.
func (s *shufflerSlot) count(st *Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.a
	for a != nil && !a.stands && len(a.inputs) > 0 && a.seq-a.acked < 32 {
		in := a.inputs[0]
		s.note(a.due(st, in))
		a.inputs = a.inputs[1:]
		if len(in.Batch.GetKeyLengths()) > 0 {
			a.add(st, in.Batch)
		}
		_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_InputProcessed{InputProcessed: &holdfastv1.InputProcessed{
			FencingToken: a.FencingToken, ThroughInputSeq: in.InputSeq,
		}}})
		a.lastProcessed = in.Last
		s.note(a.due(st, nil))
	}
}

// add counts the keys of a batch.
func (a *shufflerAttempt) add(st *Stream, b *holdfastv1.OutputBatch) {
	sec := &holdfastv1.FlushSection{StateId: a.StateIds[0].Id, Keys: b.Keys}
	for _, l := range b.KeyLengths {
		sec.Ops = append(sec.Ops, byte(holdfastv1.FlushOp_FLUSH_OP_ADD))
		sec.KeyLengths = append(sec.KeyLengths, l-1) // 0 is null
		sec.Values, sec.ValueLengths = binary.LittleEndian.AppendUint64(sec.Values, 1), append(sec.ValueLengths, 8)
	}
	a.seq++
	_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: &holdfastv1.Flush{
		FencingToken: a.FencingToken, Seq: a.seq, Sections: []*holdfastv1.FlushSection{sec},
	}}})
}

// putOut sends a batch of one partition.
func (s *shufflerSlot) putOut(st *Stream, limits *holdfastv1.Limits) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.a
	if a == nil || a.stands || len(a.Inputs) > 0 || a.put-a.putAcked >= uint64(limits.OutputsInFlight) || a.seq-a.acked >= 32 {
		return
	}
	a.tellTimes(st, false)
	for _, split := range a.Splits {
		p := split.Partition
		if a.at[p] == a.stop[p] {
			continue
		}
		b := &holdfastv1.OutputBatch{}
		for i := 0; i < shufflerBatch && a.at[p] < a.stop[p]; i++ {
			key := s.f.key(p, a.at[p])
			b.Keys, b.KeyLengths = append(b.Keys, key...), append(b.KeyLengths, uint32(len(key)+1))
			value := OutputOf(p, a.at[p], 0).Value
			b.Values, b.ValueLengths = append(b.Values, value...), append(b.ValueLengths, uint32(len(value)+1))
			b.TimestampsMs = append(b.TimestampsMs, a.at[p])
			a.at[p]++
		}
		if len(a.Outputs) == 0 {
			a.add(st, b)
			return
		}
		a.output(st, &holdfastv1.SinkOutput{EdgeId: a.Outputs[0].Id, Batch: b})
		for _, sink := range a.Sinks {
			a.output(st, &holdfastv1.SinkOutput{SinkId: sink.Id, Batch: b})
		}
		return
	}
}

func (a *shufflerAttempt) output(st *Stream, o *holdfastv1.SinkOutput) {
	a.put++
	o.FencingToken, o.OutputSeq = a.FencingToken, a.put
	_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: o}})
}

// goOn ends a subtask that is at its end, once it may.
func (s *shufflerSlot) goOn(st *Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.a
	if a == nil || a.stands || a.saidFinish || !a.ends() || !a.timeEnds(st) {
		return
	}
	if !a.atEnd && a.CheckpointsEnabled {
		a.atEnd, a.endAfter = true, max(a.barrier, a.LatestCompletedId)
		_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_EndOfInput{EndOfInput: &holdfastv1.EndOfInput{
			FencingToken: a.FencingToken, AfterCheckpointId: a.barrier,
		}}})
	}
	select {
	case <-s.f.finish[a.OperatorUid]:
	default:
		return
	}
	if a.CheckpointsEnabled && a.completed <= a.endAfter {
		return
	}
	a.saidFinish = true
	a.seq++
	_ = st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Finished{Finished: &holdfastv1.Finished{
		FencingToken: a.FencingToken, Seq: a.seq, Positions: a.positions(),
	}}})
}

// ends reports whether everything is processed.
func (a *shufflerAttempt) ends() bool {
	if len(a.Inputs) > 0 {
		return a.lastProcessed
	}
	for p, at := range a.at {
		if at < a.stop[p] {
			return false
		}
	}
	return true
}
