package rounds

import (
	"bytes"
	"fmt"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// ForwardingSource adds a source for a job that was submitted directly by the job's program. The rows are sent unchanged on all
// outgoing edges. `form` describes the rows that `reader` makes of readable records. If `assigner` is not nil, it supplies the
// timestamps from which watermarks are computed.
func (g *Graph) ForwardingSource(uid string, src source.Source, reader Reader, form slot.Forwarding, assigner *Function) {
	n := g.graph.AddSource(uid, src)
	g.takes[n] = func(b *chain.Builder) (take func(int) error, err error) {
		var edges []*slot.SinkOutput
		for _, e := range b.Runtime.Outputs() {
			edges = append(edges, b.Runtime.EdgeOutput(e))
		}
		take = passOn(b, b.Place(uid), edges, reader())
		if len(edges) == 1 {
			b.Task.Scheduler.(*task).takeFollowing = passOnFollowing(b, n, edges[0], form)
		}
		if assigner != nil {
			take, err = assigning(b.Context(n, false), assigner, reader(), take)
		}
		return chain.CountOutput(b.Task, n, nil, true, take), err
	}
}

// passOn returns the function that sends record i of the current run on all edges.
func passOn(b *chain.Builder, here chain.Place, edges []*slot.SinkOutput, read func(*slot.Run, int) Row) func(i int) error {
	tap := b.Task.Tap(b.Runtime.OperatorUID())
	return func(i int) error {
		here.Enter()
		run := b.Task.Run
		if tap.IsOpen() {
			tap.Add(probe.Record{Key: run.Key(i), Value: run.Value(i), Timestamp: run.TimestampMillis(i)})
		}
		r := read(run, i)
		for _, out := range edges {
			if err := out.PutRow(r.Key, r.Value, run.SourceTimestamp(i), slot.ToSubtask, run.Origin(i)); err != nil {
				return err
			}
		}
		return nil
	}
}

// passOnFollowing returns the function for task.takeFollowing.
func passOnFollowing(b *chain.Builder, n *chain.Node, edge *slot.SinkOutput, form slot.Forwarding) func(from, to int) int {
	tap := b.Task.Tap(n.UID)
	return func(from, to int) int {
		if tap.IsOpen() {
			return from
		}
		next := edge.PutFollowing(b.Task.Run, from, to, form)
		b.Task.Counts.AddOutput(n, next-from)
		return next
	}
}

// `assigning` wraps `take` so that the program is asked for a run's timestamps before the run's first record is processed.
func assigning(op *chain.Operator, fn *Function, read func(*slot.Run, int) Row, take func(int) error) (func(int) error, error) {
	instance, err := fn.Open(placeOf(op))
	if err != nil {
		return nil, fmt.Errorf("open the timestamp assigner of %s: %w", op.UID, err)
	}
	op.Task.Closers = append(op.Task.Closers, instance.Close)
	op.Runtime.OwnTimestamps()
	a := &timestampCalls{instance: instance, read: read}
	return func(i int) error {
		if i == 0 {
			if err := a.assign(op.Task.Run); err != nil {
				return taskOf(op).breaks(err)
			}
		}
		return take(i)
	}, nil
}

// timestampCalls asks a program for timestamps. The function has no states and no timers, so its only effect is Emit.
type timestampCalls struct {
	Effects
	instance Instance
	read     func(*slot.Run, int) Row
	// `batch` holds the records of the current run, starting at index `first`.
	batch Batch
	run   *slot.Run
	first int
}

func (a *timestampCalls) assign(run *slot.Run) error {
	b, positions := &a.batch, make([]More, run.Len())
	for a.run, a.first = run, 0; a.first < run.Len(); a.first += len(b.Rows) {
		b.Rows, b.Times = b.Rows[:0], b.Times[:0]
		for i, size := a.first, 0; i < run.Len() && size < queueBytes; i++ {
			r, at := a.read(run, i), run.Origin(i)
			positions[i] = More{Has: HasPosition, Topic: []byte(at.Split.GetTopic()), Partition: int32(at.Split.GetPartition()), Offset: at.Offset}
			r.Value, r.More = bytes.Clone(r.Value), &positions[i] // the reader may reuse its buffer
			b.Rows = append(b.Rows, r)
			b.Times = append(b.Times, run.SourceTimestamp(i))
			size = size + rowBytes(&r)
		}
		if err := a.instance.Process(b, a); err != nil {
			return err
		}
	}
	return nil
}

// Emit implements Effects.
func (a *timestampCalls) Emit(_ uint32, cause int, _ Row, time int64) error {
	a.run.SetTimestamp(a.first+cause, time)
	return nil
}
