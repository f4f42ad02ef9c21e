package slot

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// keepingStream keeps the batches that are sent.
type keepingStream struct {
	grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]
	batches []*holdfastv1.OutputBatch
}

func (s *keepingStream) Send(m *holdfastv1.OperatorMessage) error {
	s.batches = append(s.batches, proto.CloneOf(m.GetSinkOutput().GetBatch()))
	return nil
}

func edgeOutput(room int) (*SinkOutput, *keepingStream) {
	s := New(Config{Logger: slog.New(slog.DiscardHandler), Addresses: NewAddresses([]string{"-"})})
	stream := &keepingStream{}
	s.session.attach(stream)
	a := newAttempt(s, &assignment{gen: 1, assign: sinkAssign()})
	a.published.pace.room = room
	return (&Runtime{a}).EdgeOutput(&holdfastv1.EdgeId{Id: 1}), stream
}

func runOf(b *source.Batch, from int) *Run {
	splits := []source.Split{{Topic: "a"}, {Topic: "a", Partition: 1}, {Topic: "b"}}
	return &Run{batch: b, splits: splits, from: from, to: b.Len(), origins: origins{splits: originSplits("source", splits)}}
}

// putOne puts a record by itself. Records that are not plain get a value that PutFollowing would not give them.
func putOne(t *testing.T, o *SinkOutput, run *Run, i int, form Forwarding) {
	key, value := run.Key(i), run.Value(i)
	if !form.Keys {
		key = nil
	}
	if value == nil || run.Headers(i) != nil || run.Unreadable(i) != nil {
		value = []byte("special")
	} else if form.Listed {
		value = statevalue.AppendElement(nil, value)
	}
	require.NoError(t, o.PutRow(key, value, run.SourceTimestamp(i), ToSubtask, run.Origin(i)))
}

func randomRecords(r *rand.Rand) *source.Batch {
	b, e, headers, unreadable := new(source.Batch), source.Entry{}, r.IntN(4) == 0, r.IntN(8) == 0
	cell := func(most int) []byte {
		if r.IntN(20) == 0 {
			return nil
		}
		return slices.Repeat([]byte{byte(r.IntN(256))}, r.IntN(most))
	}
	for range 300 {
		if r.IntN(15) == 0 {
			e.Split = r.IntN(3)
		}
		e.Offset, e.TimestampMillis, e.Key, e.Value, e.Headers = e.Offset+1+r.Int64N(3), r.Int64N(1e6), cell(4), cell(1<<r.IntN(10)), nil
		switch odd := r.IntN(30); {
		case odd == 0 && headers:
			e.Headers = []source.Header{{Key: "trace"}}
		case odd == 1 && unreadable:
			b.AppendUnreadable(e, errors.New("unreadable"))
			continue
		}
		b.Append(e)
	}
	return b
}

func TestPutFollowing_SendsWhatPutRowSends(t *testing.T) {
	r, together := rand.New(rand.NewPCG(1, 1)), 0
	for round := range 300 {
		run, room := runOf(randomRecords(r), r.IntN(20)), 512<<r.IntN(8)
		form := Forwarding{Keys: r.IntN(2) == 0, Listed: r.IntN(2) == 0}
		single, want := edgeOutput(room)
		for i := range run.Len() {
			putOne(t, single, run, i, form)
		}
		following, got := edgeOutput(room)
		for i := 0; i < run.Len(); {
			putOne(t, following, run, i, form)
			next := following.PutFollowing(run, i+1, min(i+1+r.IntN(100), run.Len()), form)
			together, i = together+next-i-1, next
		}
		single.send(false)
		following.send(false)
		if !slices.EqualFunc(got.batches, want.batches, func(x, y *holdfastv1.OutputBatch) bool { return proto.Equal(x, y) }) {
			t.Fatalf("round %d with %+v: the batches differ", round, form)
		}
	}
	if together < 30_000 {
		t.Errorf("only %d records were put together", together)
	}
}

func TestInstructions_PutFollowing(t *testing.T) {
	const records = 64
	b, form := new(source.Batch), Forwarding{Keys: true, Listed: true}
	for i := range int64(1 + records) {
		b.Append(source.Entry{Offset: i, Value: make([]byte, 190)})
	}
	o, _ := edgeOutput(edgeBytes)
	run := runOf(b, 0)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			o.batch.reset()
			putOne(t, o, run, 0, form)
			m.Begin()
			o.PutFollowing(run, 1, run.Len(), form)
			m.End()
		}
	})
}
