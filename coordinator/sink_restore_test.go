package coordinator

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	takesOver = holdfastv1.OutputMode_OUTPUT_MODE_TAKE_OVER
	forked    = holdfastv1.OutputMode_OUTPUT_MODE_FORK
	unsaid    = holdfastv1.OutputMode_OUTPUT_MODE_UNSPECIFIED

	restoreFailed = holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED
	inThisState   = holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE
)

// restoreOf submits a job from a snapshot of another.
func restoreOf(x *Snapshot, id string, mode holdfastv1.OutputMode) *internalv1.Command {
	spec := WithSink(CounterSpec(id))
	c := submitFrom(spec, id, 0, func(r *internalv1.Restore) {
		r.From.OutputMode, r.CheckpointId, r.JobId, r.Sinks, r.BaseUrl = mode, x.Checkpoint.Id, x.JobID, x.Sinks, savedAt
		r.From.Path = savedAt + "-" + x.JobID
	})
	return c
}

// sinks compares the sinks of a job: ids, each with a mark where it is to be closed.
func (l *Log) sinks(job string, want ...string) {
	l.T.Helper()
	var got []string
	for _, s := range l.M.byID[job].Sinks {
		id := s.Id
		if s.Close {
			id += " close"
		}
		got = append(got, id)
	}
	if strings.Join(got, ", ") != strings.Join(want, ", ") {
		l.T.Fatalf("index %d: the sinks of %s are %v, want %v", l.index, job, got, want)
	}
}

// Rule E15: what was not published when the job ended is published under the old id, what
// came behind the snapshot is not, and then the old sink is closed. Rule E14: nothing of
// the new job is handed out before.
func TestRestoreSinks_TakeOver(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	l.Must(sinkOpened("job", "job/sink/0", p))
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	second := l.Put(tok, 2, InlineOutput("sink", 1, "b"))
	snapshot, _ := l.M.SnapshotOf("job", second)
	l.Put(tok, 3, InlineOutput("sink", 1, "c"))
	l.Must(SinkPublished("job", "job/sink/0", p, first))
	r := l.Refused(restoreOf(snapshot, "new", unsaid), restoreFailed)
	if !strings.Contains(r.Error.Message, "is RUNNING; end that job first (`holdfast stop` keeps its state), or use --fork") {
		t.Fatalf("the error is %q", r.Error.Message)
	}
	l.Refused(restoreOf(snapshot, "new", takesOver), restoreFailed)
	l.Must(Cancel("job"))
	l.Must(restoreOf(snapshot, "new", unsaid))
	l.sinks("job")
	l.sinks("new", "job/sink/0 close", "new/sink/0")
	l.Refused(SinkPublished("job", "job/sink/0", p, second), fencedReason)

	c := l.Must(assignPublishers("new", publisher("job/sink/0", 0, "node", "inc"), publisher("new/sink/0", 0, "node", "inc"))).FencingToken
	got := l.M.Publications("node", "inc")
	if len(got) != 2 || got[0].Published != first || !got[0].Opened || got[0].Border != second || !got[0].Close || len(got[0].Units) != 1 || got[0].Units[0].CheckpointId != second {
		t.Fatalf("to be published is %+v", got)
	}
	l.Must(Splits("new", 0))
	st := l.M.byID["new"].Vertices[0].Subtasks[0].Id
	tok2 := l.Must(Assign("new", Target(st, 0, "n"))).FencingToken
	l.Must(Load(st, tok2, 1, true))
	n := l.Must(Begin("new")).CheckpointId
	l.Must(Ready(st, tok2, 1, n, 100))
	l.Must(AckOutput(st, tok2, n, InlineOutput("sink", 1, "d")))
	if own, _ := l.M.PublicationOf("new", "new/sink/0", c); len(own.Units) != 0 || own.Newest != n {
		t.Fatalf("before the old sink is finished the new one has %+v", own)
	}
	l.Refused(SinkPublished("new", "new/sink/0", c, n), invalidReason)
	l.Must(SinkPublished("new", "job/sink/0", c, second))
	l.sinks("new", "job/sink/0 close", "new/sink/0")
	l.Must(sinkClosed("new", "job/sink/0", c))
	l.sinks("new", "new/sink/0")
	l.Refused(sinkClosed("new", "job/sink/0", c), fencedReason)
	if own, _ := l.M.PublicationOf("new", "new/sink/0", c); len(own.Units) != 1 {
		t.Fatalf("when the old sink is finished the new one has %+v", own)
	}
}

