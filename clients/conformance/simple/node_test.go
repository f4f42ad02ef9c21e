//go:build full

package simple

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// node takes streams, and does nothing with them by itself.
type node struct {
	simplev1.UnimplementedSimpleServiceServer
	address string
	streams chan *stream
	// stop ends its streams, and it takes no more.
	stop func()
}

// newNode listens at host:port, or at unix://PATH, until the test ends.
func newNode(t testing.TB, address string, options ...grpc.ServerOption) *node {
	t.Helper()
	network := "tcp"
	path, unix := strings.CutPrefix(address, "unix://")
	if unix {
		network = "unix"
	}
	l, err := net.Listen(network, path)
	if err != nil {
		t.Fatalf("listen: %v", err)
	}
	n := &node{address: address, streams: make(chan *stream, 1024)}
	if !unix {
		n.address = l.Addr().String()
	}
	// Far above the limit, so that the rig can say which rule a message breaks.
	server := grpc.NewServer(append(options, grpc.MaxRecvMsgSize(256<<20))...)
	simplev1.RegisterSimpleServiceServer(server, n)
	go func() { _ = server.Serve(l) }() // until Stop
	n.stop = server.Stop
	t.Cleanup(n.stop)
	return n
}

// Run implements SimpleService.
func (n *node) Run(s simplev1.SimpleService_RunServer) error {
	first, err := s.Recv()
	if err != nil {
		return err
	}
	st := &stream{server: s, first: first, up: make(chan *simplev1.RunRequest, 1024), ends: make(chan error, 1)}
	st.authorization = strings.Join(metadata.ValueFromIncomingContext(s.Context(), "authorization"), ",")
	n.streams <- st
	go st.read()
	select {
	case err := <-st.ends:
		return err
	case <-s.Context().Done():
		return s.Context().Err()
	}
}

// stream is one stream as the node sees it.
type stream struct {
	server        simplev1.SimpleService_RunServer
	first         *simplev1.RunRequest
	authorization string
	// up has what is neither Heartbeat nor Stop; those are counted.
	up                chan *simplev1.RunRequest
	heartbeats, stops atomic.Int64
	ends              chan error
}

func (s *stream) read() {
	for {
		m, err := s.server.Recv()
		switch {
		case err != nil:
			return
		case m.GetHeartbeat() != nil:
			s.heartbeats.Add(1)
		case m.GetStop() != nil:
			s.stops.Add(1)
		default:
			s.up <- m
		}
	}
}

// send sends a message down. A stream that the client has left is no error.
func (s *stream) send(m *simplev1.RunResponse) { _ = s.server.Send(m) }

// end ends the stream with an error, or with OK.
func (s *stream) end(err error) {
	select {
	case s.ends <- err:
	default:
	}
}
