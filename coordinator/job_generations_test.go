package coordinator

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	SupersededReason = holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED
	lockedReason     = holdfastv1.ErrorReason_ERROR_REASON_JOB_LOCKED
)

// Deploy returns what a node proposes of a program with a release, which it has compared with the job that works.
func (l *Log) Deploy(spec *holdfastv1.JobSpec, release, id string) *internalv1.Command {
	c := Submit(spec, "s-"+id, id)
	c.GetSubmitJob().Release, c.GetSubmitJob().TimeMs = release, l.Now
	if cur := l.M.byName[spec.Name]; cur != nil && !Ended(cur.Status) {
		c.GetSubmitJob().ComparedJobId = cur.JobId
	}
	return c
}

// cut begins the checkpoint at which the candidate takes over.
func cut(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: job, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER,
		Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND,
	}}}
}

func TakeOver(old, next string, checkpoint uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_TakeOver{TakeOver: &internalv1.TakeOver{
		JobId: next, ReplacesJobId: old, CheckpointId: checkpoint, TimeMs: 5_000,
	}}}
}

// Working returns the job that has the name.
func (l *Log) Working(want string) jobState {
	l.T.Helper()
	j := l.M.byName["count"]
	if j.JobId != want || j.Candidate || Ended(j.Status) {
		l.T.Fatalf("index %d: job %s has the name (%s, candidate: %v), want %s", l.index, j.JobId, statusName(j.Status), j.Candidate, want)
	}
	return j
}

// first brings up release v1, which has counted one record in a checkpoint and one after it.
func (l *Log) first() (subtask, token uint64) {
	l.T.Helper()
	l.Must(l.Deploy(CounterSpec("count"), "v1", "one"))
	l.Must(Splits("one", 100))
	tok := l.Must(Assign("one", Target(1, 0, "a"))).FencingToken
	l.Must(Flush(1, tok, 1, "a"))
	l.Must(Ready(1, tok, 2, l.Must(Begin("one")).CheckpointId, 101))
	l.Must(Flush(1, tok, 3, "a"))
	return 1, tok
}

// Interleavings 2 and 5: an equal graph of another release is a new version, and the entry that completes the cut makes it the
// one that works, so that no leader can die in between.
func TestTakeOver_CompletedCutMakesTheNextGeneration(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	r := l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	if r.Joined || r.JobId != "two" {
		t.Fatalf("another release with the same graph gave %v", r)
	}
	l.Working("one")
	l.Refused(Assign("two", Target(2, 0, "b")), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	n := l.Must(cut("one")).CheckpointId
	l.Must(Ready(s, tok, 4, n, 102))
	next := l.Working("two")
	if next.Restore.GetFrom().GetJob() != "one" || next.Restore.CheckpointId != n || !next.OnTrial || GenerationOf(next) != 2 {
		t.Fatalf("generation 2 begins from %v", next.Restore)
	}
	l.Refused(Flush(s, tok, 5, "a"), fencedReason)
	v, _ := l.M.Subtask(2)
	l.Must(Assign("two", Target(2, v.Token, "b")))
	if a := l.M.AssignFrame(2); len(a.Splits) != 1 || *a.Splits[0].StartOffset != 102 || a.RestoredCheckpointId != n {
		t.Fatalf("nothing is asked of Kafka, and yet: %v", a)
	}
	if old := l.M.byID["one"]; !Ended(old.Status) || old.ReplacedByJobId != "two" || l.Keyed.Versions[s][n]["a"] != 2 {
		t.Fatalf("generation 1 is %v and has %v", old.Status, l.Keyed.Versions[s])
	}
	if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
		t.Fatal(err)
	}
}

// Interleaving 6: the old program hangs, so the newest completed checkpoint counts.
func TestTakeOver_WithoutACutFromTheNewestCheckpoint(t *testing.T) {
	l := NewLog(t)
	s, _ := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	n := l.Must(cut("one")).CheckpointId
	l.Refused(TakeOver("one", "two", n), fencedReason)
	l.Must(TakeOver("one", "two", n-1))
	if next := l.Working("two"); next.Restore.CheckpointId != n-1 || l.Keyed.Versions[s][n-1]["a"] != 1 {
		t.Fatalf("it begins from %v", next.Restore)
	}
	l.Refused(TakeOver("one", "two", n-1), fencedReason)
}

