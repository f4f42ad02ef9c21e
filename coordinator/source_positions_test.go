package coordinator

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// oneID returns an id of a topic.
func oneID(b byte) []byte { return append(make([]byte, 15), b) }

// from returns the splits of Assign with what they are of, as "partition@offset epoch topic cluster".
func (l *Log) from(subtask uint64) string {
	var out []string
	for _, s := range l.M.AssignFrame(subtask).Splits {
		id := byte(0)
		if len(s.TopicId) > 0 {
			id = s.TopicId[15]
		}
		epoch := int32(-1)
		if s.LeaderEpoch != nil {
			epoch = *s.LeaderEpoch
		}
		out = append(out, fmt.Sprintf("%d@%d %d %d %s", s.Partition, s.GetStartOffset(), epoch, id, s.ClusterId))
	}
	return fmt.Sprint(out)
}

// The next attempt is told what its start offsets are of: the ids and epochs of the newest checkpoint, and of
// discovery where there is none.
func TestPositions_AttemptsKnowWhatTheyAreOf(t *testing.T) {
	l := NewLog(t)
	l.Must(Submit(CounterSpec("count"), "s1", "job"))
	c := Splits("job", 100, 200)
	for _, s := range c.GetRecordSplits().Splits {
		s.TopicId, s.ClusterId, s.LeaderEpoch = oneID(1), "one", proto.Int32(3)
	}
	ShortenSplits(c.GetRecordSplits().Splits)
	l.Must(c)
	tok := l.Must(Assign("job", Target(1, 0, "a"))).FencingToken
	if got := l.from(1); got != "[0@100 3 1 one 1@200 3 1 one]" {
		t.Fatalf("the first attempt begins with %s", got)
	}
	n := l.Must(Begin("job")).CheckpointId
	r := Ready(1, tok, 1, n, 0)
	r.GetReady().Positions = []*holdfastv1.Position{
		{Topic: "in", NextOffset: 150, LeaderEpoch: 4, TopicId: oneID(2), ClusterId: "two"},
		{Topic: "in", Partition: 1, NextOffset: 250, LeaderEpoch: -1, TopicId: oneID(2), ClusterId: "two"},
	}
	ShortenPositions(r.GetReady().Positions, 3)
	l.Must(r)
	l.Must(Assign("job", Target(1, tok, "b")))
	if got := l.from(1); got != "[0@150 4 2 two 1@250 -1 2 two]" {
		t.Fatalf("the second attempt begins with %s", got)
	}
	if p := l.M.Describe("job").Subtasks[0].Positions; len(p) != 2 || p[1].ClusterId != "two" || len(p[1].TopicId) != 16 {
		t.Fatalf("described %v", p)
	}
}

// A checkpoint of 1,000 partitions is hardly larger for the ids, and no smaller cluster version sees them.
func TestPositions_IDsAreShortInTheLog(t *testing.T) {
	positions := func() (ps []*holdfastv1.Position) {
		for i := range 1000 {
			ps = append(ps, &holdfastv1.Position{Topic: "in", Partition: uint32(i), NextOffset: int64(i), TopicId: oneID(1), ClusterId: "a-cluster-of-22-letters"})
		}
		return ps
	}
	size := func(ps []*holdfastv1.Position) int { return proto.Size(&internalv1.Ready{Positions: ps}) }
	old, short := positions(), positions()
	ShortenPositions(old, 2)
	ShortenPositions(short, 3)
	if more := size(short) - size(old); more <= 0 || more > 50 {
		t.Errorf("the ids take %d bytes", more)
	}
	if full := FullPositions(short); !proto.Equal(&internalv1.Ready{Positions: full}, &internalv1.Ready{Positions: positions()}) {
		t.Errorf("after the log: %v", full[:3])
	}
}

