package slot

import (
	"log/slog"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // the codec that streams have

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// encodingStream does with a message what a stream does before it waits for the network.
type encodingStream struct {
	grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]
	messages, bytes int
}

func (s *encodingStream) Send(m *holdfastv1.OperatorMessage) error {
	b, err := encoding.GetCodecV2("proto").Marshal(m)
	if err != nil {
		return err
	}
	s.messages++
	s.bytes += b.Len()
	b.Free()
	return nil
}

// benchOutput returns a sink whose batches are encoded.
func benchOutput(t testing.TB) (*SinkOutput, *encodingStream) {
	t.Helper()
	s := New(Config{Logger: slog.New(slog.DiscardHandler), Addresses: NewAddresses([]string{"-"})})
	stream := &encodingStream{}
	s.session.attach(stream)
	a := newAttempt(s, &assignment{gen: 1, assign: sinkAssign()})
	o, err := (&Runtime{a}).SinkOutput(testSink, testTopics)
	require.NoError(t, err)
	return o, stream
}

// benchRecords are small records, and small ones with everything that there is.
var benchRecords = map[string]sink.Record{
	"key and value": {Key: []byte("key-of-12345"), Value: make([]byte, 100)},
	"everything": {
		Topic: "third", Partition: new(int32(3)), Key: []byte("key-of-12345"), Value: make([]byte, 100),
		Headers: []sink.Header{{Key: "trace", Value: []byte("0123456789")}, {Key: "null"}},
	},
}

func BenchmarkSinkOutput_Put(b *testing.B) {
	for name, r := range benchRecords {
		b.Run(name, func(b *testing.B) {
			o, stream := benchOutput(b)
			b.ReportAllocs()
			for b.Loop() {
				require.NoError(b, o.Put(&r))
			}
			o.send(true)
			b.ReportMetric(float64(stream.bytes)/float64(b.N), "bytes/record")
			b.SetBytes(int64(len(r.Key) + len(r.Value)))
		})
	}
}

// TestSinkOutput_PutAllocatesNothing once there is room: what is allocated is a few things
// a batch, which has thousands of records.
func TestSinkOutput_PutAllocatesNothing(t *testing.T) {
	for name, r := range benchRecords {
		t.Run(name, func(t *testing.T) {
			o, stream := benchOutput(t)
			round := func() {
				for range 10_000 {
					require.NoError(t, o.Put(&r))
				}
			}
			round()
			before := stream.messages
			allocated := testing.AllocsPerRun(5, round)
			batches := float64(stream.messages-before) / 6
			// A batch is a buffer of the codec's pool, which the collector may empty.
			if batches < 2 || allocated > 20*batches {
				t.Errorf("%v allocations for 10000 records in %v batches", allocated, batches)
			}
			t.Logf("%v allocations for 10000 records in %v batches", allocated, batches)
		})
	}
}
