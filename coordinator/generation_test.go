package coordinator

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	supersededReason = holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED
	lockedReason     = holdfastv1.ErrorReason_ERROR_REASON_JOB_LOCKED
)

// deploy is what a node proposes of a program with a release, which it has compared with the job that works.
func (l *log) deploy(spec *holdfastv1.JobSpec, release, id string) *internalv1.Command {
	c := submit(spec, "s-"+id, id)
	c.GetSubmitJob().Release, c.GetSubmitJob().TimeMs = release, l.now
	if cur := l.m.byName[spec.Name]; cur != nil && !ended(cur.Status) {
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

func takeOver(old, next string, checkpoint uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_TakeOver{TakeOver: &internalv1.TakeOver{
		JobId: next, ReplacesJobId: old, CheckpointId: checkpoint, TimeMs: 5_000,
	}}}
}

// working is the job that has the name.
func (l *log) working(want string) jobState {
	l.t.Helper()
	j := l.m.byName["count"]
	if j.JobId != want || j.Candidate || ended(j.Status) {
		l.t.Fatalf("index %d: job %s has the name (%s, candidate: %v), want %s", l.index, j.JobId, statusName(j.Status), j.Candidate, want)
	}
	return j
}

// first brings up release v1, which has counted one record in a checkpoint and one after it.
func (l *log) first() (subtask, token uint64) {
	l.t.Helper()
	l.must(l.deploy(counterSpec("count"), "v1", "one"))
	l.must(splits("one", 100))
	tok := l.must(assign("one", target(1, 0, "a"))).FencingToken
	l.must(flush(1, tok, 1, "a"))
	l.must(ready(1, tok, 2, l.must(begin("one")).CheckpointId, 101))
	l.must(flush(1, tok, 3, "a"))
	return 1, tok
}

// Interleavings 2 and 5: an equal graph of another release is a new version, and the entry that completes the cut makes it the
// one that works, so that no leader can die in between.
func TestTakeOver_CompletedCutMakesTheNextGeneration(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	r := l.must(l.deploy(counterSpec("count"), "v2", "two"))
	if r.Joined || r.JobId != "two" {
		t.Fatalf("another release with the same graph gave %v", r)
	}
	l.working("one")
	l.refused(assign("two", target(2, 0, "b")), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	n := l.must(cut("one")).CheckpointId
	l.must(ready(s, tok, 4, n, 102))
	next := l.working("two")
	if next.Restore.GetFrom().GetJob() != "one" || next.Restore.CheckpointId != n || !next.OnTrial || numberOf(next) != 2 {
		t.Fatalf("generation 2 begins from %v", next.Restore)
	}
	l.refused(flush(s, tok, 5, "a"), fencedReason)
	v, _ := l.m.Subtask(2)
	l.must(assign("two", target(2, v.Token, "b")))
	if a := l.m.AssignFrame(2); len(a.Splits) != 1 || *a.Splits[0].StartOffset != 102 || a.RestoredCheckpointId != n {
		t.Fatalf("nothing is asked of Kafka, and yet: %v", a)
	}
	if old := l.m.byID["one"]; !ended(old.Status) || old.ReplacedByJobId != "two" || l.keyed.versions[s][n]["a"] != 2 {
		t.Fatalf("generation 1 is %v and has %v", old.Status, l.keyed.versions[s])
	}
	if _, err := RestoreMachine(l.keyed, l.m.Records()); err != nil {
		t.Fatal(err)
	}
}

// Interleaving 6: the old program hangs, so the newest completed checkpoint counts.
func TestTakeOver_WithoutACutFromTheNewestCheckpoint(t *testing.T) {
	l := newLog(t)
	s, _ := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	n := l.must(cut("one")).CheckpointId
	l.refused(takeOver("one", "two", n), fencedReason)
	l.must(takeOver("one", "two", n-1))
	if next := l.working("two"); next.Restore.CheckpointId != n-1 || l.keyed.versions[s][n-1]["a"] != 1 {
		t.Fatalf("it begins from %v", next.Restore)
	}
	l.refused(takeOver("one", "two", n-1), fencedReason)
}

// Interleaving 17: two candidates, and the answer to the first was lost.
func TestSubmit_LostAnswerOfAReplacedCandidate(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	if r := l.must(l.deploy(counterSpec("count"), "v2", "two again")); !r.Joined || r.JobId != "two" {
		t.Fatalf("the same version again: %v", r)
	}
	l.must(l.deploy(counterSpec("count"), "v3", "three"))
	r := l.refused(l.deploy(counterSpec("count"), "v2", "two once more"), supersededReason)
	if r.Error.Metadata["generation"] != "3" || l.m.byID["two"].StandsByMs == 0 {
		t.Fatalf("it is told %v", r.Error)
	}
	if next := l.m.candidateOf(l.working("one")); next.JobId != "three" {
		t.Fatalf("%s waits", next.JobId)
	}
	// Its process is gone for good: nobody is superseded by it any more.
	l.must(&internalv1.Command{Command: &internalv1.Command_GiveUpCandidate{GiveUpCandidate: &internalv1.GiveUpCandidate{JobId: "three"}}})
	l.must(l.deploy(counterSpec("count"), "v2", "at last"))
}

// Interleaving 3: the deployment is undone. The old program stands by until the new one has no process any more.
func TestSubmit_UndoneDeploymentContinues(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	l.refused(l.deploy(counterSpec("count"), "v1", "x"), supersededReason)
	l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	if r := l.must(l.deploy(counterSpec("count"), "v1", "three")); r.Joined {
		t.Fatalf("it joined %s", r.JobId)
	}
	l.must(takeOver("two", "three", 0))
	if j := l.working("three"); j.Restore.From.Job != "one" || numberOf(j) != 3 || *j.Vertices[0].Splits[0].StartOffset != 100 {
		t.Fatalf("the third generation begins from %v", j.Restore)
	}
}

// Programs of earlier releases do not say which one they are.
func TestSubmit_UnknownReleaseJoinsByItsSpecification(t *testing.T) {
	l := newLog(t)
	l.first()
	if r := l.must(l.deploy(counterSpec("count"), "", "x")); !r.Joined {
		t.Fatalf("%v", r)
	}
	differs := counterSpec("count")
	differs.Checkpoint.IntervalMs = 5000
	if r := l.must(l.deploy(differs, "", "two")); r.Joined || !l.m.byID["two"].Candidate {
		t.Fatalf("%v", r)
	}
}

func TestSubmit_LockedJobTakesOnlyWhoNamesItsGeneration(t *testing.T) {
	l := newLog(t)
	l.first()
	lock := &internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one"}}}
	l.must(lock)
	l.refused(l.deploy(counterSpec("count"), "v2", "two"), lockedReason)
	wrong := l.deploy(counterSpec("count"), "v2", "two")
	wrong.GetSubmitJob().ReplacesGeneration = 2
	l.refused(wrong, lockedReason)
	right := l.deploy(counterSpec("count"), "v2", "two")
	right.GetSubmitJob().ReplacesGeneration = 1
	l.must(right)
	l.must(takeOver("one", "two", 1))
	if !l.working("two").Locked {
		t.Fatal("the next generation is not locked")
	}
}

// Below cluster version 4 a submission that differs is refused as before (R8).
func TestSubmit_DiffersBeforeVersion4(t *testing.T) {
	l := newLog(t)
	l.m.clusterVersion = 3
	l.must(submit(counterSpec("count"), "s1", "job"))
	differs := counterSpec("count")
	differs.Checkpoint.IntervalMs = 5000
	l.refused(submit(differs, "s2", "other"), holdfastv1.ErrorReason_ERROR_REASON_JOB_SPEC_DIFFERS)
}

// Interleaving 18: the job is being stopped. The new version begins from the savepoint.
func TestTakeOver_AfterAStopFromItsSavepoint(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	stop := &internalv1.BeginCheckpoint{JobId: "one", Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND, SavepointDirectory: "file:///s"}
	n := l.must(&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: stop}}).CheckpointId
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.refused(takeOver("one", "two", n-1), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	l.must(ready(s, tok, 4, n, 102))
	l.must(&internalv1.Command{Command: &internalv1.Command_RecordExport{RecordExport: &internalv1.RecordExport{JobId: "one", CheckpointId: n, Savepoint: true, Path: "file:///s/1"}}})
	if next := l.working("two"); next.Restore.GetCheckpointId() != n || l.m.byID["one"].Status != holdfastv1.JobStatus_JOB_STATUS_FINISHED {
		t.Fatalf("it begins from %v", next.Restore)
	}
}

// A person who cancels a job cancels what waits for it.
func TestCancel_EndsTheCandidate(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(cancel("one"))
	if !ended(l.m.byID["two"].Status) || l.m.byName["count"].JobId != "one" {
		t.Fatalf("the candidate is %v", l.m.byID["two"].Status)
	}
}

// A program that stands by when the job ends must not bring it back. One that is started then may.
func TestSubmit_WhoStandsByJoinsTheEndOfTheJob(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(cancel("one"))
	again := l.deploy(counterSpec("count"), "v0", "x")
	again.GetSubmitJob().StandsBy = true
	if r := l.must(again); !r.Joined || r.JobId != "one" {
		t.Fatalf("the program that stands by gets %v", r)
	}
	if r := l.must(l.deploy(counterSpec("count"), "v0", "new")); r.Joined || r.JobId != "new" {
		t.Fatalf("a new start gets %v", r)
	}
}

// Interleaving 8: before the first checkpoint the new version begins where the old one did, and asks nobody.
func TestTakeOver_BeforeTheFirstCheckpointFromTheRecordedStart(t *testing.T) {
	l := newLog(t)
	l.must(l.deploy(counterSpec("count"), "v1", "one"))
	l.must(splits("one", 100))
	l.must(assign("one", target(1, 0, "a")))
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(takeOver("one", "two", 0))
	l.must(assign("two", target(2, 0, "b")))
	if a := l.m.AssignFrame(2); *a.Splits[0].StartOffset != 100 {
		t.Fatalf("it begins at %v", a.Splits)
	}
}

// Interleaving 7: without checkpoints the state goes over as it is.
func TestTakeOver_WithoutCheckpointsTheStateAsItIs(t *testing.T) {
	l := newLog(t)
	s, tok := l.running(withoutCheckpoints(counterSpec("count")))
	l.must(flush(s, tok, 1, "a"))
	l.must(l.deploy(withoutCheckpoints(counterSpec("count")), "v2", "two"))
	if l.m.byID["two"] != nil {
		t.Fatal("the job has no release yet, and takes that of the first program that says one")
	}
	l.must(l.deploy(withoutCheckpoints(counterSpec("count")), "v3", "three"))
	l.must(takeOver("job", "three", 0))
	next := l.working("three")
	if n := next.Restore.GetCheckpointId(); n == 0 || l.keyed.versions[s][n]["a"] != 1 {
		t.Fatalf("it begins from %v, and there is %v", next.Restore, l.keyed.versions[s])
	}
	l.must(assign("three", target(2, 0, "b")))
	if v, _ := l.m.Subtask(2); !v.Loading {
		t.Fatal("the state is not loaded")
	}
}

// Interleaving 13: a new version fails on trial while the one before it stands by.
func TestRollback_OfAFailedTrial(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	n := l.must(cut("one")).CheckpointId
	l.must(ready(s, tok, 4, n, 102))
	l.refused(l.deploy(counterSpec("count"), "v1", "x"), supersededReason)
	back := &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: "two", Generation: 1, NewJobId: "three", Reason: Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it failed"),
	}}}
	for i := range 3 {
		l.refused(back, holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		v, _ := l.m.Subtask(2)
		tok = l.must(assign("two", target(2, v.Token, "b"))).FencingToken
		l.must(fail(2, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, int64(i)))
	}
	l.must(back)
	if got := l.m.byID["three"].Release; got != "v1" { // without it any release with an equal graph could join
		t.Fatalf("the candidate is of release %q", got)
	}
	if r := l.must(l.deploy(counterSpec("count"), "v1", "y")); !r.Joined || r.JobId != "three" {
		t.Fatalf("the process that stands by gets %v", r)
	}
	l.must(takeOver("two", "three", 0))
	if j := l.working("three"); j.Restore.CheckpointId != n || j.Restore.From.Job != "one" || j.OnTrial {
		t.Fatalf("it begins from %v, on trial: %v", j.Restore, j.OnTrial)
	}
}

