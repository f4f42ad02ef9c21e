package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func moreSplits(job string, splits ...*holdfastv1.Split) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: &internalv1.RecordSplits{
		JobId: job, OperatorUid: "source", Splits: splits, Added: true}}}
}

func splitAt(partition uint32, start int64) *holdfastv1.Split {
	return &holdfastv1.Split{Topic: "in", Partition: partition, StartOffset: proto.Int64(start)}
}

// starts returns the splits of Assign, as "partition@offset".
func (l *Log) starts(subtask uint64) string {
	var out []string
	for _, s := range l.M.AssignFrame(subtask).Splits {
		out = append(out, fmt.Sprintf("%d@%d", s.Partition, s.GetStartOffset()))
	}
	return fmt.Sprint(out)
}

func TestRecordSplits_AddedOnesComeBehindTheOthers(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	l.Refused(moreSplits("job", &holdfastv1.Split{Topic: "in", Partition: 1}), holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC)
	l.Must(moreSplits("job", splitAt(0, 7), splitAt(2, 20), splitAt(1, 10)))
	if r := l.Must(moreSplits("job", splitAt(1, 99), splitAt(2, 99))); !r.Joined {
		t.Fatal("splits that are there were added again")
	}
	if got := l.starts(s); got != "[0@100 2@20 1@10]" {
		t.Fatalf("splits %s", got)
	}
	of := l.M.SplitsOf(s)
	if of.First != 1 || len(of.Added) != 2 || of.Added[0].Partition != 2 || of.Added[0].GetStartOffset() != 20 {
		t.Fatalf("SplitsOf %+v", of)
	}
	// A checkpoint whose cut was before has no position of them: they begin at their start.
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 1, n, 150))
	l.Must(Assign("job", Target(s, tok, "b")))
	if got := l.starts(s); got != "[0@150 2@20 1@10]" {
		t.Fatalf("splits %s", got)
	}
}

func TestRecordSplits_AddedWithoutCheckpointsHaveNoStart(t *testing.T) {
	l := NewLog(t)
	s, _ := l.running(WithoutCheckpoints(CounterSpec("count")))
	l.Must(moreSplits("job", splitAt(1, 10)))
	if added := l.M.SplitsOf(s).Added; len(added) != 1 || added[0].StartOffset != nil {
		t.Fatalf("added %v", added)
	}
}

func TestRecordSplits_WhereNoneCanBeAdded(t *testing.T) {
	l := NewLog(t)
	l.Must(Submit(CounterSpec("count"), "s1", "job"))
	l.Refused(moreSplits("job", splitAt(1, 0)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	bounded := splitAt(0, 0)
	bounded.StopOffset = proto.Int64(5)
	c := moreSplits("job", bounded)
	c.GetRecordSplits().Added = false
	l.Must(c)
	l.Refused(moreSplits("job", splitAt(1, 0)), invalidReason)
	l.Must(Cancel("job"))
	l.Refused(moreSplits("job", splitAt(1, 0)), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
}

// A pattern that nothing matches yet is no error, where more is looked for.
func TestRecordSplits_APatternMayMatchNothingYet(t *testing.T) {
	spec := CounterSpec("count")
	spec.Operators[0].Source = &holdfastv1.SourceSpec{Connector: "kafka", TopicPattern: "in.*", DiscoveryIntervalMs: 100}
	l := NewLog(t)
	l.Must(Submit(spec, "s1", "job"))
	l.Must(Splits("job"))
	l.Must(Assign("job", Target(1, 0, "a")))
	l.Must(moreSplits("job", splitAt(0, 3)))
	if of := l.M.SplitsOf(1); of.First != 0 || len(of.Added) != 1 || of.Discover == 0 {
		t.Fatalf("SplitsOf %+v", of)
	}
	spec.Operators[0].Source.DiscoveryIntervalMs = 0
	l = NewLog(t)
	l.Must(Submit(spec, "s1", "job"))
	l.Refused(Splits("job"), holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND)
}

// Splits of a restored snapshot keep its positions; the source says where others begin.
func TestRecordSplits_AfterARestore(t *testing.T) {
	l := NewLog(t)
	c := Submit(CounterSpec("count"), "s1", "job")
	c.GetSubmitJob().Restore = &internalv1.Restore{
		From: &holdfastv1.RestoreFrom{Path: "file:///x"}, CheckpointId: 4, MetadataSha256: make([]byte, 32),
		Positions: []*internalv1.RestorePositions{{OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", Partition: 0, NextOffset: 42}}}},
	}
	l.Must(c)
	if known := l.M.KnownSplits("job", "source"); len(known) != 1 || known[0].Partition != 0 {
		t.Fatalf("known %v", known)
	}
	r := &internalv1.RecordSplits{JobId: "job", OperatorUid: "source", Splits: []*holdfastv1.Split{{Topic: "in"}, splitAt(1, 5)}}
	l.Must(&internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: r}})
	if got := l.starts(1); got != "[0@42 1@5]" {
		t.Fatalf("splits %s", got)
	}
}

// A topic that was deleted and made anew has its first offset below the position.
func TestResume_AcceptsAGapBelowThePosition(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	e := Failure(holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, "gone", "topic", "in", "partition", "0", "offset", "100", "first_offset", "0")
	l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: s, FencingToken: tok, Error: e}}})
	l.Must(&internalv1.Command{Command: &internalv1.Command_ResumeJob{ResumeJob: &internalv1.ResumeJob{JobId: "job", AcceptGap: true}}})
	if got := l.starts(s); got != "[0@0]" {
		t.Fatalf("splits %s", got)
	}
}

