package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func seek(checkpoint uint64, positions ...*holdfastv1.Position) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_SeekSource{SeekSource: &internalv1.SeekSource{
		JobId: "job", OperatorUid: "source", CheckpointId: checkpoint, Positions: positions}}}
}

func at(partition uint32, next int64) *holdfastv1.Position {
	return &holdfastv1.Position{Topic: "in", Partition: partition, NextOffset: next, LeaderEpoch: -1, TopicId: []byte("0123456789abcdef"), ClusterId: "other"}
}

// A job that runs stops at a cut, which gets the positions, and its subtasks begin again from there by the same entry.
func TestSeek_OfAJobThatRuns(t *testing.T) {
	l := NewLog(t)
	l.Must(Submit(CoPartitioned(CounterSpec("count"), 2), "", "job"))
	l.Must(Splits("job", 0, 0))
	tok := l.Must(Assign("job", Target(1, 0, "a"), Target(2, 0, "b"))).FencingToken
	l.Must(Flush(1, tok, 1, "a"))
	n := l.Must(seek(0, at(0, 7))).CheckpointId
	if v, _ := l.M.Subtask(1); v.Pending.Then != halt {
		t.Fatalf("the host sees %+v", v.Pending)
	}
	l.Refused(seek(0, at(0, 8)), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING)
	r := Ready(1, tok, 2, n, 150)
	l.Must(r)
	second := Ready(2, tok, 1, n, 90)
	second.GetReady().Positions[0].Partition = 1
	l.Must(second)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	l.Refused(Flush(1, tok, 3, "a"), fencedReason)
	v, _ := l.M.Subtask(1)
	w, _ := l.M.Subtask(2)
	l.Must(Assign("job", Target(1, v.Token, "a"), Target(2, w.Token, "b")))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.count(1, "a", 1)
	l.Offsets(1, 7)
	l.Offsets(2, 90)
	if s := l.M.AssignFrame(1).Splits[0]; s.ClusterId != "other" || string(s.TopicId) != "0123456789abcdef" {
		t.Fatalf("the split is of %v", s)
	}
	if was := l.M.MovedFrom("job"); len(was) != 1 || was[0].NextOffset != 150 {
		t.Fatalf("it moved from %v", was)
	}
	// A savepoint has the positions, too.
	if snap, _ := l.M.SnapshotOf("job", n); snap.Checkpoint.Acks[0].Positions[0].NextOffset != 7 {
		t.Fatalf("snapshot: %v", snap.Checkpoint)
	}
}

// If the checkpoint fails the job reads on where it was.
func TestSeek_Aborted(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	l.Must(Abort("job", l.Must(seek(0, at(0, 7))).CheckpointId))
	l.Must(Ready(s, tok, 1, l.Must(Begin("job")).CheckpointId, 150))
	l.Must(Assign("job", Target(s, tok, "b")))
	l.Offsets(s, 150)
}

// Where nothing runs the newest state gets the positions, and what a gap suspended continues.
func TestSeek_OfAJobThatDoesNotRun(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 1, n, 150))
	l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, 1))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	l.Refused(seek(n-1, at(0, 7)), holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_DECIDED)
	l.Refused(seek(n, at(3, 7)), invalidReason)
	l.Must(seek(n, at(0, 7)))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	v, _ := l.M.Subtask(s)
	l.Must(Assign("job", Target(s, v.Token, "b")))
	l.Offsets(s, 7)

	l = NewLog(t) // before the first checkpoint: what it began from
	l.Must(submitFrom(CounterSpec("count"), "job", 0, nil))
	l.Must(Splits("job", 100))
	l.Must(seek(0, at(0, 9)))
	l.Must(Assign("job", Target(1, 0, "a")))
	l.Offsets(1, 9)

	l = NewLog(t) // and before that its starting offsets
	l.Must(Submit(CounterSpec("count"), "", "job"))
	l.Refused(seek(0, at(0, 9)), jobStateReason)
	l.Must(Splits("job", 100))
	l.Must(seek(0, at(0, 9)))
	l.Must(Assign("job", Target(1, 0, "a")))
	l.Offsets(1, 9)
}

// Without checkpoints the state stays as it is, and the next attempt begins at the positions.
func TestSeek_WithoutCheckpoints(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(Flush(s, tok, 1, "a"))
	l.Must(Ready(s, tok, 2, l.Must(seek(0, at(0, 7))).CheckpointId, 150))
	v, _ := l.M.Subtask(s)
	tok = l.Must(Assign("job", Target(s, v.Token, "b"))).FencingToken
	l.count(s, "a", 1)
	l.Offsets(s, 7)
	l.Must(Lose(s, tok))
	l.Refused(seek(0, at(0, 7)), jobStateReason)
}

// A topic with another name: nothing of it is read before a person has said where it continues.
func TestSeek_OfATopicWithAnotherName(t *testing.T) {
	for _, seeks := range []bool{true, false} {
		l := NewLog(t)
		l.Must(submitFrom(CounterSpec("count"), "job", 0, nil))
		found := Splits("job", 100)
		found.GetRecordSplits().Splits[0].Topic = "renamed"
		l.Must(found)
		l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
		want := int64(100)
		if seeks {
			p := at(0, 9)
			p.Topic, want = "renamed", 9
			l.Must(seek(0, p))
		} else {
			l.Must(&internalv1.Command{Command: &internalv1.Command_ResumeJob{ResumeJob: &internalv1.ResumeJob{JobId: "job", AcceptGap: true}}})
		}
		l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
		v, _ := l.M.Subtask(1)
		l.Must(Assign("job", Target(1, v.Token, "a")))
		l.Offsets(1, want)
	}
}
