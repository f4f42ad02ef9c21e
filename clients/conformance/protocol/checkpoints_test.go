//go:build full

package protocol

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// checkpoints are section 6.
var checkpoints = slices.Concat([]scenario{
	{"6.1", "the cut is behind the record in hand, and not behind its batch", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "hold:x", "a", "b")
		r.assign()
		r.holds("x")
		r.barrier(1)
		r.sync()
		r.op.Release("x")
		r.cuts(1, 2)
		r.prints("a=1", "hold:x=1", "a=2", "b=1")
		r.barrier(2)
		r.cuts(2, 4)
	}},
	{"6.12", "the type of the keys is in the specification, or else in CheckpointReady", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a")
		r.assign()
		r.prints("a=1")
		r.barrier(1)
		r.cuts(1, 1)
		var named []string
		for _, o := range r.spec.GetOperators() {
			if o.GetUid() == "counter" && o.GetInputs()[0].GetKeyType() != "" {
				named = append(named, "counter: "+o.GetInputs()[0].GetKeyType())
			}
		}
		for _, k := range r.ready[1].GetKeyTypes() {
			named = append(named, k.GetOperatorUid()+": "+k.GetType())
		}
		r.want("6.12", "the types of keys", fmt.Sprint(slices.Compact(named)), "[counter: string]")
	}},
	{"6.2", "what changed behind the cut is in no frame before CheckpointReady", func(r *rig) {
		r.sealed()
		r.ack()
		r.cuts(1, 3)
		r.barrier(2)
		r.cuts(2, 7)
	}},
	{"6.2", "CheckpointReady waits for at-least-once output, and records do not", func(r *rig) {
		r.start("--checkpoint-interval", "1000", "--sink", "at-least-once")
		r.produce("a", "b")
		release := r.broker.holdProduce()
		r.assign()
		r.prints("a=1", "b=1")
		r.barrier(1)
		r.passes(1)
		r.quiet(func() string {
			if r.ready[1] != nil {
				return "CheckpointReady{1} came, and the output before it is not confirmed"
			}
			return ""
		})
		release()
		r.cuts(1, 2)
		r.want("6.2", "the number of records in the output", r.broker.written(), int64(2))
	}},
	{"6.3", "CheckpointReady goes again like a flush, decided or not", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.loseFrames = true
		r.barrier(1)
		r.passes(1)
		r.await("the frames of the cut", func() bool { return len(r.frames) > 1 })
		r.stream.Aborted(r.token, 1)
		r.breakStream()
		r.resumes()
		r.cuts(1, 1)
		r.barrier(2)
		r.cuts(2, 1)
	}},
	{"6.4", "a barrier that is not newer is ignored", func(r *rig) {
		r.checkpointed()
		r.barrier(2)
		r.cuts(2, 0)
		r.stream.Barrier(r.token, 2)
		r.stream.Barrier(r.token, 1)
		r.sync()
		r.quiet(func() string { return "" }) // an answer fails by itself
		r.barrier(3)
		r.cuts(3, 0)
	}},
	{"6.5", "a newer barrier replaces an unfinished cut", func(r *rig) {
		r.sealed()
		r.barrier(2)
		r.passes(2)
		r.ack()
		r.cuts(2, 7)
		r.want("6.5", "CheckpointReady{1}", fmt.Sprint(r.ready[1]), "<nil>")
	}},
	{"6.6", "CheckpointAborted dissolves an unfinished cut", func(r *rig) {
		r.sealed()
		r.stream.Aborted(r.token, 1)
		r.sync()
		r.ack()
		r.quiet(func() string {
			if r.ready[1] != nil {
				return "CheckpointReady{1} came, and checkpoint 1 was aborted"
			}
			return ""
		})
		r.produce("a")
		r.prints("a=3")
		r.barrier(2)
		r.cuts(2, 8)
	}},
	{"6.7", "offsets are committed once their checkpoint is complete", func(r *rig) {
		r.checkpointed()
		r.produce("a", "b")
		r.prints("a=1", "b=1")
		r.barrier(1)
		r.cuts(1, 2)
		r.sync()
		r.quiet(func() string {
			if at := r.broker.committed(); at >= 0 {
				return "the group's offset is committed, and the checkpoint is not complete"
			}
			return ""
		})
		r.complete(1)
		r.await("the group's offset 2", func() bool { return r.broker.committed() == 2 })
	}},
	{"6.7", "Resume tells of a completed checkpoint, too", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.barrier(1)
		r.cuts(1, 1)
		r.breakStream()
		r.completed[1] = true
		r.resumes()
		r.await("the group's offset 1", func() bool { return r.broker.committed() == 1 })
	}},
	{"6.9", "operator state is that of the cut", func(r *rig) {
		r.start("--checkpoint-interval", "1000", "--state", "operator")
		r.produce("a", "hold:x", "b", "c")
		r.assign()
		r.holds("x")
		r.barrier(1)
		r.sync()
		r.op.Release("x")
		r.cuts(1, 2)
		r.prints("a=1", "hold:x=2", "b=3", "c=4")
		r.barrier(2)
		r.cuts(2, 4)
	}},
	{"6.10", "operator state above its limit declines the checkpoint", func(r *rig) {
		r.limits.OperatorStateBytes = 40
		r.checkpointed("--state", "operator")
		r.produce("a", "b", "c")
		r.prints("a=1", "b=2", "c=3")
		r.barrier(1)
		r.cuts(1, 3)
		r.produce("d")
		r.prints("d=4")
		r.barrier(2)
		r.await("CheckpointReady{2}", func() bool { return r.ready[2] != nil })
		if r.ready[2].GetDeclined() == nil {
			r.fail("6.10", "operator state of 48 bytes is in a checkpoint, and operator_state_bytes is 40")
		}
		r.produce("a")
		r.prints("a=5")
	}},
	{"6.11", "without checkpoints the output before the cut is out first", func(r *rig) {
		r.start()
		r.produce("a", "hold:x", "a", "b")
		r.assign()
		r.holds("x")
		r.holdAcks = true
		r.barrier(1, holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND)
		r.sync()
		r.op.Release("x")
		r.quiet(func() string {
			if slices.Contains(r.op.Lines(), "hold:x=1") || r.passed[1] {
				return "the cut was made, or its output printed, before that was durable"
			}
			return ""
		})
		r.ack()
		r.cuts(1, 2)
		r.prints("a=1", "hold:x=1")
		r.printsNothing("behind the cut")
		r.holdAcks = false
		r.ack()
		r.stream.Aborted(r.token, 1)
		r.prints("a=2", "b=1")
	}},
	{"6.11", "a barrier that comes before the source has opened waits for that", func(r *rig) {
		r.start()
		r.produce("a")
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StartOffset = nil })
		r.barrier(1)
		r.await("CheckpointReady{1}", func() bool { return r.ready[1] != nil })
	}},
}, halts())