// The state of then is kept until the next take-over (interleaving 12).
func TestRollback_ToTheStateOfThen(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	n := l.must(cut("one")).CheckpointId
	l.must(ready(s, tok, 4, n, 102))
	tok = l.must(assign("two", target(2, 0, "b"))).FencingToken
	l.must(&internalv1.Command{Command: &internalv1.Command_LoadState{LoadState: &internalv1.LoadState{SubtaskId: 2, FencingToken: tok, Chunk: 1, Last: true}}})
	for i := range uint64(4) {
		l.must(ready(2, tok, i+1, l.must(begin("two")).CheckpointId, 103+int64(i)))
	}
	if l.working("two").OnTrial || l.keyed.versions[s][n]["a"] != 2 {
		t.Fatalf("the state of then is gone: %v", l.keyed.versions[s])
	}
	l.must(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: "two", FromTakeOver: true, NewJobId: "three"}}})
	l.must(takeOver("two", "three", l.m.byID["two"].LatestCompleted))
	j := l.working("three")
	if j.Restore.CheckpointId != n || j.Restore.From.Job != "one" || !proto.Equal(j.Spec, l.m.byID["one"].Spec) {
		t.Fatalf("it begins from %v", j.Restore)
	}
	l.must(assign("three", target(3, 0, "c")))
	if a := l.m.AssignFrame(3); *a.Splits[0].StartOffset != 102 || l.keyed.versions[s][n]["a"] != 2 {
		t.Fatalf("it begins at %v with %v", a.Splits, l.keyed.versions[s])
	}
}

