package grpccodec

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func message(size int, fill byte) *holdfastv1.OperatorMessage {
	return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: &holdfastv1.SinkOutput{
		Batch: &holdfastv1.OutputBatch{Values: bytes.Repeat([]byte{fill}, size)},
	}}}
}

// A message keeps nothing of the buffer that it was read from, and a shorter one has nothing of a longer one before it.
func TestCodec_MessagesAreTheirOwn(t *testing.T) {
	var got []*holdfastv1.OperatorMessage
	sizes := []int{0, 10, 1 << 10, 40 << 10, 300 << 10, 299 << 10, 65 << 10, 20 << 20}
	for i, size := range sizes {
		data, err := Codec{}.Marshal(message(size, byte(i)))
		require.NoError(t, err)
		// As gRPC gives it: in pieces of a frame.
		whole, pieces := data.Materialize(), mem.BufferSlice{}
		for rest := whole; len(rest) > 0; {
			n := min(len(rest), 16<<10)
			pieces, rest = append(pieces, mem.SliceBuffer(rest[:n])), rest[n:]
		}
		data.Free()
		m := new(holdfastv1.OperatorMessage)
		require.NoError(t, (Codec{}).Unmarshal(pieces, m))
		got = append(got, m)
	}
	for i, size := range sizes {
		if !proto.Equal(got[i], message(size, byte(i))) {
			t.Errorf("the message with %d bytes is not what it was", size)
		}
	}
}

func TestCodec_RefusesWhatIsNoMessage(t *testing.T) {
	if _, err := (Codec{}).Marshal("text"); err == nil {
		t.Error("Marshal took a string")
	}
	if err := (Codec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer{0xff}}, new(holdfastv1.OperatorMessage)); err == nil {
		t.Error("Unmarshal took a byte that is no message")
	}
}

func BenchmarkCodec(b *testing.B) {
	m := message(200<<10, 'x')
	b.ReportAllocs()
	for b.Loop() {
		data, err := Codec{}.Marshal(m)
		require.NoError(b, err)
		data.Free()
	}
}
