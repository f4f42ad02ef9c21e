package faketest

import (
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SinkOutput expects a SinkOutput.
func (s *Stream) SinkOutput() *holdfastv1.SinkOutput {
	s.t.Helper()
	m := s.Next()
	if m.GetSinkOutput() == nil {
		s.t.Fatalf("expected SinkOutput, got %.300s", m)
	}
	return m.GetSinkOutput()
}

// SinkAck sends a SinkAck.
func (s *Stream) SinkAck(token, through uint64) {
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_SinkAck{
		SinkAck: &holdfastv1.SinkAck{FencingToken: token, ThroughOutputSeq: through},
	}})
}

// OutputRecords decodes a batch into records. `topics` lists the sink's topics. OutputRecords returns no records if the columns are
// inconsistent.
func OutputRecords(b *holdfastv1.OutputBatch, topics []string) []sink.Record {
	n := len(b.GetKeyLengths())
	fits := func(column int) bool { return column == 0 || column == n }
	if len(b.GetValueLengths()) != n || len(b.GetTimestampsMs()) != n || !fits(len(b.GetTopics())) || !fits(len(b.GetPartitions())) {
		return nil
	}
	out := make([]sink.Record, n)
	keys, values := b.GetKeys(), b.GetValues()
	for i := range out {
		r := &out[i]
		r.Key, keys = nullable(keys, b.GetKeyLengths()[i])
		r.Value, values = nullable(values, b.GetValueLengths()[i])
		r.Timestamp = time.UnixMilli(b.GetTimestampsMs()[i])
		r.Topic = topics[0]
		if len(b.GetTopics()) > 0 {
			r.Topic = topics[b.GetTopics()[i]]
		}
		if len(b.GetPartitions()) > 0 && b.GetPartitions()[i] >= 0 {
			r.Partition = new(b.GetPartitions()[i])
		}
	}
	for _, of := range b.GetHeaders() {
		for _, h := range of.GetHeaders() {
			r := &out[of.GetRecord()]
			r.Headers = append(r.Headers, sink.Header{Key: h.GetKey(), Value: h.Value})
		}
	}
	if len(keys)+len(values) > 0 {
		return nil
	}
	return out
}

// `nullable` splits the first cell off a column. `length` is the cell's length plus one, or 0 for null.
func nullable(column []byte, length uint32) (cell, rest []byte) {
	switch length {
	case 0:
		return nil, column
	case 1: // the column may be nil
		return []byte{}, column
	}
	return column[: length-1 : length-1], column[length-1:]
}
