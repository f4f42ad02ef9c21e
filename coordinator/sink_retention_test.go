package coordinator

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func inDirectory(s *holdfastv1.JobSpec) { s.Checkpoint.Directory = "file:///mnt/chk" }

func (l *Log) putFile(token, seq uint64) (n uint64, file string) {
	l.T.Helper()
	o := fileOutput("sink", 1, "file", "abc")
	n = l.Put(token, seq, o)
	return n, o.Content.File
}

// Rule E12: a file stays until its unit is published and no manifest can name it.
func TestRetention_UnitGoesWhenNothingNamesIt(t *testing.T) {
	l, tok, p := Publishing(t, inDirectory)
	first, firstFile := l.putFile(tok, 1)
	second, secondFile := l.putFile(tok, 2)
	l.deletions(CheckpointDir(first)) // not the unit: it is not published
	l.Must(SinkPublished("job", "job/sink/0", p, first))
	// The manifest of the second checkpoint, which is retained, may name both.
	if x := mustSnapshot(t, l, "job", second); len(x.Sinks[0].Units) != 1 || x.Sinks[0].Published != first {
		t.Fatalf("a manifest that is written now has %v", x.Sinks)
	}
	l.deletions(CheckpointDir(first))
	if got := l.M.Orphans("job", []string{firstFile, secondFile}); len(got) != 0 {
		t.Fatalf("orphans: %v", got)
	}
	third, thirdFile := l.putFile(tok, 3)
	l.deletions(CheckpointDir(first), CheckpointDir(second), firstFile)
	l.Must(SinkPublished("job", "job/sink/0", p, third))
	l.Must(deleted(&internalv1.FilesDeleted{Files: []string{CheckpointDir(first), CheckpointDir(second), firstFile}}))
	l.deletions()
	fourth, _ := l.putFile(tok, 4)
	l.deletions(CheckpointDir(third), secondFile, thirdFile)
	// Published before the next one completes: no manifest of that one names it.
	l.Must(SinkPublished("job", "job/sink/0", p, fourth))
	if x := mustSnapshot(t, l, "job", fourth); len(x.Sinks[0].Units) != 0 || x.Sinks[0].Published != fourth {
		t.Fatalf("a manifest that is written now has %v", x.Sinks)
	}
}

// What was acked for a checkpoint that was aborted is an orphan.
func TestRetention_AbortedOutputIsAnOrphan(t *testing.T) {
	l, tok, _ := Publishing(t, inDirectory)
	n := l.Must(Begin("job")).CheckpointId
	file := OutputFile(tok, n, 1, 1)
	l.Must(AckOutput(1, tok, n, fileOutput("sink", 1, file, "abc")))
	if got := l.M.Orphans("job", []string{file}); len(got) != 0 {
		t.Fatalf("what is acked for the pending checkpoint is an orphan: %v", got)
	}
	l.Must(Abort("job", n))
	if got := l.M.Orphans("job", []string{file}); len(got) != 1 {
		t.Fatal("what was acked for an aborted checkpoint stays for ever")
	}
}

// A job that has ended keeps its directory and its record until its output is published.
func TestRetention_EndedJobPublishesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		retention holdfastv1.CheckpointRetention
		last      []string
	}{
		"nothing stays":    {last: []string{"everything"}},
		"checkpoints stay": {retention: retain, last: nil},
	} {
		t.Run(name, func(t *testing.T) {
			l, tok, p := Publishing(t, func(s *holdfastv1.JobSpec) {
				inDirectory(s)
				s.Checkpoint.Retention = c.retention
			})
			n, file := l.putFile(tok, 1)
			l.Must(Cancel("job"))
			l.deletions()
			if !outstanding(l.M.byID["job"]) {
				t.Fatal("the job may be forgotten with its output")
			}
			if got, ok := l.M.PublicationOf("job", "job/sink/0", p); !ok || len(got.Units) != 1 || got.BaseURL != "file:///mnt/chk/job" {
				t.Fatalf("the publisher has %+v", got)
			}
			from := submitFrom(WithSink(CounterSpec("new")), "new", 0, func(r *internalv1.Restore) { r.OwnerJobId, r.JobId = "job", "job" })
			if c.last != nil {
				l.Refused(from, restoreFailed) // its directory is about to go
			}
			const path = "file:///mnt/chk/job/chk-1"
			if l.M.SnapshotNeeded(path, "job") == nil {
				t.Error("somebody may delete what the publisher needs")
			}
			l.Must(SinkPublished("job", "job/sink/0", p, n))
			l.Must(SinkPublished("job", "job/sink/0", p, n)) // late
			l.deletions(c.last...)
			if c.last == nil {
				l.Must(exported(n, false, path, nil))
				if e := l.M.SnapshotNeeded(path, "job"); e != nil {
					t.Errorf("everything is published, and nobody may delete it: %v", e)
				}
				if got := l.M.OrphansOfEnded("job", []string{file}, map[string]bool{file: true}); len(got) != 0 {
					t.Errorf("what a manifest names is an orphan: %v", got)
				}
			}
			if _, ok := l.M.PublicationOf("job", "job/sink/0", p); ok {
				t.Error("a sink that is finished still has a publisher")
			}
		})
	}
}