// Ids that change within a list stay with their positions.
func TestPositions_ShortOnesOfSeveralTopics(t *testing.T) {
	want := []*holdfastv1.Position{
		{Topic: "a", TopicId: oneID(1), ClusterId: "one"}, {Topic: "b", TopicId: oneID(2), ClusterId: "one"},
		{Topic: "a", Partition: 1, TopicId: oneID(1), ClusterId: "two"}, {Topic: "a", Partition: 2, TopicId: oneID(3), ClusterId: "two"},
		{Topic: "b", Partition: 1, TopicId: oneID(2), ClusterId: "one"},
	}
	got := FullPositions(want)
	ShortenPositions(got, 3)
	if got[2].TopicId != nil || got[4].TopicId != nil || got[1].ClusterId != "" {
		t.Errorf("not short: %v", got)
	}
	if got = FullPositions(got); !proto.Equal(&internalv1.Ready{Positions: got}, &internalv1.Ready{Positions: want}) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

// Positions of a restored snapshot say what they are of, and not what discovery found.
func TestPositions_ARestoreKeepsWhatTheyAreOf(t *testing.T) {
	l := NewLog(t)
	c := Submit(CounterSpec("count"), "s1", "job")
	c.GetSubmitJob().Restore = &internalv1.Restore{
		From: &holdfastv1.RestoreFrom{Path: "file:///x"}, CheckpointId: 4, MetadataSha256: make([]byte, 32),
		Positions: []*internalv1.RestorePositions{{OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: 42, LeaderEpoch: 1, TopicId: oneID(1), ClusterId: "one"}}}},
	}
	l.Must(c)
	r := Splits("job", 0, 5)
	r.GetRecordSplits().Splits[0].StartOffset = nil
	for _, s := range r.GetRecordSplits().Splits {
		s.TopicId, s.ClusterId = oneID(2), "two"
	}
	l.Must(r)
	if got := l.from(1); got != "[0@42 1 1 one 1@5 -1 2 two]" {
		t.Fatalf("splits %s", got)
	}
}

// One yes is for all partitions, until a checkpoint has positions after the gap.
func TestPositions_AcceptedGap(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	if l.M.AssignFrame(s).AcceptGap {
		t.Fatal("nobody accepted a gap")
	}
	l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, 1))
	l.Must(&internalv1.Command{Command: &internalv1.Command_ResumeJob{ResumeJob: &internalv1.ResumeJob{JobId: "job", AcceptGap: true}}})
	v, _ := l.M.Subtask(s)
	tok = l.Must(Assign("job", Target(s, v.Token, "b"))).FencingToken
	if a := l.M.AssignFrame(s); !a.AcceptGap || a.Splits[0].GetStartOffset() != 9 || a.Splits[0].ClusterId != "" {
		t.Fatalf("assigned %v", a)
	}
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 1, n, 10))
	if a := l.M.AssignFrame(s); a.AcceptGap || a.Splits[0].GetStartOffset() != 10 {
		t.Fatalf("after a checkpoint %v", a)
	}
}

// The offset in the error is for the position at which the attempt failed. Its state begins from the checkpoint, and the client
// finds out what is missing from there: perhaps nothing.
func TestPositions_AcceptedGapBeginsFromTheCheckpoint(t *testing.T) {
	l := NewLog(t)
	s, tok := l.running(CounterSpec("count"))
	n := l.Must(Begin("job")).CheckpointId
	l.Must(Ready(s, tok, 1, n, 50))
	e := Failure(holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, "cut", "topic", "in", "partition", "0", "offset", "100", "first_offset", "80", "gap", "truncated")
	l.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{SubtaskId: s, FencingToken: tok, Error: e}}})
	l.Must(ResumeJob(true))
	v, _ := l.M.Subtask(s)
	l.Must(Assign("job", Target(s, v.Token, "b")))
	if a := l.M.AssignFrame(s); !a.AcceptGap || a.Splits[0].GetStartOffset() != 50 {
		t.Errorf("the records from offset 50 to 80 are there, and not in the state; assigned %v", a)
	}
}
