// Package faketest simulates nodes for tests of the client. A test scripts a [Host] message by message. A [Cluster] follows the
// protocol by itself, and injects the faults that the protocol allows.
package faketest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/await"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Patience is how long a test waits for an expected event.
var Patience = await.Patience()

// Host is a scripted node.
type Host struct {
	holdfastv1.UnimplementedOperatorServiceServer
	holdfastv1.UnimplementedJobServiceServer

	Address string
	// Submitted receives every Submit request, and Answer produces the response.
	Submitted chan *holdfastv1.SubmitRequest
	Answer    func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error)
	// Attached answers Attach.
	Attached func(*holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error)

	t       testing.TB
	streams chan *Stream
	server  *grpc.Server
}

// NewHost starts a host that stops when the test ends.
func NewHost(t testing.TB) *Host {
	t.Helper()
	return NewHostAt(t, "127.0.0.1:0")
}

// NewHostAt is like NewHost, but listens on the given address and applies the given server options.
func NewHostAt(t testing.TB, address string, options ...grpc.ServerOption) *Host {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatalf("listen: %v", err)
	}
	h := &Host{
		Address: l.Addr().String(), t: t, streams: make(chan *Stream, 16), server: grpc.NewServer(options...),
		Submitted: make(chan *holdfastv1.SubmitRequest, 16),
	}
	h.Answer = func(*holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
		return &holdfastv1.SubmitResponse{JobId: "job"}, nil
	}
	holdfastv1.RegisterOperatorServiceServer(h.server, h)
	holdfastv1.RegisterJobServiceServer(h.server, h)
	go func() { _ = h.server.Serve(l) }()
	t.Cleanup(h.server.Stop)
	return h
}

// Submit implements JobService.
func (h *Host) Submit(_ context.Context, r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	select {
	case h.Submitted <- r:
	default:
	}
	return h.Answer(r)
}

// Attach implements JobService.
func (h *Host) Attach(_ context.Context, r *holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
	if h.Attached == nil {
		return &holdfastv1.AttachResponse{WaitsFor: "there is no job"}, nil
	}
	return h.Attached(r)
}

// Run implements OperatorService. It keeps the stream open while the test drives the stream.
func (h *Host) Run(s holdfastv1.OperatorService_RunServer) error {
	st := &Stream{t: h.t, stream: s, up: make(chan *holdfastv1.OperatorMessage, 1<<16), end: make(chan error, 1)}
	st.echo.Store(true)
	first, err := s.Recv()
	if err != nil {
		return err
	}
	st.Hello = first.GetHello()
	h.streams <- st
	go st.read()
	select {
	case err := <-st.end:
		return err
	case <-s.Context().Done():
		return s.Context().Err()
	}
}

// Accept waits for the next stream and its Hello.
func (h *Host) Accept() *Stream {
	h.t.Helper()
	select {
	case s := <-h.streams:
		if s.Hello == nil {
			h.t.Fatal("the first message was no Hello (rule 3.1)")
		}
		return s
	case <-time.After(Patience):
		h.t.Fatal("no stream was opened")
		return nil
	}
}

// Waiting returns the next stream, or nil if none is opened within d.
func (h *Host) Waiting(d time.Duration) *Stream {
	select {
	case s := <-h.streams:
		return s
	case <-time.After(d):
		return nil
	}
}

// AcceptWelcome accepts the next stream and welcomes it.
func (h *Host) AcceptWelcome() *Stream {
	h.t.Helper()
	s := h.Accept()
	s.Welcome(nil)
	return s
}

// NoStream fails the test if a stream is waiting.
func (h *Host) NoStream() {
	h.t.Helper()
	select {
	case s := <-h.streams:
		h.t.Fatalf("a stream was opened that should not: %v", s.Hello)
	default:
	}
}

// Stream is one stream as the host sees it.
type Stream struct {
	Hello  *holdfastv1.Hello
	t      testing.TB
	stream holdfastv1.OperatorService_RunServer
	up     chan *holdfastv1.OperatorMessage
	end    chan error
	echo   atomic.Bool
	// HalfClosed is set once the client has closed its side.
	HalfClosed atomic.Bool
	// Heartbeats counts the heartbeats received.
	Heartbeats atomic.Int64
	// Source is the source progress in the newest heartbeat.
	Source atomic.Pointer[holdfastv1.SourceProgress]
	// Heartbeat is the newest heartbeat.
	Heartbeat atomic.Pointer[holdfastv1.Heartbeat]
	sendMu    sync.Mutex
	samples   atomic.Pointer[[]*holdfastv1.RecordSample]
}

