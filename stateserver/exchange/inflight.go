package exchange

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// InFlight holds the records that are on their way to a subtask when the subtask cuts an unaligned checkpoint.
type InFlight struct {
	checkpoint uint64
	content    *holdfastv1.InFlight
	// done is closed when the barriers of all senders have arrived, or when the checkpoint ends earlier.
	done chan struct{}
	over bool
}

// Wait waits for the barriers of all senders, and returns the records that came before those barriers. It returns at once if the
// barriers had arrived by the cut. The only error is that of ctx, which the caller must cancel when the checkpoint completes or is
// aborted.
func (f *InFlight) Wait(ctx context.Context) (*holdfastv1.InFlight, error) {
	select {
	case <-f.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if f.over {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return f.merged(), nil
}

// merged returns the records in a few large batches instead of many small ones.
func (f *InFlight) merged() *holdfastv1.InFlight {
	out := &holdfastv1.InFlight{SubtaskIndex: f.content.SubtaskIndex, Parallelism: f.content.Parallelism}
	for rest := f.content.Records; len(rest) > 0; {
		first, cost := rest[0], costOf(rest[0].Batch)
		batches := []*holdfastv1.OutputBatch{first.Batch}
		for _, r := range rest[1:] {
			cost += costOf(r.Batch)
			if cost > defaultLimits.mergeBytes || r.OperatorUid != first.OperatorUid || r.Input != first.Input || r.FromUid != first.FromUid {
				break
			}
			batches = append(batches, r.Batch)
		}
		rest = rest[len(batches):]
		out.Records = append(out.Records, &holdfastv1.InFlightRecords{OperatorUid: first.OperatorUid, Input: first.Input, FromUid: first.FromUid, Batch: merge(batches)})
	}
	return out
}

// add adds records of an edge.
func (f *InFlight) add(e *coordinator.EdgeView, b *holdfastv1.OutputBatch) {
	if len(b.GetKeyLengths()) > 0 {
		f.content.Records = append(f.content.Records, &holdfastv1.InFlightRecords{OperatorUid: e.OperatorUID, Input: e.Input, FromUid: e.FromUID, Batch: b})
	}
}

// InFlight returns the records that are in flight at the checkpoint's cut, or nil if there cannot be any.
func (p *Port) InFlight(checkpoint uint64) *InFlight {
	if p.in == nil {
		return nil
	}
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	if f := p.in.flight; f != nil && f.checkpoint == checkpoint {
		return f
	}
	return nil
}

// Restore queues the in-flight records of the restored checkpoint ahead of all new input (rule X12). `old` holds the records of all
// subtasks, in order. Call Restore before Begin.
func (p *Port) Restore(old []*holdfastv1.InFlight) {
	if p.in == nil {
		return
	}
	var frames []*frame
	for _, f := range old {
		for _, r := range f.Records {
			i := slices.IndexFunc(p.Inputs, func(e coordinator.EdgeView) bool {
				return e.OperatorUID == r.OperatorUid && e.Input == r.Input && e.FromUID == r.FromUid
			})
			if i < 0 {
				continue // the program has dropped the operator or this input
			}
			if b := p.share(&p.Inputs[i], f, r.Batch); b != nil {
				frames = append(frames, &frame{edge: p.Inputs[i].ID, batch: b, cost: costOf(b)})
			}
		}
	}
	p.in.restore(frames)
}

// `share` returns this subtask's share of an old subtask's in-flight records, or nil. Keyed records are assigned by key group. All
// other records go to one subtask, chosen by index. Withdrawals go to every subtask.
func (a *Assignment) share(e *coordinator.EdgeView, old *holdfastv1.InFlight, b *holdfastv1.OutputBatch) *holdfastv1.OutputBatch {
	switch {
	case old.Parallelism == a.Parallelism:
		if old.SubtaskIndex != a.Index {
			return nil
		}
		return b
	case e.Partitioning == holdfastv1.Partitioning_PARTITIONING_BROADCAST:
		if old.SubtaskIndex != a.Index%old.Parallelism {
			return nil
		}
		return b
	}
	same := old.SubtaskIndex%a.Parallelism == a.Index
	return pick(b, func(i int, key []byte) bool {
		if isForAll(b, i) {
			return true
		}
		if b.KeyLengths[i] == 0 || e.Partitioning != holdfastv1.Partitioning_PARTITIONING_HASH {
			return same
		}
		g := keyedstate.KeyGroup(key, e.KeyGroups)
		return g >= a.KeyGroupStart && g < a.KeyGroupEnd
	})
}

// pick copies the wanted records of a batch, in order. It returns nil if none is wanted.
func pick(b *holdfastv1.OutputBatch, wanted func(i int, key []byte) bool) *holdfastv1.OutputBatch {
	var p part
	var take []bool
	k := 0
	for i, l := range b.KeyLengths {
		to := k + bytesOf(l)
		take = append(take, wanted(i, b.Keys[k:to]))
		if take[i] {
			p.count(to-k, bytesOf(b.ValueLengths[i]))
		}
		k = to
	}
	if p.records == 0 {
		return nil
	}
	p.batch = newBatch(p.records, p.keys, make([]byte, p.values))
	makeRoomForOrigins(p.batch, b)
	k, v := 0, 0
	for i, l := range b.KeyLengths {
		ke, ve := k+bytesOf(l), v+bytesOf(b.ValueLengths[i])
		if take[i] {
			p.put(b, i, b.Keys[k:ke], b.Values[v:ve])
		}
		k, v = ke, ve
	}
	dropOrigins(p.batch)
	return p.batch
}

// restore puts restored frames at the head of the queue. These frames need no acknowledgement, because their senders are gone.
func (q *queue) restore(frames []*frame) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(frames) == 0 {
		return
	}
	came := q.line
	open, total := q.open, 0
	q.line = fifo[entry]{}
	for _, f := range frames {
		q.line.push(entry{f: f, in: &q.restored, at: total})
		total += f.cost
	}
	for came.len() > 0 {
		e := came.pop()
		e.at += total
		q.line.push(e)
	}
	q.open, q.came = len(frames)+open, q.came+total
}

// cutEarly reports whether the newest checkpoint should be taken unaligned, without waiting until all records before the barriers
// are processed. The caller holds mu.
func (q *queue) cutEarly() bool {
	switch {
	case q.closed, q.atLeastOnce, q.newest != q.pending, q.mayFly == 0, time.Since(q.began) < q.limits.cutAfter:
		return false
	case q.mayFly == coordinator.InFlightNoLimit:
		return true
	}
	// All barriers have arrived, so the size of the in-flight records is known.
	return q.allThere() && q.waiting() <= q.mayFly
}

// `waiting` estimates the size of the unprocessed records once they are merged. The caller holds mu.
func (q *queue) waiting() (bytes int) {
	for i := range q.hand.len() {
		if g := q.hand.at(i); g.batch != nil {
			bytes += costOf(g.batch) - frameCost
		}
	}
	for i := range q.line.len() {
		if f := q.line.at(i).f; f.kind == records {
			bytes += f.cost - frameCost
		}
	}
	return bytes
}

// isThere reports whether a sender has delivered its barrier of the newest checkpoint, or has finished.
func (q *queue) isThere(in *inlet) bool { return in.finished || in.barrier == q.newest }

func (q *queue) allThere() bool {
	return !slices.ContainsFunc(q.inlets, func(in *inlet) bool { return !q.isThere(in) })
}

// beginCut starts tracking a new checkpoint. It releases the held frames and drops the in-flight records of any older checkpoint
// (rule X9). The caller holds mu.
func (q *queue) beginCut(checkpoint uint64) {
	q.release()
	q.dropFlight()
	q.newest, q.began = checkpoint, time.Now()
	time.AfterFunc(q.limits.cutAfter, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.check()
	})
}

