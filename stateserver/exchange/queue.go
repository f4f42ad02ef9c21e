package exchange

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// limits bound a queue.
type limits struct {
	// W of rule X5, before which a frame is answered, is queueBytes at most and firstBytes at the beginning.
	queueBytes, firstBytes int
	// horizon is how long the client may need for W.
	horizon time.Duration
	// maxInHand and inHandBytes bound what a client has been sent and has not processed. inHandBytes is below queueBytes.
	maxInHand, inHandBytes int
	// mergeBytes bounds the input that is made of several frames. A client that has an input gets another one once gatherBytes wait.
	mergeBytes, gatherBytes int
	// cutAfter is how long a cut waits, from the first barrier on, until everything before the barriers is processed (rule X7).
	cutAfter time.Duration
}

var defaultLimits = limits{
	queueBytes: 2 << 20, firstBytes: 1 << 10, horizon: time.Second, maxInHand: 4, inHandBytes: 1 << 20, mergeBytes: 128 << 10, gatherBytes: 64 << 10,
	cutAfter: 100 * time.Millisecond,
}

// answerer is told how far frames are answered.
type answerer interface{ answer(w way, through uint64) }

// origin is where a frame came from. Of two streams of one node the one with the higher order is newer.
type origin struct {
	to    answerer
	order uint64
}

// queue is what has come for a subtask and is not processed.
type queue struct {
	port        *Port
	subtask     uint64
	epoch       uint64
	atLeastOnce bool
	limits      limits

	mu     sync.Mutex
	keys   hotKeys
	inlets []*inlet // by the order of the senders in the assignment
	of     map[uint64]*inlet
	begun  bool // the client has its Assign
	closed bool
	failed *holdfastv1.Error

	// line is what may go to the client, in order; the first open of it are answered.
	line fifo[entry]
	open int
	// window is W, and short that a frame had to wait since it was changed.
	window int
	short  bool
	pace   pace
	// hand is what the client has, and barriers and ends that count when it has processed what is before them.
	hand         fifo[given]
	handInputs   int
	handBytes    int
	sent, last   uint64 // input_seq: the newest, and that of Input.last
	came, left   int    // bytes that have come into the line, and have been processed
	heldBytes    int
	memory       *budget.Account
	processed    uint64    // input_seq
	ends         int       // senders whose end has been reached
	newest       uint64    // checkpoint whose barrier has arrived last (rule X9)
	began        time.Time // when the first one of it did
	over         uint64    // newest checkpoint that holds nothing any more: cut here, or decided
	pending      uint64    // checkpoint that this node has seen pending
	mayFly       int       // bytes that may be in flight at its cut; 0: that is aligned
	early        uint64    // newest checkpoint whose cut is early
	flight       *InFlight
	cutDue       uint64 // newest one that the session was told of, or is to be
	cutTold      uint64
	due          []*inlet // senders with an answer that they were not given
	count        Counters
	inputBatches []*holdfastv1.OutputBatch
	passedOver   []entry
	edges        map[uint32]*coordinator.EdgeView
	restored     inlet      // of what was in flight in the restore point
	time         *queueTime // nil: the job has no event time
}

// inlet is what a queue knows of a sender.
type inlet struct {
	sender   uint64
	index    int
	from     origin
	received uint64 // number of the newest frame
	answered uint64
	told     uint64
	due      bool // it is in queue.due
	// held has the frames after a barrier, if holding.
	holding bool
	held    fifo[*frame]
	barrier uint64 // newest one that has arrived
	counted uint64 // newest one before which everything is processed
	// finished: its last frame has arrived. gone: everything before that is processed.
	finished, gone bool
	// passedTime is that of its newest watermark which the input that is being made has passed.
	passedTime int64
}

// entry is a frame in the line. at is queue.came before it.
type entry struct {
	f  *frame
	in *inlet
	at int
}

