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

// deliveries counts the batches that the sink of a running program gets.
type deliveries struct {
	*rig
	batches atomic.Int64
}

func deliver(r *rig) *deliveries {
	d := &deliveries{rig: r}
	r.start(r.t.Context(), 1, func(rows *holdfast.DataStream[row]) {
		holdfast.SinkCommitted(rows, "out", func(context.Context, holdfast.Committed[row]) error {
			d.batches.Add(1)
			return nil
		})
	})
	d.progress()
	return d
}

func (d *deliveries) progress() {
	before := d.batches.Load()
	d.awaitSink("more batches", func(*holdfastv1.SinkDescription) bool { return d.batches.Load() > before+2 })
}

// waitsForAnAnswer checks that the sink asks, and delivers nothing until it has the answer.
func (d *deliveries) waitsForAnAnswer() {
	asks := func(s *holdfastv1.SinkDescription) bool {
		return s.Problem.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST
	}
	d.awaitSink("the sink to ask", asks)
	before := d.batches.Load()
	d.awaitSink("new output that waits", func(s *holdfastv1.SinkDescription) bool { return asks(s) && s.Units > 2 })
	if got := d.batches.Load() - before; got > 0 {
		d.t.Errorf("%d batches were delivered while the sink asks", got)
	}
	described := d.MustDescribe(job)
	require.NoError(d.t, d.ResolveSink(described.Summary.JobId, described.Sinks[0].Id, false))
	d.progress()
}

// K17: a restored cluster cannot know what the lost one delivered, and its batches would have higher positions.
func TestCommitted_AsksAfterTheRestoreOfItsCluster(t *testing.T) {
	d := deliver(newRig(t, 1))
	backup := scenario.SaveSnapshot(t, d.Cluster, 0)
	d.progress()
	d.KillAll()
	require.NoError(t, os.RemoveAll(d.Node(0).DataDir))
	_, err := raftstore.Refound(bytes.NewReader(backup), d.Node(0).DataDir)
	require.NoError(t, err)
	d.StartAll()
	d.waitsForAnAnswer()
}

// K17: after a recovery, the sink asks only if the job's directory has a checkpoint that the survivor does not know.
func TestCommitted_AsksAfterARecoveryThatLosesCheckpoints(t *testing.T) {
	t.Run("behind", func(t *testing.T) {
		d := deliver(newRig(t, 3))
		survivor := d.Followers()[0]
		d.WaitCaughtUp(survivor)
		d.Kill(survivor)
		d.progress()
		d.WaitExported(job, d.Completed(job))
		recoverOn(d.rig, survivor)
		d.waitsForAnAnswer()
	})
	t.Run("up to date", func(t *testing.T) {
		d := deliver(newRig(t, 3))
		leader := d.Leader().Index
		for _, i := range d.Followers() {
			d.Kill(i)
		}
		recoverOn(d.rig, leader)
		d.progress()
	})
}

// recoverOn kills all nodes, and makes a new cluster of the survivor.
func recoverOn(r *rig, survivor int) {
	for i := range r.Size() {
		if r.Running(i) {
			r.Kill(i)
		}
		if i != survivor {
			r.Retire(i)
		}
	}
	r.Start(survivor)
	r.Until("the recovery", func() error {
		client := holdfastv1.NewClusterServiceClient(r.Conn(survivor))
		look, err := client.RecoverCluster(r.t.Context(), &holdfastv1.RecoverClusterRequest{})
		if err == nil {
			_, err = client.RecoverCluster(r.t.Context(), &holdfastv1.RecoverClusterRequest{Confirmation: look.Confirmation})
		}
		return err
	})
	r.Kill(survivor)
	r.Start(survivor)
}
