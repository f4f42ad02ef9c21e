//go:build full

package protocol

import (
	"fmt"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ends are section 8.
var ends = []scenario{
	{"8.1", "an error of user code fails the attempt, and the next one goes on", func(r *rig) {
		r.checkpointed()
		r.failing = true
		r.produce("a", "fail:reason", "b")
		r.await("Failed", func() bool { return r.failure != nil })
		e := r.failure.GetError()
		r.want("8.1", "the class", r.failure.GetFailureClass(), holdfastv1.FailureClass_FAILURE_CLASS_USER)
		r.want("8.1", "the reason", e.GetReason(), holdfastv1.ErrorReason_ERROR_REASON_USER_CODE)
		r.want("8.1", "the offset of the record", e.GetMetadata()["offset"], "1")
		if !strings.Contains(e.GetMessage(), "reason") {
			r.fail("8.1", "the message %q does not say what failed", e.GetMessage())
		}
		r.breakStream()
		r.want("8.1", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
		r.printed = len(r.op.Lines())
		r.assign()
		r.prints("a=1", "fail:reason=1", "b=1")
	}},
	{"8.5", "a record is reported before user code has it", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.stream.StopEcho()
		r.assign(func(a *holdfastv1.Assign) { a.ReportRecords = true })
		r.produce("a")
		r.await("the record in a heartbeat", func() bool { return r.stream.Heartbeat.Load().GetInHand() != nil })
		r.printsNothing("and the host had not answered the heartbeat with its record")
		r.stream.Echo()
		r.prints("a=1")
	}},
	{"8.2", "without checkpoints Finished follows the last flush", func(r *rig) {
		r.bounded()
		r.await("Finished", func() bool { return r.finished != nil })
		r.prints("a=1", "b=1", "a=2")
		r.want("8.2", "the number of EndOfInput", len(r.ends), 0)
		r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		r.exits(0)
	}},
	{"8.2", "with checkpoints Finished follows the last one", func(r *rig) {
		r.bounded("--checkpoint-interval", "1000")
		r.prints("a=1", "b=1", "a=2")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.want("8.2", "after_checkpoint_id", r.ends[0].GetAfterCheckpointId(), uint64(0))
		r.barrier(1)
		r.cuts(1, 3)
		r.stream.Aborted(r.token, 1)
		r.notFinished("no checkpoint is complete")
		r.barrier(2)
		r.cuts(2, 3)
		r.notFinished("no checkpoint is complete")
		r.complete(2)
		r.await("Finished", func() bool { return r.finished != nil })
		r.stream.Barrier(r.token, 3)
		r.sync()
		r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		r.exits(0)
	}},
	{"8.2", "EndOfInput goes again behind each Resume", func(r *rig) {
		r.bounded("--checkpoint-interval", "1000")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.breakStream()
		r.resumes()
		r.await("EndOfInput again", func() bool { return len(r.ends) > 1 })
		r.barrier(1)
		r.cuts(1, 3)
		r.breakStream()
		r.completed[1] = true
		r.resumes()
		r.await("Finished", func() bool { return r.finished != nil })
	}},
	{"8.2", "the checkpoint that the attempt began from is not the last one", func(r *rig) {
		r.boundedWith(func(a *holdfastv1.Assign) { a.RestoredCheckpointId, a.LatestCompletedId = 7, 8 }, "--checkpoint-interval", "1000")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		if after := r.ends[0].GetAfterCheckpointId(); after != 0 && after != 8 {
			r.fail("8.2", "after_checkpoint_id is %d, want 0 or Assign.latest_completed_id, 8", after)
		}
		r.stream.Complete(r.token, 8)
		r.notFinished("checkpoint 8 was complete before the attempt began")
		r.barrier(9)
		r.cuts(9, 3)
		r.complete(9)
		r.await("Finished", func() bool { return r.finished != nil })
	}},
	{"8.2", "Finished has the operator state of the end", func(r *rig) {
		r.bounded("--checkpoint-interval", "1000", "--state", "operator")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.barrier(1)
		r.cuts(1, 3)
		r.complete(1)
		r.await("Finished", func() bool { return r.finished != nil })
	}},
	{"4.3", "a split ends at its stop_offset, also where no record is before it", func(r *rig) {
		r.partitions(1)
		r.broker.produceTransaction("a", "b")
		r.start("--bounded", "--checkpoint-interval", "1000")
		r.want("4.1", "the split", r.discover(&holdfastv1.DiscoverSplits{ResolveOffsets: true}), "input[0] from 0 to 3")
		r.produce("late")
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StopOffset = new(int64(3)) })
		r.prints("a=1", "b=1")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.barrier(1)
		r.cuts(1, 3)
		r.complete(1)
		r.await("Finished", func() bool { return r.finished != nil })
		r.want("4.3", "the position at the end", r.finished.GetPositions()[0].GetNextOffset(), int64(3))
		r.printsNothing("behind the stop_offset")
	}},
	{"4.3", "records of an aborted transaction are not read", func(r *rig) {
		r.partitions(1)
		r.broker.abortTransaction("aborted")
		r.produce("a")
		r.checkpointed()
		r.prints("a=1")
	}},
	{"6.7", "without checkpoints nothing is committed", func(r *rig) {
		r.run()
		r.produce("a", "b")
		r.prints("a=1", "b=1")
		r.op.Terminate()
		r.exits(1)
		r.want("6.7", "the offset of the group", r.broker.committed(), int64(-1))
	}},
	{"8.2", "a bounded subtask without splits is at its end at once", func(r *rig) {
		r.boundedWith(func(a *holdfastv1.Assign) { a.Splits = nil })
		r.await("Finished", func() bool { return r.finished != nil })
	}},
	{"8.3", "SIGTERM: the record in hand is finished, and the stream half-closed", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("hold:x", "a")
		r.assign()
		r.holds("x")
		r.op.Terminate()
		r.quiet(func() string {
			if r.op.Ended() {
				return "the operator ended in the middle of a record"
			}
			return ""
		})
		r.op.Release("x")
		r.exits(1)
		r.want("8.3", "what was printed", fmt.Sprint(r.op.Lines()), "[hold:x=1]")
		r.await("the half-close", r.stream.HalfClosed.Load)
	}},
}

// bounded runs a job over the records a, b and a.
func (r *rig) bounded(args ...string) {
	r.t.Helper()
	r.boundedWith(func(*holdfastv1.Assign) {}, args...)
}

func (r *rig) boundedWith(change func(*holdfastv1.Assign), args ...string) {
	r.t.Helper()
	r.partitions(1)
	r.produce("a", "b", "a")
	r.start(append([]string{"--bounded"}, args...)...)
	r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StopOffset = new(int64(3)) }, change)
}

func (r *rig) notFinished(because string) {
	r.t.Helper()
	r.sync()
	r.quiet(func() string {
		if r.finished != nil {
			return "Finished came, and " + because
		}
		return ""
	})
}
