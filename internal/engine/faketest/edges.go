package faketest

import (
	"github.com/holdfast-io/holdfast/clients/go/sink"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Input sends the client records that come from other subtasks.
func (s *Stream) Input(m *holdfastv1.Input) {
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Input{Input: m}})
}

// InputProcessed expects an InputProcessed.
func (s *Stream) InputProcessed() *holdfastv1.InputProcessed {
	s.t.Helper()
	m := s.Next()
	if m.GetInputProcessed() == nil {
		s.t.Fatalf("expected InputProcessed, got %.300s", m)
	}
	return m.GetInputProcessed()
}

// Columns encodes records as a batch. The records' topics and headers are omitted.
func Columns(records ...sink.Record) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{}
	for _, r := range records {
		b.KeyLengths, b.Keys = append(b.KeyLengths, length(r.Key)), append(b.Keys, r.Key...)
		b.ValueLengths, b.Values = append(b.ValueLengths, length(r.Value)), append(b.Values, r.Value...)
		b.TimestampsMs = append(b.TimestampsMs, r.Timestamp.UnixMilli())
	}
	return b
}

// `length` returns the length of v plus one, or 0 if v is nil.
func length(v []byte) uint32 {
	if v == nil {
		return 0
	}
	return uint32(len(v)) + 1
}
