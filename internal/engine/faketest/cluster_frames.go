package faketest

import (
	"maps"
	"time"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `handle` processes one client message, unless a fault drops the message.
func (c *Cluster) handle(l *link, m *holdfastv1.OperatorMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if hb := m.GetHeartbeat(); hb != nil {
		l.send(&holdfastv1.HostMessage_HeartbeatEcho{HeartbeatEcho: &holdfastv1.HeartbeatEcho{Sequence: hb.GetSequence()}})
		return
	}
	if l.fenced {
		return
	}
	if c.chance(c.Faults.Lose) {
		c.Breaks++
		l.cut()
		return
	}
	if c.chance(c.Faults.FenceOwn) && c.owner == l {
		// Ignore all later messages of this stream. Otherwise there would be a gap in the frames.
		l.fenced = true
		l.send(&holdfastv1.HostMessage_Fenced{Fenced: &holdfastv1.Fenced{FencingToken: c.token, Attempt: c.attempt}})
		return
	}
	lost := c.chance(c.Faults.LoseAnswer)
	answer := l.send
	if lost {
		c.Breaks++
		answer = func(any) {}
	}
	c.apply(l, m, answer)
	if lost {
		l.cut()
	}
}

func (c *Cluster) apply(l *link, m *holdfastv1.OperatorMessage, answer func(any)) {
	token, seq := frameOf(m)
	switch {
	case token > l.token:
		c.t.Errorf("token %d was never given out on this stream, whose token is %d: %v", token, l.token, m)
	case token < l.token:
		// The message belongs to an older attempt or resume on the same stream. Drop it.
	case token != c.token || c.owner != l:
		// The subtask went to another slot.
		c.standby[l] = true
		answer(&holdfastv1.HostMessage_Fenced{Fenced: &holdfastv1.Fenced{FencingToken: c.token, Attempt: c.attempt}})
	case m.GetGet() != nil:
		answer(&holdfastv1.HostMessage_Values{Values: AnswerGet(m.GetGet(), func(sec *holdfastv1.KeySection, key string) (string, bool) {
			v, ok := c.state[Fingerprint(sec.GetStateId(), sec.KeyGroup, key)]
			return v, ok
		})})
	case m.GetSinkOutput() != nil:
		c.takeOutput(m.GetSinkOutput(), answer)
	case m.GetBarrierPassed() != nil:
		c.cutOutput(m.GetBarrierPassed().GetCheckpointId())
	case m.GetFailed() != nil:
		c.t.Errorf("the attempt failed: %v", m.GetFailed())
	case m.GetEndOfInput() != nil:
		c.endAttempt, c.endAfter = c.attempt, m.GetEndOfInput().GetAfterCheckpointId()
	case seq == 0:
		// BarrierPassed and the like.
	case seq > c.lastSeq+1:
		c.t.Errorf("seq %d follows %d", seq, c.lastSeq)
	default:
		if seq == c.lastSeq+1 {
			c.lastSeq = seq
			c.applyFrame(l, m)
		}
		if seq > l.acked+framesInFlight {
			c.t.Errorf("seq %d is sent where %d is acknowledged: the window is %d", seq, l.acked, framesInFlight)
		}
		if !c.chance(c.Faults.HoldAck) {
			c.ack(l, answer)
		}
		if c.finished {
			c.end(l)
		}
	}
}

func (c *Cluster) ack(l *link, answer func(any)) {
	l.acked = c.lastSeq
	answer(&holdfastv1.HostMessage_FlushAck{FlushAck: &holdfastv1.FlushAck{FencingToken: c.token, ThroughSeq: c.lastSeq}})
}

func frameOf(m *holdfastv1.OperatorMessage) (token, seq uint64) {
	switch x := m.GetMessage().(type) {
	case *holdfastv1.OperatorMessage_Flush:
		return x.Flush.GetFencingToken(), x.Flush.GetSeq()
	case *holdfastv1.OperatorMessage_CheckpointReady:
		return x.CheckpointReady.GetFencingToken(), x.CheckpointReady.GetSeq()
	case *holdfastv1.OperatorMessage_Finished:
		return x.Finished.GetFencingToken(), x.Finished.GetSeq()
	case *holdfastv1.OperatorMessage_Get:
		return x.Get.GetFencingToken(), 0
	case *holdfastv1.OperatorMessage_SinkOutput:
		return x.SinkOutput.GetFencingToken(), 0
	case *holdfastv1.OperatorMessage_BarrierPassed:
		return x.BarrierPassed.GetFencingToken(), 0
	case *holdfastv1.OperatorMessage_EndOfInput:
		return x.EndOfInput.GetFencingToken(), 0
	case *holdfastv1.OperatorMessage_Failed:
		return x.Failed.GetFencingToken(), 0
	}
	return 0, 0
}

// `rules` returns the rules for the state with the given id, as numbered by `assign`.
func (c *Cluster) rules(id uint32) statevalue.State {
	for _, op := range c.spec.GetOperators() {
		for _, d := range op.GetStates() {
			id--
			if id == 0 {
				return Rules(d)
			}
		}
	}
	return statevalue.State{}
}

// Rules returns the rules for stored values that a descriptor implies.
func Rules(d *holdfastv1.StateDescriptor) statevalue.State {
	s := statevalue.State{TTLMs: int64(d.GetTtl().GetTtlMs())}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		s.Kind = statevalue.List
	case holdfastv1.StateKind_STATE_KIND_MAP:
		s.Kind = statevalue.Map
	}
	switch d.GetType() {
	case "int64":
		s.Type = statevalue.Int64
	case "float64":
		s.Type = statevalue.Float64
	}
	return s
}

