package coordinator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// continuing submits a job that begins from what another one has.
func continuing(spec *holdfastv1.JobSpec, id, from string, checkpoint uint64) *internalv1.Command {
	c := Submit(spec, "s-"+id, id)
	c.GetSubmitJob().Restore = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Job: from, CheckpointId: checkpoint}}
	return c
}

// begins brings a job up on its first subtask, whose splits have no starts of their own.
func (l *Log) begins(job string) (subtask, token uint64) {
	l.T.Helper()
	r := Splits(job, 0)
	r.GetRecordSplits().Splits[0].StartOffset = nil
	l.Must(r)
	subtask = l.M.SubtasksOf(job)[0]
	return subtask, l.Must(Assign(job, Target(subtask, 0, "s-"+job))).FencingToken
}

// counted returns a job that has counted "a" and completed a checkpoint at 150.
func counted(t *testing.T, change func(*holdfastv1.JobSpec)) (l *Log, checkpoint uint64) {
	t.Helper()
	l = NewLog(t)
	spec := CounterSpec("count")
	if change != nil {
		change(spec)
	}
	s, tok := l.running(spec)
	l.Must(Flush(s, tok, 1, "a"))
	checkpoint = l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 2, checkpoint, 150))
	l.Must(Flush(s, tok, 3, "a"))
	return l, checkpoint
}

func (l *Log) keeps(job string, checkpoint uint64, want bool) {
	l.T.Helper()
	if _, ok := l.M.SnapshotOf(job, checkpoint); ok != want {
		l.T.Fatalf("index %d: checkpoint %d of %s is there: %v, want %v", l.index, checkpoint, job, ok, want)
	}
}

// A job that begins from another one has its positions and its state. Those stay until it has a checkpoint of its own.
func TestContinue_UntilTheFirstCheckpoint(t *testing.T) {
	l, n := counted(t, nil)
	l.Refused(continuing(CounterSpec("next"), "next", "job", 0), inThisState)
	l.Must(cancelKeeping("job"))
	l.Must(continuing(CounterSpec("next"), "next", "job", 0))
	l.Must(dropState("job"))
	s, tok := l.begins("next")
	l.Offsets(s, 150)
	if r, ok := l.M.RestorePointOf(s); !ok || r.CheckpointID != n || r.From.GetFrom().GetJob() != "job" {
		t.Fatalf("restore point: %+v", r)
	}
	l.keeps("job", n, true)
	if got := l.Keyed.Versions[1][n]["a"]; got != 1 {
		t.Fatalf("the state of the checkpoint has %d", got)
	}
	l.Must(Load(s, tok, 1, true, "a"))
	first := l.Must(Begin("next")).CheckpointId
	if first <= n {
		t.Fatalf("checkpoint %d comes after %d", first, n)
	}
	l.Must(Ready(s, tok, 1, first, 160))
	l.keeps("job", n, false)
	if l.Keyed.live[1] != nil {
		t.Fatal("the state of the old job is still in the log")
	}
	l.Offsets(s, 160)
}

// A job that ended before it had a checkpoint is continued from where it began itself.
func TestContinue_WithoutACheckpoint(t *testing.T) {
	l, n := counted(t, nil)
	l.Must(cancelKeeping("job"))
	l.Must(continuing(CounterSpec("second"), "second", "job", n))
	l.begins("second")
	l.Must(cancelKeeping("second"))
	l.Must(dropState("job"))
	l.Must(continuing(CounterSpec("third"), "third", "second", 0))
	s, _ := l.begins("third")
	l.Offsets(s, 150)
	if r, _ := l.M.RestorePointOf(s); r.CheckpointID != n || r.From.GetFrom().GetJob() != "job" {
		t.Fatalf("restore point: %+v", r)
	}
	l.Must(Cancel("third"))
	l.keeps("job", n, true) // who continues the second one needs it
	l.Must(dropState("second"))
	l.keeps("job", n, false)

	// One that began from nothing has the offsets at which its sources began, and nobody asks Kafka again.
	l = NewLog(t)
	l.running(CounterSpec("count"))
	l.Must(cancelKeeping("job"))
	l.Must(continuing(CounterSpec("next"), "next", "job", 0))
	if known := l.M.KnownSplits("next", "source"); len(known) != 1 {
		t.Fatalf("known splits: %v", known)
	}
	s, tok := l.begins("next")
	l.Offsets(s, 100)
	if v, _ := l.M.Subtask(s); v.Loading || v.RestoredCheckpoint != 0 {
		t.Fatalf("it waits for state that nobody has: %+v", v)
	}
	l.Must(Flush(s, tok, 1, "a"))
}

