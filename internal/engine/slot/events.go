package slot

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// nextEvent returns the next event. Deferred events come first, so that messages keep their order.
func (a *attempt) nextEvent() (event, bool) {
	if len(a.deferred) > 0 {
		e := a.deferred[0]
		a.deferred = a.deferred[1:]
		return e, true
	}
	return a.slot.nextEvent()
}

// `attend` handles all waiting messages between two records, and then sends whatever is due.
func (a *attempt) attend(ctx context.Context) error {
	for {
		if ctx.Err() != nil {
			return errDrain
		}
		e, ok := a.nextEvent()
		if !ok {
			a.pump()
			return a.direct.check()
		}
		if err := a.handle(e); err != nil {
			return err
		}
	}
}

// `wait` blocks between two records until a message or a sink's confirmation arrives. It handles what has arrived, and then sends
// whatever is due.
func (a *attempt) wait(ctx context.Context) error {
	for woken := false; ; woken = true {
		if e, ok := a.nextEvent(); ok {
			if err := a.handle(e); err != nil {
				return err
			}
			if a.phase != phaseFailed {
				a.pump()
			}
			return nil
		}
		if woken && a.phase != phaseFailed && a.direct.hasSinks() {
			a.pump()
			return a.direct.check()
		}
		select {
		case <-a.slot.inbox.wake:
		case <-ctx.Done():
			return errDrain
		}
		if ctx.Err() != nil {
			return errDrain
		}
	}
}

// `handle` processes one event. It returns errOver if the attempt was taken away from this slot.
func (a *attempt) handle(e event) error {
	switch {
	case e.fatal != nil:
		a.slot.fatal = e.fatal
		return a.end()
	case e.welcome != nil:
		a.slot.limits = limitsFrom(e.welcome)
		return nil
	case e.lost:
		if e.gen != a.link.gen {
			return nil
		}
		if e.replaced {
			a.log.Info("the attempt ends, because a new version or another parallelism has taken the job over")
			return a.end()
		}
		a.log.Warn("the stream broke, so the attempt ends: its output since the last checkpoint is produced again")
		return a.end()
	}
	switch m := e.msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_Assign:
		a.slot.next = &assignment{e.gen, m.Assign, e.restored, e.inputs, e.assigned}
		return a.end()
	case *holdfastv1.HostMessage_JobEnded:
		a.slot.ended = m.JobEnded
		return a.end()
	case *holdfastv1.HostMessage_Fenced:
		// The reading goroutine passes this message on only if the message names another attempt.
		return a.end()
	case *holdfastv1.HostMessage_Resume:
		return a.resume(e.gen, m.Resume)
	case *holdfastv1.HostMessage_HeartbeatEcho:
		a.reports.heard = max(a.reports.heard, m.HeartbeatEcho.GetSequence())
		return nil
	}
	return a.handleCurrent(e.msg)
}

// handleCurrent handles the messages that are valid only if they carry the current token (rule 3.8).
func (a *attempt) handleCurrent(msg *holdfastv1.HostMessage) error {
	if t, ok := tokenOf(msg); !ok || !a.current(t) {
		return nil
	}
	switch m := msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_FlushAck:
		if n := m.FlushAck.GetNotice(); n != "" {
			a.log.Warn(n)
		}
		return a.acknowledge(m.FlushAck.GetThroughSeq())
	case *holdfastv1.HostMessage_Values:
		return a.gets.answer(m.Values)
	case *holdfastv1.HostMessage_Barrier:
		return a.barrier(&barrier{Barrier: m.Barrier})
	case *holdfastv1.HostMessage_SinkAck:
		return a.published.acknowledge(m.SinkAck.GetThroughOutputSeq())
	case *holdfastv1.HostMessage_CheckpointComplete:
		crashpoint.Hit(crashpoint.CompleteReceived)
		a.opened.SetCreatedTopics(m.CheckpointComplete.GetCreatedTopicIds())
		a.decided(m.CheckpointComplete.GetCheckpointId(), m.CheckpointComplete.GetMayBeUndone())
	case *holdfastv1.HostMessage_CheckpointAborted:
		a.aborted(m.CheckpointAborted.GetCheckpointId())
	case *holdfastv1.HostMessage_AddSplits:
		a.addSplits(m.AddSplits)
	case *holdfastv1.HostMessage_Watermark:
		a.watermarkCame(m.Watermark)
	case *holdfastv1.HostMessage_Revoke:
		if why := m.Revoke.GetReason(); why.GetMetadata()["moved"] != "" {
			a.log.Info(why.GetMessage())
		} else {
			a.log.Warn("revoked", "reason", why.GetMessage())
		}
		return a.end()
	case *holdfastv1.HostMessage_Refused:
		a.log.Error("a flush was refused", "seq", m.Refused.GetSeq(), "reason",
			ReasonName(m.Refused.GetError().GetReason()), "error", m.Refused.GetError().GetMessage())
		return a.end()
	}
	return nil
}

// `end` ends the attempt, and discards the output that the attempt has held back.
func (a *attempt) end() error {
	a.phase = phaseEnded
	a.direct.pending = nil
	return errOver
}

// tokenOf returns the token of a message from the host.
func tokenOf(msg *holdfastv1.HostMessage) (uint64, bool) {
	switch m := msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_FlushAck:
		return m.FlushAck.GetFencingToken(), true
	case *holdfastv1.HostMessage_SinkAck:
		return m.SinkAck.GetFencingToken(), true
	case *holdfastv1.HostMessage_Values:
		return m.Values.GetFencingToken(), true
	case *holdfastv1.HostMessage_Barrier:
		return m.Barrier.GetFencingToken(), true
	case *holdfastv1.HostMessage_CheckpointComplete:
		return m.CheckpointComplete.GetFencingToken(), true
	case *holdfastv1.HostMessage_CheckpointAborted:
		return m.CheckpointAborted.GetFencingToken(), true
	case *holdfastv1.HostMessage_AddSplits:
		return m.AddSplits.GetFencingToken(), true
	case *holdfastv1.HostMessage_Watermark:
		return m.Watermark.GetFencingToken(), true
	case *holdfastv1.HostMessage_Revoke:
		return m.Revoke.GetFencingToken(), true
	case *holdfastv1.HostMessage_Refused:
		return m.Refused.GetFencingToken(), true
	}
	return 0, false
}

// `resume` continues the attempt under a new token. Every frame that the log had not applied is sent again, with the same seq (rule
// 7.2).
func (a *attempt) resume(gen uint64, r *holdfastv1.Resume) error {
	if r.GetAttempt() != a.id {
		return nil
	}
	a.link.token, a.link.gen = r.GetFencingToken(), gen
	a.log.Info("resumed", "token", a.link.token, "last_seq", r.GetLastSeq(), "unacknowledged", len(a.link.frames))
	if err := a.acknowledge(r.GetLastSeq()); err != nil {
		return err
	}
	for _, f := range a.link.frames {
		if !a.link.sendFrame(f) {
			// The stream has broken again. The next resume starts from scratch.
			return nil
		}
	}
	if a.gets.open != nil {
		if a.gets.open.request != nil {
			a.gets.open.request.Restart()
		}
		a.gets.ask()
	}
	a.decided(r.GetLatestCompletedId(), true) // Resume does not say, and the next checkpoint confirms the input
	a.time.resume()
	a.sendEndOfInput()
	return nil
}

// `current` reports whether a message from the host carries the attempt's current token (rule 3.8).
func (a *attempt) current(token uint64) bool { return token == a.link.token }
