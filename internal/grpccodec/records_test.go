package grpccodec

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func batchOf(valueBytes int) *holdfastv1.OutputBatch {
	return &holdfastv1.OutputBatch{
		KeyLengths: []uint32{2}, Keys: []byte("k"), ValueLengths: []uint32{uint32(valueBytes) + 1}, Values: bytes.Repeat([]byte("v"), valueBytes),
		TimestampsMs: []int64{-5}, Origins: []*holdfastv1.Origin{{Topic: "in"}}, RecordOffsets: []int64{7},
	}
}

func outputOf(edge uint32, batch *holdfastv1.OutputBatch) *holdfastv1.OperatorMessage {
	output := &holdfastv1.SinkOutput{FencingToken: 3, OutputSeq: 4, EdgeId: edge, Batch: batch}
	return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: output}}
}

func TestInput_IsAnOrdinaryMessageOnTheWire(t *testing.T) {
	for _, size := range []int{0, 1, sharedFrom - 1, sharedFrom, 1 << 20} {
		input := &holdfastv1.Input{FencingToken: 3, InputSeq: 4, EdgeId: 5, Last: true, Batch: batchOf(size)}
		sent := &holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Input{Input: input}}
		data, err := Codec{}.Marshal(sent)
		require.NoError(t, err)
		plain, borrowed := new(holdfastv1.HostMessage), &Borrowed{HostMessage: new(holdfastv1.HostMessage)}
		require.NoError(t, proto.Unmarshal(data.Materialize(), plain))
		require.NoError(t, Codec{}.Unmarshal(data, borrowed))
		if data.Len() != proto.Size(sent) || !proto.Equal(plain, sent) || !proto.Equal(borrowed.HostMessage, sent) {
			t.Errorf("an input with %d bytes of values has changed on its way", size)
		}
		borrowed.Return()
	}
}

func TestBorrowed_OtherMessagesOwnTheirBytes(t *testing.T) {
	values := &holdfastv1.Values{Sections: []*holdfastv1.ValueSection{{Values: bytes.Repeat([]byte("v"), sharedFrom)}}}
	sent := &holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Values{Values: values}}
	b, err := proto.Marshal(sent)
	require.NoError(t, err)
	got := &Borrowed{HostMessage: new(holdfastv1.HostMessage)}
	require.NoError(t, Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, got))
	clear(b)
	if got.buffer != nil || !proto.Equal(got.HostMessage, sent) {
		t.Error("a message without records depends on its buffer")
	}
}

func TestUnmarshalOutput_SharesOnlyForEdges(t *testing.T) {
	for edge, want := range []bool{false, true} {
		sent, got := outputOf(uint32(edge), batchOf(sharedFrom)), new(holdfastv1.OperatorMessage)
		b, err := proto.Marshal(sent)
		require.NoError(t, err)
		shares, err := UnmarshalOutput(b, got)
		require.NoError(t, err)
		equal := proto.Equal(got, sent)
		clear(b)
		if !equal || shares != want || proto.Equal(got, sent) == want {
			t.Errorf("edge %d: equal %t, shares %t, want %t", edge, equal, shares, want)
		}
	}
}

// The bytes are two messages, which protocol buffers merge, with a few of them damaged.
func TestUnmarshalOutput_AgreesWithUnmarshal(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	others := []proto.Message{outputOf(0, nil), outputOf(2, batchOf(9)), &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Heartbeat{}}}
	for range 3000 {
		large, err := proto.Marshal(outputOf(r.Uint32N(2), batchOf(sharedFrom)))
		require.NoError(t, err)
		small, err := proto.Marshal(others[r.IntN(len(others))])
		require.NoError(t, err)
		b := slices.Concat(large, small)
		if r.IntN(2) == 0 {
			b = slices.Concat(small, large)
		}
		for range r.IntN(3) {
			b[(len(b)+r.IntN(140)-70)%len(b)] = byte(r.IntN(256))
		}
		got, want := new(holdfastv1.OperatorMessage), new(holdfastv1.OperatorMessage)
		_, err = UnmarshalOutput(b, got)
		if wantErr := proto.Unmarshal(b, want); (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(got, want) {
			t.Fatalf("%x ... %x: got the error %v, want %v, or another message", b[:70], b[len(b)-70:], err, wantErr)
		}
	}
}
