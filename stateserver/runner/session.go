package runner

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// maxAnswerBytes limits the total size of a stream's answers that the node has received but not yet processed. partBytes is the
	// overhead that is counted for each message of an answer.
	maxAnswerBytes, partBytes = 256 << 20, 512
	// chargedBytes is the threshold for memory accounting: an answer counts against the node's memory budget only once it reaches
	// this size.
	chargedBytes = 256 << 10
	// heldLines is how many log lines may be queued for sending to the program. Further lines are dropped.
	heldLines = 256
	// lookEvery is how often the session checks whether the program's readiness has changed.
	lookEvery = 250 * time.Millisecond
)

// session holds the state of one stream from a program.
type session struct {
	// graph is the graph of the plan. It is set before any function is opened.
	graph *chain.Graph

	cfg    Config
	stream grpc.BidiStreamingServer[simplev1.RunRequest, simplev1.RunResponse]
	// ctx ends with the session. `working` ends with the session too, or earlier if the program asks to stop.
	ctx, working context.Context
	end          context.CancelCauseFunc
	stop         context.CancelFunc
	log          *slog.Logger
	lines        chan *simplev1.Log
	instances    atomic.Uint32
	// `welcomed` is set once a host has accepted one of the session's slots.
	welcomed atomic.Bool

	// sendMu serializes sends, and guards the heartbeat that was sent last.
	sendMu sync.Mutex
	told   *simplev1.Heartbeat
	toldAt time.Time

	// mu guards the fields that follow.
	mu        sync.Mutex
	calls     map[uint64]*openCall
	lastCall  uint64
	heldBytes int
	ticket    ticket
	addresses []string
	ready     func() bool
	// `job` is the name of the job. `admitted` is set if the job's last submission was accepted.
	job      string
	admitted bool
	reports  reports
}

// openCall is a call to the program that has not been answered yet.
type openCall struct {
	parts []*simplev1.Answer
	bytes int
	done  chan struct{}
	// `reads` delivers the program's pending read request, which the node must answer before the call can continue.
	reads chan *simplev1.Read
	// `job` names the job that is charged for a large answer. The session's mu guards `memory`. If the node has no room, parts of
	// the answer are dropped and `err` is set.
	job    string
	memory *budget.Account
	err    error
}

func newSession(cfg Config, stream grpc.BidiStreamingServer[simplev1.RunRequest, simplev1.RunResponse]) *session {
	x := &session{cfg: cfg, stream: stream, lines: make(chan *simplev1.Log, heldLines), calls: map[uint64]*openCall{}, ready: func() bool { return false }}
	x.ctx, x.end = context.WithCancelCause(stream.Context())
	x.working, x.stop = context.WithCancel(x.ctx)
	x.log = slog.New(slog.NewTextHandler(logLines(x.lines), &slog.HandlerOptions{ReplaceAttr: withoutTime}))
	return x
}

// `read` receives the program's messages until the session ends.
func (x *session) read(plans chan<- *simplev1.Plan) {
	silent := time.AfterFunc(planTimeout, func() {
		x.end(status.Error(codes.Unavailable, "the program is silent: it must send its plan immediately and answer each heartbeat (rule S3 of docs/internals/simple-mode.md)"))
	})
	defer silent.Stop()
	for first := true; x.ctx.Err() == nil; first = false {
		m, err := x.stream.Recv()
		silent.Reset(x.cfg.SessionTimeout)
		switch {
		case err != nil:
			x.end(unread(err))
		case first != (m.GetPlan() != nil):
			x.end(violation("S1", "a stream must have exactly one plan, as its first message"))
		case first:
			x.ticket = readTicket(m.GetPlan().GetTicket())
			plans <- m.GetPlan()
		case m.GetAnswer() != nil:
			x.answered(m.GetAnswer())
		case m.GetReport() != nil:
			x.reported(m.GetReport())
		case m.GetStop() != nil:
			x.stop()
		}
	}
}

