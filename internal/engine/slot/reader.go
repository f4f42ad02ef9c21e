package slot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/holdfast-io/holdfast/internal/grpccodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A `reader` reads one stream. It answers the messages that need no user code, and passes the others to the inbox.
type reader struct {
	session  *session
	stream   grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]
	watchdog *time.Timer
	silence  silence
	address  string
	// `leave` ends the stream with a cause.
	leave context.CancelCauseFunc

	gen            uint64
	welcomed       bool
	sessionTimeout time.Duration
	// `assigning` holds an assignment whose operator state has not fully arrived.
	assigning *assigning
	// `inputs` is the input queue of the newest assignment.
	inputs *inputs
}

func (r *reader) read(ctx context.Context) error {
	for {
		m := &grpccodec.Borrowed{HostMessage: new(holdfastv1.HostMessage)}
		if err := r.stream.RecvMsg(m); err != nil {
			if e := r.session.cfg.Embedder; e != nil && !r.welcomed {
				e.Refused(r.address, err)
			}
			if errors.Is(err, io.EOF) && r.session.isClosing() {
				return nil
			}
			return streamError(ctx, err)
		}
		r.silence.heard()
		done, err := r.handle(ctx, m)
		if done || err != nil {
			return err
		}
	}
}

// `handle` processes one message from the host. It returns true after the last message, and an error if a new stream must be
// opened.
func (r *reader) handle(ctx context.Context, received *grpccodec.Borrowed) (bool, error) {
	msg := received.HostMessage
	if w, ok := msg.GetMessage().(*holdfastv1.HostMessage_Welcome); ok {
		r.learnAddresses(w.Welcome.GetAddresses())
		if !r.welcomed {
			r.welcome(ctx, w.Welcome)
		}
		return false, nil
	}
	if m, ok := msg.GetMessage().(*holdfastv1.HostMessage_JobEnded); ok {
		r.session.log.Info("job ended", "status", m.JobEnded.GetStatus())
		r.pass(msg)
		return true, nil
	}
	if e, away := r.session.cfg.Embedder, msg.GetGoAway(); e != nil && away != nil {
		if away.GetMayStay() {
			return false, nil
		}
		if away.GetAddress() == "" {
			if err := e.SentAway(r.address, away.GetReason().GetMessage()); err != nil {
				return false, streamError(ctx, err)
			}
		}
	}
	if !r.welcomed {
		return false, fmt.Errorf("the node sent %T before Welcome", msg.GetMessage())
	}
	switch m := msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_HeartbeatEcho:
		r.watchdog.Reset(r.sessionTimeout)
		r.session.failures = 0
		if r.session.progress.taken() != nil {
			r.pass(msg) // somebody waits for it
		}
	case *holdfastv1.HostMessage_KeepAlive:
		if r.session.cfg.Embedder == nil { // an embedded slot cannot leave its node
			r.silence.limit(ctx, m.KeepAlive.GetTimeoutMs(), r.leave)
		}
	case *holdfastv1.HostMessage_Peek:
		r.session.peek(ctx, r.gen, m.Peek)
	case *holdfastv1.HostMessage_DiscoverSplits:
		r.session.finders.start(ctx, r, m.DiscoverSplits)
	case *holdfastv1.HostMessage_GoAway:
		if m.GoAway.GetMayStay() {
			go r.move(ctx, r.session.cfg.Addresses.Meant(m.GoAway.GetAddress(), r.address))
			return false, nil
		}
		r.session.log.Info("the node asks to leave", "address", r.address, "reason", m.GoAway.GetReason().GetMessage())
		return false, fmt.Errorf("GoAway: %w", goAway{m.GoAway.GetAddress()})
	default:
		return false, r.handleAttempt(received)
	}
	return false, nil
}

// moveTimeout limits the time to connect to the node that a slot is asked to move to. The current stream continues meanwhile.
const moveTimeout = 5 * time.Second

// `move` switches to the node at the given address as soon as a connection succeeds. Otherwise the slot stays where it is. Behind a
// proxy or NAT, only some nodes may be reachable.
func (r *reader) move(ctx context.Context, address string) {
	conn, err := r.session.cfg.Dial(address)
	if err != nil {
		return
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	conn.Connect()
	for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
		if !conn.WaitForStateChange(ctx, state) {
			r.session.log.Info("staying at this node although it has more streams than others: the node that it suggests cannot be reached", "address", r.address, "other", address)
			return
		}
	}
	r.leave(goAway{address})
}