// An old process has the job while the machine of the new one restarts, and gives it back: it only stood in.
func TestSubmit_NewerVersionTakesBackFromOneThatStoodIn(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	unattended := &internalv1.MarkUnattended{JobId: "two", Unattended: true}
	l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: unattended}})
	l.must(l.deploy(counterSpec("count"), "v1", "three"))
	l.must(takeOver("two", "three", 0))
	if r := l.must(l.deploy(counterSpec("count"), "v2", "four")); r.Joined {
		t.Fatalf("it joined %s", r.JobId)
	}
	l.must(takeOver("three", "four", 0))
	l.refused(l.deploy(counterSpec("count"), "v1", "x"), supersededReason)
}

// The processes of the newer version are back before the old one had the job.
func TestMarkUnattended_EndsWhoWouldStandIn(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	mark := func(gone bool) {
		l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: gone}}})
	}
	mark(true)
	l.must(l.deploy(counterSpec("count"), "v1", "three"))
	mark(false)
	l.refused(takeOver("two", "three", 0), fencedReason)
	l.working("two")
}

// A program that begins fresh goes on to say so in its environment.
func TestSubmit_FreshCountsOnce(t *testing.T) {
	l := newLog(t)
	l.first()
	fresh := func(release, id string) jobState {
		c := l.deploy(counterSpec("count"), release, id)
		c.GetSubmitJob().Fresh = true
		l.must(c)
		return l.m.byID[id]
	}
	if !fresh("v2", "two").Fresh {
		t.Fatal("it does not begin fresh")
	}
	l.must(takeOver("one", "two", 1))
	if j := l.working("two"); j.Restore != nil || j.Vertices[0].SplitsRecorded {
		t.Fatalf("it begins from %v", j.Restore)
	}
	l.must(l.deploy(counterSpec("count"), "v3", "three"))
	l.must(takeOver("two", "three", 0))
	l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "three", Unattended: true}}})
	if fresh("v2", "four").Fresh {
		t.Fatal("it would begin fresh again")
	}
}