// However many jobs end after it, a job with output is not forgotten.
func TestTrimEnded_KeepsOutput(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	n := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	l.Must(Cancel("job"))
	for i := range 2*MaxEndedJobs + 10 {
		other := fmt.Sprint("other-", i)
		l.Must(Submit(CounterSpec(other), "", other))
		l.Must(Cancel(other))
	}
	l.Must(SinkPublished("job", "job/sink/0", p, n))
}

// A claimed snapshot is not deleted while output in it is to be published.
func TestRetention_ClaimedSnapshotPublishesFirst(t *testing.T) {
	l, tok, _ := Publishing(t, inDirectory)
	n, _ := l.putFile(tok, 1)
	old := mustSnapshot(t, l, "job", n)
	l.Must(exported(n, false, "file:///mnt/chk/job/chk-1", nil))
	l.Must(Cancel("job"))
	c := restoreOf(old, "new", unsaid)
	c.GetSubmitJob().Restore.From.ClaimMode = holdfastv1.ClaimMode_CLAIM_MODE_CLAIM
	l.Must(c)
	path := c.GetSubmitJob().Restore.From.Path
	c.GetSubmitJob().Restore.BaseUrl = path
	l.M.byID["new"].Sinks[0].BaseUrl = path
	l.putIn("new", "x", "b")
	l.deletions("everything") // of the old job: it has ended, and its output is another's
	if l.M.SnapshotNeeded(path, "") == nil {
		t.Error("somebody may delete what the publisher needs")
	}
	p := l.Must(assignPublishers("new", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(SinkPublished("new", "job/sink/0", p, n))
	l.Must(sinkClosed("new", "job/sink/0", p))
	l.deletions("everything", path)
}

// A snapshot of the log has it all, and what it shares with the state does not change.
func TestRecords_HaveTheOutput(t *testing.T) {
	l, tok, p := Publishing(t, inDirectory)
	l.Must(sinkOpened("job", "job/sink/0", p))
	l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	n := l.Must(Begin("job")).CheckpointId
	l.Must(outputPart(1, tok, n, 0, false, InlineOutput("sink", 1, "b")))
	kept := l.M.Records()[1]
	back, err := RestoreMachine(newFakeState(), l.M.Records())
	if err != nil {
		t.Fatal(err)
	}
	was := proto.CloneOf(kept)
	both := []*Machine{l.M, back}
	for i, content := range []string{"x", "y"} {
		for _, c := range []*internalv1.Command{Abort("job", n), Begin("job"), Ready(1, tok, 2, n+1, 1), AckOutput(1, tok, n+1, InlineOutput("sink", 1, content))} {
			if c.GetReady() != nil && both[i] == back {
				back.keyed.Create(1, Space{})
			}
			if r, err := both[i].Apply(l.index+1, c); err != nil || r.Error != nil {
				t.Fatalf("%v: %v %v", c, r, err)
			}
		}
	}
	for i, m := range both {
		u := sinkOf(m.byID["job"], "job/sink/0").Units
		if len(u) != 2 || string(u[1].Content.GetInline()) != []string{"x", "y"}[i] {
			t.Errorf("the units of machine %d are %v", i, u)
		}
	}
	if !proto.Equal(was, kept) {
		t.Errorf("the snapshot was\n%v\nand is\n%v", was, kept)
	}
}

// A cluster that is made anew from a snapshot has no publisher of the lost one.
func TestRefound_PublishersAreFenced(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	n := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	l.M.Refound(l.index + 1)
	l.index++
	l.Refused(SinkPublished("job", "job/sink/0", p, n), fencedReason)
	if got := l.M.Publications("node", "inc"); len(got) != 0 {
		t.Fatalf("a node of the lost cluster publishes: %v", got)
	}
}

func TestDescribe_TellsOfSinks(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	first := l.Put(tok, 1, InlineOutput("sink", 2, "ab"))
	l.Put(tok, 2, InlineOutput("sink", 1, "c"))
	l.Must(SinkPublished("job", "job/sink/0", p, first))
	l.Must(sinkProblem("job", "job/sink/0", p, holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL))
	d := l.M.Describe("job").Sinks
	if len(d) != 1 || d[0].Id != "job/sink/0" || d[0].Published != first || !d[0].Opened || d[0].Units != 1 || d[0].Bytes != 1 || d[0].Records != 1 || d[0].NodeId != "node" || d[0].Problem == nil {
		t.Fatalf("the sinks are %v", d)
	}
	r := recordSink("job", "job/sink/0", p)
	r.What = &internalv1.RecordSink_Problem{Problem: &holdfastv1.Error{}}
	l.Must(sinkCommand(r))
	if d := l.M.Describe("job").Sinks[0]; d.Problem != nil {
		t.Fatalf("a problem that is over stays: %v", d.Problem)
	}
}
