package slot

import (
	"context"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// finishUp ends an attempt whose input has ended (rule 8.2). It flushes all changes, waits for the last checkpoint, and waits until
// the output is released and safe. Then it sends Finished and waits until that message is durable. Barriers are answered until
// Finished is sent.
func (a *attempt) finishUp(ctx context.Context) error {
	if err := a.time.end(ctx); err != nil {
		return err
	}
	if err := a.time.closeProcessingWindows(ctx); err != nil {
		return err
	}
	if err := a.callStepper(Stepper.End); err != nil {
		return err
	}
	a.endInput()
	a.slot.session.progress.turn(idle)
	var marks []mark
	for marked := false; ; {
		if err := a.settle(ctx); err != nil {
			return err
		}
		a.flusher.start()
		a.pump()
		if !a.barriers.halts() && a.mayFinish() && a.barriers.at(sealed) == nil && !a.store.Dirty() && len(a.link.frames) == 0 {
			if !marked { // all output is released
				marks, marked = a.direct.mark(true), true
			}
			if safe(marks) {
				break
			}
		}
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	if err := a.finish(); err != nil {
		return err
	}
	for a.link.acked() < a.link.lastSeq {
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	return errFinished
}

// endInput notes where the input ended, and tells the host, so that the last checkpoint need not wait for the interval.
func (a *attempt) endInput() {
	a.published.send() // EndOfInput must follow the output for other subtasks
	a.phase, a.endAfter = phaseAtEnd, max(a.barriers.lastCut, a.barriers.completed)
	a.sendEndOfInput()
}

// sendEndOfInput sends EndOfInput. The message is not tracked in the send window, so it is sent again after each resume.
func (a *attempt) sendEndOfInput() {
	if a.phase != phaseAtEnd || a.mayFinish() {
		return
	}
	a.link.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_EndOfInput{
		EndOfInput: &holdfastv1.EndOfInput{FencingToken: a.link.token, AfterCheckpointId: a.endAfter},
	}})
}

// mayFinish reports whether a checkpoint that was cut after the end of the input has completed (rule 8.2). An attempt acknowledges
// checkpoints in order, so any checkpoint that began after the end qualifies.
func (a *attempt) mayFinish() bool { return !a.checkpoints() || a.barriers.completed > a.endAfter }
