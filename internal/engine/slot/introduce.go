package slot

import (
	"context"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// introduceEvery is how often a slot tries to reach its local agent while the slot's stream is connected to another node.
const introduceEvery = 2 * time.Second

// `introduce` announces this slot to the agent at the given socket, as soon as the agent answers. The leader then knows where the
// stream belongs, and moves the stream there when the move costs nothing (rule 3.9).
func (s *session) introduce(ctx context.Context, socket string) {
	for {
		select {
		case <-time.After(introduceEvery):
		case <-ctx.Done():
			return
		}
		if s.welcomedAt(ctx, socket) {
			return
		}
	}
}

// welcomedAt opens a stream that offers no operator, and closes the stream after the node's first answer.
func (s *session) welcomedAt(ctx context.Context, address string) bool {
	conn, err := s.cfg.Dial(address)
	if err != nil {
		return false
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	stream, err := holdfastv1.NewOperatorServiceClient(conn).Run(ctx)
	if err != nil {
		return false
	}
	hello := &holdfastv1.Hello{ProtocolVersion: protocolVersion, JobId: s.cfg.JobID, InstanceId: s.instanceID}
	if stream.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: hello}}) != nil {
		return false
	}
	_, err = stream.Recv()
	return err == nil
}