// Interleaving 17: two candidates, and the answer to the first was lost.
func TestSubmit_LostAnswerOfAReplacedCandidate(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	if r := l.Must(l.Deploy(CounterSpec("count"), "v2", "two again")); !r.Joined || r.JobId != "two" {
		t.Fatalf("the same version again: %v", r)
	}
	l.Must(l.Deploy(CounterSpec("count"), "v3", "three"))
	r := l.Refused(l.Deploy(CounterSpec("count"), "v2", "two once more"), SupersededReason)
	if r.Error.Metadata["generation"] != "3" || l.M.byID["two"].StandsByMs == 0 {
		t.Fatalf("it is told %v", r.Error)
	}
	if next := l.M.CandidateOf(l.Working("one")); next.JobId != "three" {
		t.Fatalf("%s waits", next.JobId)
	}
	// Its process is gone for good: nobody is superseded by it any more.
	l.Must(&internalv1.Command{Command: &internalv1.Command_GiveUpCandidate{GiveUpCandidate: &internalv1.GiveUpCandidate{JobId: "three"}}})
	l.Must(l.Deploy(CounterSpec("count"), "v2", "at last"))
}

// Interleaving 3: the deployment is undone. The old program stands by until the new one has no process any more.
func TestSubmit_UndoneDeploymentContinues(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	l.Refused(l.Deploy(CounterSpec("count"), "v1", "x"), SupersededReason)
	l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	if r := l.Must(l.Deploy(CounterSpec("count"), "v1", "three")); r.Joined {
		t.Fatalf("it joined %s", r.JobId)
	}
	l.Must(TakeOver("two", "three", 0))
	if j := l.Working("three"); j.Restore.From.Job != "one" || GenerationOf(j) != 3 || *j.Vertices[0].Splits[0].StartOffset != 100 {
		t.Fatalf("the third generation begins from %v", j.Restore)
	}
}

// Programs of earlier releases do not say which one they are.
func TestSubmit_UnknownReleaseJoinsByItsSpecification(t *testing.T) {
	l := NewLog(t)
	l.first()
	if r := l.Must(l.Deploy(CounterSpec("count"), "", "x")); !r.Joined {
		t.Fatalf("%v", r)
	}
	differs := CounterSpec("count")
	differs.Checkpoint.IntervalMs = 5000
	if r := l.Must(l.Deploy(differs, "", "two")); r.Joined || !l.M.byID["two"].Candidate {
		t.Fatalf("%v", r)
	}
}

func TestSubmit_LockedJobTakesOnlyWhoNamesItsGeneration(t *testing.T) {
	l := NewLog(t)
	l.first()
	lock := &internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one"}}}
	l.Must(lock)
	l.Refused(l.Deploy(CounterSpec("count"), "v2", "two"), lockedReason)
	wrong := l.Deploy(CounterSpec("count"), "v2", "two")
	wrong.GetSubmitJob().ReplacesGeneration = 2
	l.Refused(wrong, lockedReason)
	right := l.Deploy(CounterSpec("count"), "v2", "two")
	right.GetSubmitJob().ReplacesGeneration = 1
	l.Must(right)
	l.Must(TakeOver("one", "two", 1))
	if !l.Working("two").Locked {
		t.Fatal("the next generation is not locked")
	}
}

// Below cluster version 4 a submission that differs is refused as before (R8).
func TestSubmit_DiffersBeforeVersion4(t *testing.T) {
	l := NewLog(t)
	l.M.clusterVersion = 3
	l.Must(Submit(CounterSpec("count"), "s1", "job"))
	differs := CounterSpec("count")
	differs.Checkpoint.IntervalMs = 5000
	l.Refused(Submit(differs, "s2", "other"), holdfastv1.ErrorReason_ERROR_REASON_JOB_SPEC_DIFFERS)
}