// given is an input that the client has, or a barrier, an end or a watermark after it.
type given struct {
	seq   uint64 // 0: it is no input
	since time.Time
	cost  int
	edge  uint32
	batch *holdfastv1.OutputBatch
	f     *frame
	in    *inlet
	// mark numbers a watermark, which has time and stands after an input.
	mark  uint64
	time  watermark.Mark
	after uint64
}

func newQueue(p *Port, a *Assignment) *queue {
	q := &queue{port: p, subtask: a.Subtask, epoch: a.Epoch, atLeastOnce: a.AtLeastOnce, limits: p.x.limits, of: map[uint64]*inlet{}, edges: map[uint32]*coordinator.EdgeView{}}
	q.window, q.restored.passedTime = q.limits.queueBytes, watermark.None
	q.memory = p.x.cfg.Memory.Open(a.JobID, budget.Exchange)
	if first := q.limits.firstBytes; first > 0 {
		q.window = min(q.window, first)
	}
	for i, e := range a.Inputs {
		q.edges[e.ID] = &a.Inputs[i]
		for _, s := range e.Subtasks {
			if q.of[s.ID] == nil {
				in := &inlet{sender: s.ID, index: len(q.inlets), passedTime: watermark.None}
				q.of[s.ID] = in
				q.inlets = append(q.inlets, in)
			}
		}
	}
	if a.EventTime {
		q.time = newQueueTime(a, q.inlets)
	}
	return q
}

// receive takes a frame. It returns how far the sender has answers, if that is new to it.
func (q *queue) receive(sender uint64, f *frame, from origin) (through uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	in := q.of[sender]
	if in == nil || q.closed {
		return 0
	}
	if from.order >= in.from.order {
		in.from = from
	}
	switch {
	case f.number <= in.received:
		// It came before, on a stream that broke, and so may have the answer.
		return in.answered
	case f.number > in.received+1:
		q.fail(fmt.Sprintf("frame %d of subtask %d came after frame %d", f.number, sender, in.received))
		return 0
	}
	in.received = f.number
	q.count.RecordsIn += uint64(len(f.batch.GetKeyLengths()))
	q.count.BytesIn += uint64(len(f.batch.GetKeys()) + len(f.batch.GetValues()))
	switch {
	case f.kind == finished:
		in.finished = true
		q.check()
	case f.kind == barrier:
		in.barrier = max(in.barrier, f.checkpoint)
		if f.checkpoint > q.newest {
			q.beginCut(f.checkpoint)
		}
		q.check()
	case f.kind == records && q.flight != nil && !q.isThere(in):
		q.flight.add(q.edges[f.edge], f.batch)
	}
	q.landed()
	if in.holding {
		in.held.push(f)
		q.heldBytes += f.cost
		q.account()
		return 0
	}
	q.push(in, f)
	if f.kind == barrier && f.checkpoint == q.newest && f.checkpoint > q.over && !q.atLeastOnce {
		in.holding = true
	}
	q.advance(in)
	if in.answered == in.told {
		return 0
	}
	in.told = in.answered
	return in.told
}

// account charges what the queue holds to its job. The caller holds mu.
func (q *queue) account() { q.memory.Set(int64(q.came - q.left + q.heldBytes)) }

// push puts a frame at the end of the line. The caller holds mu.
func (q *queue) push(in *inlet, f *frame) {
	q.line.push(entry{f: f, in: in, at: q.came})
	q.came += f.cost
}

// release puts what is held into the line. The caller holds mu.
func (q *queue) release() {
	for _, in := range q.inlets {
		in.holding = false
		for in.held.len() > 0 {
			q.push(in, in.held.pop())
		}
	}
	q.heldBytes = 0
}

