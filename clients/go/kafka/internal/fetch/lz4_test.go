package fetch

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestUnpackLZ4_ReadsUsualFramesAndLeavesTheOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		data := make([]byte, 1+r.IntN(1<<r.IntN(19)))
		letters := 1 << r.IntN(9) // random bytes are stored without compression
		for i := range data {
			data[i] = byte(r.IntN(letters))
		}
		var frame bytes.Buffer
		usual := r.IntN(4) > 0
		w := lz4.NewWriter(&frame)
		require.NoError(t, w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(r.IntN(2) == 0), lz4.BlockChecksumOption(!usual)))
		_, err := w.Write(data)
		require.NoError(t, err)
		require.NoError(t, w.Close())

		got, ok := unpackLZ4(make([]byte, len(data)), frame.Bytes())
		if ok != usual || ok && !bytes.Equal(got, data) {
			t.Fatalf("a frame of %d bytes was taken: %t, want %t, or its content differs", len(data), ok, usual)
		}
		_, tooLarge := unpackLZ4(make([]byte, len(data)-1), frame.Bytes())
		_, cut := unpackLZ4(make([]byte, len(data)), frame.Bytes()[:r.IntN(frame.Len())])
		_, twice := unpackLZ4(make([]byte, 2*len(data)), bytes.Repeat(frame.Bytes(), 2))
		if tooLarge || cut || twice {
			t.Fatalf("taken were a frame that is too large: %t, a part of one: %t, and two frames: %t", tooLarge, cut, twice)
		}
	}
}

func TestInstructions_UnpackLZ4(t *testing.T) {
	const records = 64
	frame := compressed(t, kgo.CodecLz4, written{entries: numbered(records)}.bytes(t))
	u := newUnpacker(1 << 20)
	u.memory = make([]byte, 0, 1<<16)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			_, err := u.unpack(frame, kgo.CodecLz4)
			m.End()
			require.NoError(t, err)
		}
	})
}