// Output that waits is published first, by the new job and under the old name.
func TestContinue_TakesOutputOver(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	l.Must(sinkOpened("job", "job/sink/0", p))
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	second := l.Put(tok, 2, InlineOutput("sink", 1, "b"))
	l.Must(SinkPublished("job", "job/sink/0", p, first))
	l.Must(cancelKeeping("job"))
	l.Must(continuing(WithSink(CounterSpec("next")), "next", "job", 0))
	l.sinks("job")
	l.sinks("next", "job/sink/0 close", "next/sink/0")
	if s := l.M.byID["next"].Sinks[0]; len(s.Units) != 1 || s.Units[0].CheckpointId != second || s.Border != second {
		t.Fatalf("the sink: %v", s)
	}
	r := l.Refused(continuing(WithSink(CounterSpec("other")), "other", "job", 0), inThisState)
	if !strings.Contains(r.Error.Message, `job "next" is CREATED: it has continued job "count" (job) and has its output; continue that one (next)`) {
		t.Errorf("the refusal is %q", r.Error.Message)
	}
}

// A job that came to its own end leaves what it had there, until the next run of the program has a checkpoint.
func TestKept_OfAJobThatFinished(t *testing.T) {
	for name, change := range map[string]func(*holdfastv1.JobSpec){
		"with checkpoints": nil,
		"without":          func(s *holdfastv1.JobSpec) { s.Checkpoint = nil },
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			spec := CounterSpec("count")
			if change != nil {
				change(spec)
			}
			s, tok := l.running(spec)
			l.Must(Flush(s, tok, 1, "a"))
			l.Must(Finish(s, tok, 2, 170))
			l.Status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
			last := l.M.byID["job"].LatestCompleted
			l.Must(continuing(CounterSpec("count"), "next", "job", 0))
			next, tok := l.begins("next")
			l.Offsets(next, 170)
			if got := l.Keyed.Versions[s][last]["a"]; got != 1 {
				t.Fatalf("the state of the end has %d", got)
			}
			l.Must(Load(next, tok, 1, true, "a"))
			n := l.Must(Begin("next")).CheckpointId
			l.keeps("job", last, true)
			l.Must(Ready(next, tok, 1, n, 171))
			l.keeps("job", last, false)
		})
	}
}

func TestContinue_Refusals(t *testing.T) {
	const gone, notFound = holdfastv1.ErrorReason_ERROR_REASON_STATE_NOT_FOUND, holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_NOT_FOUND
	l, n := counted(t, nil)
	l.Refused(dropState("job"), inThisState)
	l.Must(cancelKeeping("job"))
	l.Refused(continuing(CounterSpec("next"), "next", "unknown", 0), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
	l.Refused(continuing(CounterSpec("next"), "next", "job", n+1), notFound)
	fork := continuing(CounterSpec("next"), "next", "job", 0)
	fork.GetSubmitJob().Restore.From.OutputMode = forked
	l.Refused(fork, inThisState)
	l.M.clusterVersion = 3
	l.Refused(continuing(CounterSpec("next"), "next", "job", 0), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	l.M.clusterVersion = 4
	l.Must(dropState("job"))
	l.Refused(continuing(CounterSpec("next"), "next", "job", 0), gone)
	l, _ = counted(t, nil)
	l.Must(Cancel("job")) // which purges
	l.Refused(continuing(CounterSpec("next"), "next", "job", 0), gone)

	l = NewLog(t)
	l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(cancelKeeping("job"))
	l.Refused(continuing(CounterSpec("next"), "next", "job", 0), gone)
}

// States of ended jobs are bounded, and the oldest goes first; that of a job that finished goes last, since its next run
// continues it.
func TestKept_IsBounded(t *testing.T) {
	l := NewLog(t)
	l.SetVersion(feature.EvictedStates.Version())
	end := func(i int, finishes bool) {
		id := fmt.Sprint("job-", i)
		l.Must(Submit(CounterSpec(id), "", id))
		l.Must(Splits(id, 100))
		s := l.M.SubtasksOf(id)[0]
		tok := l.Must(Assign(id, Target(s, 0, id))).FencingToken
		c := cancelKeeping(id)
		if finishes {
			c = Finish(s, tok, 1, 110)
		} else {
			c.GetCancelJob().TimeMs = int64(i)
		}
		l.Must(c)
	}
	end(0, true)
	for i := range MaxKeptStates + 2 {
		end(i+1, false)
	}
	for i, want := range []bool{true, false, false, false, true} {
		if got := l.M.byID[fmt.Sprint("job-", i)].StateKept; got != want {
			t.Errorf("job %d keeps its state: %v, want %v", i, got, want)
		}
	}
	name := l.M.byID["job-1"].Spec.Name
	if lost := l.M.LostStateOf(name); !lost.Evicted {
		t.Errorf("the eviction is not recorded: %+v", lost)
	}
	l.endOthers("other")
	if lost := l.M.LostStateOf(name); !lost.Evicted || l.M.byID["job-1"] != nil {
		t.Errorf("the eviction does not outlast the job's record: %+v", lost)
	}
}