// Interleaving 18: the job is being stopped. The new version begins from the savepoint.
func TestTakeOver_AfterAStopFromItsSavepoint(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	stop := &internalv1.BeginCheckpoint{JobId: "one", Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND, SavepointDirectory: "file:///s"}
	n := l.Must(&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: stop}}).CheckpointId
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Refused(TakeOver("one", "two", n-1), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	l.Must(Ready(s, tok, 4, n, 102))
	l.Must(&internalv1.Command{Command: &internalv1.Command_RecordExport{RecordExport: &internalv1.RecordExport{JobId: "one", CheckpointId: n, Savepoint: true, Path: "file:///s/1"}}})
	if next := l.Working("two"); next.Restore.GetCheckpointId() != n || l.M.byID["one"].Status != holdfastv1.JobStatus_JOB_STATUS_FINISHED {
		t.Fatalf("it begins from %v", next.Restore)
	}
}

// A person who cancels a job cancels what waits for it.
func TestCancel_EndsTheCandidate(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Cancel("one"))
	if !Ended(l.M.byID["two"].Status) || l.M.byName["count"].JobId != "one" {
		t.Fatalf("the candidate is %v", l.M.byID["two"].Status)
	}
}

// A program that stands by when the job ends must not bring it back. One that is started then may.
func TestSubmit_WhoStandsByJoinsTheEndOfTheJob(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(Cancel("one"))
	again := l.Deploy(CounterSpec("count"), "v0", "x")
	again.GetSubmitJob().StandsBy = true
	if r := l.Must(again); !r.Joined || r.JobId != "one" {
		t.Fatalf("the program that stands by gets %v", r)
	}
	if r := l.Must(l.Deploy(CounterSpec("count"), "v0", "new")); r.Joined || r.JobId != "new" {
		t.Fatalf("a new start gets %v", r)
	}
}

// Interleaving 8: before the first checkpoint the new version begins where the old one did, and asks nobody.
func TestTakeOver_BeforeTheFirstCheckpointFromTheRecordedStart(t *testing.T) {
	l := NewLog(t)
	l.Must(l.Deploy(CounterSpec("count"), "v1", "one"))
	l.Must(Splits("one", 100))
	l.Must(Assign("one", Target(1, 0, "a")))
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(TakeOver("one", "two", 0))
	l.Must(Assign("two", Target(2, 0, "b")))
	if a := l.M.AssignFrame(2); *a.Splits[0].StartOffset != 100 {
		t.Fatalf("it begins at %v", a.Splits)
	}
}

// Interleaving 7: without checkpoints the state goes over as it is.
func TestTakeOver_WithoutCheckpointsTheStateAsItIs(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(Flush(s, tok, 1, "a"))
	l.Must(l.Deploy(WithoutCheckpoints(CounterSpec("count")), "v2", "two"))
	if l.M.byID["two"] != nil {
		t.Fatal("the job has no release yet, and takes that of the first program that says one")
	}
	l.Must(l.Deploy(WithoutCheckpoints(CounterSpec("count")), "v3", "three"))
	l.Must(TakeOver("job", "three", 0))
	next := l.Working("three")
	if n := next.Restore.GetCheckpointId(); n == 0 || l.Keyed.Versions[s][n]["a"] != 1 {
		t.Fatalf("it begins from %v, and there is %v", next.Restore, l.Keyed.Versions[s])
	}
	l.Must(Assign("three", Target(2, 0, "b")))
	if v, _ := l.M.Subtask(2); !v.Loading {
		t.Fatal("the state is not loaded")
	}
}

// Interleaving 13: a new version fails on trial while the one before it stands by.
func TestRollback_OfAFailedTrial(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	n := l.Must(cut("one")).CheckpointId
	l.Must(Ready(s, tok, 4, n, 102))
	l.Refused(l.Deploy(CounterSpec("count"), "v1", "x"), SupersededReason)
	back := &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: "two", Generation: 1, NewJobId: "three", Reason: Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it failed"),
	}}}
	for i := range 3 {
		l.Refused(back, holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		v, _ := l.M.Subtask(2)
		tok = l.Must(Assign("two", Target(2, v.Token, "b"))).FencingToken
		l.Must(Fail(2, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, int64(i)))
	}
	l.Must(back)
	if got := l.M.byID["three"].Release; got != "v1" { // without it any release with an equal graph could join
		t.Fatalf("the candidate is of release %q", got)
	}
	if r := l.Must(l.Deploy(CounterSpec("count"), "v1", "y")); !r.Joined || r.JobId != "three" {
		t.Fatalf("the process that stands by gets %v", r)
	}
	l.Must(TakeOver("two", "three", 0))
	if j := l.Working("three"); j.Restore.CheckpointId != n || j.Restore.From.Job != "one" || j.OnTrial {
		t.Fatalf("it begins from %v, on trial: %v", j.Restore, j.OnTrial)
	}
}

