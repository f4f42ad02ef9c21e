package runner

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/grpccodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// hostBytes is above any message of a host.
	hostBytes = 16 << 20
	// leaveAfter is how long a program stays at a node that has sent one of its slots away: the others are about to end the same checkpoint.
	leaveAfter = 500 * time.Millisecond
)

// dial is job.NodeOptions.Dial. What the Go client would do at another node, the program has to: its stream ends then.
func (x *session) dial(address string) (*grpc.ClientConn, error) {
	here := address == job.ThisNode
	if here {
		address = ""
	}
	return x.cfg.Node().DialFor(x.ctx, address,
		grpc.WithDisableRetry(), grpc.WithInitialWindowSize(1<<20), grpc.WithInitialConnWindowSize(4<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(hostBytes), grpc.ForceCodecV2(grpccodec.Codec{})),
		grpc.WithChainUnaryInterceptor(x.watchCall),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			s, err := open(ctx, d, cc, method, opts...)
			if err != nil {
				return nil, err
			}
			return &hostStream{ClientStream: s, session: x, here: here}, nil
		}))
}

// watchCall learns what has become of a submission.
func (x *session) watchCall(ctx context.Context, method string, in, out any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := call(ctx, method, in, out, cc, opts...)
	if method == holdfastv1.JobService_Attach_FullMethodName && !x.welcomed.Load() { // later the slots say what is wrong with the node
		x.leaveFor(err)
	}
	if method != holdfastv1.JobService_Submit_FullMethodName {
		return err
	}
	switch reason, _ := slot.ReasonOf(err); {
	case err == nil:
		x.change(func() { x.ticket.stage = stageAdmitted })
	case reason == holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED:
		x.change(func() { x.ticket.stage = max(x.ticket.stage, stageStandsBy) })
	default:
		x.leaveFor(err)
	}
	x.beat(false) // before any call
	return err
}

// leaveFor ends the session if an error says that this node cannot do now what another may.
func (x *session) leaveFor(err error) {
	switch reason, _ := slot.ReasonOf(err); {
	case reason == holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED:
	case status.Code(err) == codes.Unavailable, reason == holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED:
		x.end(status.Error(codes.Unavailable, status.Convert(err).Message()))
	}
}

// hostStream is that of a slot.
type hostStream struct {
	grpc.ClientStream
	session *session
	// here: it leads to this node. welcomed belongs to who receives.
	here, welcomed bool
}

// SendMsg implements grpc.ClientStream. Of a program that is gone nothing more is heard: calls that fail for that are no failures of its code.
func (s *hostStream) SendMsg(m any) error {
	if s.session.ctx.Err() != nil {
		return errGone
	}
	if up, _ := m.(*holdfastv1.OperatorMessage); up.GetHello() != nil {
		up.GetHello().AcceptsMoves = false // the slot stays at the node of its program, so the leader must not pause the job to move it
	}
	return s.ClientStream.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *hostStream) RecvMsg(into any) error {
	x := s.session
	for {
		if err := s.ClientStream.RecvMsg(into); err != nil {
			if s.here && !s.welcomed {
				x.leaveFor(err)
			}
			return err
		}
		m, _ := into.(*holdfastv1.HostMessage)
		switch w, away := m.GetWelcome(), m.GetGoAway(); {
		case w != nil: // the addresses are for the program: a slot leaves this node only for the state of a subtask
			x.change(func() { x.addresses = w.GetAddresses() })
			x.welcomed.Store(true)
			s.welcomed, w.Addresses = true, nil
		case away.GetMayStay():
			continue
		case away != nil && away.GetAddress() == "" && s.here:
			return s.leave(away.GetReason().GetMessage())
		}
		return nil
	}
}

// leave ends the stream of the program.
func (s *hostStream) leave(why string) error {
	select {
	case <-time.After(leaveAfter):
	case <-s.session.ctx.Done():
	}
	err := status.Error(codes.Unavailable, why)
	s.session.end(err)
	return err
}
