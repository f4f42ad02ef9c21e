package slot

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const inEdge, outEdge = 3, 4

// inputAssign is testAssign of a chain whose records come from other subtasks.
func inputAssign() *holdfastv1.Assign {
	a := testAssign()
	a.OperatorUid, a.Splits = "counter", nil
	a.Inputs = []*holdfastv1.EdgeId{{Id: inEdge, OperatorUid: "counter", FromUid: sourceUID, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH, Parallelism: 1}}
	return a
}

func input(seq uint64, values ...string) *holdfastv1.Input {
	m := &holdfastv1.Input{FencingToken: 5, InputSeq: seq, EdgeId: inEdge}
	var records []sink.Record
	for _, v := range values {
		records = append(records, sink.Record{Key: []byte(v), Value: []byte(v), Timestamp: time.UnixMilli(1)})
	}
	m.Batch = faketest.Columns(records...)
	return m
}

func wantProcessed(t *testing.T, s *faketest.Stream, seq uint64) {
	t.Helper()
	if m := s.InputProcessed(); m.GetThroughInputSeq() != seq || m.GetFencingToken() != 5 {
		t.Fatalf("got %v, want input %d", m, seq)
	}
}

func wantPassed(t *testing.T, s *faketest.Stream, n, seq uint64, record uint32) {
	t.Helper()
	if m := s.BarrierPassed(); m.GetCheckpointId() != n || m.GetInputSeq() != seq || m.GetInputRecord() != record {
		t.Fatalf("got %v, want checkpoint %d before record %d of input %d", m, n, record, seq)
	}
}

func TestInputs_AreProcessedAndAnswered(t *testing.T) {
	r, s := running(t, inputAssign(), nil)
	s.Barrier(5, 1)
	wantPassed(t, s, 1, 1, 0)
	if ready := s.Ready(); len(ready.GetPositions()) != 0 {
		t.Fatalf("a chain without a source has the positions %v", ready.GetPositions())
	}
	s.Input(input(1, "a", "b", "a"))
	s.Input(&holdfastv1.Input{FencingToken: 4, InputSeq: 2, EdgeId: inEdge, Batch: input(2, "old").GetBatch()})
	s.Absent(s.Get())
	wantProcessed(t, s, 1)
	r.awaitOutput("a=1\nb=1\na=2\n")
	s.Barrier(5, 2)
	wantPassed(t, s, 2, 2, 0)
	r.wantPuts(s.Flush(), 2, map[string]int64{"a": 2, "b": 1})
	s.Ready()
}

// The cut is behind the current record, whatever waits behind it.
func TestInputs_ACutGoesBeforeWhatWaits(t *testing.T) {
	r, s := running(t, inputAssign(), nil)
	reached, release := r.blockOn("b")
	s.Input(input(1, "a", "b", "c"))
	s.Input(input(2, "d"))
	s.Absent(s.Get())
	r.receive("the record", reached)
	s.Barrier(5, 1)
	r.await("the attention", r.slot.inbox.attention.Load)
	release()
	wantPassed(t, s, 1, 1, 2)
	r.wantPuts(s.Flush(), 1, map[string]int64{"a": 1, "b": 1})
	s.Ready()
	wantProcessed(t, s, 1)
	s.Absent(s.Get())
	wantProcessed(t, s, 2)
	r.awaitOutput("a=1\nb=1\nc=1\nd=1\n")
}

func TestInputs_TheLastOneEndsTheSubtask(t *testing.T) {
	_, s := running(t, inputAssign(), nil)
	last := input(1, "a")
	last.Last = true
	s.Input(last)
	s.Absent(s.Get())
	wantProcessed(t, s, 1)
	if m := s.EndOfInput(); m.GetAfterCheckpointId() != 0 {
		t.Fatalf("got %v", m)
	}
	r := s.Flush()
	s.Ack(5, r.GetSeq())
	s.Barrier(5, 1)
	wantPassed(t, s, 1, 2, 0)
	s.Ack(5, s.Ready().GetSeq())
	s.Complete(5, 1)
	if f := s.Finished(); len(f.GetPositions()) != 0 {
		t.Fatalf("got %v", f)
	}
}