// `unread` returns the ending for a session whose next message cannot be received. A message that is too large or malformed would
// fail on the next stream too.
func unread(err error) error {
	switch reason, _ := slot.ReasonOf(err); reason {
	case holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE, holdfastv1.ErrorReason_ERROR_REASON_PROTOCOL_VIOLATION:
		return violation("S1", "%s", status.Convert(err).Message())
	}
	return err
}

func (x *session) answered(a *simplev1.Answer) {
	bytes := sizeOf(a)
	x.mu.Lock()
	defer x.mu.Unlock()
	c := x.calls[a.GetId()]
	if c == nil {
		x.end(violation("S6", "an answer has the id %d, but no such call is open", a.GetId()))
		return
	}
	if a.GetRead() != nil {
		select {
		case c.reads <- a.GetRead():
		default:
			x.end(violation("S22", "a call has a second read before the first was answered"))
		}
		return
	}
	c.bytes, x.heldBytes = c.bytes+bytes, x.heldBytes+bytes
	if x.heldBytes > maxAnswerBytes {
		x.end(violation("S8", "the unprocessed answers of this stream exceed %d bytes", maxAnswerBytes))
		return
	}
	c.parts = append(c.parts, a)
	x.charge(c)
	if !a.GetMore() || a.GetFailure() != nil {
		delete(x.calls, a.GetId())
		close(c.done)
	}
}

// `charge` charges an arriving answer to the memory budget, at twice the answer's size to cover the data that is built from the
// answer. The caller holds mu.
func (x *session) charge(c *openCall) {
	if c.memory == nil && c.err == nil && c.bytes >= chargedBytes {
		c.memory = x.cfg.Memory.Open(c.job, budget.Answers)
	}
	if c.err == nil {
		c.memory.Set(2 * int64(c.bytes))
		c.err = c.memory.Err()
	}
	if c.err != nil {
		c.memory.Close()
		x.heldBytes, c.parts, c.bytes = x.heldBytes-c.bytes, nil, 0
	}
}

// sizeOf returns the approximate memory size of an answer.
func sizeOf(a *simplev1.Answer) int {
	size := proto.Size(a)
	for ; a != nil; a = a.GetNext() {
		size += partBytes*(1+len(a.GetOutputs())+len(a.GetChanges())) + 24*len(a.GetOperatorStates())
	}
	return size
}

// `call` calls the program on behalf of a job, and passes the messages of the answer to `take`. Until the answer is complete,
// `read` serves the program's read requests.
func (x *session) call(job string, call *simplev1.Call, read func(*simplev1.Read), take func([]*simplev1.Answer) error) error {
	c := &openCall{done: make(chan struct{}), reads: make(chan *simplev1.Read, 1), job: job}
	x.mu.Lock()
	x.lastCall++
	call.Id, x.calls[x.lastCall] = x.lastCall, c
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.heldBytes -= c.bytes
		c.memory.Close()
		c.bytes, c.err = 0, errGone // discard any parts that arrive later
	}()
	x.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Call{Call: call}})
	for waits := true; waits; {
		select {
		case r := <-c.reads:
			read(r)
		case <-c.done:
			waits = false
		case <-x.ctx.Done():
			return errGone
		}
	}
	if c.err != nil {
		return c.err
	}
	return take(c.parts)
}

// send sends a message, unless the session has ended. The message is serialized by the time send returns.
func (x *session) send(m *simplev1.RunResponse) {
	x.sendMu.Lock()
	defer x.sendMu.Unlock()
	if x.told == nil { // it comes first
		x.beatLocked(true)
	}
	x.sendLocked(m)
}

func (x *session) sendLocked(m *simplev1.RunResponse) {
	if x.ctx.Err() != nil {
		return
	}
	if err := x.stream.Send(m); err != nil {
		x.end(err)
	}
}

// beat sends a heartbeat if the heartbeat's content has changed, if the program is about to miss one, or if `always` is set.
func (x *session) beat(always bool) {
	x.sendMu.Lock()
	defer x.sendMu.Unlock()
	x.beatLocked(always)
}

