package coordinator

import (
	"strings"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func at5() *holdfastv1.RecordPlace { return &holdfastv1.RecordPlace{Topic: "in", Offset: 105} }

// died is the end of a process that had a record in hand, nil for one that nobody knows.
func died(subtask, token uint64, in *holdfastv1.RecordPlace) *internalv1.Command {
	c := lose(subtask, token)
	c.GetLoseSubtask().Died, c.GetLoseSubtask().InHand = true, in
	return c
}

// reports tells whether the next attempt of the subtask says which records it takes.
func (l *log) reports(subtask uint64) bool { return l.m.AssignFrame(subtask).ReportRecords }

func TestSuspects_OneThatKillsItsProcessSuspendsTheJob(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(counterSpec("count"))
	for i := range 2 {
		if l.reports(s) {
			t.Fatalf("after %d ends records are reported", i)
		}
		l.must(died(s, tok, nil))
		tok = l.again(s)
	}
	for range 3 {
		if !l.reports(s) {
			t.Fatal("records are not reported")
		}
		// A barrier before the first record makes a checkpoint that proves nothing.
		n := l.must(begin("job")).CheckpointId
		l.must(ready(s, tok, 1, n, 100))
		l.must(died(s, tok, at5()))
		if l.m.byID["job"].Status != holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
			tok = l.again(s)
		}
	}
	l.status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	_, e, _ := l.m.JobStatusOf("job")
	if e.Reason != holdfastv1.ErrorReason_ERROR_REASON_RECORD_ENDS_ATTEMPTS || !strings.Contains(e.Message, "3 attempts ended at in[0] offset 105") || e.Metadata["offset"] != "105" {
		t.Errorf("the reason is %v", e)
	}
	// Whoever resumes it tries the record again.
	l.must(resumeJob(false))
	l.must(died(s, l.again(s), at5()))
	l.status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
}

func TestSuspects_OneIsPassedOverWhereRecordsMayFail(t *testing.T) {
	l := newLog(t)
	spec := counterSpec("count")
	spec.RecordErrorAction = holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP
	s, tok := l.running(spec)
	for range 3 {
		l.must(died(s, tok, at5()))
		tok = l.again(s)
	}
	if got := l.m.AssignFrame(s).FailedRecords; len(got) != 1 || got[0].Offset != 105 {
		t.Fatalf("records that failed are %v", got)
	}
	for next, want := range map[int64]int{105: 1, 106: 0} {
		n := l.must(begin("job")).CheckpointId
		l.must(ready(s, tok, l.m.bySubtask[s].st.LastSeq+1, n, next))
		if got := len(l.m.AssignFrame(s).FailedRecords); next == 106 && got != want {
			t.Errorf("after a checkpoint at offset %d there are %d", next, got)
		}
	}
}

// Of a process that leaks, or whose machine dies, no record is the culprit; nor of one that was asked to stop.
func TestSuspects_DeathsAtChangingPlacesAccuseNone(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(counterSpec("count"))
	for i := range int64(20) {
		l.must(died(s, tok, &holdfastv1.RecordPlace{Topic: "in", Offset: 105 + i}))
		tok = l.again(s)
		l.must(lose(s, tok))
		tok = l.again(s)
	}
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if n := len(l.m.bySubtask[s].st.Suspected); n != maxSuspected {
		t.Errorf("%d records are remembered, want %d", n, maxSuspected)
	}
	if l.reports(s) {
		t.Error("records are reported although it was known which were in hand")
	}
}

// What the program reports may be an outage: it has ten minutes.
func TestSuspects_AFailureThatIsReportedHasTime(t *testing.T) {
	reportedForTenMinutes(t, counterSpec("count"))
	reportedForTenMinutes(t, withoutCheckpoints(counterSpec("count")))
}