func TestInputs_AnAttemptWithEdgesEndsWithItsStream(t *testing.T) {
	for name, change := range map[string]func(*holdfastv1.Assign){
		"inputs": func(*holdfastv1.Assign) {},
		"outputs": func(a *holdfastv1.Assign) {
			a.OperatorUid, a.Outputs = sourceUID, a.GetInputs()
			a.Inputs, a.Splits = nil, testAssign().GetSplits()
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := inputAssign()
			change(a)
			r, s := running(t, a, nil)
			s.Barrier(5, 1)
			s.BarrierPassed()
			s.Break()
			if next := r.host.AcceptWelcome(); next.Hello.GetResume() != nil {
				t.Fatalf("the next stream names %v", next.Hello.GetResume())
			}
			r.receive("the end of the task", r.closed)
		})
	}
}

// Output for other subtasks is that of section 12 with another name, and is sent before the cut and before the end.
func TestOutputs_GoToOtherSubtasks(t *testing.T) {
	a := inputAssign()
	a.Outputs = []*holdfastv1.EdgeId{{Id: outEdge, OperatorUid: "next", FromUid: "counter", Parallelism: 2}}
	_, s := runningWith(t, a, func(r *rig) {
		r.put = func(o *SinkOutput, key string) error {
			if key == "held" {
				o.a.published.outputs[0].holds = true
				defer func() { o.holds = false }()
				if err := o.PutRow([]byte("k"), nil, 0, 1, o.a.records.Origin(1)); err != nil {
					return err
				}
				o.holds = false
				return o.release()
			}
			return o.PutRow([]byte(key), []byte{}, 77, ToSubtask, o.a.records.Origin(0))
		}
	})
	last := input(1, "a", "held")
	last.Last = true
	last.Batch.Origins = []*holdfastv1.Origin{{OperatorUid: "source"}, {OperatorUid: "source", Topic: "in", Partition: 3, Offset: 90}}
	last.Batch.RecordOrigins, last.Batch.RecordOffsets = []uint32{0, 1}, []int64{0, 10}
	s.Input(last)
	s.Absent(s.Get())
	wantProcessed(t, s, 1)
	o := s.SinkOutput()
	want := &holdfastv1.SinkOutput{FencingToken: 5, OutputSeq: 1, EdgeId: outEdge, Batch: &holdfastv1.OutputBatch{
		KeyLengths: []uint32{2, 2}, Keys: []byte("ak"), ValueLengths: []uint32{1, 0}, TimestampsMs: []int64{77, 0}, Partitions: []int32{-1, 1},
		Origins:       []*holdfastv1.Origin{{}, {OperatorUid: "source", Topic: "in", Partition: 3, Offset: 100}},
		RecordOrigins: []uint32{0, 1}, RecordOffsets: []int64{0, 0},
	}}
	if !proto.Equal(o, want) {
		t.Fatalf("got  %v\nwant %v", o, want)
	}
	s.EndOfInput()
}

func TestInputs_WhatDoesNotFitTogetherFailsTheAttempt(t *testing.T) {
	for name, change := range map[string]func(*holdfastv1.Input){
		"edge":   func(m *holdfastv1.Input) { m.EdgeId = 9 },
		"column": func(m *holdfastv1.Input) { m.Batch.TimestampsMs = nil },
		"origin": func(m *holdfastv1.Input) { m.Batch.RecordOffsets = []int64{1} },
		"length": func(m *holdfastv1.Input) { m.Batch.ValueLengths[0] = 1000 },
	} {
		t.Run(name, func(t *testing.T) {
			_, s := running(t, inputAssign(), nil)
			m := input(1, "a")
			change(m)
			s.Input(m)
			if f := s.Failed(); f.GetFailureClass() != holdfastv1.FailureClass_FAILURE_CLASS_INTERNAL {
				t.Fatalf("got %v", f)
			}
		})
	}
}