func TestRestoreSinks_Fork(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	snapshot, _ := l.M.SnapshotOf("job", first)
	third := l.Put(tok, 2, InlineOutput("sink", 1, "b"))
	l.Must(restoreOf(snapshot, "new", forked))
	l.sinks("job", "job/sink/0")
	l.sinks("new", "job/sink/0", "new/sink/0")
	c := l.Must(assignPublishers("new", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	// The job that goes on is ahead.
	l.Must(SinkPublished("job", "job/sink/0", p, third))
	l.Must(SinkPublished("new", "job/sink/0", c, third))
	l.sinks("new", "new/sink/0")
	l.sinks("job", "job/sink/0")
	// Published already: nothing to be finished.
	l.Must(restoreOf(snapshot, "newer", forked))
	l.sinks("newer", "newer/sink/0")
}

// A job that is not known here: a person says whether it goes on.
func TestRestoreSinks_OfAnotherCluster(t *testing.T) {
	l, tok, _ := Publishing(t, nil)
	n := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	snapshot, _ := l.M.SnapshotOf("job", n)
	for name, c := range map[string]struct {
		mode   holdfastv1.OutputMode
		reason holdfastv1.ErrorReason
		sinks  []string
	}{
		"unsaid":    {mode: unsaid, reason: restoreFailed},
		"nonsense":  {mode: 77, reason: invalidReason},
		"take over": {mode: takesOver, sinks: []string{"job/sink/0 close", "new/sink/0"}},
		"fork":      {mode: forked, sinks: []string{"job/sink/0", "new/sink/0"}},
	} {
		t.Run(name, func(t *testing.T) {
			there := NewLog(t)
			if c.reason != 0 {
				there.Refused(restoreOf(snapshot, "new", c.mode), c.reason)
				return
			}
			there.Must(restoreOf(snapshot, "new", c.mode))
			there.sinks("new", c.sinks...)
			if s := there.M.byID["new"].Sinks[0]; !s.Opened {
				t.Error("a marker that is not there would be taken for a beginning")
			}
			if s := there.M.byID["new"].Sinks[0]; !s.OpenedUnknown {
				t.Error("the marker of the beginning would be taken for one")
			}
			if s := snapshotSinks(there.M.byID["new"], 0)[0]; s.Opened {
				t.Error("the next restore would not know that nobody knows")
			}
			opened := *snapshot
			opened.Sinks = []*holdfastv1.SinkSnapshot{proto.CloneOf(snapshot.Sinks[0])}
			opened.Sinks[0].Opened = true
			there.Must(restoreOf(&opened, "newer", forked))
			if s := there.M.byID["newer"].Sinks[0]; !s.Opened || s.OpenedUnknown {
				t.Error("the snapshot says that it was opened, and nobody believes it")
			}
			if there.M.byID["new"].Restore.Sinks != nil {
				t.Error("the units are kept twice")
			}
		})
	}
}

// A chain of restores: what the one in the middle had not finished the last one does, in
// the order of the jobs.
func TestRestoreSinks_Chain(t *testing.T) {
	l, tok, _ := Publishing(t, nil)
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	old := mustSnapshot(t, l, "job", first)
	l.Must(Cancel("job"))
	l.Must(restoreOf(old, "mid", unsaid))
	n := l.putIn("mid", "x", "b")
	snapshot := mustSnapshot(t, l, "mid", n)
	if len(snapshot.Sinks) != 2 || !snapshot.Sinks[0].Close || len(snapshot.Sinks[0].Units) != 1 || len(snapshot.Sinks[1].Units) != 1 {
		t.Fatalf("the manifest names %v", snapshot.Sinks)
	}
	l.Must(Cancel("mid"))
	l.Must(restoreOf(snapshot, "last", unsaid))
	l.sinks("mid")
	l.sinks("last", "job/sink/0 close", "mid/sink/0 close", "last/sink/0")
	publishers := func() uint64 {
		r := l.Do(assignPublishers("last", publisher("job/sink/0", l.tokenOf("last", "job/sink/0"), "node", "inc"),
			publisher("mid/sink/0", l.tokenOf("last", "mid/sink/0"), "node", "inc"), publisher("last/sink/0", l.tokenOf("last", "last/sink/0"), "node", "inc")))
		return r.FencingToken
	}
	p := publishers()
	if got := l.M.Publications("node", "inc"); len(got) != 2 || got[0].SinkID != "job/sink/0" || got[1].SinkID != "last/sink/0" {
		t.Fatalf("a sink that stands behind another has a publisher: %+v", got)
	}
	l.Must(SinkPublished("last", "job/sink/0", p, first))
	l.Must(sinkClosed("last", "job/sink/0", p))
	p = publishers()
	if got := l.M.Publications("node", "inc"); len(got) != 2 || got[0].SinkID != "mid/sink/0" || len(got[0].Units) != 1 {
		t.Fatalf("next is %+v", got)
	}
	l.Must(SinkPublished("last", "mid/sink/0", p, n))
	l.Must(sinkClosed("last", "mid/sink/0", p))
	l.sinks("last", "last/sink/0")
	// Restored again from the same snapshot, nothing of the first is taken over anew.
	l.Must(Cancel("last"))
	l.Must(restoreOf(snapshot, "again", unsaid))
	l.sinks("again", "job/sink/0 close", "mid/sink/0 close", "again/sink/0")
}

// Two restores of one snapshot: the second is a fork, or waits until the first is over.
func TestRestoreSinks_Twice(t *testing.T) {
	l, tok, _ := Publishing(t, nil)
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	early := mustSnapshot(t, l, "job", first)
	late := mustSnapshot(t, l, "job", l.Put(tok, 2, InlineOutput("sink", 1, "b")))
	all := mustSnapshot(t, l, "job", late.Checkpoint.Id)
	for _, s := range all.Sinks {
		s.Published, s.Units = late.Checkpoint.Id, nil
	}
	l.Must(Cancel("job"))
	l.Must(restoreOf(early, "one", unsaid))
	r := l.Refused(restoreOf(early, "two", unsaid), restoreFailed)
	if !strings.Contains(r.Error.Message, `job "one" (one), which was restored from the same job, has taken them over`) {
		t.Fatalf("the error is %q", r.Error.Message)
	}
	l.Refused(restoreOf(late, "two", forked), restoreFailed) // it was given up
	l.Must(restoreOf(early, "two", forked))
	l.sinks("two", "job/sink/0", "two/sink/0")
	l.Must(Cancel("one"))
	r = l.Refused(restoreOf(early, "three", unsaid), inThisState) // two others have yet to finish it
	if r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED {
		t.Fatalf("it is not tried again: %v", r.Error)
	}
	for _, job := range []string{"one", "two"} {
		c := l.Must(assignPublishers(job, publisher("job/sink/0", 0, "node", "inc"))).FencingToken
		l.Must(SinkPublished(job, "job/sink/0", c, first))
		if job == "one" {
			l.Must(sinkClosed(job, "job/sink/0", c))
		}
	}
	l.Must(restoreOf(early, "three", unsaid))
	l.sinks("three", "job/sink/0 close", "three/sink/0")
	l.Must(Cancel("three"))
	c := l.Must(assignPublishers("three", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(sinkClosed("three", "job/sink/0", c))
	l.Refused(restoreOf(late, "four", unsaid), restoreFailed)
	l.Must(restoreOf(all, "four", unsaid)) // all of it was published
}

// Rule E15: publishers of a restored job that has ended go on until its output is published.
// Another restore from the same job waits for them, or takes over from that one.
func TestRestoreSinks_HeirThatHasEnded(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	l.Must(sinkOpened("job", "job/sink/0", p))
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	old := mustSnapshot(t, l, "job", first)
	l.Must(SinkPublished("job", "job/sink/0", p, first))
	l.Must(Cancel("job"))
	l.Must(restoreOf(old, "one", unsaid))
	c := l.Must(assignPublishers("one", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(sinkClosed("one", "job/sink/0", c))
	n := l.putIn("one", "x", "b")
	newest := mustSnapshot(t, l, "one", n)
	l.Must(Cancel("one"))
	waits := func(job string) {
		t.Helper()
		r := l.Refused(restoreOf(old, "two", unsaid), inThisState)
		if r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED || !strings.Contains(r.Error.Message, `job "`+job+`" (`+job+`), which was restored from the same job, is CANCELED and has yet to publish`) {
			t.Fatalf("the error is %v", r.Error)
		}
	}
	waits("one")
	l.Must(restoreOf(old, "forked", forked))
	l.Must(restoreOf(newest, "last", unsaid))
	l.sinks("last", "one/sink/0 close", "last/sink/0")
	l.Refused(restoreOf(old, "two", unsaid), restoreFailed) // by way of "one", which is over
	l.Must(Cancel("last"))
	waits("last")
	c = l.Must(assignPublishers("last", publisher("one/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(SinkPublished("last", "one/sink/0", c, n))
	l.Must(sinkClosed("last", "one/sink/0", c))
	// What the fork has yet to finish is another matter.
	c = l.Must(assignPublishers("forked", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(SinkPublished("forked", "job/sink/0", c, first))
	l.Must(restoreOf(old, "two", unsaid))
	l.sinks("two", "job/sink/0 close", "two/sink/0")
}

// What is to be written of a job is written before its output is another's.
func TestRestoreSinks_WaitForSnapshotsOfTheOldJob(t *testing.T) {
	l, tok, _ := Publishing(t, nil)
	n := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	snapshot := mustSnapshot(t, l, "job", n)
	s := l.Must(Savepoint("file:///mnt/sp", GoOn, false)).CheckpointId
	l.Must(Ready(1, tok, 2, s, 100))
	l.Must(AckOutput(1, tok, s, InlineOutput("sink", 1, "b")))
	l.Must(Cancel("job"))
	l.Refused(restoreOf(snapshot, "new", unsaid), inThisState)
	l.Must(exported(s, true, "file:///mnt/sp/s", nil))
	l.Must(restoreOf(snapshot, "new", unsaid))
}

func mustSnapshot(t *testing.T, l *Log, job string, n uint64) *Snapshot {
	t.Helper()
	x, ok := l.M.SnapshotOf(job, n)
	if !ok {
		t.Fatalf("checkpoint %d of %s is not retained", n, job)
	}
	return x
}

func (l *Log) tokenOf(job, sink string) uint64 { return sinkOf(l.M.byID[job], sink).GetToken() }

// putIn brings a restored job up and completes a checkpoint with output.
func (l *Log) putIn(job, session, content string) uint64 {
	l.T.Helper()
	l.Must(Splits(job, 0))
	st := l.M.byID[job].Vertices[0].Subtasks[0].Id
	tok := l.Must(Assign(job, Target(st, 0, session))).FencingToken
	l.Must(Load(st, tok, 1, true))
	n := l.Must(Begin(job)).CheckpointId
	l.Must(Ready(st, tok, 1, n, 100))
	l.Must(AckOutput(st, tok, n, InlineOutput("sink", 1, content)))
	return n
}