// The state of then is kept until the next take-over (interleaving 12).
func TestRollback_ToTheStateOfThen(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	n := l.Must(cut("one")).CheckpointId
	l.Must(Ready(s, tok, 4, n, 102))
	tok = l.Must(Assign("two", Target(2, 0, "b"))).FencingToken
	l.Must(&internalv1.Command{Command: &internalv1.Command_LoadState{LoadState: &internalv1.LoadState{SubtaskId: 2, FencingToken: tok, Chunk: 1, Last: true}}})
	for i := range uint64(4) {
		l.Must(Ready(2, tok, i+1, l.Must(Begin("two")).CheckpointId, 103+int64(i)))
	}
	if l.Working("two").OnTrial || l.Keyed.Versions[s][n]["a"] != 2 {
		t.Fatalf("the state of then is gone: %v", l.Keyed.Versions[s])
	}
	l.Must(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: "two", FromTakeOver: true, NewJobId: "three"}}})
	l.Must(TakeOver("two", "three", l.M.byID["two"].LatestCompleted))
	j := l.Working("three")
	if j.Restore.CheckpointId != n || j.Restore.From.Job != "one" || !proto.Equal(j.Spec, l.M.byID["one"].Spec) {
		t.Fatalf("it begins from %v", j.Restore)
	}
	l.Must(Assign("three", Target(3, 0, "c")))
	if a := l.M.AssignFrame(3); *a.Splits[0].StartOffset != 102 || l.Keyed.Versions[s][n]["a"] != 2 {
		t.Fatalf("it begins at %v with %v", a.Splits, l.Keyed.Versions[s])
	}
}

// An old process has the job while the machine of the new one restarts, and gives it back: it only stood in.
func TestSubmit_NewerVersionTakesBackFromOneThatStoodIn(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	unattended := &internalv1.MarkUnattended{JobId: "two", Unattended: true}
	l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: unattended}})
	l.Must(l.Deploy(CounterSpec("count"), "v1", "three"))
	l.Must(TakeOver("two", "three", 0))
	if r := l.Must(l.Deploy(CounterSpec("count"), "v2", "four")); r.Joined {
		t.Fatalf("it joined %s", r.JobId)
	}
	l.Must(TakeOver("three", "four", 0))
	l.Refused(l.Deploy(CounterSpec("count"), "v1", "x"), SupersededReason)
}

// The processes of the newer version are back before the old one had the job.
func TestMarkUnattended_EndsWhoWouldStandIn(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	mark := func(gone bool) {
		l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: gone}}})
	}
	mark(true)
	l.Must(l.Deploy(CounterSpec("count"), "v1", "three"))
	mark(false)
	l.Refused(TakeOver("two", "three", 0), fencedReason)
	l.Working("two")
}

// A program that begins fresh goes on to say so in its environment.
func TestSubmit_FreshCountsOnce(t *testing.T) {
	l := NewLog(t)
	l.first()
	fresh := func(release, id string) jobState {
		c := l.Deploy(CounterSpec("count"), release, id)
		c.GetSubmitJob().Fresh = true
		l.Must(c)
		return l.M.byID[id]
	}
	if !fresh("v2", "two").Fresh {
		t.Fatal("it does not begin fresh")
	}
	l.Must(TakeOver("one", "two", 1))
	if j := l.Working("two"); j.Restore != nil || j.Vertices[0].SplitsRecorded {
		t.Fatalf("it begins from %v", j.Restore)
	}
	l.Must(l.Deploy(CounterSpec("count"), "v3", "three"))
	l.Must(TakeOver("two", "three", 0))
	l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "three", Unattended: true}}})
	if fresh("v2", "four").Fresh {
		t.Fatal("it would begin fresh again")
	}
}

