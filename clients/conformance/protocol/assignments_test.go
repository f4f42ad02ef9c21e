//go:build full

package protocol

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// assignments are section 4 from rule 4.2.
var assignments = []scenario{
	{"4.2", "Assign drops everything of the attempt before it", func(r *rig) {
		r.checkpointed()
		r.produce("a", "a")
		r.prints("a=1", "a=2")
		r.barrier(1)
		r.cuts(1, 2)
		// Frames of the new attempt begin with seq 1, and its state is another one.
		r.restored("a", "a", "a", "a", "a", "a")
		r.assign()
		r.prints("a=7", "a=8")
		r.barrier(1)
		r.cuts(1, 2)
	}},
	{"4.2", "a subtask without splits answers barriers", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.assign(func(a *holdfastv1.Assign) { a.Splits = nil })
		r.barrier(1)
		r.cuts(1, 0)
	}},
	{"4.3", "start_offset counts, and not the group's", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b", "c", "d")
		r.broker.commit(3)
		r.restoreAt(1)
		r.assign()
		r.prints("b=1", "c=1", "d=1")
		r.barrier(1)
		r.cuts(1, 4)
	}},
	{"4.3", "a start_offset that is gone fails the attempt", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b", "c")
		r.broker.deleteBefore(2)
		r.failing = true
		r.assign()
		r.await("Failed", func() bool { return r.failure != nil })
		e := r.failure.GetError()
		r.want("4.3", "the class", r.failure.GetFailureClass(), holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL)
		r.want("4.3", "the reason", e.GetReason(), holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE)
		for name, want := range map[string]string{"topic": inputTopic, "partition": "0", "offset": "0", "first_offset": "2"} {
			r.want("4.3", "metadata "+name, e.GetMetadata()[name], want)
		}
	}},
	{"4.3", "a split without start_offset is resolved by the attempt", func(r *rig) {
		r.start("--auto-offset-reset", "latest")
		r.produce("early")
		r.sync()
		r.produce("early")
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StartOffset = nil })
		// Nobody tells when it has begun to read: one of these is the first one.
		var next time.Time
		r.await("a record that came later", func() bool {
			if time.Now().After(next) {
				r.produce("late")
				next = time.Now().Add(50 * time.Millisecond)
			}
			return len(r.op.Lines()) > 0
		})
		r.prints("late=1")
	}},
	{"4.4", "a revoked attempt is over, and the slot stands by", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.revoke()
		r.sync()
		r.produce("a")
		r.printsNothing("and the attempt was revoked")
		r.breakStream()
		r.want("4.4", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
		r.assign()
		r.prints("a=1", "a=2")
	}},
	{"4.5", "co-partitioned sections name the key group", func(r *rig) {
		r.partitions(2)
		r.start("--checkpoint-interval", "1000", "--parallelism", "2")
		r.assign(func(a *holdfastv1.Assign) { a.PartitioningAccepted = true }) // or 4.9 would be broken
		r.broker.produce(0, "a")
		r.prints("a=1")
		r.broker.produce(1, "a")
		r.prints("a=1")
		r.barrier(1)
		r.cuts(1, 1)
		r.want("4.5", "the state", len(r.state), 2)
	}},
	{"4.6", "operator state comes back, however it is cut", func(r *rig) {
		r.start("--checkpoint-interval", "1000", "--state", "operator")
		r.restored("a", "b", "c")
		r.assign(func(a *holdfastv1.Assign) { a.OperatorStateMessages = 5 })
		r.produce("a", "b")
		r.prints("a=4", "b=5")
		r.barrier(1)
		r.cuts(1, 2)
	}},
	{"4.6", "without the last of its state there is no attempt to resume", func(r *rig) {
		r.start("--checkpoint-interval", "1000", "--state", "operator")
		a := r.assignment()
		a.OperatorStateMessages = 2
		r.note(a)
		r.send(&holdfastv1.HostMessage_Assign{Assign: a})
		r.stream.Restored(r.token, &holdfastv1.OperatorState{OperatorUid: "counter", StateName: "seen", Content: elements(1)})
		r.breakStream()
		r.want("4.6", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
	}},
	{"4.7", "added splits are in every later cut", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.barrier(1)
		r.cuts(1, 1)
		r.broker.addPartition()
		r.failing = true // a source that takes none while it reads fails the attempt
		r.addSplits(0, 1)
		r.broker.produce(1, "b")
		r.await("the record of the new partition", func() bool { return len(r.op.Lines()) > r.printed || r.failure != nil })
		if r.failure != nil {
			r.restoreAt(1)
			r.assign()
		}
		r.prints("b=1")
		r.barrier(2)
		r.cuts(2, 1)
	}},
	{"4.8", "an offset of another topic is a gap, and is passed over once a person accepts it", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b")
		r.failing = true
		other := func(a *holdfastv1.Assign) {
			a.Splits[0].StartOffset, a.Splits[0].TopicId = new(int64(1)), []byte("that was deleted")
		}
		r.assign(other)
		r.await("Failed", func() bool { return r.failure != nil })
		e := r.failure.GetError()
		r.want("4.8", "the reason", e.GetReason(), holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE)
		r.want("4.8", "the gap", e.GetMetadata()["gap"]+" "+e.GetMetadata()["first_offset"], "recreated 0")
		r.assign(other, func(a *holdfastv1.Assign) { a.AcceptGap = true })
		r.prints("a=1", "b=1")
	}},
	{"4.9", "a key in two partitions of a co-partitioned source fails the attempt", func(r *rig) {
		r.partitions(2)
		r.start("--checkpoint-interval", "1000", "--parallelism", "2")
		r.assign()
		r.broker.produce(0, "a")
		r.prints("a=1")
		r.failing = true
		r.broker.produce(1, "a")
		r.await("Failed", func() bool { return r.failure != nil })
		e := r.failure.GetError()
		r.want("4.9", "the reason", e.GetReason(), holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE)
		r.want("4.9", "the metadata", e.GetMetadata()["partitioning"], "keys_spread")
	}},
}

// addSplits tells the attempt of partitions; those that it has already are to be ignored.
func (r *rig) addSplits(partitions ...uint32) {
	add := &holdfastv1.AddSplits{FencingToken: r.token}
	for _, p := range partitions {
		s := &holdfastv1.Split{Topic: inputTopic, Partition: p, StartOffset: new(int64(0))}
		add.Splits = append(add.Splits, s)
		if int(p) >= len(r.splits) {
			r.splits = append(r.splits, s)
		}
	}
	r.send(&holdfastv1.HostMessage_AddSplits{AddSplits: add})
}
