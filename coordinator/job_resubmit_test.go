package coordinator

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const Terminated = holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED

// ways to end a job that has counted "a" and completed a checkpoint at 150, in an attempt with a token.
var endings = map[string]func(l *Log, n uint64){
	"cancelled": func(l *Log, _ uint64) { l.Must(cancelKeeping("job")) },
	"purged":    func(l *Log, _ uint64) { l.Must(Cancel("job")) },
	"failed": func(l *Log, _ uint64) {
		v, _ := l.M.Subtask(1)
		l.Must(Fail(1, v.Token, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 5))
	},
	"finished": func(l *Log, _ uint64) {
		v, _ := l.M.Subtask(1)
		l.Must(Finish(1, v.Token, v.LastSeq+1, 170))
	},
	"stopped": func(l *Log, _ uint64) {
		n := l.Must(Savepoint("file:///mnt/sp", halt, false)).CheckpointId
		v, _ := l.M.Subtask(1)
		l.Must(Ready(1, v.Token, v.LastSeq+1, n, 160))
		l.Must(exported(n, true, "file:///mnt/sp/savepoint-1", nil))
	},
}

// The table of docs/reference/jobs.md: who starts the program of a job that has ended, and what comes of it.
func TestAgain_StatusAndWhoStarts(t *testing.T) {
	const refused, fresh = -1, 0
	for _, c := range []struct {
		ending string
		// Where the job begins to read: by itself, by `holdfast run`, and both after its state has gone.
		plain, run, plainLate, runLate int64
		says                           string
	}{
		{"cancelled", refused, 150, refused, fresh, `(CANCELED); ` + "`holdfast run` starts the program again, and continues with its state"},
		{"purged", refused, fresh, refused, fresh, "its state is not there any more"},
		{"stopped", refused, 160, refused, fresh, "(FINISHED, with the savepoint file:///mnt/sp/savepoint-1); `holdfast run`"},
		{"failed", 150, 150, refused, fresh, ""},
		{"finished", 170, 170, refused, fresh, ""},
	} {
		for i, want := range []int64{c.plain, c.run, c.plainLate, c.runLate} {
			l, n := counted(t, func(s *holdfastv1.JobSpec) { s.RestartStrategy = NoRestart() })
			l.M.byID["job"].SubmissionId = ""
			endings[c.ending](l, n)
			if i >= 2 {
				l.Must(dropState("job"))
			}
			submission := []string{"", "new"}[i%2]
			again := Submit(CounterSpec("count"), submission, "again")
			would := l.M.WouldContinue(again.GetSubmitJob())
			r := l.Do(again)
			if want == refused {
				if r.Error.GetReason() != Terminated || i == 0 && !strings.Contains(r.Error.Message, c.says) || would != "" {
					t.Errorf("%s, case %d: %v; would continue %q", c.ending, i, r, would)
				}
				continue
			}
			if r.Error != nil {
				t.Errorf("%s, case %d: %v", c.ending, i, r.Error)
				continue
			}
			if (would == "job") != (want != fresh) {
				t.Errorf("%s, case %d: would continue %q", c.ending, i, would)
			}
			l.Must(Splits("again", fresh))
			s := l.M.SubtasksOf("again")[0]
			l.Must(Assign("again", Target(s, 0, "again")))
			l.Offsets(s, want)
			if v, _ := l.M.Subtask(s); v.Loading != (want != fresh) {
				t.Errorf("%s, case %d: it begins at %d, and restores state: %v", c.ending, i, want, v.Loading)
			}
			if got := l.M.byID["again"].WithoutGroups; got != (want == fresh) {
				t.Errorf("%s, case %d: it begins at %d, not where the group was: %v", c.ending, i, want, got)
			}
		}
	}
}

// A job is stopped to deploy a new version: starting that continues it, while the old program stays out.
func TestAgain_NewReleaseOfAStoppedJob(t *testing.T) {
	for _, ending := range []string{"stopped", "cancelled"} {
		l, n := counted(t, nil)
		l.M.byID["job"].Release = "one"
		endings[ending](l, n)
		c := Submit(CounterSpec("count"), "", "again")
		c.GetSubmitJob().Release = "one"
		l.Refused(c, Terminated)
		c.GetSubmitJob().Release = "two"
		if ending == "cancelled" {
			l.Refused(c, Terminated)
			continue
		}
		l.Must(c)
		s, _ := l.begins("again")
		l.Offsets(s, 160)
	}
}

// A new run begins without what is there only if it says so, and then without state and positions.
func TestAgain_Fresh(t *testing.T) {
	l, n := counted(t, nil)
	endings["finished"](l, n)
	c := Submit(CounterSpec("count"), "", "again")
	c.GetSubmitJob().Fresh = true
	l.Must(c)
	j := l.M.byID["again"]
	if j.Restore != nil || !j.WithoutGroups || !strings.Contains(l.M.BeginningOf("again"), "without state") {
		t.Fatalf("the job: %v", j)
	}
	// It fails before it has anything: what was there stays for a person, and the next run is as fresh.
	missing := Splits("again")
	missing.GetRecordSplits().Error = Failure(holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND, "no topic")
	l.Must(missing)
	l.Must(Submit(CounterSpec("count"), "", "third"))
	if third := l.M.byID["third"]; third.Restore != nil || !third.WithoutGroups || !l.M.byID["job"].StateKept {
		t.Fatalf("the third job: %v", third)
	}
}

// A job that never had anything, as one whose topic was missing, is begun by any start of its program, however many jobs have
// ended since.
func TestAgain_TopicThatWasMissing(t *testing.T) {
	for _, later := range []bool{false, true} {
		l := NewLog(t)
		l.Must(Submit(CounterSpec("count"), "", "job"))
		c := Splits("job")
		c.GetRecordSplits().Error = Failure(holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND, "no topic")
		l.Must(c)
		l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
		if later {
			l.endOthers("other")
		}
		l.Must(Submit(CounterSpec("count"), "", "again"))
		if l.M.byID["again"].WithoutGroups {
			t.Error("the offsets of its group are ignored, and no job has committed any")
		}
	}
}

// A savepoint that is still in the program's environment counts for the first job of the name, and for who names another one.
func TestAgain_SavepointInTheEnvironment(t *testing.T) {
	from := func(id, submission, path string) int64 {
		l := NewLog(t)
		l.Must(submitFrom(CounterSpec("count"), "job", 0, nil))
		l.Must(Splits("job", 100))
		tok := l.Must(Assign("job", Target(1, 0, "a"))).FencingToken
		l.Must(Load(1, tok, 1, true, "a"))
		l.Must(Finish(1, tok, 1, 170))
		c := submitFrom(CounterSpec("count"), id, 0, nil).GetSubmitJob()
		c.SubmissionId, c.Restore.From.Path = submission, path
		again := Submit(CounterSpec("count"), submission, id)
		again.GetSubmitJob().Restore = c.Restore
		l.Must(again)
		l.Must(Splits(id, 0))
		s := l.M.SubtasksOf(id)[0]
		l.Must(Assign(id, Target(s, 0, id)))
		return l.M.AssignFrame(s).Splits[0].GetStartOffset()
	}
	if got := from("again", "", savedAt); got != 170 {
		t.Errorf("the second run begins at %d, and not where the first one ended", got)
	}
	if got := from("again", "", savedAt+"-other"); got != 77 {
		t.Errorf("another savepoint: %d", got)
	}
	if got := from("again", "run", savedAt); got != 77 {
		t.Errorf("a person who names it: %d", got)
	}
}