// Interleaving 15: the path of the first savepoint is still in the program's environment.
func TestSubmit_SavepointOfTheFirstGenerationAlone(t *testing.T) {
	l := newLog(t)
	l.first()
	c := l.deploy(counterSpec("count"), "v2", "two")
	c.GetSubmitJob().Restore = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Path: "file:///january"}, CheckpointId: 7}
	l.must(c)
	l.must(takeOver("one", "two", 1))
	if from := l.working("two").Restore.From; from.Path != "" || from.Job != "one" {
		t.Fatalf("it begins from %v", from)
	}
}

// Interleaving 16: a type became wider, and the old version comes back. With the state of then it can continue.
func TestSubmit_OldVersionCannotReadWiderState(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	c := l.deploy(counterSpec("count"), "v1", "three")
	c.GetSubmitJob().Unfit = Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "it has another type")
	if r := l.refused(c, supersededReason); !strings.Contains(r.Error.Message, "--from-take-over") {
		t.Fatalf("it is told %s", r.Error.Message)
	}
	// A state that it never had is no reason: the generation that has it keeps it.
	c.GetSubmitJob().Unfit.Reason = holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE
	l.must(c)
	c = l.deploy(counterSpec("count"), "v3", "four")
	c.GetSubmitJob().Unfit = Failure(holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "it would drop state")
	l.refused(c, holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE)
}