// advance gives the answers for which there is room (rule X5), and wakes the port if it has something to do. The answers of a
// sender that is asked for are its caller's to bring. The caller holds mu.
func (q *queue) advance(own *inlet) {
	q.account()
	for q.open < q.line.len() {
		e := q.line.at(q.open)
		if e.at-q.left >= q.window {
			q.short = true
			break
		}
		q.open++
		e.in.answered = e.f.number
		if !e.in.due && e.in != own && e.in != &q.restored {
			e.in.due = true
			q.due = append(q.due, e.in)
		}
	}
	if len(q.due) > 0 || q.begun && q.open > 0 && (q.hasRoom() || q.line.at(0).f.kind != records) {
		q.port.wake()
	}
}

// next returns the next input or watermark for the client; nil: there is none, or no room.
func (q *queue) next() (*holdfastv1.Input, *watermark.Mark) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.begun || q.closed {
		return nil, nil
	}
	// What is not answered yet is behind more than a client can have.
	for q.open > 0 || q.atEnd() {
		first := records
		if q.open > 0 {
			first = q.line.at(0).f.kind
		}
		switch {
		case first == records && !q.atEnd() && !q.hasRoom():
			return nil, nil
		case first != mark && q.time.due(true):
			return nil, new(q.tell())
		case q.atEnd():
			return q.giveLast(), nil
		case first == records:
			return q.give(), nil
		}
		e := q.pop()
		switch first {
		case mark:
			q.time.come(e.in, e.f.mark)
			continue
		case end:
			q.ends++
			q.time.come(e.in, watermark.Mark{Time: watermark.End})
		}
		q.hand.push(given{f: e.f, in: e.in})
		q.reached()
	}
	if q.time.due(false) {
		return nil, new(q.tell())
	}
	return nil, nil
}

// atEnd reports whether the client is to be told that no more records come.
func (q *queue) atEnd() bool { return q.last == 0 && q.ends == len(q.inlets) }

// giveLast makes the input that says so. The caller holds mu.
func (q *queue) giveLast() *holdfastv1.Input {
	q.sent++
	q.last = q.sent
	q.hand.push(given{seq: q.sent})
	q.reached()
	return &holdfastv1.Input{FencingToken: q.epoch, InputSeq: q.sent, Batch: &holdfastv1.OutputBatch{}, Last: true}
}

// pop takes the first of the line, which is answered. The caller holds mu.
func (q *queue) pop() entry {
	q.open--
	return q.line.pop()
}

// done takes InputProcessed.
func (q *queue) done(through uint64) *holdfastv1.Error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if through > q.sent {
		return failure.Violation("14.4", fmt.Sprintf("InputProcessed through input_seq %d, but the newest input is %d", through, q.sent))
	}
	q.processed = max(q.processed, through)
	q.reached()
	q.advance(nil)
	return nil
}

// reached lets go what the client has processed, and counts barriers after it. The caller holds mu.
func (q *queue) reached() {
	for q.hand.len() > 0 {
		g := q.hand.at(0)
		switch {
		case g.mark > 0:
			if g.mark > q.time.passed {
				q.check()
				return
			}
			q.time.done = g.time.Before(q.time.done)
		case g.seq == 0:
			switch g.f.kind {
			case barrier:
				g.in.counted = max(g.in.counted, g.f.checkpoint)
			case finished:
				g.in.gone = true
			}
		case g.seq > q.processed && g.seq != q.last: // the last one has no records
			q.check()
			return
		case g.seq != q.last:
			q.handInputs--
			q.handBytes -= g.cost
			q.left += g.cost
			q.follow(g)
		}
		q.hand.pop()
	}
	q.check()
}

// check finds out whether the cut of the newest checkpoint may be made: when the client has processed everything before the barriers,
// or early (rules X7, X10, X11). The caller holds mu.
func (q *queue) check() {
	if q.pending > q.newest && !slices.ContainsFunc(q.inlets, func(in *inlet) bool { return !in.finished }) {
		q.beginCut(q.pending) // no barrier comes any more
	}
	if q.newest <= q.over || q.newest <= q.cutDue {
		return
	}
	if slices.ContainsFunc(q.inlets, func(in *inlet) bool { return !in.gone && in.counted != q.newest }) {
		if !q.cutEarly() {
			return
		}
		q.early = q.newest
	}
	q.cutDue = q.newest
	q.port.wake()
}

