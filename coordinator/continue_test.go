package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// continuing submits a job that begins from what another one has.
func continuing(spec *holdfastv1.JobSpec, id, from string, checkpoint uint64) *internalv1.Command {
	c := submit(spec, "s-"+id, id)
	c.GetSubmitJob().Restore = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Job: from, CheckpointId: checkpoint}}
	return c
}

// begins brings a job up on its first subtask, whose splits have no starts of their own.
func (l *log) begins(job string) (subtask, token uint64) {
	l.t.Helper()
	r := splits(job, 0)
	r.GetRecordSplits().Splits[0].StartOffset = nil
	l.must(r)
	subtask = l.m.SubtasksOf(job)[0]
	return subtask, l.must(assign(job, target(subtask, 0, "s-"+job))).FencingToken
}

// counted is a job that has counted "a" and completed a checkpoint at 150.
func counted(t *testing.T, change func(*holdfastv1.JobSpec)) (l *log, checkpoint uint64) {
	t.Helper()
	l = newLog(t)
	spec := counterSpec("count")
	if change != nil {
		change(spec)
	}
	s, tok := l.running(spec)
	l.must(flush(s, tok, 1, "a"))
	checkpoint = l.must(begin("job")).CheckpointId
	l.must(ready(s, tok, 2, checkpoint, 150))
	l.must(flush(s, tok, 3, "a"))
	return l, checkpoint
}

func (l *log) keeps(job string, checkpoint uint64, want bool) {
	l.t.Helper()
	if _, ok := l.m.SnapshotOf(job, checkpoint); ok != want {
		l.t.Fatalf("index %d: checkpoint %d of %s is there: %v, want %v", l.index, checkpoint, job, ok, want)
	}
}

// A job that begins from another one has its positions and its state. Those stay until it has a checkpoint of its own.
func TestContinue_UntilTheFirstCheckpoint(t *testing.T) {
	l, n := counted(t, nil)
	l.refused(continuing(counterSpec("next"), "next", "job", 0), inThisState)
	l.must(cancelKeeping("job"))
	l.must(continuing(counterSpec("next"), "next", "job", 0))
	l.must(dropState("job"))
	s, tok := l.begins("next")
	l.offsets(s, 150)
	if r, ok := l.m.RestorePointOf(s); !ok || r.CheckpointID != n || r.From.GetFrom().GetJob() != "job" {
		t.Fatalf("restore point: %+v", r)
	}
	l.keeps("job", n, true)
	if got := l.keyed.versions[1][n]["a"]; got != 1 {
		t.Fatalf("the state of the checkpoint has %d", got)
	}
	l.must(load(s, tok, 1, true, "a"))
	first := l.must(begin("next")).CheckpointId
	if first <= n {
		t.Fatalf("checkpoint %d comes after %d", first, n)
	}
	l.must(ready(s, tok, 1, first, 160))
	l.keeps("job", n, false)
	if l.keyed.live[1] != nil {
		t.Fatal("the state of the old job is still in the log")
	}
	l.offsets(s, 160)
}

// A job that ended before it had a checkpoint is continued from where it began itself.
func TestContinue_WithoutACheckpoint(t *testing.T) {
	l, n := counted(t, nil)
	l.must(cancelKeeping("job"))
	l.must(continuing(counterSpec("second"), "second", "job", n))
	l.begins("second")
	l.must(cancelKeeping("second"))
	l.must(dropState("job"))
	l.must(continuing(counterSpec("third"), "third", "second", 0))
	s, _ := l.begins("third")
	l.offsets(s, 150)
	if r, _ := l.m.RestorePointOf(s); r.CheckpointID != n || r.From.GetFrom().GetJob() != "job" {
		t.Fatalf("restore point: %+v", r)
	}
	l.must(cancel("third"))
	l.keeps("job", n, true) // who continues the second one needs it
	l.must(dropState("second"))
	l.keeps("job", n, false)

	// One that began from nothing has the offsets at which its sources began, and nobody asks Kafka again.
	l = newLog(t)
	l.running(counterSpec("count"))
	l.must(cancelKeeping("job"))
	l.must(continuing(counterSpec("next"), "next", "job", 0))
	if known := l.m.KnownSplits("next", "source"); len(known) != 1 {
		t.Fatalf("known splits: %v", known)
	}
	s, tok := l.begins("next")
	l.offsets(s, 100)
	if v, _ := l.m.Subtask(s); v.Loading || v.RestoredCheckpoint != 0 {
		t.Fatalf("it waits for state that nobody has: %+v", v)
	}
	l.must(flush(s, tok, 1, "a"))
}