// `fly` collects the in-flight records of an unaligned checkpoint, starting at the given record of an input. It returns false if
// the client has already processed that input, or never received that input. Held frames come after the barriers, and are not in
// the queue's line yet. The caller holds mu.
func (q *queue) fly(seq uint64, record uint32) bool {
	f := &InFlight{
		checkpoint: q.newest, done: make(chan struct{}),
		content: &holdfastv1.InFlight{SubtaskIndex: q.port.Index, Parallelism: q.port.Parallelism},
	}
	if seq <= q.processed {
		return false
	}
	for i := range q.hand.len() {
		g := q.hand.at(i)
		switch {
		case g.seq == 0 || g.seq < seq:
		case g.seq > seq:
			f.add(q.edges[g.edge], g.batch)
		case int(record) > len(g.batch.GetKeyLengths()):
			return false
		case g.seq != q.last:
			if rest := pick(g.batch, func(i int, _ []byte) bool { return i >= int(record) }); rest != nil {
				f.add(q.edges[g.edge], rest)
			}
		}
	}
	for i := range q.line.len() {
		if x := q.line.at(i).f; x.kind == records {
			f.add(q.edges[x.edge], x.batch)
		}
	}
	q.flight, q.loans = f, nil // the checkpoint keeps the values
	q.landed()
	return true
}

// `landed` marks the in-flight records as complete once the barriers of all senders have arrived. The caller holds mu.
func (q *queue) landed() {
	if q.flight != nil && !q.flight.isDone() && q.allThere() {
		close(q.flight.done)
	}
}

// dropFlight discards the in-flight records of a checkpoint that has ended. The caller holds mu.
func (q *queue) dropFlight() {
	if q.flight != nil && !q.flight.isDone() {
		q.flight.over = true
		close(q.flight.done)
	}
	q.flight = nil
}

func (f *InFlight) isDone() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}
