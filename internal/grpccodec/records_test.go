package grpccodec

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/instructions"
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
		complete(borrowed)
		if data.Len() != proto.Size(sent) || !proto.Equal(plain, sent) || !proto.Equal(borrowed.HostMessage, sent) {
			t.Errorf("an input with %d bytes of values has changed on its way", size)
		}
		borrowed.Return()
	}
}

func TestOutput_IsAnOrdinaryMessageOnTheWire(t *testing.T) {
	for _, size := range []int{0, sharedFrom - 1, sharedFrom, 1 << 20} {
		batch := batchOf(size)
		batch.Partitions = []int32{-1}
		sent := outputOf(5, batch)
		data, err := Codec{}.Marshal(sent)
		require.NoError(t, err)
		want, got := proto.Clone(sent), new(holdfastv1.OperatorMessage)
		clear(batch.Values)
		require.NoError(t, proto.Unmarshal(data.Materialize(), got))
		if data.Len() != proto.Size(want) || !proto.Equal(got, want) {
			t.Errorf("an output with %d bytes of values has changed on its way", size)
		}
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

// `complete` moves all values of an Input into its batch.
func complete(m *Borrowed) {
	if batch := m.GetInput().GetBatch(); batch != nil {
		batch.Values = append(batch.Values, m.MoreValues.Materialize()...)
	}
}

func randomInput(r *rand.Rand) *holdfastv1.HostMessage {
	b := batchOf(sharedFrom + r.IntN(sharedFrom))
	for i := range b.Values {
		b.Values[i] = byte(i / 7)
	}
	for range r.IntN(1 << r.IntN(10)) {
		b.KeyLengths, b.ValueLengths = append(b.KeyLengths, r.Uint32()>>r.IntN(32)), append(b.ValueLengths, r.Uint32())
		b.TimestampsMs, b.RecordOffsets = append(b.TimestampsMs, int64(r.Uint64())>>r.IntN(64)), append(b.RecordOffsets, int64(r.Uint64()))
		b.RecordOrigins = append(b.RecordOrigins, r.Uint32N(200))
	}
	return &holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Input{Input: &holdfastv1.Input{InputSeq: r.Uint64(), Batch: b}}}
}

// The bytes arrive in pieces of any size. Some have the library's order of fields, a second message after them, or damage.
func TestBorrowed_AgreesWithUnmarshal(t *testing.T) {
	r, inPieces := rand.New(rand.NewPCG(2, 2)), 0
	for range 1500 {
		sent, want := randomInput(r), new(holdfastv1.HostMessage)
		data, err := Codec{}.Marshal(sent)
		require.NoError(t, err)
		b := data.Materialize()
		if err := proto.Unmarshal(b, want); err != nil || !proto.Equal(want, sent) || len(b) != proto.Size(sent) {
			t.Fatalf("an input has changed when it was encoded: %v", err)
		}
		switch r.IntN(8) {
		case 0:
			b, err = proto.Marshal(sent)
		case 1:
			b, err = proto.MarshalOptions{}.MarshalAppend(b, randomInput(r))
		case 2, 3:
			b[r.IntN(80)] = byte(r.IntN(256))
		case 4:
			b = b[:len(b)-1-r.IntN(50)]
		}
		require.NoError(t, err)
		var pieces mem.BufferSlice
		for piece := range slices.Chunk(b, 1+r.IntN(1<<r.IntN(15))) {
			pieces = append(pieces, mem.SliceBuffer(piece))
		}
		got := &Borrowed{HostMessage: new(holdfastv1.HostMessage)}
		err, wantErr := Codec{}.Unmarshal(pieces, got), proto.Unmarshal(b, want)
		complete(got)
		if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(got.HostMessage, want) {
			t.Fatalf("the message that begins with %.80x gave %v, but the library gives another message or %v", b, err, wantErr)
		}
		inPieces += min(len(got.MoreValues), 1)
		got.Return()
	}
	if inPieces < 500 {
		t.Errorf("only %d inputs kept their pieces", inPieces)
	}
}

func columnsOf(records int) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{KeyLengths: make([]uint32, records)}
	for i := range int64(records) {
		b.ValueLengths, b.TimestampsMs, b.RecordOffsets = append(b.ValueLengths, 200), append(b.TimestampsMs, 1_700_000_000_000+i), append(b.RecordOffsets, 1000+i)
	}
	return b
}

func TestInstructions_Columns(t *testing.T) {
	const records = 64
	b := columnsOf(records)
	room := make([]byte, 0, mostColumnBytes(b))
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			appendColumns(room, b)
			m.End()
		}
	})
}

func TestInstructions_ReadColumns(t *testing.T) {
	const records = 64
	b := columnsOf(records)
	encoded, got := appendColumns(make([]byte, 0, mostColumnBytes(b)), b), new(holdfastv1.OutputBatch)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			got.KeyLengths, got.ValueLengths = got.KeyLengths[:0], got.ValueLengths[:0]
			got.TimestampsMs, got.RecordOffsets = got.TimestampsMs[:0], got.RecordOffsets[:0]
			m.Begin()
			err := mergeColumns(encoded, got)
			m.End()
			require.NoError(t, err)
		}
	})
}