func reportedForTenMinutes(t *testing.T, spec *holdfastv1.JobSpec) {
	t.Helper()
	l := newLog(t)
	s, tok := l.running(spec)
	for at := int64(0); ; at += 60_000 {
		c := fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, at)
		c.GetFailSubtask().InHand = at5()
		l.must(c)
		if l.m.byID["job"].Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED {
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
	if _, e, _ := l.m.JobStatusOf("job"); !strings.Contains(e.Message, "boom") {
		t.Errorf("the reason does not say what failed: %v", e)
	}
}

func TestSuspects_TooManyFailedRecordsSuspendFromVersion4On(t *testing.T) {
	for version, want := range map[uint32]holdfastv1.JobStatus{
		3: holdfastv1.JobStatus_JOB_STATUS_RESTARTING, 4: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED,
	} {
		l := newLog(t)
		l.m.clusterVersion = version
		s, tok := l.running(counterSpec("count"))
		l.must(fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS, 5))
		l.status(want)
	}
}

// A host says what a stream had in hand when it ended, but for one that was asked to stop and for a host that is gone.
func TestDriver_SaysWhichRecordAProcessDiedWith(t *testing.T) {
	for name, c := range map[string]struct {
		change func(l *leader)
		ends   uint32
	}{
		"broken":        {func(*leader) {}, 1},
		"exited":        {func(l *leader) { l.exited = []string{"p1"} }, 1},
		"stopped":       {func(l *leader) { l.stopped = []string{"s1"} }, 0},
		"with its host": {func(l *leader) { l.silent["n1"] = true }, 0},
		"but lives":     {func(l *leader) { l.streams["n2"] = nil; l.connect("n3", "s2", "i1", "p1") }, 0},
	} {
		l := started(t)
		v, _ := l.m.Subtask(1)
		l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: at5()}}
		l.pass(100 * time.Millisecond)
		l.streams["n1"] = nil
		c.change(l)
		l.pass(20 * time.Second)
		l.session("s2")
		ends := uint32(0)
		for _, s := range l.m.bySubtask[1].st.Suspected {
			ends += s.Ends
		}
		if ends != c.ends {
			t.Errorf("%s: %d ends are counted, want %d", name, ends, c.ends)
		}
	}
}

// A record that never returns holds up the checkpoint until that expires: then its attempt ends.
func TestDriver_ARecordThatNeverReturnsEndsTheAttempt(t *testing.T) {
	l := started(t)
	v, _ := l.m.Subtask(1)
	l.m.byID["job"].Spec.Checkpoint.TimeoutMs = 5000
	l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: at5(), HeldMs: 5000}}
	l.pass(8 * time.Second)
	st := l.m.bySubtask[1].st
	if len(st.Suspected) != 1 || st.Suspected[0].Ends != 1 || st.Attempt == v.Attempt {
		t.Errorf("the subtask is %v", st)
	}
	if e := l.m.Describe("job").Exceptions; len(e) != 1 || !strings.Contains(e[0].Error.Message, "still has in[0] offset 105 in hand") {
		t.Errorf("the exceptions are %v", e)
	}
}

// A record stays in hand while its attempt waits for a node that is away: that is not the fault of the record.
func TestDriver_ARecordThatWaitsForANodeIsNotAccused(t *testing.T) {
	l := started(t)
	v, _ := l.m.Subtask(1)
	l.m.byID["job"].Spec.Checkpoint.TimeoutMs = 5000
	l.inHand = []*internalv1.RecordInHand{{SessionId: "s1", FencingToken: v.Token, Record: at5(), HeldMs: 5000}}
	l.pass(100 * time.Millisecond)
	l.silent["n1"] = true
	l.pass(8 * time.Second)
	if j := l.m.byID["job"]; j.Counts.Aborted == 0 || len(l.m.bySubtask[1].st.Suspected) != 0 {
		t.Errorf("%d checkpoints expired, and suspected are %v", j.Counts.Aborted, l.m.bySubtask[1].st.Suspected)
	}
}

// While records are reported the job is slow: a checkpoint comes early, however long the interval is.
func TestDriver_ReportsEndWithAnEarlyCheckpoint(t *testing.T) {
	for ends, want := range map[uint32]bool{silentEnds - 1: false, silentEnds: true} {
		l := started(t)
		l.m.byID["job"].Spec.Checkpoint.IntervalMs = 3_600_000
		l.m.bySubtask[1].st.EndsWithoutCheckpoint = ends
		l.pass(reportedFor + time.Second)
		if got := l.m.byID["job"].Pending != nil; got != want {
			t.Errorf("after %d ends a checkpoint is pending: %v, want %v", ends, got, want)
		}
	}
}
