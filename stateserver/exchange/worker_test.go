package exchange

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// worker is an attempt of a subtask: the session on its node and its client.
type worker struct {
	j     *job
	a     Assignment
	level int
	stop  chan struct{}
	pokes chan struct{}
	rng   *rand.Rand
	slow  time.Duration // each record takes this

	mu                         sync.Mutex
	port                       *Port
	inputs                     []came
	hand                       int // inputs of them
	answered, aligned          uint64
	pending, decided, complete uint64 // as its node sees the log

	uploads uint64 // checkpoint that an early cut was made for
	giveUp  func()

	state     jobState
	flight    []*holdfastv1.InFlight // of the old subtasks
	out       []record
	sent      uint64 // output_seq
	processed uint64 // input_seq
	current   []record
	last      bool // current is Input.last
	at        int
	passed    uint64
	endAck    uint64 // the first checkpoint that has the end
	time      int64  // up to here everything is done
}

// came is an input, or a watermark among them.
type came struct {
	input *holdfastv1.Input
	mark  watermark.Mark
}

func (w *worker) poke() {
	select {
	case w.pokes <- struct{}{}:
	default:
	}
}

func (w *worker) note(f func()) {
	w.mu.Lock()
	f()
	w.mu.Unlock()
	w.poke()
}

// Input implements Client.
func (w *worker) Input(m *holdfastv1.Input) {
	w.note(func() {
		w.inputs = append(w.inputs, came{input: m})
		w.hand++
		if w.hand > w.port.x.limits.maxInHand+1 {
			w.j.t.Errorf("the client was sent %d inputs ahead", w.hand)
		}
	})
}

// Watermark implements Client.
func (w *worker) Watermark(m watermark.Mark) {
	w.note(func() { w.inputs = append(w.inputs, came{mark: m}) })
}

// pass does what is due by a watermark, and tells those behind.
func (w *worker) pass(m watermark.Mark) {
	if m.Time <= w.time {
		w.j.t.Errorf("epoch %d: subtask %d is told time %d after %d", w.a.Epoch, w.a.Subtask, m.Time, w.time)
	}
	w.flush()
	w.time = m.Time
	w.port.WatermarkPassed(m)
}

// Answered implements Client.
func (w *worker) Answered(through uint64) { w.note(func() { w.answered = through }) }

// CutDue implements Client.
func (w *worker) CutDue(n uint64) { w.note(func() { w.aligned = n }) }

// Failed implements Client. What came for an attempt that opens too late may have been swept.
func (w *worker) Failed(e *holdfastv1.Error) {
	if w.j.epochOf(0) == w.a.Epoch {
		w.j.t.Error(e)
	}
}

// follow looks at the log.
func (w *worker) follow() {
	w.j.mu.Lock()
	pending, decided, complete, epoch, mayFly := w.j.pending, w.j.decided, w.j.complete, w.j.epoch, w.j.mayFly
	w.j.mu.Unlock()
	if epoch != w.a.Epoch {
		return
	}
	w.note(func() {
		w.pending, w.decided, w.complete = pending, max(w.decided, decided), max(w.complete, complete)
		if w.decided >= w.uploads {
			w.giveUp()
		}
	})
	w.mu.Lock()
	p := w.port
	w.mu.Unlock()
	if p == nil {
		return
	}
	p.Decided(decided)
	if pending > 0 {
		p.Pending(pending, mayFly)
	}
}

func (w *worker) run(x *Exchange) {
	defer w.j.all.Done()
	w.mu.Lock()
	w.port = x.Open(w.a, w)
	w.mu.Unlock()
	defer func() {
		w.port.Close()
		w.note(func() { w.giveUp() })
	}()
	w.follow()
	w.port.Restore(w.flight)
	w.port.TimeFrom(watermark.Mark{Time: w.state.time})
	w.port.Begin()
	if w.level == 0 && w.state.time != watermark.None {
		w.pass(watermark.Mark{Time: w.state.time})
	}
	for {
		select {
		case <-w.stop:
			return
		default:
		}
		did, finished := w.step()
		if finished {
			return
		}
		if !did {
			select {
			case <-w.pokes:
			case <-w.stop:
				return
			}
		}
	}
}

// step does one thing, between two records.
func (w *worker) step() (did, finished bool) {
	w.mu.Lock()
	pending, aligned, complete, answered := w.pending, w.aligned, w.complete, w.answered
	w.mu.Unlock()
	if pending > w.passed && (w.level == 0 || aligned == pending) {
		w.cut(pending)
		return true, false
	}
	if w.endAck > 0 && complete >= w.endAck {
		if !w.j.end(w) {
			return false, false
		}
		w.port.Finished()
		return true, true
	}
	if w.sent-answered >= OutputsInFlight || w.state.ended {
		return false, false
	}
	if c := w.port.Counters(); c.Queued > w.port.x.limits.queueBytes+3*(OutputsInFlight+2)*20*(frameCost+40) {
		w.j.t.Errorf("a queue has %d bytes", c.Queued)
	}
	time.Sleep(w.slow)
	if w.level == 0 {
		return w.read(), false
	}
	return w.process(), false
}

