package slot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	protocolVersion = 1
	minBackoff      = 50 * time.Millisecond
	maxBackoff      = time.Second
	// defaultSessionTimeout is how long the host may be silent before the stream is ended. It applies while waiting for Welcome,
	// which names the real timeout.
	defaultSessionTimeout = 15 * time.Second
	// logEvery is the minimum time between two log lines about failed streams, so that a long outage does not fill the log.
	logEvery = 10 * time.Second
)

// errAgain ends a stream that should be reopened immediately.
var errAgain = errors.New("the stream to the node must be opened again")

// A `session` opens streams one after another, and reads them. The processing goroutine sends through the session, and says which
// stream each message is for.
type session struct {
	cfg        Config
	instanceID string
	inbox      *inbox
	log        *slog.Logger
	finders    finders
	progress   progress
	// The samples, and the probe of the current attempt, go into heartbeats.
	samples *probe.Samples
	probe   atomic.Pointer[probe.Attempt]

	// beatMu guards the number of heartbeats.
	beatMu sync.Mutex
	beats  uint64

	// sendMu serializes sends, and guards the stream and its number.
	sendMu  sync.Mutex
	stream  grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]
	gen     uint64
	closing bool

	// mu guards the information about the attempt that both goroutines use. The reading goroutine needs this information to send
	// Hello.resume while user code runs.
	mu      sync.Mutex
	attempt uint64
	token   uint64
	// `bound` is set if the attempt ends with its stream (rule 12.4).
	bound bool

	// The following fields belong to the goroutine that calls `run`.
	next     int // of the address list
	step     int // to the one after it
	failures int // streams in a row that ended before an echo or a FlushAck
	loggedAt time.Time
}

func newSession(cfg Config, instanceID string, in *inbox, log *slog.Logger) *session {
	return &session{cfg: cfg, instanceID: instanceID, inbox: in, log: log, samples: probe.NewSamples()}
}

// `run` opens streams until the job ends, the slot is told to stop, or a fatal error occurs. It puts that error into the inbox.
func (s *session) run(ctx context.Context) {
	s.next, s.step = s.cfg.Addresses.Turn(s.cfg.ProcessID)
	for ctx.Err() == nil && !s.isClosing() {
		address := s.cfg.Addresses.At(s.next)
		err := s.connect(ctx, address)
		switch fatal := (*FatalError)(nil); {
		case err == nil || ctx.Err() != nil:
			return
		case errors.As(err, &fatal):
			s.inbox.put(event{fatal: fatal})
			return
		}
		s.next += s.step
		if leave := (goAway{}); errors.As(err, &leave) && leave.address != "" {
			s.next = s.cfg.Addresses.Index(leave.address)
		}
		if errors.Is(err, errAgain) && s.failures == 0 {
			s.log.Info("leaving the node", "address", address, "reason", err)
			s.failures = 1
			continue
		}
		s.logFailure(address, err)
		s.backOff(ctx)
	}
}

// goAway is an errAgain that may name the node to connect to next.
type goAway struct{ address string }

// Error implements error.
func (goAway) Error() string { return errAgain.Error() }

// Unwrap returns errAgain.
func (goAway) Unwrap() error { return errAgain }

// logFailure reports a stream that has ended early. Being sent to another node is no reason for a warning, even twice in a row.
func (s *session) logFailure(address string, err error) {
	if leave := (goAway{}); errors.As(err, &leave) && leave.address != "" {
		s.log.Info("leaving the node", "address", address, "next", leave.address)
		return
	}
	if time.Since(s.loggedAt) < logEvery && s.failures > 0 {
		return
	}
	s.loggedAt = time.Now()
	s.log.Warn("no stream, trying again", "address", address, "error", err)
}

// backOff counts a failed stream, and pauses if every address has been tried. It does not pause after the first failure of a stream
// that had received a heartbeat echo (rule 3.5).
func (s *session) backOff(ctx context.Context) {
	s.failures++
	rounds := s.failures - s.cfg.Addresses.Len() - 1
	if rounds < 0 {
		return
	}
	pauseAfterRound(ctx, rounds)
}

// pauseAfterRound waits after every address has failed, or until ctx ends (rule 3.5).
func pauseAfterRound(ctx context.Context, earlierRounds int) {
	delay := max(backoff.Delay(minBackoff, maxBackoff, earlierRounds), minBackoff)
	_ = backoff.Sleep(ctx, delay) // callers check ctx before they connect
}

