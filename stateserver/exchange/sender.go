package exchange

import (
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// OutputsInFlight is the most messages with an edge_id that a client may have unacknowledged (U in rule X5).
	OutputsInFlight = 8
	// maxUnanswered bounds the bytes of an attempt without an answer. One record may put out more than the window has.
	maxUnanswered = 256 << 20
)

// sender is the half of a port that sends.
type sender struct {
	x     *Exchange
	port  *Port
	edges map[uint32]*outgoing // only Emit uses what changes in them

	mu       sync.Mutex
	channels []*channel // one for each target, whatever edges lead to it
	// messages are those of the client that are not answered, and what is answered before them.
	messages fifo[*message]
	answered uint64 // output_seq
	told     uint64
	bytes    int // of messages
	memory   *budget.Account
	passed   uint64
	ended    bool
	finished bool
	closed   bool
	gone     bool // nothing is sent any more
	// full is since when the client has had no room; zero: it has.
	full  time.Time
	count Counters
}

// message is one of the client's that is on its way.
type message struct {
	seq  uint64
	left int // frames without an answer
	cost int
}

// channel is the way from a sender to a target.
type channel struct {
	way
	s *sender
	// link leads to the node of the target; nil: it is this one.
	link *nodeLink
	// number is that of the newest frame, and open those without an answer. The first sent of open are on the link's stream. The
	// sender's mu guards them.
	number uint64
	open   fifo[*frame]
	sent   int
	// ready: the link has it in its list. The link's mu guards it.
	ready bool
}

func newSender(x *Exchange, p *Port, a *Assignment) *sender {
	s := &sender{x: x, port: p, edges: map[uint32]*outgoing{}, memory: x.cfg.Memory.Open(a.JobID, budget.Exchange)}
	byTarget := map[uint64]*channel{}
	for _, e := range a.Outputs {
		o := newOutgoing(e, a.Index)
		for _, t := range e.Subtasks {
			c := byTarget[t.ID]
			if c == nil {
				c = &channel{way: way{a.Epoch, a.Subtask, t.ID}, s: s}
				if t.NodeID != x.cfg.NodeID {
					x.join(t.NodeID, c)
				}
				byTarget[t.ID] = c
				s.channels = append(s.channels, c)
			}
			o.channels = append(o.channels, c)
		}
		s.edges[e.ID] = o
	}
	return s
}

// emit sends a batch to the targets of an edge.
func (s *sender) emit(seq uint64, edge uint32, b *holdfastv1.OutputBatch) *holdfastv1.Error {
	o := s.edges[edge]
	if o == nil {
		return failure.Violation("14.3", fmt.Sprintf("SinkOutput output_seq %d: unknown edge id %d; Assign.outputs has %d", seq, edge, len(s.edges)))
	}
	parts, e := o.split(b)
	if e != nil {
		return e
	}
	m := &message{seq: seq, cost: costOf(b)}
	var frames []*frame
	var to []*channel
	for i := range parts {
		if parts[i].batch == nil {
			continue
		}
		pieces, e := o.pieces(parts[i].batch, maxBatchBytes)
		if e != nil {
			return e
		}
		for _, piece := range pieces {
			frames, to = append(frames, &frame{edge: edge, batch: piece, cost: costOf(piece), message: m}), append(to, o.channels[i])
		}
	}
	m.left = len(frames)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.gone:
		return nil
	case s.ended:
		return failure.Violation("14.6", fmt.Sprintf("SinkOutput output_seq %d after the end of the subtask's output", seq))
	case s.memory.Err() != nil:
		return failure.Overloaded(s.memory.Err().Error())
	case s.bytes+m.cost > maxUnanswered:
		return failure.Overloaded(fmt.Sprintf("the subtask has %d bytes in flight to %s, more than %d; emit less for a single record", s.bytes, o.OperatorUID, maxUnanswered))
	}
	s.bytes += m.cost
	s.count.RecordsOut += uint64(len(b.KeyLengths))
	s.count.BytesOut += uint64(len(b.Keys) + len(b.Values))
	s.messages.push(m)
	for i, f := range frames {
		s.send(to[i], f)
	}
	s.settle()
	return nil
}