func (c *Cluster) ops(f *holdfastv1.Flush) []Op {
	if c.Forgetful {
		return nil
	}
	return Ops(f)
}

// applyFrame applies a frame that arrives in sequence, as the replicated log would.
func (c *Cluster) applyFrame(l *link, m *holdfastv1.OperatorMessage) {
	for _, op := range c.ops(m.GetFlush()) {
		k, s := Fingerprint(op.State, op.Group, op.Key), c.rules(op.State)
		if _, err := s.CheckOperand(byte(op.Op), []byte(op.Value)); err != nil {
			c.t.Errorf("state %d, key %q: %v: %v", op.State, op.Key, op.Op, err)
			continue
		}
		old, found := c.state[k]
		value, kept, err := s.Combine(nil, byte(op.Op), []byte(old), found, []byte(op.Value), time.Now().UnixMilli())
		if err != nil {
			c.t.Errorf("state %d, key %q: %v: %v", op.State, op.Key, op.Op, err)
		}
		delete(c.state, k)
		if kept {
			c.state[k] = string(value)
		}
	}
	if r := m.GetCheckpointReady(); r != nil && r.GetCheckpointId() == c.pending {
		c.publishOutput(c.pending)
		c.versions[c.pending] = Version{State: maps.Clone(c.state), Positions: r.GetPositions(), Output: c.published()}
		c.newest, c.pending = c.pending, 0
		c.Completed++
		l.send(&holdfastv1.HostMessage_CheckpointComplete{CheckpointComplete: &holdfastv1.CheckpointComplete{
			FencingToken: c.token, CheckpointId: c.newest,
		}})
	}
	if f := m.GetFinished(); f != nil {
		if c.Checkpoints && (c.endAttempt != c.attempt || c.newest <= c.endAfter) {
			c.t.Errorf("Finished of attempt %d without a checkpoint behind the end of its input: attempt %d said that it was behind %d, and %d is completed (rule 8.2)",
				c.attempt, c.endAttempt, c.endAfter, c.newest)
		}
		c.finished = true
		if n := c.sinks.unpublished(); n > 0 {
			c.t.Errorf("Finished follows %d records of output that are in no completed checkpoint (rule 12.5)", n)
		}
		c.Final = &Version{State: maps.Clone(c.state), Positions: f.GetPositions(), Output: c.published()}
		for other := range c.links {
			if other != l {
				c.end(other)
			}
		}
	}
}