func (s *Stream) read() {
	defer close(s.up)
	for {
		m, err := s.stream.Recv()
		if err != nil {
			if errors.Is(err, io.EOF) {
				s.HalfClosed.Store(true)
				s.End(nil)
			}
			return
		}
		if hb := m.GetHeartbeat(); hb != nil {
			s.Heartbeat.Store(hb)
			s.samples.Store(new(append(s.Samples(), hb.GetSamples()...)))
			if s.echo.Load() {
				s.Echo()
			}
			s.Source.Store(hb.GetSource())
			s.Heartbeats.Add(1)
			continue
		}
		s.up <- m
	}
}

// Samples returns the samples of all heartbeats so far.
func (s *Stream) Samples() []*holdfastv1.RecordSample {
	if all := s.samples.Load(); all != nil {
		return *all
	}
	return nil
}

// Echo answers the newest heartbeat.
func (s *Stream) Echo() {
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_HeartbeatEcho{
		HeartbeatEcho: &holdfastv1.HeartbeatEcho{Sequence: s.Heartbeat.Load().GetSequence()},
	}})
}

// StopEcho lets heartbeats go unanswered from now on.
func (s *Stream) StopEcho() { s.echo.Store(false) }

// Welcome sends a Welcome with frequent heartbeats and a long session timeout, because counting instructions freezes the host for many
// seconds. Fields that are set in w override these defaults.
func (s *Stream) Welcome(w *holdfastv1.Welcome) {
	s.t.Helper()
	if w == nil {
		w = &holdfastv1.Welcome{}
	}
	if w.HeartbeatIntervalMs == 0 {
		w.HeartbeatIntervalMs, w.SessionTimeoutMs = 20, 600_000
	}
	w.NodeId, w.SessionId = "node", "session"
	s.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Welcome{Welcome: w}})
}

// Send sends one message to the client. It is not an error if the client has closed the stream.
func (s *Stream) Send(m *holdfastv1.HostMessage) {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	_ = s.stream.Send(m)
}

// Break ends the stream the way a stopping node does.
func (s *Stream) Break() { s.End(status.Error(codes.Unavailable, "the test broke the stream")) }

// End ends the stream with an error, or with OK.
func (s *Stream) End(err error) {
	select {
	case s.end <- err:
	default:
	}
}

// Closed waits until the client has left the stream.
func (s *Stream) Closed() {
	s.t.Helper()
	deadline := time.After(Patience)
	for {
		select {
		case _, ok := <-s.up:
			if !ok {
				return
			}
		case <-deadline:
			s.t.Fatal("the client did not leave the stream")
		}
	}
}

// Next waits for the client's next message, and skips heartbeats.
func (s *Stream) Next() *holdfastv1.OperatorMessage {
	s.t.Helper()
	select {
	case m, ok := <-s.up:
		if !ok {
			s.t.Fatal("the client left the stream where a message was expected")
		}
		return m
	case <-time.After(Patience):
		s.t.Fatal("no message came")
		return nil
	}
}

// Poll waits at most d for the client's next message, and skips heartbeats. The result `left` is true if the client has closed the
// stream and no messages remain.
func (s *Stream) Poll(d time.Duration) (m *holdfastv1.OperatorMessage, left bool) {
	select {
	case m, ok := <-s.up:
		return m, !ok
	case <-time.After(d):
		return nil, false
	}
}

// Quiet fails the test if the client sends a message within d.
func (s *Stream) Quiet(d time.Duration) {
	s.t.Helper()
	select {
	case m, ok := <-s.up:
		if ok {
			s.t.Fatalf("unexpected message: %.300s", m)
		}
	case <-time.After(d):
	}
}

// Status returns a gRPC error whose details carry the given reason for the client to read.
func Status(code codes.Code, reason string) error {
	st, err := status.New(code, "from the test").WithDetails(&errdetails.ErrorInfo{
		Reason: reason, Domain: "holdfast", Metadata: map[string]string{"outcome": "final"},
	})
	if err != nil {
		panic(fmt.Sprintf("status: %v", err))
	}
	return st.Err()
}