// The position of the newest completed checkpoint is shown with what its reader knew of
// the end of the split, and so is its lag.
func TestDescribe_PositionsHaveHighWatermarks(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	n := l.Must(Begin("job")).CheckpointId
	c := Ready(s, tok, 1, n, 150)
	c.GetReady().Positions[0].HighWatermark = proto.Int64(170)
	l.Must(c)
	l.Must(moreSplits("job", splitAt(1, 10)))
	p := l.M.Describe("job").Subtasks[0].Positions
	if len(p) != 2 || p[0].NextOffset != 150 || p[0].GetHighWatermark() != 170 || p[1].NextOffset != 10 || p[1].HighWatermark != nil {
		t.Fatalf("positions %v", p)
	}
}

// splitReader is a subtask's client as the rules describe it: what it has read of each
// split since the restore point, in its state, and what it was told of.
type splitReader struct {
	token, seq uint64
	positions  map[uint32]int64
	state      map[uint32]int64 // records read of each split, from its start on
}

// splitCut is a completed checkpoint: state and positions of one cut.
type splitCut struct{ positions, state map[uint32]int64 }

// TestSplits_NoRecordIsLostOrDoubled adds splits at any time between barriers, acks,
// aborts, resumes and new attempts of several subtasks. Whatever an attempt begins from,
// of every split its state has exactly the records from the split's start to the position
// that it is assigned (invariants 2 and 10), and no split is ever of two subtasks.
func TestSplits_NoRecordIsLostOrDoubled(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		l := NewLog(t)
		spec := CounterSpec("count")
		parallelism := uint32(rapid.IntRange(1, 3).Draw(r, "parallelism"))
		spec.Operators[0].Parallelism = parallelism
		spec.Operators = spec.Operators[:1]
		l.Must(Submit(spec, "s1", "job"))
		start := map[uint32]int64{}
		var first []int64
		for p := range rapid.IntRange(1, 4).Draw(r, "first") {
			first = append(first, int64(10*p))
			start[uint32(p)] = int64(10 * p)
		}
		l.Must(Splits("job", first...))
		m := &splitModel{r: r, l: l, start: start, owner: map[uint32]uint64{}, cuts: map[uint64]map[uint64]splitCut{}, readers: map[uint64]*splitReader{}}
		for id := range uint64(parallelism) {
			m.assign(id + 1)
		}
		for range rapid.IntRange(1, 60).Draw(r, "steps") {
			m.step()
		}
	})
}

type splitModel struct {
	r       *rapid.T
	l       *Log
	start   map[uint32]int64
	owner   map[uint32]uint64
	readers map[uint64]*splitReader
	cuts    map[uint64]map[uint64]splitCut // by checkpoint and subtask
}

