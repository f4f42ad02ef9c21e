package coordinator

import (
	"strings"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func At5() *holdfastv1.RecordPlace { return &holdfastv1.RecordPlace{Topic: "in", Offset: 105} }

// died returns the end of a process that had a current record, nil for one that nobody knows.
func died(subtask, token uint64, in *holdfastv1.RecordPlace) *internalv1.Command {
	c := Lose(subtask, token)
	c.GetLoseSubtask().Died, c.GetLoseSubtask().InHand = true, in
	return c
}

// reports reports whether the next attempt of the subtask says which records it takes.
func (l *Log) reports(subtask uint64) bool { return l.M.AssignFrame(subtask).ReportRecords }

func TestSuspects_OneThatKillsItsProcessSuspendsTheJob(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	for i := range 2 {
		if l.reports(s) {
			t.Fatalf("after %d ends records are reported", i)
		}
		l.Must(died(s, tok, nil))
		tok = l.again(s)
	}
	for range 3 {
		if !l.reports(s) {
			t.Fatal("records are not reported")
		}
		// A barrier before the first record makes a checkpoint that proves nothing.
		n := l.Must(Begin("job")).CheckpointId
		l.Must(Ready(s, tok, 1, n, 100))
		l.Must(died(s, tok, At5()))
		if l.M.byID["job"].Status != holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			tok = l.again(s)
		}
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	_, e, _ := l.M.JobStatusOf("job")
	if e.Reason != holdfastv1.ErrorReason_ERROR_REASON_RECORD_ENDS_ATTEMPTS || !strings.Contains(e.Message, "3 attempts ended at in[0] offset 105") || e.Metadata["offset"] != "105" {
		t.Errorf("the reason is %v", e)
	}
	// Whoever resumes it tries the record again.
	l.Must(ResumeJob(false))
	l.Must(died(s, l.again(s), At5()))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
}

func TestSuspects_OneIsPassedOverWhereRecordsMayFail(t *testing.T) {
	l := NewLog(t)
	spec := CounterSpec("count")
	spec.RecordErrorAction = holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP
	s, tok := l.running(spec)
	for range 3 {
		l.Must(died(s, tok, At5()))
		tok = l.again(s)
	}
	if got := l.M.AssignFrame(s).FailedRecords; len(got) != 1 || got[0].Offset != 105 {
		t.Fatalf("records that failed are %v", got)
	}
	for next, want := range map[int64]int{105: 1, 106: 0} {
		n := l.Must(Begin("job")).CheckpointId
		l.Must(Ready(s, tok, l.M.bySubtask[s].Subtask.LastSeq+1, n, next))
		if got := len(l.M.AssignFrame(s).FailedRecords); next == 106 && got != want {
			t.Errorf("after a checkpoint at offset %d there are %d", next, got)
		}
	}
}

// Of a process that leaks, or whose machine dies, no record is the culprit; nor of one that was asked to stop.
func TestSuspects_DeathsAtChangingPlacesAccuseNone(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	for i := range int64(20) {
		l.Must(died(s, tok, &holdfastv1.RecordPlace{Topic: "in", Offset: 105 + i}))
		tok = l.again(s)
		l.Must(Lose(s, tok))
		tok = l.again(s)
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if n := len(l.M.bySubtask[s].Subtask.Suspected); n != maxSuspected {
		t.Errorf("%d records are remembered, want %d", n, maxSuspected)
	}
	if l.reports(s) {
		t.Error("records are reported although it was known which were in hand")
	}
}

// What the program reports may be an outage: it has ten minutes.
func TestSuspects_AFailureThatIsReportedHasTime(t *testing.T) {
	reportedForTenMinutes(t, NewLog(t), CounterSpec("count"))
	reportedForTenMinutes(t, NewLog(t), WithoutCheckpoints(CounterSpec("count")))
}

// An operator that retries during an outage loses no record to the job's policy for bad input.
func TestSuspects_AFailureThatIsReportedIsNeverSkipped(t *testing.T) {
	spec := CounterSpec("count")
	spec.RecordErrorAction = holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP
	l := NewLog(t)
	l.M.clusterVersion = 12
	reportedForTenMinutes(t, l, spec)
}

func TestSuspects_AJobOf030SkipsAFailureThatIsReported(t *testing.T) {
	spec := CounterSpec("count")
	spec.RecordErrorAction = holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP
	l := NewLog(t)
	s, tok := l.running(spec)
	l.Must(SetVersion(13)) // this gives the stored job the edition 0.3.0
	for at := int64(0); at <= outageMs; at += 60_000 {
		c := Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, at)
		c.GetFailSubtask().InHand = At5()
		l.Must(c)
		if l.M.byID["job"].Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			t.Fatalf("the job is suspended after %d ms, want it to skip the record", at)
		}
		tok = l.again(s)
	}
}

func reportedForTenMinutes(t *testing.T, l *Log, spec *holdfastv1.JobSpec) {
	t.Helper()
	s, tok := l.running(spec)
	for at := int64(0); ; at += 60_000 {
		c := Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, at)
		c.GetFailSubtask().InHand = At5()
		l.Must(c)
		if l.M.byID["job"].Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			if at != outageMs {
				t.Errorf("it is suspended after %d ms", at)
			}
			break
		}
		if at > outageMs {
			t.Fatal("it restarts for ever")
		}
		tok = l.again(s)
	}
	if _, e, _ := l.M.JobStatusOf("job"); !strings.Contains(e.Message, "boom") {
		t.Errorf("the reason does not say what failed: %v", e)
	}
}

func TestSuspects_TooManyFailedRecordsSuspendFromVersion4On(t *testing.T) {
	for version, want := range map[uint32]holdfastv1.JobStatus{
		3: holdfastv1.JobStatus_JOB_STATUS_RESTARTING, 4: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED,
	} {
		l := NewLog(t)
		l.M.clusterVersion = version
		s, tok := l.running(CounterSpec("count"))
		l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS, 5))
		l.Status(want)
	}
}