// passed takes BarrierPassed, and releases what was held for the checkpoint.
func (q *queue) passed(checkpoint, seq uint64, record uint32) *holdfastv1.Error {
	q.mu.Lock()
	defer q.mu.Unlock()
	next := q.sent + 1
	if seq > next || seq == next && record > 0 || seq == 0 {
		return failure.Violation("14.5", fmt.Sprintf("BarrierPassed of checkpoint %d names record %d of input %d, but the newest input is %d", checkpoint, record, seq, q.sent))
	}
	if checkpoint != q.newest || checkpoint <= q.over {
		return nil
	}
	switch {
	case q.atLeastOnce:
	case q.early == checkpoint:
		if !q.fly(seq, record) {
			return failure.Violation("14.5", fmt.Sprintf("BarrierPassed of checkpoint %d names record %d of input %d, but inputs through %d were processed before", checkpoint, record, seq, q.processed))
		}
	case seq < next && (q.last != q.sent || seq < q.last):
		return failure.Violation("14.5", fmt.Sprintf("BarrierPassed of checkpoint %d names record %d of input %d, but every input through %d was processed before Barrier", checkpoint, record, seq, q.sent))
	}
	q.end(checkpoint)
	return nil
}

// decided releases what is held for a checkpoint that is completed or aborted (rule X9).
func (q *queue) decided(checkpoint uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.flight != nil && q.flight.checkpoint <= checkpoint {
		q.dropFlight()
	}
	q.end(checkpoint)
}

// end ends the part that a checkpoint has here. The caller holds mu.
func (q *queue) end(checkpoint uint64) {
	q.over = max(q.over, checkpoint)
	if q.newest <= q.over {
		q.release()
		q.advance(nil)
	}
}

// isPending notes a checkpoint, and how many bytes may be in flight at its cut.
func (q *queue) isPending(checkpoint uint64, mayFly int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if checkpoint >= q.pending {
		q.pending, q.mayFly = checkpoint, mayFly
	}
	q.check()
}

func (q *queue) begin() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.begun = true
	q.advance(nil)
	q.port.wake()
}

// fail ends the attempt: frames are missing, and only a new epoch has them. The caller holds mu.
func (q *queue) fail(why string) {
	if q.failed == nil {
		q.failed = coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "records between subtasks are missing: "+why)
		q.port.wake()
	}
}

// answer is one that a sender is to be given.
type answer struct {
	to answerer
	way
	through uint64
}

// answers appends those that are due, and returns a checkpoint whose cut may be made and a failure, each once.
func (q *queue) answers(out []answer) (_ []answer, cutDue uint64, failed *holdfastv1.Error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return out, 0, nil
	}
	for _, in := range q.due {
		in.due = false
		if in.answered > in.told {
			in.told = in.answered
			out = append(out, answer{in.from.to, way{q.epoch, in.sender, q.subtask}, in.told})
		}
	}
	clear(q.due)
	q.due = q.due[:0]
	if q.cutDue > q.cutTold {
		q.cutTold = q.cutDue
		cutDue = q.cutDue
	}
	if e := q.failed; e != nil && !q.closed {
		q.closed = true
		return out, 0, e
	}
	return out, cutDue, nil
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.memory.Close()
	q.dropFlight()
	q.line, q.open, q.hand, q.due = fifo[entry]{}, 0, fifo[given]{}, nil
	for _, in := range q.inlets {
		in.held = fifo[*frame]{}
	}
}

// room is W.
func (q *queue) room() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.window
}

// counters returns what the port has received. Queued is what has come and is not processed.
func (q *queue) counters() Counters {
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.count
	if !q.closed {
		c.Queued = q.came - q.left + q.heldBytes
	}
	return c
}