// Output that waits is published first, by the new job and under the old name.
func TestContinue_TakesOutputOver(t *testing.T) {
	l, tok, p := publishing(t, nil)
	l.must(sinkOpened("job", "job/sink/0", p))
	first := l.put(tok, 1, inlineOutput("sink", 1, "a"))
	second := l.put(tok, 2, inlineOutput("sink", 1, "b"))
	l.must(sinkPublished("job", "job/sink/0", p, first))
	l.must(cancelKeeping("job"))
	l.must(continuing(withSink(counterSpec("next")), "next", "job", 0))
	l.sinks("job")
	l.sinks("next", "job/sink/0 close", "next/sink/0")
	if s := l.m.byID["next"].Sinks[0]; len(s.Units) != 1 || s.Units[0].CheckpointId != second || s.Border != second {
		t.Fatalf("the sink: %v", s)
	}
	r := l.refused(continuing(withSink(counterSpec("other")), "other", "job", 0), inThisState)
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
			l := newLog(t)
			spec := counterSpec("count")
			if change != nil {
				change(spec)
			}
			s, tok := l.running(spec)
			l.must(flush(s, tok, 1, "a"))
			l.must(finish(s, tok, 2, 170))
			l.status(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
			last := l.m.byID["job"].LatestCompleted
			l.must(continuing(counterSpec("count"), "next", "job", 0))
			next, tok := l.begins("next")
			l.offsets(next, 170)
			if got := l.keyed.versions[s][last]["a"]; got != 1 {
				t.Fatalf("the state of the end has %d", got)
			}
			l.must(load(next, tok, 1, true, "a"))
			n := l.must(begin("next")).CheckpointId
			l.keeps("job", last, true)
			l.must(ready(next, tok, 1, n, 171))
			l.keeps("job", last, false)
		})
	}
}

// A run that fails takes nothing from the one before it: the next one may be a day later.
func TestKept_OfARunThatFailed(t *testing.T) {
	for _, c := range []struct {
		name            string
		finishes, moves bool
		stop            *int64
		want            int64
	}{
		{"before its first checkpoint", true, false, nil, 170},
		{"after a checkpoint", true, true, proto.Int64(190), 180},
		{"the first run", false, true, proto.Int64(190), 180},
		{"of a source without an end", false, true, nil, -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLeader(t)
			spec := counterSpec("count")
			spec.RestartStrategy = noRestart()
			run := func(id string) (subtask, token uint64) {
				l.must(submit(spec, "", id))
				r := splits(id, 100)
				r.GetRecordSplits().Splits[0].StopOffset = c.stop
				l.must(r)
				subtask = l.m.SubtasksOf(id)[0]
				token = l.must(assign(id, target(subtask, 0, "s-"+id))).FencingToken
				if v, _ := l.m.Subtask(subtask); v.Loading {
					l.must(load(subtask, token, 1, true, "a"))
				}
				return subtask, token
			}
			if c.finishes {
				s, tok := run("monday")
				l.must(finish(s, tok, 1, 170))
			}
			s, tok := run("tuesday")
			if c.moves {
				l.must(ready(s, tok, 1, l.must(begin("tuesday")).CheckpointId, 180))
			}
			l.must(fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, l.now.UnixMilli()))
			l.d.cfg.KeepState = time.Second
			l.pass(3 * time.Second)
			if c.want < 0 {
				l.refused(submit(spec, "", "wednesday"), terminated)
				return
			}
			s, tok = run("wednesday")
			l.offsets(s, c.want)
			l.must(ready(s, tok, 1, l.must(begin("wednesday")).CheckpointId, 185))
			if l.m.byID["tuesday"].StateKept {
				t.Error("what the failed run has left stays for ever")
			}
		})
	}
}

func TestContinue_Refusals(t *testing.T) {
	const gone, notFound = holdfastv1.ErrorReason_ERROR_REASON_STATE_NOT_FOUND, holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_NOT_FOUND
	l, n := counted(t, nil)
	l.refused(dropState("job"), inThisState)
	l.must(cancelKeeping("job"))
	l.refused(continuing(counterSpec("next"), "next", "unknown", 0), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
	l.refused(continuing(counterSpec("next"), "next", "job", n+1), notFound)
	fork := continuing(counterSpec("next"), "next", "job", 0)
	fork.GetSubmitJob().Restore.From.OutputMode = forked
	l.refused(fork, inThisState)
	l.m.clusterVersion = 3
	l.refused(continuing(counterSpec("next"), "next", "job", 0), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	l.m.clusterVersion = 4
	l.must(dropState("job"))
	l.refused(continuing(counterSpec("next"), "next", "job", 0), gone)
	l, _ = counted(t, nil)
	l.must(cancel("job")) // which purges
	l.refused(continuing(counterSpec("next"), "next", "job", 0), gone)

	l = newLog(t)
	l.running(withoutCheckpoints(counterSpec("count")))
	l.must(cancelKeeping("job"))
	l.refused(continuing(counterSpec("next"), "next", "job", 0), gone)
}

// States of ended jobs are bounded, and the oldest goes first; that of a job that finished goes last, since its next run
// continues it.
func TestKept_IsBounded(t *testing.T) {
	l := newLog(t)
	end := func(i int, finishes bool) {
		id := fmt.Sprint("job-", i)
		l.must(submit(counterSpec(id), "", id))
		l.must(splits(id, 100))
		s := l.m.SubtasksOf(id)[0]
		tok := l.must(assign(id, target(s, 0, id))).FencingToken
		c := cancelKeeping(id)
		if finishes {
			c = finish(s, tok, 1, 110)
		} else {
			c.GetCancelJob().TimeMs = int64(i)
		}
		l.must(c)
	}
	end(0, true)
	for i := range MaxKeptStates + 2 {
		end(i+1, false)
	}
	for i, want := range []bool{true, false, false, false, true} {
		if got := l.m.byID[fmt.Sprint("job-", i)].StateKept; got != want {
			t.Errorf("job %d keeps its state: %v, want %v", i, got, want)
		}
	}
}