func TestSubmit_FreshReplacesASuspendedJobOncePerRun(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.SetVersion(feature.FreshSuspended.Version())
	submit := func(run, id string) string {
		c := l.Deploy(CounterSpec("count"), "v1", id)
		c.GetSubmitJob().Fresh, c.GetSubmitJob().SubmissionId = true, run
		return l.Must(c).JobId
	}
	expect := func(who, got, want string) {
		t.Helper()
		if got != want {
			t.Fatalf("%s got the job %q, want %q", who, got, want)
		}
	}
	expect("a run beside a running job", submit("joined", "x"), "one")
	old := "one"
	for _, next := range []string{"two", "three"} {
		l.M.byID[old].Status = holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
		for _, run := range []string{"", "s-one", "joined", "s-" + old} {
			expect("a restarted process of the run "+run, submit(run, "x"), old)
		}
		expect("a new run", submit("s-"+next, next), next)
		expect("its second process", submit("s-"+next, "x"), next)
		l.Must(TakeOver(old, next, l.M.byID[old].LatestCompleted))
		if j := l.M.byName["count"]; j.JobId != next || !j.Fresh || j.Restore != nil {
			t.Fatalf("the job %s begins from %v", j.JobId, j.Restore)
		}
		old = next
	}
}

func TestFail_SourceThatNeedsARepairSuspends(t *testing.T) {
	m := NewLog(t).M
	m.clusterVersion = feature.SourceRepairs.Version()
	for _, reason := range []holdfastv1.ErrorReason{holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND} {
		if m.suspends(nil, Failure(reason, "")) || !m.suspends(nil, Failure(reason, "", "source_state", "needs_repair")) {
			t.Errorf("%v must suspend a job if, and only if, its source needs a repair", reason)
		}
	}
}

func TestFail_AGapInAFileNamesNoOffset(t *testing.T) {
	m := NewLog(t).M
	gap := Failure(holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, "a.gz is cut off", "gap", "file_damaged", "topic", "files", "offset", "0")
	m.clusterVersion = feature.SourceRepairs.Version() - 1
	if e := m.inTermsOfFiles(gap); e != gap {
		t.Errorf("got %v in an older cluster, want the error unchanged", e)
	}
	m.clusterVersion++
	e := m.inTermsOfFiles(gap)
	if e.Reason != holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL || e.Metadata["topic"] != "" || !m.suspends(nil, e) || m.gapOf(e) == nil {
		t.Errorf("got %v, want an error without a topic that suspends the job until the gap is accepted", e)
	}
}

// Interleaving 15: the path of the first savepoint is still in the program's environment.
func TestSubmit_SavepointOfTheFirstGenerationAlone(t *testing.T) {
	l := NewLog(t)
	l.first()
	c := l.Deploy(CounterSpec("count"), "v2", "two")
	c.GetSubmitJob().Restore = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Path: "file:///january"}, CheckpointId: 7}
	l.Must(c)
	l.Must(TakeOver("one", "two", 1))
	if from := l.Working("two").Restore.From; from.Path != "" || from.Job != "one" {
		t.Fatalf("it begins from %v", from)
	}
}

// Interleaving 16: a type became wider, and the old version comes back. With the state of then it can continue.
func TestSubmit_OldVersionCannotReadWiderState(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	c := l.Deploy(CounterSpec("count"), "v1", "three")
	c.GetSubmitJob().Unfit = Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "it has another type")
	if r := l.Refused(c, SupersededReason); !strings.Contains(r.Error.Message, "--from-take-over") {
		t.Fatalf("it is told %s", r.Error.Message)
	}
	// A state that it never had is no reason: the generation that has it keeps it.
	c.GetSubmitJob().Unfit.Reason = holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE
	l.Must(c)
	c = l.Deploy(CounterSpec("count"), "v3", "four")
	c.GetSubmitJob().Unfit = Failure(holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "it would drop state")
	l.Refused(c, holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE)
}

