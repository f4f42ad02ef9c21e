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

// limits holds the size limits of a queue.
type limits struct {
	// A frame is acknowledged once it is within the flow-control window (W in rule X5). W starts at firstBytes and grows up to
	// queueBytes.
	queueBytes, firstBytes int
	// `horizon` is how long the client may take to process W bytes.
	horizon time.Duration
	// maxInHand and inHandBytes limit the inputs that a client has received but not processed. inHandBytes is below queueBytes.
	maxInHand, inHandBytes int
	// mergeBytes limits an input that is merged from several frames. A busy client gets another input once gatherBytes are waiting.
	mergeBytes, gatherBytes int
	// cutAfter is how long a checkpoint waits for alignment, counted from the first barrier, before the checkpoint is taken
	// unaligned (rule X7).
	cutAfter time.Duration
}

var defaultLimits = limits{
	queueBytes: 2 << 20, firstBytes: 1 << 10, horizon: time.Second, maxInHand: 4, inHandBytes: 1 << 20, mergeBytes: 128 << 10, gatherBytes: 64 << 10,
	cutAfter: 100 * time.Millisecond,
}

// answerer receives the acknowledgements of frames.
type answerer interface{ answer(w way, through uint64) }

// `origin` identifies the stream that a frame came from. Of two streams from the same node, the one with the higher `order` is
// newer.
type origin struct {
	to    answerer
	order uint64
}

// queue holds the frames that a subtask has received but not processed.
type queue struct {
	port        *Port
	subtask     uint64
	epoch       uint64
	atLeastOnce bool
	limits      limits

	mu     sync.Mutex
	keys   hotKeys
	inlets []*inlet // in the order of the senders in the assignment
	of     map[uint64]*inlet
	begun  bool // the client has received its Assign message
	closed bool
	failed *holdfastv1.Error

	// The field `line` holds the frames that may go to the client, in order. The field `open` counts the frames at the start of
	// `line` that have been acknowledged.
	line fifo[entry]
	open int
	// The field `window` is the flow-control window W, in bytes. The field `short` is set if a frame has had to wait since W last
	// changed.
	window int
	short  bool
	pace   pace
	// The field `hand` holds the inputs that the client has received. It also holds barriers and end markers, which take effect
	// once the client has processed the inputs that precede them.
	hand         fifo[given]
	handInputs   int
	handBytes    int
	sent, last   uint64 // the newest input_seq, and the input_seq that had Input.last
	came, left   int    // bytes that have entered `line`, and bytes that have been processed
	heldBytes    int
	memory       *budget.Account
	processed    uint64    // input_seq
	ends         int       // number of senders whose end has been reached
	newest       uint64    // the newest checkpoint for which a barrier has arrived (rule X9)
	began        time.Time // when that checkpoint's first barrier arrived
	over         uint64    // the newest checkpoint that holds back no frames, because it has been cut here or is decided
	pending      uint64    // the checkpoint that this node has seen as pending
	mayFly       int       // bytes that may be in flight at that checkpoint's cut; 0 means aligned
	early        uint64    // the newest checkpoint that is taken unaligned
	flight       *InFlight
	cutDue       uint64 // the newest checkpoint that is, or was, due to be reported to the session
	cutTold      uint64
	due          []*inlet // senders with an undelivered acknowledgement
	count        Counters
	inputBatches []*holdfastv1.OutputBatch
	passedOver   []entry
	loans        loans
	edges        map[uint32]*coordinator.EdgeView
	restored     inlet      // the pseudo-sender of restored in-flight records
	time         *queueTime // nil if the job does not use event time
}

// inlet is a queue's state for one sender.
type inlet struct {
	sender   uint64
	index    int
	from     origin
	received uint64 // number of the newest frame
	answered uint64
	told     uint64
	due      bool // it is in queue.due
	// While the flag `holding` is set, the frames that follow a barrier are collected in the field `held`.
	holding bool
	held    fifo[*frame]
	barrier uint64 // the newest barrier that has arrived
	counted uint64 // the newest barrier before which everything is processed
	// The flag `finished` is set once the sender's last frame has arrived. The flag `gone` is set once everything before that frame is
	// processed.
	finished, gone bool
	// passedTime is the sender's newest watermark that the input being built has overtaken.
	passedTime int64
}

// `entry` is a frame in queue.line. `at` is the value of queue.came before the frame arrived.
type entry struct {
	f  *frame
	in *inlet
	at int
}