// A version whose state the one after it gave up does not continue from empty without a word.
func TestSubmit_OldVersionWhoseStateWasGivenUp(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	without := counterSpec("count")
	without.Operators[1].States[0].Name = "other"
	l.must(l.deploy(without, "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	l.working("two")
	l.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{JobId: "two", Unattended: true}}})
	c := l.deploy(counterSpec("count"), "v1", "back")
	if r := l.refused(c, supersededReason); !strings.Contains(r.Error.Message, "counter/count") || !strings.Contains(r.Error.Message, "--from-take-over") {
		t.Fatalf("it is refused with %v", r.Error)
	}
	c.GetSubmitJob().Fresh = true
	l.must(c)
}

// A person ends the job while a process of an earlier version stands by. That process must not bring it back.
func TestSubmit_WhoStoodByDoesNotBringACancelledJobBack(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	old := l.deploy(counterSpec("count"), "v1", "x")
	old.GetSubmitJob().SubmissionId = "s-one"
	l.refused(old, supersededReason)
	l.must(cancel("two"))
	l.refused(old, holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED)
}

// The history goes on where a name is used again: an old process does not replace the job that came after its version.
func TestSubmit_HistoryOutlivesTheEndOfAJob(t *testing.T) {
	l := newLog(t)
	s, tok := l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(ready(s, tok, 4, l.must(cut("one")).CheckpointId, 102))
	l.must(cancel("two"))
	l.must(l.deploy(counterSpec("count"), "v2", "again"))
	if j := l.working("again"); numberOf(j) != 2 || len(l.m.Describe("again").Generations) != 2 {
		t.Fatalf("it is generation %d of %v", numberOf(j), l.m.Describe("again").Generations)
	}
	l.refused(l.deploy(counterSpec("count"), "v1", "x"), supersededReason)
}

// After a failed trial there are two generations of the version that works. Going back passes over both that and the one that failed.
func TestRollback_PassesOverWhatFailed(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(takeOver("one", "two", 1))
	s := l.m.SubtasksOf("two")[0]
	l.must(ready(s, l.loaded(s, "two"), 1, l.must(begin("two")).CheckpointId, 105))
	l.must(l.deploy(counterSpec("count"), "v3", "three"))
	l.must(takeOver("two", "three", l.m.byID["two"].LatestCompleted))
	s = l.m.SubtasksOf("three")[0]
	for i := range trialFailures {
		v, _ := l.m.Subtask(s)
		tok := l.must(assign("three", target(s, v.Token, "c"))).FencingToken
		l.must(fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, int64(i)))
	}
	back := func(job, next string, number uint32, why *holdfastv1.Error) *internalv1.Command {
		return &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: job, NewJobId: next, Generation: number, Reason: why}}}
	}
	l.must(back("three", "four", 2, Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it failed")))
	l.must(takeOver("three", "four", 0))
	if r := l.refused(l.deploy(counterSpec("count"), "v3", "x"), supersededReason); !strings.Contains(r.Error.Message, "`holdfast rollback count --to 3`") {
		t.Errorf("the version that failed is told %s", r.Error.Message)
	}
	l.must(back("four", "five", 0, nil))
	if j := l.m.byID["five"]; j.Release != "v1" {
		t.Fatalf("it goes back to %s", j.Release)
	}
}

func TestRollback_WhereNothingElseHasWorked(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(l.deploy(counterSpec("count"), "v3", "three")) // instead of v2, which never had the job
	r := l.refused(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{JobId: "one", NewJobId: "x"}}}, holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	if !strings.Contains(r.Error.Message, "--to N") || !strings.Contains(r.Error.Message, "there are: 2") {
		t.Fatalf("it says %s", r.Error.Message)
	}
}

// loaded assigns a subtask that begins with the state of another job, and ends its loading.
func (l *log) loaded(subtask uint64, job string) (token uint64) {
	l.t.Helper()
	v, _ := l.m.Subtask(subtask)
	token = l.must(assign(job, target(subtask, v.Token, "s-"+job))).FencingToken
	l.must(load(subtask, token, 1, true, "a"))
	return token
}