// A version whose state the one after it gave up does not continue from empty without a word.
func TestSubmit_OldVersionWhoseStateWasGivenUp(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	without := CounterSpec("count")
	without.Operators[1].States[0].Name = "other"
	l.Must(l.Deploy(without, "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	l.Working("two")
	l.Must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	c := l.Deploy(CounterSpec("count"), "v1", "back")
	if r := l.Refused(c, SupersededReason); !strings.Contains(r.Error.Message, "counter/count") || !strings.Contains(r.Error.Message, "--from-take-over") {
		t.Fatalf("it is refused with %v", r.Error)
	}
	c.GetSubmitJob().Fresh = true
	l.Must(c)
}

// A person ends the job while a process of an earlier version stands by. That process must not bring it back.
func TestSubmit_WhoStoodByDoesNotBringACancelledJobBack(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	old := l.Deploy(CounterSpec("count"), "v1", "x")
	old.GetSubmitJob().SubmissionId = "s-one"
	l.Refused(old, SupersededReason)
	l.Must(Cancel("two"))
	l.Refused(old, holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
}

// The history goes on where a name is used again: an old process does not replace the job that came after its version.
func TestSubmit_HistoryOutlivesTheEndOfAJob(t *testing.T) {
	l := NewLog(t)
	s, tok := l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(Ready(s, tok, 4, l.Must(cut("one")).CheckpointId, 102))
	l.Must(Cancel("two"))
	l.Must(l.Deploy(CounterSpec("count"), "v2", "again"))
	if j := l.Working("again"); GenerationOf(j) != 2 || len(l.M.Describe("again").Generations) != 2 {
		t.Fatalf("it is generation %d of %v", GenerationOf(j), l.M.Describe("again").Generations)
	}
	l.Refused(l.Deploy(CounterSpec("count"), "v1", "x"), SupersededReason)
}

// After a failed trial there are two generations of the version that works. Going back passes over both that and the one that failed.
func TestRollback_PassesOverWhatFailed(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(TakeOver("one", "two", 1))
	s := l.M.SubtasksOf("two")[0]
	l.Must(Ready(s, l.loaded(s, "two"), 1, l.Must(Begin("two")).CheckpointId, 105))
	l.Must(l.Deploy(CounterSpec("count"), "v3", "three"))
	l.Must(TakeOver("two", "three", l.M.byID["two"].LatestCompleted))
	s = l.M.SubtasksOf("three")[0]
	for i := range trialFailures {
		v, _ := l.M.Subtask(s)
		tok := l.Must(Assign("three", Target(s, v.Token, "c"))).FencingToken
		l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, int64(i)))
	}
	back := func(job, next string, number uint32, why *holdfastv1.Error) *internalv1.Command {
		return &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: job, NewJobId: next, Generation: number, Reason: why}}}
	}
	l.Must(back("three", "four", 2, Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it failed")))
	l.Must(TakeOver("three", "four", 0))
	if r := l.Refused(l.Deploy(CounterSpec("count"), "v3", "x"), SupersededReason); !strings.Contains(r.Error.Message, "`holdfast rollback count --to 3`") {
		t.Errorf("the version that failed is told %s", r.Error.Message)
	}
	l.Must(back("four", "five", 0, nil))
	if j := l.M.byID["five"]; j.Release != "v1" {
		t.Fatalf("it goes back to %s", j.Release)
	}
}

func TestRollback_WhereNothingElseHasWorked(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(l.Deploy(CounterSpec("count"), "v3", "three")) // instead of v2, which never had the job
	r := l.Refused(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: "one", NewJobId: "x"}}}, holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	if !strings.Contains(r.Error.Message, "--to N") || !strings.Contains(r.Error.Message, "these: 2") {
		t.Fatalf("it says %s", r.Error.Message)
	}
}

// loaded assigns a subtask that begins with the state of another job, and ends its loading.
func (l *Log) loaded(subtask uint64, job string) (token uint64) {
	l.T.Helper()
	v, _ := l.M.Subtask(subtask)
	token = l.Must(Assign(job, Target(subtask, v.Token, "s-"+job))).FencingToken
	l.Must(Load(subtask, token, 1, true, "a"))
	return token
}

