//go:build full

package sinks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
)

// K17: through failures of the function, of a node and of the program, a batch always has the same values, and the position removes repeats.
func TestCommitted_BatchesKeepTheirIDs(t *testing.T) {
	r := newRig(t, 3)
	var mu sync.Mutex
	var stored []string
	seen, position := map[string][]row{}, map[string]uint64{}
	write := func(rows *holdfast.DataStream[row]) {
		holdfast.SinkCommitted(rows, "out", func(_ context.Context, b holdfast.Committed[row]) error {
			mu.Lock()
			defer mu.Unlock()
			before, again := seen[b.ID]
			seen[b.ID] = slices.Clone(b.Values)
			if again && !slices.Equal(before, b.Values) {
				t.Errorf("K17: the batch %s had %v, and now has %v", b.ID, before, b.Values)
			}
			if !again && len(seen)%5 == 1 {
				return errors.New("the service is busy")
			}
			if b.Position > position[b.Sink] {
				for _, x := range b.Values {
					stored = append(stored, fmt.Sprint(x.N))
				}
				position[b.Sink] = b.Position
			}
			return nil
		})
	}
	progress := func() {
		want := 2*int(r.available.Load()) + 20
		r.awaitSink("more batches", func(*holdfastv1.SinkDescription) bool {
			mu.Lock()
			defer mu.Unlock()
			return len(stored) > want
		})
	}
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	first := r.start(ctx, 2, write)
	progress()
	r.Kill(r.NodeIndex(r.MustDescribe(job).Sinks[0].NodeId))
	progress()
	kill()
	_ = first() // it was cancelled
	second := r.start(t.Context(), 1, write)
	progress()
	r.complete.Store(true)
	require.NoError(t, second())
	mu.Lock()
	defer mu.Unlock()
	r.expect(stored)
}

// K17: a restored cluster cannot know what the lost one delivered, and its batches would have higher positions.
func TestCommitted_AsksAfterTheRestoreOfItsCluster(t *testing.T) {
	r := newRig(t, 1)
	var delivered atomic.Int64
	write := func(rows *holdfast.DataStream[row]) {
		holdfast.SinkCommitted(rows, "out", func(context.Context, holdfast.Committed[row]) error {
			delivered.Add(1)
			return nil
		})
	}
	progress := func() {
		before := delivered.Load()
		r.awaitSink("more batches", func(*holdfastv1.SinkDescription) bool { return delivered.Load() > before+2 })
	}
	r.start(t.Context(), 1, write)
	progress()
	backup := scenario.SaveSnapshot(t, r.Cluster, 0)
	progress()
	r.KillAll()
	require.NoError(t, os.RemoveAll(r.Node(0).DataDir))
	_, err := raftstore.Refound(bytes.NewReader(backup), r.Node(0).DataDir)
	require.NoError(t, err)
	r.StartAll()
	asks := func(s *holdfastv1.SinkDescription) bool {
		return s.Problem.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST
	}
	r.awaitSink("the sink to ask", asks)
	before := delivered.Load()
	r.awaitSink("new output that waits", func(s *holdfastv1.SinkDescription) bool { return asks(s) && s.Units > 2 })
	if got := delivered.Load() - before; got > 0 {
		t.Errorf("%d batches were delivered while the sink asks", got)
	}
	d := r.MustDescribe(job)
	require.NoError(t, r.ResolveSink(d.Summary.JobId, d.Sinks[0].Id, false))
	progress()
}