// halts are rule 6.8.
func halts() (out []scenario) {
	for _, then := range []holdfastv1.BarrierThen{holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND, holdfastv1.BarrierThen_BARRIER_THEN_DRAIN} {
		name := then.String()[len("BARRIER_THEN_"):]
		out = append(out, scenario{"6.8", name + ": nothing is processed behind the cut until the end", func(r *rig) {
			r.halted(then)
			r.complete(1)
			r.sync()
			r.printsNothing("behind the cut of a savepoint with which the job ends")
			r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
			r.exits(0)
			r.want("6.8", "the number of lines at the end", len(r.op.Lines()), r.printed)
		}}, scenario{"6.8", name + ": after CheckpointAborted it goes on", func(r *rig) {
			r.halted(then)
			r.stream.Aborted(r.token, 1)
			r.prints("b=1", "c=1", "d=1")
			r.barrier(2)
			r.cuts(2, 5)
		}})
	}
	return append(out, scenario{"6.8", "after a newer barrier it goes on", func(r *rig) {
		r.halted(holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND)
		r.barrier(2)
		r.cuts(2, 2)
		r.prints("b=1", "c=1", "d=1")
	}})
}

// halted is an operator that stands still behind the cut of checkpoint 1, with records
// that it has not processed.
func (r *rig) halted(then holdfastv1.BarrierThen) {
	r.t.Helper()
	r.start("--checkpoint-interval", "1000")
	r.produce("a", "hold:x", "b", "c")
	r.assign()
	r.holds("x")
	r.barrier(1, then)
	r.sync()
	r.op.Release("x")
	r.cuts(1, 2)
	r.prints("a=1", "hold:x=1")
	r.produce("d")
	r.printsNothing("behind the cut")
}

// sealed is an operator whose cut of checkpoint 1 behind three records cannot be flushed
// as a whole: the window is full. It has processed four more records since.
func (r *rig) sealed() {
	r.t.Helper()
	r.limits.FlushBytes, r.limits.FlushesInFlight = 40, 1
	r.checkpointed()
	r.produce("a", "b", "c")
	r.prints("a=1", "b=1", "c=1")
	r.holdAcks = true
	r.barrier(1)
	r.passes(1)
	r.await("the first flush of the cut", func() bool { return r.seq > 0 })
	r.produce("a", "b", "c", "d")
	r.prints("a=2", "b=2", "c=2", "d=1")
}