// Hundreds of releases leave no more in the log than ten do.
func TestGenerations_AreBounded(t *testing.T) {
	l := newLog(t)
	l.first()
	size := func() (jobs, records, states int) {
		for _, r := range l.m.Records() {
			records += proto.Size(r)
		}
		return len(l.m.jobs), records, len(l.keyed.versions)
	}
	var jobs, records, states int
	old := "one"
	for i := range 600 {
		next := fmt.Sprint("next-", i)
		l.must(l.deploy(counterSpec("count"), "r"+next, next))
		l.must(takeOver(old, next, l.m.byID[old].LatestCompleted))
		s := l.m.SubtasksOf(next)[0]
		l.must(ready(s, l.loaded(s, next), 1, l.must(begin(next)).CheckpointId, int64(102+i)))
		if old = next; i == 450 {
			jobs, records, states = size()
		}
	}
	if j, r, s := size(); j > jobs || r > records+records/50 || s > states || j > MaxEndedJobs+MaxKeptStates+MaxGenerations+2 {
		t.Fatalf("after 450 releases there are %d jobs, %d bytes and %d states; after 600 %d, %d and %d", jobs, records, states, j, r, s)
	}
}

// Who waits when a job is locked was taken without naming what it replaces.
func TestLock_SendsAwayWhoWaits(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	lock := func(unlock bool) {
		l.must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one", Unlock: unlock}}})
	}
	lock(false)
	l.refused(takeOver("one", "two", 1), fencedReason)
	l.refused(l.deploy(counterSpec("count"), "v2", "two again"), lockedReason)
	named := l.deploy(counterSpec("count"), "v2", "named")
	named.GetSubmitJob().ReplacesGeneration = 1
	l.must(named)
	lock(false)
	lock(true)
	l.must(takeOver("one", "named", 1))
}

// The old version ends by itself while the new one waits: that continues where the old one came to.
func TestTakeOver_FromAJobThatEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(l *log, s, tok uint64)
		want int64
	}{
		"finished": {func(l *log, s, tok uint64) { l.must(finish(s, tok, 4, 103)) }, 103},
		"failed":   {func(l *log, s, tok uint64) { l.must(fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 5)) }, 101},
	} {
		l := newLog(t)
		spec := counterSpec("count")
		spec.RestartStrategy = noRestart()
		l.must(l.deploy(spec, "v1", "one"))
		l.must(splits("one", 100))
		tok := l.must(assign("one", target(1, 0, "a"))).FencingToken
		l.must(ready(1, tok, 1, l.must(begin("one")).CheckpointId, 101))
		l.must(flush(1, tok, 2, "a"))
		l.must(flush(1, tok, 3, "a"))
		l.must(l.deploy(spec, "v2", "two"))
		c.end(l, 1, tok)
		l.working("two")
		l.must(assign("two", target(2, 0, "b")))
		if a := l.m.AssignFrame(2); *a.Splits[0].StartOffset != c.want || a.RestoredCheckpointId == 0 {
			t.Errorf("%s: the new version begins with %v", name, a)
		}
	}
}

// A trial ends with a checkpoint that has moved, and a version that hangs fails it.
func TestTrial_EndsWithACheckpointThatMoved(t *testing.T) {
	l := newLog(t)
	l.first()
	l.must(l.deploy(counterSpec("count"), "v2", "two"))
	l.must(takeOver("one", "two", 1))
	two := l.working("two")
	s := l.m.SubtasksOf("two")[0]
	tok := l.loaded(s, "two")
	l.must(ready(s, tok, 1, l.must(begin("two")).CheckpointId, 101))
	if !two.OnTrial {
		t.Fatal("a checkpoint without a record has ended the trial")
	}
	for range trialFailures {
		expired := abort("two", l.must(begin("two")).CheckpointId)
		expired.GetAbortCheckpoint().Reason = Failure(holdfastv1.ErrorReason_ERROR_REASON_PROPOSAL_TIMEOUT, "it expired")
		l.must(expired)
	}
	l.must(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: "two", Generation: 1, NewJobId: "three", FromTakeOver: true, Reason: Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "it hangs"),
	}}})
	l.must(ready(s, tok, 2, l.must(begin("two")).CheckpointId, 102))
	if two.OnTrial || waits(l.m.byID["three"]) {
		t.Fatal("it works after all, and the old version would take over from where the trial began")
	}
}