// handleAttempt tracks which attempt the slot holds, and passes the message on. This lets Hello.resume name the right attempt even
// while user code is running.
func (r *reader) handleAttempt(received *grpccodec.Borrowed) error {
	s, msg := r.session, received.HostMessage
	switch m := msg.GetMessage().(type) {
	case *holdfastv1.HostMessage_Assign:
		r.assigned(msg, m.Assign)
		return nil
	case *holdfastv1.HostMessage_RestoredOperatorState:
		r.restored(m.RestoredOperatorState)
		return nil
	case *holdfastv1.HostMessage_Input:
		if r.inputs != nil && r.inputs.token == m.Input.GetFencingToken() {
			r.inputs.put(received)
		}
		return nil
	case *holdfastv1.HostMessage_Watermark:
		if r.inputs != nil && r.inputs.moved && r.inputs.token == m.Watermark.GetFencingToken() {
			r.inputs.put(received)
			return nil
		}
	case *holdfastv1.HostMessage_Resume:
		if m.Resume.GetAttempt() == s.heldAttempt() {
			s.hold(m.Resume.GetAttempt(), m.Resume.GetFencingToken(), false)
		}
	case *holdfastv1.HostMessage_Fenced:
		return r.fenced(msg, m.Fenced)
	case *holdfastv1.HostMessage_Revoke:
		if s.holdsToken(m.Revoke.GetFencingToken()) {
			s.release(s.heldAttempt())
		}
	case *holdfastv1.HostMessage_FlushAck:
		if s.holdsToken(m.FlushAck.GetFencingToken()) {
			s.failures = 0 // something got on
		}
	case *holdfastv1.HostMessage_SinkAck:
		if s.holdsToken(m.SinkAck.GetFencingToken()) {
			s.failures = 0
		}
	case *holdfastv1.HostMessage_Refused:
		if s.holdsToken(m.Refused.GetFencingToken()) {
			s.release(s.heldAttempt())
		}
	}
	r.pass(msg)
	return nil
}

// `fenced` handles a Fenced message (rule 7.3).
func (r *reader) fenced(msg *holdfastv1.HostMessage, f *holdfastv1.Fenced) error {
	held := r.session.heldAttempt()
	switch {
	case held == 0:
		return nil
	case f.GetAttempt() == held:
		return fmt.Errorf("the attempt has a fencing token that this process does not hold: %w", errAgain)
	case !fencedAway(held, f.GetAttempt()):
		return nil
	}
	r.session.release(held)
	r.pass(msg)
	return nil
}

func (r *reader) pass(msg *holdfastv1.HostMessage) {
	r.session.inbox.put(event{gen: r.gen, msg: msg})
}

// learnAddresses takes the addresses of a Welcome, which the host repeats when they change (rule 3.10).
func (r *reader) learnAddresses(addresses []string) {
	if e := r.session.cfg.Embedder; e != nil {
		e.Welcomed(addresses)
	} else {
		r.session.cfg.Addresses.Add(addresses)
	}
}

func (r *reader) welcome(ctx context.Context, w *holdfastv1.Welcome) {
	s := r.session
	r.welcomed = true
	r.sessionTimeout = millis(w.GetSessionTimeoutMs(), defaultSessionTimeout)
	r.watchdog.Reset(r.sessionTimeout)
	r.gen = s.attach(r.stream)
	s.inbox.put(event{gen: r.gen, welcome: w})
	s.log.Info("connected", "address", r.address, "node", w.GetNodeId(), "session", w.GetSessionId())
	go s.heartbeat(ctx, r.gen, millis(w.GetHeartbeatIntervalMs(), 3*time.Second))
	if socket := s.cfg.Addresses.Socket(); socket != "" && socket != r.address {
		go s.introduce(ctx, socket)
	}
}

// `heartbeat` sends heartbeats from a goroutine that user code cannot block (rule 3.3).
func (s *session) heartbeat(ctx context.Context, gen uint64, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.beat(gen)
		}
	}
}

func millis(ms uint32, otherwise time.Duration) time.Duration {
	if ms == 0 {
		return otherwise
	}
	return time.Duration(ms) * time.Millisecond
}

// fencedAway reports whether a Fenced message that names another attempt ends the attempt that the slot holds (rule 7.3). Attempt
// numbers are log indexes, so a lower number is outdated.
func fencedAway(held, attempt uint64) bool { return attempt == 0 || attempt > held }
