package harness

import (
	"errors"
	"fmt"
	"io"
	"sync"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// slot holds the connection of a load that speaks the protocol itself: a flusher or a shuffler.
type slot struct {
	number            int
	instance, process string
	done              chan struct{}
	closeOnce         sync.Once

	mu        sync.Mutex
	stream    *Stream
	address   string // of the current stream; empty if there is none
	bad       error  // the first violation of the protocol
	ended     *holdfastv1.JobEnded
	lastError error
}

func newSlot(number int, process string) slot {
	return slot{number: number, instance: RandomName("slot"), process: process, done: make(chan struct{})}
}

func (s *slot) close() { s.closeOnce.Do(func() { close(s.done) }) }

// note keeps the first violation of the protocol. The caller holds mu.
func (s *slot) note(err error) {
	if s.bad == nil {
		s.bad = err
	}
}

// connect sends Hello to a node. If the node answers with Welcome, connect calls serve, which
// works on the stream until it breaks.
func (s *slot) connect(address string, hello *holdfastv1.Hello, serve func(*Stream, *holdfastv1.Welcome) error) (served bool, err error) {
	conn, err := Dial(address)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	st, err := OpenStream(conn)
	if err != nil {
		return false, err
	}
	defer st.Break()
	hello.ProtocolVersion, hello.ClientVersion, hello.InstanceId, hello.ProcessId = 1, "1", s.instance, s.process
	sendErr := st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: hello}})
	m, err := st.Next(callTimeout, func(*holdfastv1.HostMessage) bool { return sendErr == nil })
	if err != nil {
		return false, errors.Join(sendErr, err)
	}
	s.mu.Lock()
	switch {
	case m.GetWelcome() != nil:
		s.address, s.stream, served = address, st, true
	case m.GetJobEnded() != nil:
		s.ended = m.GetJobEnded()
	default:
		s.note(fmt.Errorf("the first message down is %v, not Welcome", m))
	}
	s.mu.Unlock()
	if !served {
		return false, nil
	}
	return true, serve(st, m.GetWelcome())
}

// heartbeat sends a heartbeat. If the node has ended the stream, the next read reports why.
func heartbeat(st *Stream, n uint64) error {
	err := st.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Heartbeat{Heartbeat: &holdfastv1.Heartbeat{Sequence: n}}})
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
