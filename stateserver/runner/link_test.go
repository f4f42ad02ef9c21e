package runner

import (
	"testing"

	"google.golang.org/grpc"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sentHello keeps the last Hello that was sent.
type sentHello struct {
	grpc.ClientStream
	hello *holdfastv1.Hello
}

func (s *sentHello) SendMsg(m any) error {
	s.hello = m.(*holdfastv1.OperatorMessage).GetHello()
	return nil
}

// The runner ignores requests to move. If it offered to follow them, the leader would pause the job in vain.
func TestHostStream_OffersNoMoves(t *testing.T) {
	sent := &sentHello{}
	s := &hostStream{ClientStream: sent, session: &session{ctx: t.Context()}}
	err := s.SendMsg(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: &holdfastv1.Hello{AcceptsMoves: true}}})
	if err != nil || sent.hello.AcceptsMoves {
		t.Errorf("sent %v: %v", sent.hello, err)
	}
}