// The type `given` describes an input that the client has received, or a barrier, an end marker or a watermark that follows such an
// input.
type given struct {
	seq   uint64 // 0: it is no input
	since time.Time
	cost  int
	edge  uint32
	batch *holdfastv1.OutputBatch
	f     *frame
	in    *inlet
	// The field `mark` is the number of a watermark, and the field `time` is its value. A watermark follows an input.
	mark  uint64
	time  watermark.Mark
	after uint64
	// `releases` is set for a watermark that lets a join emit the values that have waited for its table.
	releases bool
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

// receive accepts a frame. It returns the frame number up to which the sender is acknowledged, if that has advanced.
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
		// The frame is a duplicate from a broken stream, on which the frame's acknowledgement may have been lost too.
		return in.answered
	case f.number > in.received+1:
		q.fail(fmt.Sprintf("frame %d of subtask %d arrived directly after frame %d", f.number, sender, in.received))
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
	case f.giveBack != nil:
		q.loans.add(f)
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

// `account` charges the queue's contents to the job's memory budget. The caller holds mu.
func (q *queue) account() { q.memory.Set(int64(q.came - q.left + q.heldBytes)) }

// `push` appends a frame to `line`. The caller holds mu.
func (q *queue) push(in *inlet, f *frame) {
	q.line.push(entry{f: f, in: in, at: q.came})
	q.came += f.cost
}

// `release` moves the held frames into `line`. The caller holds mu.
func (q *queue) release() {
	for _, in := range q.inlets {
		in.holding = false
		for in.held.len() > 0 {
			q.push(in, in.held.pop())
		}
	}
	q.heldBytes = 0
}

// advance acknowledges the frames that fit into the window (rule X5), and wakes the port if the port has work. Acknowledgements for
// the sender `own` are left for the caller to deliver. The caller holds mu.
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

// next returns the next input or watermark for the client, or nil if there is none or the client has no room.
func (q *queue) next() (*holdfastv1.Input, *watermark.Mark) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.begun || q.closed {
		return nil, nil
	}
	// Only acknowledged frames matter here, because the client's limit is reached before the first unacknowledged frame.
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
			q.time.ended(e.in)
		}
		q.hand.push(given{f: e.f, in: e.in})
		q.reached()
	}
	if q.time.due(false) {
		return nil, new(q.tell())
	}
	return nil, nil
}

// atEnd reports whether it is time to notify the client of the end of its input.
func (q *queue) atEnd() bool { return q.last == 0 && q.ends == len(q.inlets) }

// giveLast builds the input that marks the end of the records. The caller holds mu.
func (q *queue) giveLast() *holdfastv1.Input {
	q.sent++
	q.last = q.sent
	q.hand.push(given{seq: q.sent})
	q.reached()
	return &holdfastv1.Input{FencingToken: q.epoch, InputSeq: q.sent, Batch: &holdfastv1.OutputBatch{}, Last: true}
}

// `pop` removes the first entry from `line`. That entry must be acknowledged. The caller holds mu.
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

// `reached` releases the inputs that the client has processed, and counts the barriers that follow those inputs. The caller holds
// mu.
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
		case g.seq > q.processed && g.seq != q.last: // the last input has no records
			q.check()
			return
		case g.seq != q.last:
			q.handInputs--
			q.handBytes -= g.cost
			q.left += g.cost
			q.follow(g)
			q.loans.end(g.batch)
		}
		q.hand.pop()
	}
	q.check()
}

// check decides whether the newest checkpoint may be cut: either the client has processed everything before the barriers, or the
// checkpoint is taken unaligned (rules X7, X10, X11). The caller holds mu.
func (q *queue) check() {
	if q.pending > q.newest && !slices.ContainsFunc(q.inlets, func(in *inlet) bool { return !in.finished }) {
		q.beginCut(q.pending) // no more barriers will arrive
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

// `passed` handles BarrierPassed, and releases the frames held for the checkpoint.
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

// `decided` releases the frames held for a checkpoint that has completed or been aborted (rule X9).
func (q *queue) decided(checkpoint uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.flight != nil && q.flight.checkpoint <= checkpoint {
		q.dropFlight()
	}
	q.end(checkpoint)
}

// `end` finishes this queue's part in a checkpoint. The caller holds mu.
func (q *queue) end(checkpoint uint64) {
	q.over = max(q.over, checkpoint)
	if q.newest <= q.over {
		q.release()
		q.advance(nil)
	}
}

// isPending records a pending checkpoint, and how many bytes may be in flight at that checkpoint's cut.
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

// fail ends the attempt because frames are missing. Only a restart of the region can resend the frames. The caller holds mu.
func (q *queue) fail(why string) {
	if q.failed == nil {
		q.failed = coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "records between subtasks are missing: "+why)
		q.port.wake()
	}
}

// `answer` is an acknowledgement that is due to be sent to a sender.
type answer struct {
	to answerer
	way
	through uint64
}

// `answers` appends the acknowledgements that are due. It also returns any checkpoint that may be cut and any failure. Each
// checkpoint and each failure is returned only once.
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
	q.loans = nil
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

// counters returns the counters of the received records. Queued covers the records that are not processed yet.
func (q *queue) counters() Counters {
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.count
	if !q.closed {
		c.Queued = q.came - q.left + q.heldBytes
	}
	return c
}