func (w *worker) cut(n uint64) {
	w.flush()
	w.passed = n
	if w.state.ended && w.endAck == 0 {
		w.endAck = n
	}
	seq, record := w.processed+1, uint32(w.at)
	if w.level == 0 {
		seq = 0
	}
	if w.level > 0 {
		w.state.time = w.port.TimeAt(seq).Time
	} else if w.time < watermark.End {
		w.state.time = w.time
	}
	if e := w.port.Passed(n, seq, record); e != nil {
		w.j.t.Error(e)
	}
	state, flight := w.state.clone(), w.port.InFlight(n)
	if flight == nil {
		w.j.ack(w, n, state)
		return
	}
	ctx, cancel := context.WithCancel(w.j.ctx)
	w.note(func() { w.uploads, w.giveUp = n, cancel })
	w.j.all.Add(1)
	go func() {
		defer w.j.all.Done()
		defer cancel()
		var err error
		if state.flight, err = flight.Wait(ctx); err == nil {
			w.j.ack(w, n, state)
		}
	}()
}

func (w *worker) end() {
	w.flush()
	w.state.ended = true
	w.port.End()
}

func (w *worker) read() bool {
	all := w.j.sources[w.a.Index]
	if w.state.pos == len(all) {
		w.pass(watermark.Mark{Time: watermark.End})
		w.end()
		return true
	}
	w.out = append(w.out, all[w.state.pos])
	w.state.pos++
	if at := int64(w.state.pos); w.rng.IntN(10) == 0 && at > w.time {
		w.pass(watermark.Mark{Time: at})
	}
	if w.rng.IntN(8) == 0 || len(w.out) == 20 {
		w.flush()
	}
	return true
}

func (w *worker) process() bool {
	if w.current == nil {
		w.mu.Lock()
		if len(w.inputs) == 0 {
			w.mu.Unlock()
			return w.flush()
		}
		next := w.inputs[0]
		w.inputs = w.inputs[1:]
		if next.input != nil {
			w.hand--
		}
		w.mu.Unlock()
		if next.input == nil {
			w.pass(next.mark)
			return true
		}
		m := next.input
		if m.Last && w.time != watermark.End {
			w.j.t.Errorf("no more records come, and time is %d", w.time)
		}
		if m.InputSeq != w.processed+1 || m.FencingToken != w.a.Epoch {
			w.j.t.Errorf("input %d of %d after %d of %d", m.InputSeq, m.FencingToken, w.processed, w.a.Epoch)
		}
		w.current, w.last = recordsOf(m.Batch), m.Last
	}
	if w.at < len(w.current) {
		w.take(w.current[w.at])
		w.at++
		return true
	}
	w.processed++
	w.current, w.at = nil, 0
	if e := w.port.Processed(w.processed); e != nil {
		w.j.t.Error(e)
	}
	if w.last {
		w.end()
	}
	return true
}

// take counts a record, which must be the next one of its source and key: once, and in order.
func (w *worker) take(r record) {
	id := [2]int{r.source, r.key}
	had := w.state.seen[id]
	if int64(r.time) <= w.time {
		w.j.t.Errorf("epoch %d: subtask %d takes record %v for late, time is %d", w.a.Epoch, w.a.Subtask, r, w.time)
	}
	if (w.level == 1 || w.j.last != rebalance) && r.n != had.count+1 {
		w.j.t.Errorf("epoch %d: subtask %d takes record %v after %d", w.a.Epoch, w.a.Subtask, r, had.count)
	}
	w.state.seen[id] = tally{had.count + 1, had.sum + r.n}
	if w.level == 1 {
		w.out = append(w.out, r)
		if len(w.out) == 20 {
			w.flush()
		}
	}
}

// flush sends what is to be sent.
func (w *worker) flush() bool {
	if len(w.out) == 0 {
		return false
	}
	b := &holdfastv1.OutputBatch{}
	for _, r := range w.out {
		b.KeyLengths, b.Keys = append(b.KeyLengths, 2), append(b.Keys, byte(r.key))
		b.ValueLengths = append(b.ValueLengths, 17)
		for _, v := range []int{r.source, r.key, r.n, r.time} {
			b.Values = binary.LittleEndian.AppendUint32(b.Values, uint32(v))
		}
		b.TimestampsMs = append(b.TimestampsMs, 1)
	}
	w.out = nil
	w.sent++
	if e := w.port.Emit(w.sent, uint32(w.level+1), b); e != nil {
		w.j.t.Error(e)
	}
	return true
}

func recordsOf(b *holdfastv1.OutputBatch) []record {
	out := []record{}
	for v := b.Values; len(v) > 0; v = v[16:] {
		at := func(i int) int { return int(binary.LittleEndian.Uint32(v[i:])) }
		out = append(out, record{at(0), at(4), at(8), at(12)})
	}
	return out
}
