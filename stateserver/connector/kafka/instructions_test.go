package kafka

import (
	"testing"

	"bytes"
	"context"
	"crypto/sha256"
	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/spool"
	"io"
)

type oneUnit struct{ frames []byte }

func (u oneUnit) Open(context.Context, publish.Unit) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(u.frames)), nil
}

// What a record costs the publisher, from the frame of its unit into a record batch. The hash is left out, because it differs by processor.
func TestInstructions_Publish(t *testing.T) {
	const records = 100
	frames, err := spool.AppendFrame(nil, keyedRecords(records))
	require.NoError(t, err)
	unit := publish.Unit{ID: 1, Records: records, Size: uint64(len(frames)), Hash: sha256.Sum256(frames)}
	out := publish.NewOutput(oneUnit{frames: frames}, []publish.Unit{unit})
	require.NoError(t, out.Verify(t.Context()))
	w := offlineWindow(t, "none")
	add := func() {
		require.NoError(t, out.Batches(t.Context(), 1, func(b publish.Batch) error { return w.add(t.Context(), b.OutputBatch) }))
	}
	for range 1000 { // until the buffers have their size
		add()
		w.dropClosed()
	}
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			add()
			m.End()
		}
	})
}