func (m *splitModel) step() {
	id := uint64(rapid.IntRange(1, len(m.readers)).Draw(m.r, "subtask"))
	x := m.readers[id]
	switch rapid.IntRange(0, 7).Draw(m.r, "step") {
	case 0:
		p := uint32(len(m.start))
		m.start[p] = int64(rapid.IntRange(0, 5).Draw(m.r, "offset"))
		m.l.Must(moreSplits("job", splitAt(p, m.start[p])))
	case 1:
		m.told(id)
	case 2, 3:
		for p := range x.positions {
			x.positions[p]++
			x.state[p]++
		}
	case 4:
		m.l.Do(Begin("job"))
	case 5:
		m.ack(id)
	case 6:
		if p := m.l.M.byID["job"].Pending; p != nil {
			m.l.Do(Abort("job", p.Id))
		}
	case 7:
		m.assign(id)
	}
}

// told is AddSplits: the client takes what it does not have, from its stored start.
func (m *splitModel) told(id uint64) {
	for _, s := range m.l.M.SplitsOf(id).Added {
		if _, has := m.readers[id].positions[s.Partition]; !has {
			m.take(id, s.Partition, s.GetStartOffset(), 0)
		}
	}
}

func (m *splitModel) take(id uint64, p uint32, offset, count int64) {
	if was, ok := m.owner[p]; ok && was != id {
		m.r.Fatalf("split %d is of subtask %d and was of %d", p, id, was)
	}
	m.owner[p] = id
	if offset-m.start[p] != count {
		m.r.Fatalf("subtask %d begins at %d of split %d, which starts at %d, with %d records in its state", id, offset, p, m.start[p], count)
	}
	m.readers[id].positions[p], m.readers[id].state[p] = offset, count
}

func (m *splitModel) ack(id uint64) {
	x, p := m.readers[id], m.l.M.byID["job"].Pending
	if p == nil || HasAcked(p, id) {
		return
	}
	x.seq++
	c := Ready(id, x.token, x.seq, p.Id, 0)
	cut := splitCut{map[uint32]int64{}, map[uint32]int64{}}
	c.GetReady().Positions = nil
	for part, offset := range x.positions {
		c.GetReady().Positions = append(c.GetReady().Positions, &holdfastv1.Position{Topic: "in", Partition: part, NextOffset: offset})
		cut.positions[part], cut.state[part] = offset, x.state[part]
	}
	slices.SortFunc(c.GetReady().Positions, func(a, b *holdfastv1.Position) int { return int(a.Partition) - int(b.Partition) })
	if m.cuts[p.Id] == nil {
		m.cuts[p.Id] = map[uint64]splitCut{}
	}
	m.cuts[p.Id][id] = cut
	m.l.Must(c)
}

// assign begins a new attempt: its state is that of the restore point, and its positions
// are what Assign says.
func (m *splitModel) assign(id uint64) {
	v, _ := m.l.M.Subtask(id)
	m.readers[id] = &splitReader{positions: map[uint32]int64{}, state: map[uint32]int64{}}
	m.readers[id].token = m.l.Must(Assign("job", Target(id, v.Token, fmt.Sprintf("s%d-%d", id, m.l.index)))).FencingToken
	f := m.l.M.AssignFrame(id)
	for _, s := range f.Splits {
		m.take(id, s.Partition, s.GetStartOffset(), m.cuts[f.RestoredCheckpointId][id].state[s.Partition])
	}
}

// What discovery answers is checked like a specification: it makes tables.
func TestRecordSplits_Refusals(t *testing.T) {
	wide := CoPartitioned(CounterSpec("count"), 1)
	for i := range 100 {
		wide.Operators[1].States = append(wide.Operators[1].States, &holdfastv1.StateDescriptor{
			Name: fmt.Sprint("s", i), Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"})
	}
	cases := map[string]struct {
		spec  *holdfastv1.JobSpec
		split *holdfastv1.Split
		want  string
	}{
		"too many tables": {wide, &holdfastv1.Split{Topic: "in", Partition: 32767, StartOffset: proto.Int64(0)}, "32768 partitions times 101 states"},
		"sentinel offset": {CounterSpec("count"), &holdfastv1.Split{Topic: "in", StartOffset: proto.Int64(-1001)}, "has the start offset -1001"},
		"no offset":       {CounterSpec("count"), &holdfastv1.Split{Topic: "in"}, "has no start offset"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			l.Must(Submit(c.spec, "", "job"))
			r := l.Do(&internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: &internalv1.RecordSplits{
				JobId: "job", OperatorUid: "source", Splits: []*holdfastv1.Split{c.split}}}})
			if !strings.Contains(r.GetError().GetMessage(), c.want) {
				t.Fatalf("got %v, want %q", r.GetError(), c.want)
			}
			l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
		})
	}
}