// `connect` opens one stream and serves it until the stream ends. It returns nil if no further stream is needed.
func (s *session) connect(ctx context.Context, address string) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if s.gone() {
		return errors.New("the program has disconnected")
	}
	conn, err := s.cfg.Dial(address)
	if err != nil {
		return fmt.Errorf("dial %s: %w", address, err)
	}
	defer hangUp(ctx, conn)
	// The watchdog ends the stream if the host stops answering. Welcome and each heartbeat echo reset the watchdog (rule 3.3).
	watchdog := time.AfterFunc(defaultSessionTimeout, func() {
		cancel(errors.New("the node does not answer"))
	})
	defer watchdog.Stop()
	stream, err := holdfastv1.NewOperatorServiceClient(conn).Run(ctx)
	if err != nil {
		return streamError(ctx, err)
	}
	if err := stream.Send(s.hello()); err != nil && !errors.Is(err, io.EOF) {
		return streamError(ctx, err)
	}
	r := reader{session: s, stream: stream, watchdog: watchdog, address: address, leave: cancel}
	defer func() { s.detach(err) }()
	return r.read(ctx)
}

func (s *session) hello() *holdfastv1.OperatorMessage {
	h := &holdfastv1.Hello{
		ProtocolVersion:  protocolVersion,
		ClientName:       s.cfg.ClientName,
		ClientVersion:    s.cfg.Version,
		JobId:            s.cfg.JobID,
		OperatorUids:     s.cfg.OperatorUIDs,
		InstanceId:       s.instanceID,
		ProcessId:        s.cfg.ProcessID,
		AcceptsMoves:     s.cfg.Embedder == nil,
		AcceptsKeepAlive: true,
		AcceptsEdges:     true,
		AcceptsDivided:   true,
		AcceptsTime:      true,
		TaskSlots:        &s.cfg.TaskSlots,
		Release:          s.cfg.Release,
		Process:          s.cfg.Process,
	}
	if attempt := s.heldAttempt(); attempt != 0 {
		h.Resume = &holdfastv1.ResumeAttempt{Attempt: attempt}
	}
	return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: h}}
}

// `attach` makes a stream the current one for sending, once the stream has received its Welcome.
func (s *session) attach(stream grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]) uint64 {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	s.gen++
	s.stream = stream
	if s.closing {
		_ = stream.CloseSend() // it never fails on a client's stream
	}
	return s.gen
}

// `detach` stops all sending on the current stream.
func (s *session) detach(cause error) {
	s.finders.stop()
	defer s.giveUp(cause)
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	if s.stream != nil {
		_ = s.stream.CloseSend()
	}
	s.stream = nil
}

// `send` sends a message on stream gen, and returns false if that stream has ended. A true result does not mean that the message
// has arrived, so callers keep important messages until those messages are acknowledged.
func (s *session) send(gen uint64, m *holdfastv1.OperatorMessage) bool {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	if s.stream == nil || s.gen != gen || s.closing || s.gone() {
		return false
	}
	return s.stream.Send(m) == nil
}

// halfClose tells the node that no more messages follow (rule 8.3).
func (s *session) halfClose() {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	s.closing = true
	if s.stream != nil {
		_ = s.stream.CloseSend()
	}
}

func (s *session) isClosing() bool {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	return s.closing
}

func (s *session) heldAttempt() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempt
}

func (s *session) hold(attempt, token uint64, bound bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempt, s.token, s.bound = attempt, token, bound
}

// giveUp ends an attempt that was bound to the stream that has just ended.
func (s *session) giveUp(cause error) {
	s.mu.Lock()
	lost := s.attempt != 0 && s.bound
	if lost {
		s.attempt, s.token = 0, 0
	}
	s.mu.Unlock()
	if lost {
		s.inbox.put(event{gen: s.gen, lost: true, replaced: isSuperseded(cause)})
	}
}

// holdsToken reports whether a token from the host belongs to the attempt that the slot currently holds (rule 3.8).
func (s *session) holdsToken(token uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempt != 0 && s.token == token
}

// `release` forgets the attempt, unless another attempt has replaced it.
func (s *session) release(attempt uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.attempt == attempt {
		s.attempt, s.token = 0, 0
	}
}