func (x *session) beatLocked(always bool) {
	x.mu.Lock()
	h := &simplev1.Heartbeat{TimeoutMs: uint32(x.cfg.SessionTimeout.Milliseconds()), Ready: x.ready(), Ticket: x.ticket.bytes(), Addresses: x.addresses}
	if x.admitted {
		h.WorkingFor = x.job
	}
	job := x.job
	x.mu.Unlock()
	var timeout time.Duration
	if x.cfg.FailoverTimeout != nil && job != "" {
		timeout = x.cfg.FailoverTimeout(job)
	}
	h.NodeTimeoutMs = uint32(timeout.Milliseconds())
	if always || !proto.Equal(h, x.told) || timeout > 0 && time.Since(x.toldAt) >= timeout/4 {
		x.told, x.toldAt = h, time.Now()
		x.sendLocked(&simplev1.RunResponse{Message: &simplev1.RunResponse_Heartbeat{Heartbeat: h}})
	}
}

// `change` updates the content of heartbeats.
func (x *session) change(change func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	change()
}

// speak sends heartbeats, requests for reports, and log lines until the session ends. It returns the line that it had dequeued but
// could not send, or nil.
func (x *session) speak() *simplev1.Log {
	beats, looks, asks := time.NewTicker(x.cfg.HeartbeatInterval), time.NewTicker(lookEvery), time.NewTicker(reportEvery)
	defer asks.Stop()
	defer beats.Stop()
	defer looks.Stop()
	for x.beat(false); ; {
		select {
		case <-beats.C:
			x.beat(true)
		case <-asks.C:
			x.askForReport()
		case <-looks.C:
			x.beat(false)
		case line := <-x.lines:
			if !x.sendLog(line) {
				return line
			}
		case <-x.ctx.Done():
			return nil
		}
	}
}

// sendLog sends a log line. It returns false if the session ended first.
func (x *session) sendLog(line *simplev1.Log) bool {
	x.sendMu.Lock()
	defer x.sendMu.Unlock()
	if x.ctx.Err() != nil {
		return false
	}
	if err := x.stream.Send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Log{Log: line}}); err != nil {
		x.end(err)
	}
	return true
}

// sendLast sends the line that `speak` returned, any later lines, and the End message.
func (x *session) sendLast(unsent *simplev1.Log, end *simplev1.End) error {
	x.sendMu.Lock()
	defer x.sendMu.Unlock()
	if unsent != nil {
		if err := x.stream.Send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Log{Log: unsent}}); err != nil {
			return err
		}
	}
	for range len(x.lines) {
		select {
		case line := <-x.lines:
			if err := x.stream.Send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Log{Log: line}}); err != nil {
				return err
			}
		default:
		}
	}
	return x.stream.Send(&simplev1.RunResponse{Message: &simplev1.RunResponse_End{End: end}})
}

// logLines receives the output of a slog.TextHandler, one line at a time. Each line begins with its level.
type logLines chan<- *simplev1.Log

// Write implements io.Writer.
func (l logLines) Write(line []byte) (int, error) {
	level, rest, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(string(line)), slog.LevelKey+"="), " ")
	select {
	case l <- &simplev1.Log{Level: level, Text: text(rest)}:
	default:
	}
	return len(line), nil
}

// withoutTime drops the time from a log line, because the program's own log adds one.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime {
		return slog.Attr{}
	}
	return a
}

// `ticket` is the state that a process carries from one stream to the next. A ticket grants no permission, because a client of the
// full protocol can send all of the same information anyway.
type ticket struct {
	stage   byte
	process string
}

// These are the stages of a ticket. A ticket's stage never decreases.
const (
	stageNew      = '0'
	stageStandsBy = '1'
	stageAdmitted = '2'
)

// processBytes is the length of the IDs that slot.RandomID returns.
const processBytes = 32

// readTicket decodes a ticket. It returns a new ticket if the bytes are not a valid one.
func readTicket(b []byte) ticket {
	if len(b) != 1+processBytes || !slices.Contains([]byte{stageNew, stageStandsBy, stageAdmitted}, b[0]) {
		return ticket{stageNew, slot.RandomID()}
	}
	return ticket{b[0], text(string(b[1:]))}
}

func (t ticket) bytes() []byte { return append([]byte{t.stage}, t.process...) }