// send numbers a frame and gives it to its target or to the link. The caller holds mu.
func (s *sender) send(c *channel, f *frame) {
	c.number++
	f.number = c.number
	c.open.push(f)
	if c.link != nil {
		c.link.wants(c)
		return
	}
	if through := s.x.deliver(c.way, f, origin{to: c}); through > 0 {
		c.drop(through)
	}
}

// sendAll sends a frame without records to every target. The caller holds mu.
func (s *sender) sendAll(f frame) {
	for _, c := range s.channels {
		own := f
		s.send(c, &own)
	}
	s.settle() // a target on this node may have answered earlier frames with this one, and does not say so again
}

// barrier sends the barrier of a checkpoint, after everything that was put out before (rule X4).
func (s *sender) barrier(checkpoint uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if checkpoint <= s.passed || s.gone {
		return
	}
	s.passed = checkpoint
	s.sendAll(frame{kind: barrier, checkpoint: checkpoint})
}

// end sends that no more records come (rule X11).
func (s *sender) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended && !s.gone {
		s.ended = true
		s.sendAll(frame{kind: end})
	}
}

// finish sends that nothing more comes at all (rule X11).
func (s *sender) finish() {
	s.end()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.finished && !s.gone {
		s.finished = true
		s.sendAll(frame{kind: finished})
	}
}

// answer implements answerer: the target has room for what comes after a frame.
func (c *channel) answer(_ way, through uint64) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.drop(through)
	c.s.settle()
}

// drop forgets frames that are answered. The caller holds the sender's mu.
func (c *channel) drop(through uint64) {
	for c.open.len() > 0 && (*c.open.at(0)).number <= through {
		if m := c.open.pop().message; m != nil {
			m.left--
		}
		c.sent = max(c.sent-1, 0)
	}
}

// settle finds out what the client can be told, and ends a port that is closed and has nothing to send. The caller holds mu.
func (s *sender) settle() {
	for s.messages.len() > 0 && (*s.messages.at(0)).left == 0 {
		m := s.messages.pop()
		s.answered, s.bytes = m.seq, s.bytes-m.cost
	}
	s.memory.Set(int64(s.bytes))
	if s.answered > s.told {
		s.port.wake()
	}
	switch stands := s.messages.len() >= OutputsInFlight; {
	case stands && s.full.IsZero():
		s.full = time.Now()
	case !stands && !s.full.IsZero():
		s.count.WithoutRoom += time.Since(s.full)
		s.full = time.Time{}
	}
	if s.closed {
		s.leave()
	}
}

// next returns what the client was not told yet; 0: nothing.
func (s *sender) next() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.answered == s.told {
		return 0
	}
	s.told = s.answered
	return s.told
}

// close ends the sender. What one that has finished has sent still goes to other nodes.
func (s *sender) close() (hasFinished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.memory.Close()
	if !s.leave() {
		s.x.linger(s)
	}
	return s.finished
}

func (s *sender) counters() Counters {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.count
	if !s.full.IsZero() && !s.closed {
		c.WithoutRoom += time.Since(s.full)
	}
	return c
}

// leave lets the links go, if nothing is left to send. The caller holds mu.
func (s *sender) leave() bool {
	if s.finished && !s.gone {
		for _, c := range s.channels {
			if c.link != nil && c.open.len() > 0 {
				return false
			}
		}
	}
	s.giveUp()
	return true
}

// giveUp lets the links go. The caller holds mu.
func (s *sender) giveUp() {
	if s.gone {
		return
	}
	s.gone = true
	for _, c := range s.channels {
		c.open = fifo[*frame]{}
		if c.link != nil {
			s.x.part(c)
		}
	}
	s.messages = fifo[*message]{}
	s.x.left(s)
}

// take returns the next frame for the link's stream, and whether there are more.
func (c *channel) take() (f *frame, more bool) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	if c.sent >= c.open.len() {
		return nil, false
	}
	f = *c.open.at(c.sent)
	c.sent++
	return f, c.sent < c.open.len()
}

// again makes everything without an answer go again, on a new stream.
func (c *channel) again() {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.sent = 0
	if c.open.len() > 0 {
		c.link.wants(c)
	}
}
