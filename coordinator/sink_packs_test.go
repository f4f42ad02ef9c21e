package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const packedSink = "job/sink/0"

// waiting returns a job whose sink has units 1 to n in files, the token of its publisher, and a function that adds a unit.
func waiting(t *testing.T, n int) (l *Log, publisherToken uint64, put func() string) {
	l, token, publisherToken := Publishing(t, inDirectory)
	l.SetVersion(feature.Packs.Version())
	seq := uint64(0)
	put = func() string {
		seq++
		_, file := l.putFile(token, seq)
		return file
	}
	for range n {
		put()
	}
	return l, publisherToken, put
}

// pack proposes a pack of the units after prev, up to last.
func (l *Log) pack(token, prev, last uint64) *internalv1.Command {
	units := sinkOf(l.M.byID["job"], packedSink).Units
	r := recordSink("job", packedSink, token)
	r.What = &internalv1.RecordSink_Packed{Packed: &holdfastv1.OutputUnit{
		CheckpointId: last, Prev: prev, Records: last - prev, SequenceSha256: units[EntryOf(units, last)].SequenceSha256, Pack: &holdfastv1.Pack{Units: last - prev},
		Content: contentOf(&holdfastv1.StateHandle{File: PackFile(token, last, "x")}),
	}}
	return sinkCommand(r)
}

func TestK1_PartsAreInTheOrderOfSubtasks(t *testing.T) {
	j := &internalv1.Job{JobId: "job", Spec: &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "sink", Parallelism: 3, Sink: publishedSink("table")}}}}
	j.Spec.Operators[0].Sink.Connector = "postgres"
	j.Vertices = []vertexState{{Chain: []string{"sink"}, Subtasks: []subtaskState{{Id: 1}, {Id: 2, Index: 1}, {Id: 3, Index: 2}}}}
	m, p := NewLog(t).M, &holdfastv1.Checkpoint{Id: 1}
	makeSinks(j)
	m.index(j)
	for i, content := range slices.Backward([]string{"a", "", "c"}) {
		o := InlineOutput("sink", uint64(len(content)), content)
		o.WatermarkMs = new([]int64{30, 10, 20}[i])
		j.AckedOutputs = append(j.AckedOutputs, &internalv1.AckedOutput{SubtaskId: uint64(i + 1), Complete: true, Outputs: []*internalv1.SinkOutputHandle{o}})
		p.Acks = append(p.Acks, &holdfastv1.SubtaskAck{SubtaskId: uint64(i + 1), SubtaskIndex: uint32(i)})
	}
	m.makeUnits(j, p)
	u := j.Sinks[0].Units[0]
	if len(j.Sinks) != 1 || j.Sinks[0].Id != "job/sink/all" || len(u.Parts) != 2 || string(u.Parts[0].GetInline()) != "a" || u.Records != 2 || u.GetWatermarkMs() != 10 {
		t.Errorf("K1: got %v, want one sink whose unit has the parts a and c and the watermark 10", j.Sinks)
	}
}

func TestK6_PackReplacesItsUnits(t *testing.T) {
	l, p, put := waiting(t, 2)
	file, pack := put(), PackFile(p, 3, "x")
	orphans := func(want ...string) {
		t.Helper()
		if got := l.M.Orphans("job", []string{file, pack}); !slices.Equal(got, want) {
			t.Fatalf("K6: the orphans are %q, want %q", got, want)
		}
	}
	orphans() // the pack is written, and not yet recorded
	command := l.pack(p, 0, 3)
	l.Must(command)
	l.Do(command)
	orphans() // the retained manifest names the unit's own file
	put()
	l.units(packedSink, 0, 3, 3, 4)
	orphans(file)
	l.Must(SinkPublished("job", packedSink, p, 2))
	l.units(packedSink, 0, 3, 3, 4)
	l.Must(SinkPublished("job", packedSink, p, 4))
	put()
	orphans(file, pack)
}

func TestK6_PackEndsAtTheOldestRetainedCheckpoint(t *testing.T) {
	l, p, put := waiting(t, 2)
	l.M.byID["job"].Spec.Checkpoint.NumRetained = 2
	put()
	if l.Do(l.pack(p, 0, 3)).Error == nil {
		t.Error("K6: a pack spans the retained checkpoint 2")
	}
	if l.Do(l.pack(p-1, 0, 2)).Error == nil {
		t.Error("K6: a zombie's pack was recorded")
	}
	l.Must(l.pack(p, 0, 2))
}

func TestK6_DiscardedRecordsSurvivePacking(t *testing.T) {
	l, _, _ := waiting(t, 4)
	discard := func(checkpoint uint64, records ...uint64) *internalv1.Command {
		return &internalv1.Command{Command: &internalv1.Command_DiscardOutput{DiscardOutput: &internalv1.DiscardOutput{
			JobId: "job", SinkId: packedSink, Checkpoint: checkpoint, Records: records, RequestId: fmt.Sprint(l.index),
		}}}
	}
	l.Must(l.pack(l.Must(discard(3, 1)).FencingToken, 0, 3))
	l.Must(l.pack(l.Must(discard(1, 1)).FencingToken, 0, 4))
	s := sinkOf(l.M.byID["job"], packedSink)
	if got := Discards(s.Units); len(got) != 2 || got[0].CheckpointId != 1 || got[1].CheckpointId != 3 {
		t.Errorf("records of %v are discarded, want those of checkpoints 1 and 3", got)
	}
	if e := l.Do(discard(2)).Error; !strings.Contains(e.GetMessage(), "packed together") {
		t.Errorf("discarding up to the middle of a pack: got %v, want a refusal", e)
	}
	s.Problem = Failure(markerLost, "stopped", "checkpoint", "2")
	l.Must(discard(2))
	if s.Published != 2 || len(s.Units) != 1 {
		t.Errorf("after discarding up to the checkpoint that the sink stopped at, it is %v", s)
	}
}

func TestK7_EntriesAndBytesHoldCheckpoints(t *testing.T) {
	l, p, put := waiting(t, MaxUnits)
	held := func(want bool, when string) {
		t.Helper()
		if got := OutputBacklog(l.M.byID["job"]); got != want {
			t.Fatalf("K7: %s, checkpoints are held: %v", when, got)
		}
	}
	held(true, "at the limit of entries")
	l.Must(l.pack(p, 0, MaxUnits))
	assign := assignPublishers("job", publisher(packedSink, p, "node", "inc"))
	assign.GetAssignPublishers().MaxBacklogBytes = 6
	l.Must(assign)
	put()
	held(false, "after packing")
	put()
	held(true, "at the limit of bytes")
}
