package exchange

import (
	"sync"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Port connects one attempt to the exchange. The port's methods never block and never call the Client; only a goroutine of the port
// calls the Client. Emit, Passed, Processed and End must be called in the order of the stream.
type Port struct {
	x *Exchange
	Assignment
	client Client
	out    *sender
	in     *queue // nil if the subtask has no inputs
	pokes  chan struct{}
	done   chan struct{}
	once   sync.Once // closes it
}

// Counters count the records and bytes that a port has moved since it was opened.
type Counters struct {
	RecordsIn, BytesIn, RecordsOut, BytesOut uint64
	// WithoutRoom is how long the client was blocked by the limit on unacknowledged messages.
	WithoutRoom time.Duration
	// Queued is the number of bytes received but not yet processed.
	Queued int
}

// Begin starts delivering input, once the client has received its Assign.
func (p *Port) Begin() {
	if p.in != nil {
		p.in.begin()
	}
}

// Emit sends the client's output along an edge. An error ends the attempt.
func (p *Port) Emit(outputSeq uint64, edge uint32, b *holdfastv1.OutputBatch) *holdfastv1.Error {
	return p.out.emit(outputSeq, edge, b, nil)
}

// EmitLent is like Emit, but may keep the values of b without copying them. It may pass the values to giveBack once nothing reads them
// any more, and until then they must not change. giveBack must not block. If giveBack is nil, EmitLent is the same as Emit.
func (p *Port) EmitLent(outputSeq uint64, edge uint32, b *holdfastv1.OutputBatch, giveBack func(values []byte)) *holdfastv1.Error {
	return p.out.emit(outputSeq, edge, b, giveBack)
}

// Passed handles BarrierPassed. The arguments name the first input record after the cut; for a source both are 0.
func (p *Port) Passed(checkpoint, inputSeq uint64, record uint32) *holdfastv1.Error {
	if p.in != nil {
		if e := p.in.passed(checkpoint, inputSeq, record); e != nil {
			return e
		}
	}
	p.out.barrier(checkpoint)
	return nil
}

// Processed handles InputProcessed.
func (p *Port) Processed(throughInputSeq uint64) *holdfastv1.Error {
	if p.in == nil {
		return nil
	}
	return p.in.done(throughInputSeq)
}

// Pending notifies the port that a checkpoint is pending. mayFly is how many bytes may be in flight at the cut; 0 means that the
// cut must be aligned (rule X10). If all senders have finished, the port then calls CutDue.
func (p *Port) Pending(checkpoint uint64, mayFly int) {
	if p.in != nil {
		p.in.isPending(checkpoint, mayFly)
	}
}

// FirstBarrier returns when the first barrier of a checkpoint arrived, or zero if none has.
func (p *Port) FirstBarrier(checkpoint uint64) time.Time {
	if p.in == nil {
		return time.Time{}
	}
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	if p.in.newest != checkpoint {
		return time.Time{}
	}
	return p.in.began
}

// HotKeys returns the keys that were most frequent since the last call, with each key's share of the records.
func (p *Port) HotKeys() []*holdfastv1.HotKey {
	if p.in == nil {
		return nil
	}
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	return p.in.keys.take()
}

// Decided notifies the port of the newest checkpoint that is completed or aborted.
func (p *Port) Decided(checkpoint uint64) {
	if p.in != nil {
		p.in.decided(checkpoint)
	}
}

// End notifies the port that no more output comes, because the client sent EndOfInput or Finished.
func (p *Port) End() { p.out.end() }

// Finished notifies the port that the log has recorded the end of the subtask.
func (p *Port) Finished() { p.out.finish() }

// Close closes the port when its attempt has ended, without notifying other subtasks. After Finished, records that were already sent still
// arrive. A call of the Client that is in progress may return after Close.
func (p *Port) Close() {
	p.once.Do(func() {
		close(p.done)
		finished := p.out.close()
		if p.in != nil {
			p.in.close()
		}
		p.x.closed(p, finished)
	})
}

// Counters returns the port's counters.
func (p *Port) Counters() Counters {
	c := p.out.counters()
	if p.in != nil {
		in := p.in.counters()
		c.RecordsIn, c.BytesIn, c.Queued = in.RecordsIn, in.BytesIn, in.Queued
	}
	return c
}

// QueueFill returns how full the input queue is, from 0 to 1. While the queue is full, senders get no acknowledgements.
func (p *Port) QueueFill() float64 {
	if p.in == nil {
		return 0
	}
	return min(1, float64(p.in.counters().Queued)/float64(p.in.room()))
}

func (c *Counters) add(o Counters) {
	c.RecordsIn += o.RecordsIn
	c.BytesIn += o.BytesIn
	c.RecordsOut += o.RecordsOut
	c.BytesOut += o.BytesOut
	c.WithoutRoom += o.WithoutRoom
}

func (p *Port) wake() {
	select {
	case p.pokes <- struct{}{}:
	default:
	}
}

// run calls the client until the port is closed.
func (p *Port) run() {
	var answers []answer
	for {
		select {
		case <-p.pokes:
		case <-p.done:
			return
		}
		if through := p.out.next(); through > 0 && !p.isClosed() {
			p.client.Answered(through)
		}
		if p.in == nil {
			continue
		}
		var cutDue uint64
		var failed *holdfastv1.Error
		answers, cutDue, failed = p.in.answers(answers[:0])
		for _, a := range answers {
			a.to.answer(a.way, a.through)
		}
		clear(answers)
		if failed != nil && !p.isClosed() {
			p.client.Failed(failed)
		}
		if cutDue > 0 && !p.isClosed() {
			p.client.CutDue(cutDue)
		}
		for m, t := p.in.next(); (m != nil || t != nil) && !p.isClosed(); m, t = p.in.next() {
			if t != nil {
				p.client.Watermark(*t)
			} else {
				p.client.Input(m)
			}
		}
	}
}

func (p *Port) isClosed() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}