// Hundreds of releases leave no more in the log than ten do.
func TestGenerations_AreBounded(t *testing.T) {
	l := NewLog(t)
	l.first()
	size := func() (jobs, records, states int) {
		for _, r := range l.M.Records() {
			records += proto.Size(r)
		}
		return len(l.M.jobs), records, len(l.Keyed.Versions)
	}
	var jobs, records, states int
	old := "one"
	for i := range 600 {
		next := fmt.Sprint("next-", i)
		l.Must(l.Deploy(CounterSpec("count"), "r"+next, next))
		l.Must(TakeOver(old, next, l.M.byID[old].LatestCompleted))
		s := l.M.SubtasksOf(next)[0]
		l.Must(Ready(s, l.loaded(s, next), 1, l.Must(Begin(next)).CheckpointId, int64(102+i)))
		old = next
		if i == 450 {
			jobs, records, states = size()
		}
	}
	if j, r, s := size(); j > jobs || r > records+records/50 || s > states || j > MaxEndedJobs+MaxKeptStates+MaxGenerations+2 {
		t.Fatalf("after 450 releases there are %d jobs, %d bytes and %d states; after 600 %d, %d and %d", jobs, records, states, j, r, s)
	}
}

// Who waits when a job is locked was taken without naming what it replaces.
func TestLock_SendsAwayWhoWaits(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	lock := func(unlock bool) {
		l.Must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one", Unlock: unlock}}})
	}
	lock(false)
	l.Refused(TakeOver("one", "two", 1), fencedReason)
	l.Refused(l.Deploy(CounterSpec("count"), "v2", "two again"), lockedReason)
	named := l.Deploy(CounterSpec("count"), "v2", "named")
	named.GetSubmitJob().ReplacesGeneration = 1
	l.Must(named)
	lock(false)
	lock(true)
	l.Must(TakeOver("one", "named", 1))
}

// The old version ends by itself while the new one waits: that continues where the old one came to.
func TestTakeOver_FromAJobThatEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(l *Log, s, tok uint64)
		want int64
	}{
		"finished": {func(l *Log, s, tok uint64) { l.Must(Finish(s, tok, 4, 103)) }, 103},
		"failed":   {func(l *Log, s, tok uint64) { l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 5)) }, 101},
	} {
		l := NewLog(t)
		spec := CounterSpec("count")
		spec.RestartStrategy = NoRestart()
		l.Must(l.Deploy(spec, "v1", "one"))
		l.Must(Splits("one", 100))
		tok := l.Must(Assign("one", Target(1, 0, "a"))).FencingToken
		l.Must(Ready(1, tok, 1, l.Must(Begin("one")).CheckpointId, 101))
		l.Must(Flush(1, tok, 2, "a"))
		l.Must(Flush(1, tok, 3, "a"))
		l.Must(l.Deploy(spec, "v2", "two"))
		c.end(l, 1, tok)
		l.Working("two")
		l.Must(Assign("two", Target(2, 0, "b")))
		if a := l.M.AssignFrame(2); *a.Splits[0].StartOffset != c.want || a.RestoredCheckpointId == 0 {
			t.Errorf("%s: the new version begins with %v", name, a)
		}
	}
}

// A trial ends with a checkpoint that has moved, and a version that hangs fails it.
func TestTrial_EndsWithACheckpointThatMoved(t *testing.T) {
	l := NewLog(t)
	l.first()
	l.Must(l.Deploy(CounterSpec("count"), "v2", "two"))
	l.Must(TakeOver("one", "two", 1))
	two := l.Working("two")
	s := l.M.SubtasksOf("two")[0]
	tok := l.loaded(s, "two")
	l.Must(Ready(s, tok, 1, l.Must(Begin("two")).CheckpointId, 101))
	if !two.OnTrial {
		t.Fatal("a checkpoint without a record has ended the trial")
	}
	for range trialFailures {
		expired := Abort("two", l.Must(Begin("two")).CheckpointId)
		expired.GetAbortCheckpoint().Reason = Failure(holdfastv1.ErrorReason_ERROR_REASON_PROPOSAL_TIMEOUT, "it expired")
		l.Must(expired)
	}
	l.Must(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: "two", Generation: 1, NewJobId: "three", FromTakeOver: true, Reason: Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it hangs"),
	}}})
	l.Must(Ready(s, tok, 2, l.Must(Begin("two")).CheckpointId, 102))
	if two.OnTrial || IsWaitingCandidate(l.M.byID["three"]) {
		t.Fatal("it works after all, and the old version would take over from where the trial began")
	}
}
