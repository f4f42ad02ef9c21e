package slot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"google.golang.org/grpc/mem"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/grpccodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `inputs` is the queue of records that other subtasks have sent to an attempt (section 14 of the protocol). This queue is separate
// from the inbox, so that events can overtake the records. The host bounds the queue's size.
type inputs struct {
	token uint64
	// `moved` is set if the chain has no source.
	moved bool
	mu    sync.Mutex
	queue []*grpccodec.Borrowed
	more  chan struct{}
}

func newInputs(token uint64) *inputs { return &inputs{token: token, more: make(chan struct{}, 1)} }

// `put` appends an Input or a Watermark to the queue, which keeps both kinds of message in order.
func (q *inputs) put(m *grpccodec.Borrowed) {
	q.mu.Lock()
	q.queue = append(q.queue, m)
	q.mu.Unlock()
	select {
	case q.more <- struct{}{}:
	default:
	}
}

// `next` waits for the next message. It returns nil if ctx ends.
func (q *inputs) next(ctx context.Context) *grpccodec.Borrowed {
	for {
		q.mu.Lock()
		if len(q.queue) > 0 {
			m := q.queue[0]
			q.queue[0], q.queue = nil, q.queue[1:]
			q.mu.Unlock()
			return m
		}
		q.mu.Unlock()
		select {
		case <-q.more:
		case <-ctx.Done():
			return nil
		}
	}
}

// inputPlace identifies a past or future record from another subtask.
type inputPlace struct {
	seq    uint64
	record uint32
}

// startInputs is like startPoller, for a chain whose records come from other subtasks.
func startInputs(ctx context.Context, a *attempt) *poller {
	p, ctx := newPoller(ctx)
	index := map[uint32]int{}
	for i, e := range a.assign.GetInputs() {
		index[e.GetId()] = i
	}
	go p.feed(ctx, a.inputs, index)
	return p
}

// `feed` converts inputs into batches, one batch ahead of the processing. The split of each record is the index of the edge on
// which the record arrived.
func (p *poller) feed(ctx context.Context, from *inputs, index map[uint32]int) {
	var room columnRoom
	for b := p.takeEmpty(ctx); b != nil; b = p.takeEmpty(ctx) {
		next := from.next(ctx)
		if next == nil {
			return
		}
		m := next.GetInput()
		b.Batch.Reset()
		b.watermark = next.GetWatermark()
		if b.watermark != nil {
			if !p.deliver(ctx, b) {
				return
			}
			continue
		}
		b.input = m.GetInputSeq()
		if n := len(m.GetBatch().GetKeyLengths()); n > 0 {
			edge, known := index[m.GetEdgeId()]
			if !known {
				b.Err = fmt.Errorf("the state host sent records on the edge %d, which is not an input of this subtask", m.GetEdgeId())
			} else {
				b.origins, b.Err = room.fill(&b.Batch, m.GetBatch(), next.MoreValues, edge)
			}
		}
		next.Return() // the batch has its own copy
		if b.Err == nil && m.GetLast() {
			b.Err = io.EOF
		}
		if !p.deliver(ctx, b) {
			return
		}
	}
}

// columnRoom holds buffers that are reused for each batch of columns.
type columnRoom struct {
	rows []source.Row
}

var errColumns = errors.New("the state host sent a batch whose columns have different lengths")

// `fill` appends the records of the batch `from` to the batch `to`. Each record keeps the offset that it has in its source.
// moreValues continues the batch's values.
func (c *columnRoom) fill(to *source.Batch, from *holdfastv1.OutputBatch, moreValues mem.BufferSlice, split int) (origins, error) {
	keys, values, times := from.GetKeyLengths(), from.GetValueLengths(), from.GetTimestampsMs()
	if len(values) != len(keys) || len(times) != len(keys) {
		return origins{}, errColumns
	}
	began, err := takeOrigins(from)
	if err != nil {
		return origins{}, err
	}
	c.rows = slices.Grow(c.rows[:0], len(keys))[:len(keys)]
	key, value, size := 0, len(from.GetKeys()), len(from.GetKeys())+len(from.GetValues())+moreValues.Len()
	for i := range keys {
		r := &c.rows[i]
		r.Offset, r.TimestampMillis, r.Split, r.LeaderEpoch = began.offset(from, i), times[i], int32(split), -1
		r.KeyFrom, r.KeyTo, key = place(key, keys[i])
		r.ValueFrom, r.ValueTo, value = place(value, values[i])
		if key > len(from.GetKeys()) || value > size {
			return origins{}, errColumns
		}
	}
	to.AppendRows(from.GetKeys(), c.rows)
	to.AppendRows(from.GetValues(), nil) // the rows expect the values directly after the keys
	for _, piece := range moreValues {
		to.AppendRows(piece.ReadOnlyData(), nil)
	}
	return began, nil
}

// `place` returns the bounds of a cell in a column, and the offset of the next cell.
func place(at int, length uint32) (from, to int32, next int) {
	if length == 0 {
		return source.Null, source.Null, at
	}
	next = at + int(length) - 1
	return int32(at), int32(next), next
}

// `edges` returns the input edges of an attempt as the splits that records refer to.
func edges(a *holdfastv1.Assign) (out []source.Split) {
	for _, e := range a.GetInputs() {
		out = append(out, source.Split{Topic: e.GetFromUid(), Partition: e.GetInput()})
	}
	return out
}

// `took` records that the last record of an input has been processed.
func (a *attempt) took(seq uint64) {
	a.at = inputPlace{seq: seq + 1}
	a.link.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_InputProcessed{
		InputProcessed: &holdfastv1.InputProcessed{FencingToken: a.link.token, ThroughInputSeq: seq},
	}})
}
