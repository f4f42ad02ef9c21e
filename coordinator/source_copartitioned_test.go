package coordinator

import (
	"strings"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// byPartition returns a co-partitioned job that runs with two subtasks of a partition each, and the token of both.
func byPartition(t *testing.T) (*Log, uint64) {
	l := NewLog(t)
	l.Must(Submit(CoPartitioned(CounterSpec("count"), 2), "s1", "job"))
	l.Must(Splits("job", 0, 0))
	return l, l.Must(Assign("job", Target(1, 0, "a"), Target(2, 0, "b"))).FencingToken
}

// Partitions that were added have keys of the others: the job is suspended with that reason, and continues without
// them only if a person says so. Further ones are another matter.
func TestRecordSplits_SuspendACoPartitionedJob(t *testing.T) {
	l, _ := byPartition(t)
	const incompatible = holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE
	r := l.Refused(moreSplits("job", splitAt(2, 0)), incompatible)
	d := l.M.Describe("job")
	if len(d.Exceptions) != 1 || !strings.Contains(d.Reason.GetMessage(), `the source "source" has 1 new partitions, starting with in[2]`) {
		t.Fatalf("described %v after %v", d, r)
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	v, _ := l.M.Subtask(1)
	l.Refused(ResumeJob(false), incompatible)
	l.Must(ResumeJob(true))
	l.Must(Assign("job", Target(1, v.Token, "c"), Target(2, v.Token, "d")))
	l.Refused(moreSplits("job", splitAt(2, 0)), incompatible)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.Refused(moreSplits("job", splitAt(2, 0), splitAt(3, 0)), incompatible)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
}

// Nodes of earlier releases let such a job go on, and replicas must agree.
func TestRecordSplits_CoPartitionedBelowVersion3(t *testing.T) {
	l := NewLog(t)
	l.M.clusterVersion = 2
	l.Must(Submit(CoPartitioned(CounterSpec("count"), 1), "s1", "job"))
	l.Must(Splits("job", 0))
	l.Must(Assign("job", Target(1, 0, "a")))
	for range 3 {
		l.Refused(moreSplits("job", splitAt(1, 0)), holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE)
	}
	if d := l.M.Describe("job"); len(d.Exceptions) != 1 || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		t.Fatalf("described %v", d)
	}
}

// Clients that found a key in two partitions look for that until a person has accepted it.
func TestResume_AcceptsHowATopicIsPartitioned(t *testing.T) {
	for _, accept := range []bool{false, true} {
		l, tok := byPartition(t)
		e := Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "a key is in two partitions", partitioningKey, keysSpread)
		l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: 1, FencingToken: tok, Error: e}}})
		l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
		l.Must(ResumeJob(accept))
		if got := l.M.AssignFrame(1).PartitioningAccepted; got != accept {
			t.Errorf("after a resume that says %v, Assign says %v", accept, got)
		}
	}
}

// A client of this release may find such keys while nodes of earlier ones are there, which cannot record that somebody
// accepts them: no node does then, and nobody is asked to look.
func TestResume_AcceptsNoPartitioningBelowVersion3(t *testing.T) {
	l, tok := byPartition(t)
	l.M.clusterVersion = 2
	e := Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "a key is in two partitions", partitioningKey, keysSpread)
	l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: 1, FencingToken: tok, Error: e}}})
	l.Must(ResumeJob(true))
	if l.M.byID["job"].PartitioningAccepted {
		t.Error("the record has what other nodes do not have")
	}
}

// State that is kept by partition fits only a source with the same partitions.
func TestRestore_OfACoPartitionedJobNeedsItsPartitions(t *testing.T) {
	for _, c := range []struct {
		name          string
		coPartitioned bool
		starts        []int64
		fits          bool
	}{
		{"the same", true, []int64{0, 0}, true},
		{"one more", true, []int64{0, 0, 0}, false},
		{"one less", true, []int64{0}, false},
		{"by the hash of the key", false, []int64{0, 0, 0}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLog(t)
			spec := CounterSpec("count")
			if c.coPartitioned {
				spec = CoPartitioned(spec, 1)
			}
			s := Submit(spec, "s1", "job")
			s.GetSubmitJob().Restore = &internalv1.Restore{
				From: &holdfastv1.RestoreFrom{Path: "file:///x", ClaimMode: holdfastv1.ClaimMode_CLAIM_MODE_CLAIM}, CheckpointId: 4, MetadataSha256: make([]byte, 32),
				Positions: []*internalv1.RestorePositions{{OperatorUid: "source", KeyGroups: 2,
					Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: 42}, {Topic: "in", Partition: 1, NextOffset: 43}}}},
			}
			l.Must(s)
			if c.fits {
				l.Must(Splits("job", c.starts...))
				return
			}
			r := l.Refused(Splits("job", c.starts...), holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE)
			if !strings.Contains(r.Error.Message, "with KeyBy") {
				t.Errorf("refused with %q", r.Error.Message)
			}
			l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
			if d := l.M.Deletions(); len(d) > 0 && d[0].Restored != "" {
				t.Errorf("the snapshot is deleted that the program is to begin from: %v", d)
			}
		})
	}
}
